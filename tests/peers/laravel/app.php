<?php
// The smallest Laravel application that has a database queue, and its jobs.

namespace Peer;

use Illuminate\Bus\Queueable;
use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Foundation\Application;
use Illuminate\Queue\Console\RetryCommand;
use Illuminate\Queue\Console\WorkCommand;
use Illuminate\Queue\Events\JobFailed;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Support\Facades\Facade;

require 'Illuminate/autoload.php';
require __DIR__.'/../peer_kit.php';

class Send implements ShouldQueue
{
    use InteractsWithQueue;
    use Queueable;

    public function __construct(public int $tries = 3, public ?int $retryUntil = null)
    {
    }

    public function handle(): void
    {
        if ($_SERVER['argv'][1] === 'arrange') {
            throw new \RuntimeException('it does not work');
        }
        run_send($this->job->getJobId(), $this->job->uuid());
    }
}

class Fail implements ShouldQueue
{
    public function handle(): void
    {
        throw new \RuntimeException('it does not work');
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
    $queue = ['driver' => 'database', 'table' => 'jobs', 'queue' => 'mail', 'retry_after' => 90];
    $app->instance('config', new \Illuminate\Config\Repository([
        'cache' => ['default' => 'array', 'stores' => ['array' => ['driver' => 'array']]],
        'database' => [
            'default' => 'pgsql',
            'connections' => ['pgsql' => ['driver' => 'pgsql', 'url' => getenv('DATABASE_URL')]],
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
function migrate(): void
{
    $stubs = dirname((new \ReflectionClass(WorkCommand::class))->getFileName()).'/stubs';
    foreach (['jobs' => 'Jobs', 'failed_jobs' => 'FailedJobs'] as $table => $class) {
        $names = ['{{table}}' => $table, '{{tableClassName}}' => $class];
        eval('?>'.strtr(file_get_contents("$stubs/$table.stub"), $names));
        (new ("Create{$class}Table")())->up();
    }
}

function work(): void
{
    artisan('queue:work', ['--stop-when-empty' => true, '--sleep' => 0, '--timeout' => 0]);
}

boot();
