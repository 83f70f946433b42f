<?php
// Symfony Messenger: pgwake's release is compared with the transport's own redelivery. See ../actions.rs.

namespace Peer;

use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineReceivedStamp;

require __DIR__.'/app.php';

/** Sends a message, and lets the transport deliver it to a worker that never answers. */
function delivered(object $message): string
{
    $id = send($message);
    transport('mail')->get() or throw new \RuntimeException('no message');
    return $id;
}

function arrange(): array
{
    migrate();
    [$expired, $live] = [delivered(new Send()), delivered(new Send())];
    send(new Fail());
    work();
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

function drain(): void
{
    work();
}

main();
