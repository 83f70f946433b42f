<?php
// Symfony Messenger: pgwake's release is compared with the transport's own redelivery. See ../actions.rs.

namespace Peer;

use Kit;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineReceivedStamp;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;

use function Kit\action_case;

require __DIR__.'/driver.php';

const JOB = ['id' => 'unnamed', 'kind' => 'mail', 'ms' => 0, 'fail' => 0, 'attempts' => 1];

/** Sends a message, and lets the transport deliver it to a worker that never answers. */
function delivered(): string
{
    $id = send(JOB);
    transport('mail')->get() or throw new \RuntimeException('no message');
    return $id;
}

function arrange(): array
{
    install();
    [$expired, $live] = [delivered(), delivered()];
    send(['fail' => 1] + JOB);
    drain();
    $failed = transport('failed')->all()->current()->last(DoctrineReceivedStamp::class)->getId();
    (new \PDO('pgsql:'))->exec(
        "update messenger_messages set delivered_at = delivered_at - interval '61 minutes' where id = $expired"
    );
    $cases = [
        action_case('release', 'expired', $expired, [$expired => 1], [
            'wakes' => [['channel' => 'messenger_messages', 'payload' => 'mail']],
            'differs' => ['messenger_messages.delivered_at' => 'the library leaves it to the next claim'],
        ]),
        action_case('release', 'not expired', $live, [$live => 0], ['code' => 1, 'says' => '--live']),
        action_case('retry', 'refused', $failed, [$failed => 0], ['code' => 1, 'says' => 'messenger:failed:retry']),
    ];
    $owners = ['messenger_messages' => ['job' => 't.id', 'order' => 't.id']];
    return compact('cases', 'owners') + ['differs' => new \stdClass()];
}

/** The transport redelivers by itself, when a worker asks for a message. */
function operate(): void
{
}

/** The cases know a message by its id, which only the worker's events have. */
function drain(): void
{
    $events = new EventDispatcher();
    $events->addListener(WorkerMessageReceivedEvent::class, function ($event) {
        Kit\note('began', ['id' => $event->getEnvelope()->last(DoctrineReceivedStamp::class)->getId()]);
    });
    $events->addListener(WorkerRunningEvent::class, fn ($e) => $e->isWorkerIdle() && $e->getWorker()->stop());
    consume(['mail'], $events);
}

Kit\main(__FILE__);
