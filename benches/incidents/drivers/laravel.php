<?php
// Laravel's schema, client and worker. Each kind of job has its own queue.

namespace Peer;

use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Support\Facades\Queue;
use Kit;

require __DIR__.'/kit.php';
require __DIR__.'/../../../tests/peers/laravel/app.php';

class Task implements ShouldQueue
{
    public function __construct(public array $fields)
    {
    }

    public function displayName(): string
    {
        return $this->fields['kind'];
    }

    public function handle(): void
    {
        Kit\run_job($this->fields);
    }
}

function queue_of(string $kind): string
{
    return explode('_', $kind)[0];
}

function produce(): void
{
    Kit\add_jobs(fn (array $job) => Queue::pushOn(queue_of($job['kind']), new Task($job)));
}

function work_until_stopped(array $worker): void
{
    $queues = array_unique(array_map(queue_of(...), $worker['kinds']));
    $options = ['--queue' => implode(',', $queues), '--quiet' => true];
    Kit\run_workers($worker['concurrency'], fn () => artisan('queue:work', $options));
}

app('config')->set('database.connections.pgsql', [
    'driver' => 'pgsql',
    'host' => getenv('PGHOST'),
    'database' => getenv('PGDATABASE'),
    'username' => getenv('PGUSER'),
]);

Kit\main(migrate(...), produce(...), work_until_stopped(...));
