<?php
// What the drivers in PHP share. A driver has a function for each of the runner's commands.

namespace Peer;

/** The body of the handler "send". It logs the run under each name of the job. */
function run_send(string ...$names): void
{
    foreach ($names as $name) {
        file_put_contents(getenv('PEER_RUNS'), "$name start\n", FILE_APPEND);
    }
    if (getenv('PEER_HOLD') === '1') {
        sleep(3600);
    }
}

/** Starts a worker for each job, and reports the jobs once all of them have started. */
function hold_all(array $ids): void
{
    $start = fn () => proc_open([PHP_BINARY, $_SERVER['argv'][0], 'work'], [1 => STDERR], $pipes);
    $workers = array_map($start, $ids);
    $starts = array_map(fn ($id) => "$id start", $ids);
    for ($end = time() + 60; array_diff($starts, file(getenv('PEER_RUNS'), FILE_IGNORE_NEW_LINES));) {
        time() < $end or throw new \RuntimeException('the jobs did not start');
        usleep(100_000);
    }
    echo json_encode(['holding' => array_map('strval', $ids)]), "\n";
    array_map('proc_close', $workers);
}

/** A case for actions.rs: pgwake's action on a job, and how often the job must run afterwards. */
function action_case(string $action, string $name, string $id, array $runs, array $more = []): array
{
    $case = ['name' => "$action: $name", 'pgwake' => [$action, $id], 'library' => [], 'runs' => (object) $runs];
    return $more + $case;
}

/** Runs the command of the command line, and prints its answer as one line of JSON. */
function main(): void
{
    $command = __NAMESPACE__.'\\'.$_SERVER['argv'][1];
    echo json_encode($command(...array_slice($_SERVER['argv'], 2)) ?? new \stdClass()), "\n";
}
