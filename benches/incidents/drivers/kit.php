<?php
// What the PHP drivers share. A driver's command line is: FOLDER_OF_THE_LIBRARY COMMAND [JSON]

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
    $end = microtime(true) + $job['ms'] / 1000;
    while (($left = $end - microtime(true)) > 0) {
        usleep((int) (min($left, 1) * 1e6));
    }
    if (random_int(0, 999_999) / 1e6 < $job['fail']) {
        note('failed', $job);
        throw new \RuntimeException('the mail server refused the message');
    }
    note('done', $job);
}

/** Adds a job for each line of standard input. Like a web server, it outlives a failed attempt. */
function add_jobs(callable $add): void
{
    echo "started\n";
    while ($line = fgets(STDIN)) {
        $job = json_decode($line, true);
        try {
            $add($job);
            note('added', $job);
        } catch (\Exception $error) {
            fwrite(STDERR, $error->getMessage()."\n");
        }
    }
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

function main(callable $install, callable $produce, callable $work): void
{
    $arguments = $_SERVER['argv'];
    match ($arguments[2]) {
        'install' => $install(),
        'produce' => $produce(),
        'work' => $work(json_decode($arguments[3], true)),
    };
}
