<?php
// The smallest Laravel application that has a database queue. Each kind of job has its own queue.

namespace Peer;

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Foundation\Application;
use Illuminate\Queue\Console\RetryCommand;
use Illuminate\Queue\Console\WorkCommand;
use Illuminate\Queue\Events\JobFailed;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Facade;
use Illuminate\Support\Facades\Queue;
use Kit;

require 'Illuminate/autoload.php';
require __DIR__.'/kit.php';

class Task implements ShouldQueue
{
    public ?int $tries;

    public function __construct(public array $fields)
    {
        $this->tries = $fields['attempts'];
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

class QuietHandler extends \Illuminate\Foundation\Exceptions\Handler
{
    public function report(\Throwable $e): void
    {
        fwrite(STDERR, $e->getMessage()."\n");
    }
}

function boot(): void
{
    $app = new Application(sys_get_temp_dir());
    $server = ['host' => getenv('PGHOST'), 'database' => getenv('PGDATABASE'), 'username' => getenv('PGUSER')];
    $queue = ['driver' => 'database', 'table' => 'jobs', 'queue' => 'mail', 'retry_after' => 90];
    $app->instance('config', new \Illuminate\Config\Repository([
        'cache' => ['default' => 'array', 'stores' => ['array' => ['driver' => 'array']]],
        'database' => [
            'default' => 'pgsql',
            'connections' => ['pgsql' => ['driver' => 'pgsql'] + $server],
        ],
        'queue' => [
            'default' => 'database',
            'connections' => ['database' => $queue, 'other' => ['queue' => 'other'] + $queue],
            'failed' => ['driver' => 'database-uuids', 'database' => 'pgsql', 'table' => 'failed_jobs'],
        ],
    ]));
    $app->singleton(ExceptionHandler::class, QuietHandler::class);
    Facade::setFacadeApplication($app);
    foreach (['Bus', 'Cache', 'Database', 'Queue'] as $part) {
        $app->register("Illuminate\\$part\\{$part}ServiceProvider");
    }
    $app->boot();
}

/** Runs a command as `php artisan` does. */
function artisan(string $command, array $arguments): void
{
    // Each queue:work adds its own listener, which logs failed jobs.
    app('events')->forget(JobFailed::class);
    $console = new \Illuminate\Console\Application(app(), app('events'), app()->version());
    $console->add(new WorkCommand(app('queue.worker'), app('cache.store')));
    $console->add(new RetryCommand());
    $console->call($command, $arguments) === 0 or throw new \RuntimeException($console->output());
}

/** Runs the migrations that `queue:table` and `queue:failed-table` write. */
function install(): void
{
    $stubs = dirname((new \ReflectionClass(WorkCommand::class))->getFileName()).'/stubs';
    foreach (['jobs' => 'Jobs', 'failed_jobs' => 'FailedJobs'] as $table => $class) {
        $names = ['{{table}}' => $table, '{{tableClassName}}' => $class];
        eval('?>'.strtr(file_get_contents("$stubs/$table.stub"), $names));
        (new ("Create{$class}Table")())->up();
    }
}

function queue_of(string $kind): string
{
    return explode('_', $kind)[0];
}

function produce(): array
{
    return Kit\add_jobs(fn (array $job) => Queue::laterOn(queue_of($job['kind']), (int) $job['delay'], new Task($job)));
}

function work(array $worker): void
{
    $queues = array_unique(array_map(queue_of(...), $worker['kinds']));
    $options = ['--queue' => implode(',', $queues), '--quiet' => true];
    // With the default, a worker would end a job that a test holds for over a minute.
    $options += empty($worker['patient']) ? [] : ['--timeout' => 0];
    Kit\run_workers($worker['concurrency'], fn () => artisan('queue:work', $options));
}

/** A job is ready if the library's own claim gets it. */
function counts(array $kinds): array
{
    $running = DB::table('jobs')->whereNotNull('reserved_at')->count();
    $ready = 0;
    DB::beginTransaction();
    foreach ($kinds as $queue) {
        while (Queue::pop($queue)) {
            $ready++;
        }
    }
    DB::rollBack();
    $scheduled = array_sum(array_map(Queue::size(...), $kinds)) - $ready - $running;
    return compact('ready', 'scheduled', 'running') + ['failed' => count(app('queue.failer')->all())];
}

boot();
Kit\main(__FILE__);
