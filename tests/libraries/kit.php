<?php
// What the PHP drivers share. The README here explains their commands.

namespace Kit;

function note(string $event, array $job): void
{
    $line = sprintf("%.6F %s %s\n", microtime(true), $event, $job['id']);
    file_put_contents(getenv('LEDGER'), $line, FILE_APPEND);
}

function run_job(array $job): void
{
    note('began', $job);
    // A signal cuts a sleep short, but a graceful stop lets the job finish.
    $end = microtime(true) + (getenv('PEER_HOLD') ? 3600 : $job['ms'] / 1000);
    while (($left = $end - microtime(true)) > 0) {
        usleep((int) (min($left, 1) * 1e6));
    }
    if (random_int(0, 999_999) / 1e6 < $job['fail']) {
        note('failed', $job);
        throw new \RuntimeException('the mail server refused the message');
    }
    note('done', $job);
}

/** Adds a job for each line of standard input, and returns their ids. Like a web server, it outlives a failure. */
function add_jobs(callable $add): array
{
    echo "started\n";
    $ids = [];
    while ($line = fgets(STDIN)) {
        $job = json_decode($line, true);
        try {
            $ids[] = (string) $add($job);
            note('added', $job);
        } catch (\Exception $error) {
            fwrite(STDERR, $error->getMessage()."\n");
        }
    }
    return $ids;
}

/** Runs each worker in a process of its own, until all have ended. Don't connect before this call. */
function run_workers(int $count, callable $work): void
{
    if ($count === 1) {
        echo "started\n";
        $work();
        return;
    }
    for ($i = 0; $i < $count; $i++) {
        $child = pcntl_fork();
        if ($child === -1) {
            throw new \RuntimeException("can't start a worker");
        }
        if ($child === 0) {
            $work();
            exit;
        }
    }
    // The signal goes to the whole process group, so the workers get it too.
    pcntl_signal(SIGTERM, SIG_IGN);
    echo "started\n";
    for ($i = 0; $i < $count; $i++) {
        pcntl_wait($status);
    }
}

/** A case for actions.rs: pgwake's action on a job, and how often the job must run afterwards. */
function action_case(string $action, string $name, string $id, array $runs, array $more = []): array
{
    $case = ['name' => "$action: $name", 'pgwake' => [$action, $id], 'library' => [], 'runs' => (object) $runs];
    return $more + $case;
}

/** If PHP was started with this script, runs the command of the command line, and prints its answer as JSON. */
function main(string $script): void
{
    [$started, $command] = $_SERVER['argv'];
    if (realpath($started) !== $script) {
        return;
    }
    $arguments = array_map(fn ($word) => json_decode($word, true), array_slice($_SERVER['argv'], 2));
    $answer = ('Peer\\'.$command)(...$arguments);
    if ($answer !== null) {
        echo json_encode($answer), "\n";
    }
}
