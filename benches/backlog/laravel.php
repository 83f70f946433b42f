<?php
// Laravel's schema, client and worker, with the command line of the drivers in benches/incidents.

namespace Peer;

use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Support\Facades\Queue;

require __DIR__.'/../../tests/peers/laravel/app.php';

class Mail implements ShouldQueue
{
    public function __construct(public int $ms)
    {
    }

    public function handle(): void
    {
        usleep($this->ms * 1000);
    }
}

function produce(): void
{
    echo "started\n";
    while ($line = fgets(STDIN)) {
        Queue::push(new Mail(json_decode($line)->ms));
    }
}

function work_until_stopped(): void
{
    echo "started\n";
    artisan('queue:work', ['--quiet' => true]);
}

app('config')->set('database.connections.pgsql', [
    'driver' => 'pgsql',
    'host' => getenv('PGHOST'),
    'database' => getenv('PGDATABASE'),
    'username' => getenv('PGUSER'),
]);

match ($argv[1]) {
    'install' => migrate(),
    'produce' => produce(),
    'work' => work_until_stopped(),
};
