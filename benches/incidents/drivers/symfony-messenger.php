<?php
// Symfony Messenger's schema, client and worker. Each kind of job has its own Doctrine transport.

namespace Peer;

use Kit;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\EventListener;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Worker;

require __DIR__.'/kit.php';
require __DIR__.'/../../../tests/peers/symfony-messenger/app.php';

class Task
{
    public function __construct(public array $fields)
    {
    }
}

function produce(): void
{
    Kit\add_jobs(fn (array $job) => send(new Task($job), queue: $job['kind']));
}

/** Runs a worker as `messenger:consume` does, with the framework's retries and a failure transport. */
function consume_until_stopped(array $queues): void
{
    $transports = array_combine($queues, array_map(transport(...), $queues));
    $forAllQueues = fn (object $service) => new ServiceLocator(array_fill_keys($queues, fn () => $service));
    $events = new EventDispatcher();
    $events->addSubscriber(new EventListener\AddErrorDetailsStampListener());
    $events->addSubscriber(new EventListener\SendFailedMessageForRetryListener(
        new ServiceLocator(array_map(fn ($transport) => fn () => $transport, $transports)),
        $forAllQueues(new MultiplierRetryStrategy(maxRetries: 3, delayMilliseconds: 1000, multiplier: 2)),
    ));
    $events->addSubscriber(
        new EventListener\SendFailedMessageToFailureTransportListener($forAllQueues(transport('failed')))
    );
    $events->addSubscriber(new EventListener\StopWorkerOnSigtermSignalListener());
    $events->addSubscriber(new EventListener\DispatchPcntlSignalListener());
    $handlers = new HandlersLocator([Task::class => [fn (Task $task) => Kit\run_job($task->fields)]]);
    (new Worker($transports, new MessageBus([new HandleMessageMiddleware($handlers)]), $events))->run();
}

function work_until_stopped(array $worker): void
{
    Kit\run_workers($worker['concurrency'], fn () => consume_until_stopped($worker['kinds']));
}

$connection = ['host' => getenv('PGHOST'), 'dbname' => getenv('PGDATABASE'), 'user' => getenv('PGUSER')];
putenv('DATABASE_URL=postgresql:?'.http_build_query($connection));

Kit\main(migrate(...), produce(...), work_until_stopped(...));
