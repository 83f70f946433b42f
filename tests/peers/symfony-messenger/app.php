<?php
// A Messenger setup as the framework makes it: Doctrine transports, retries and a failure transport.

namespace Peer;

use Doctrine\DBAL\DriverManager;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineReceivedStamp;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\PostgreSqlConnection;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\EventListener;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Stamp\TransportMessageIdStamp;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Transport\Serialization\Serializer;
use Symfony\Component\Messenger\Worker;

foreach (['DependencyInjection', 'EventDispatcher', 'Messenger', 'PropertyAccess', 'Serializer'] as $component) {
    require_once "Symfony/Component/$component/autoload.php";
}
require_once 'Doctrine/DBAL/autoload.php';
require __DIR__.'/../peer_kit.php';

date_default_timezone_set('UTC');

class Send
{
    public string $to = 'ann';
}

class Fail
{
    public string $to = 'nobody';
}

/** The transport of a queue. Those with "json" in their name use Symfony's serializer instead of PHP's. */
function transport(string $queue): DoctrineTransport
{
    static $all = [];
    if (!isset($all[$queue])) {
        $database = DriverManager::getConnection(['url' => getenv('DATABASE_URL')]);
        $options = PostgreSqlConnection::buildConfiguration("doctrine://default?queue_name=$queue");
        $serializer = str_contains($queue, 'json') ? Serializer::create() : new PhpSerializer();
        $all[$queue] = new DoctrineTransport(new PostgreSqlConnection($options, $database), $serializer);
    }
    return $all[$queue];
}

/** Sends a message, and returns its id. */
function send(object $message, array $stamps = [], string $queue = 'mail'): string
{
    $sent = transport($queue)->send(new Envelope($message, $stamps));
    return (string) $sent->last(TransportMessageIdStamp::class)->getId();
}

/** Runs a worker until its queue is empty. A message that fails is retried twice, without a delay. */
function consume(string $queue, string $failureQueue): void
{
    $service = fn (object $service) => new ServiceLocator([$queue => fn () => $service]);
    $events = new EventDispatcher();
    $events->addSubscriber(new EventListener\AddErrorDetailsStampListener());
    $events->addSubscriber(new EventListener\SendFailedMessageForRetryListener(
        $service(transport($queue)),
        $service(new MultiplierRetryStrategy(2, 0)),
    ));
    $events->addSubscriber(
        new EventListener\SendFailedMessageToFailureTransportListener($service(transport($failureQueue)))
    );
    $events->addListener(WorkerMessageReceivedEvent::class, function ($event) use (&$id) {
        $id = $event->getEnvelope()->last(DoctrineReceivedStamp::class)->getId();
    });
    $events->addListener(WorkerRunningEvent::class, fn ($e) => $e->isWorkerIdle() && $e->getWorker()->stop());
    $handlers = new HandlersLocator([
        Send::class => [function () use (&$id) {
            run_send($id);
        }],
        Fail::class => [fn () => throw new \DomainException('no "mailbox" in /var/mail')],
    ]);
    $bus = new MessageBus([new HandleMessageMiddleware($handlers)]);
    (new Worker([$queue => transport($queue)], $bus, $events))->run(['sleep' => 0]);
}

function migrate(): void
{
    transport('mail')->setup();
}

function work(): void
{
    consume('mail', 'failed');
}
