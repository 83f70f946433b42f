<?php
// Symfony Messenger as the framework sets it up: a Doctrine transport for each kind of job, retries and a failure transport.

namespace Peer;

use Doctrine\DBAL\DriverManager;
use Kit;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\PostgreSqlConnection;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\EventListener;
use Symfony\Component\Messenger\Exception\UnrecoverableMessageHandlingException;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Stamp\DelayStamp;
use Symfony\Component\Messenger\Stamp\TransportMessageIdStamp;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Transport\Serialization\Serializer;
use Symfony\Component\Messenger\Worker;

foreach (['DependencyInjection', 'EventDispatcher', 'Messenger', 'PropertyAccess', 'Serializer'] as $component) {
    require_once "Symfony/Component/$component/autoload.php";
}
require_once 'Doctrine/DBAL/autoload.php';
require __DIR__.'/kit.php';

date_default_timezone_set('UTC');

class Task
{
    public function __construct(public array $fields)
    {
    }
}

/** The transport of a queue. Those with "json" in their name use Symfony's serializer instead of PHP's. */
function transport(string $queue): DoctrineTransport
{
    static $all = [];
    if (!isset($all[$queue])) {
        $server = array_map(getenv(...), ['host' => 'PGHOST', 'dbname' => 'PGDATABASE', 'user' => 'PGUSER']);
        $server['password'] = (string) getenv('PGPASSWORD');
        $database = DriverManager::getConnection(['driver' => 'pdo_pgsql'] + $server);
        $options = PostgreSqlConnection::buildConfiguration("doctrine://default?queue_name=$queue");
        $serializer = str_contains($queue, 'json') ? Serializer::create() : new PhpSerializer();
        $all[$queue] = new DoctrineTransport(new PostgreSqlConnection($options, $database), $serializer);
    }
    return $all[$queue];
}

function failure_queue(string $queue): string
{
    return str_contains($queue, 'json') ? 'json_failed' : 'failed';
}

/** Sends a message, and returns its id. */
function send(array $job): string
{
    $stamps = empty($job['delay']) ? [] : [new DelayStamp((int) ($job['delay'] * 1000))];
    $sent = transport($job['kind'])->send(new Envelope(new Task($job), $stamps));
    return (string) $sent->last(TransportMessageIdStamp::class)->getId();
}

function handle(Task $task): void
{
    try {
        Kit\run_job($task->fields);
    } catch (\RuntimeException $error) {
        // The number of attempts is a setting of the transport, but the type of an error can forbid a retry.
        $isLast = $task->fields['attempts'] === 1;
        throw $isLast ? new UnrecoverableMessageHandlingException($error->getMessage()) : $error;
    }
}

/** Runs a worker as `messenger:consume` does. */
function consume(array $queues, EventDispatcher $events = new EventDispatcher()): void
{
    $forEachQueue = fn (callable $make) => new ServiceLocator(
        array_combine($queues, array_map(fn ($queue) => fn () => $make($queue), $queues))
    );
    $events->addSubscriber(new EventListener\AddErrorDetailsStampListener());
    $events->addSubscriber(new EventListener\SendFailedMessageForRetryListener(
        $forEachQueue(transport(...)),
        $forEachQueue(fn () => new MultiplierRetryStrategy(maxRetries: 3, delayMilliseconds: 1000, multiplier: 2)),
    ));
    $events->addSubscriber(new EventListener\SendFailedMessageToFailureTransportListener(
        $forEachQueue(fn ($queue) => transport(failure_queue($queue)))
    ));
    $events->addSubscriber(new EventListener\StopWorkerOnSigtermSignalListener());
    $events->addSubscriber(new EventListener\DispatchPcntlSignalListener());
    $bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([Task::class => [handle(...)]]))]);
    (new Worker(array_combine($queues, array_map(transport(...), $queues)), $bus, $events))->run();
}

function install(): void
{
    transport('mail')->setup();
}

function produce(): array
{
    return Kit\add_jobs(send(...));
}

function work(array $worker): void
{
    Kit\run_workers($worker['concurrency'], fn () => consume($worker['kinds']));
}

/** Ready and failed are the transports' own counts. */
function counts(array $kinds): array
{
    $count = fn (array $queues) => array_sum(array_map(fn ($queue) => transport($queue)->getMessageCount(), $queues));
    $ready = $count($kinds);
    $failed = $count(array_unique(array_map(failure_queue(...), $kinds)));
    $rows = (new \PDO('pgsql:'))->query('select count(*), count(delivered_at) from messenger_messages');
    [$all, $running] = $rows->fetch(\PDO::FETCH_NUM);
    return compact('ready', 'running', 'failed') + ['scheduled' => $all - $ready - $running - $failed];
}

Kit\main(__FILE__);
