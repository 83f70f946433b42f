<?php
// Symfony Messenger: its own setup, client and worker. Ready and failed are the transports' own counts.

namespace Peer;

use Symfony\Component\Messenger\Stamp\DelayStamp;

require __DIR__.'/app.php';

function finish(): void
{
    array_map(send(...), [new Send(), new Send(), new Fail(), new Fail()]);
    work();
    send(new Fail(), queue: 'json');
    consume('json', 'json_failed');
}

function hold(): void
{
    hold_all([send(new Send()), send(new Send())]);
}

function wait(): void
{
    array_map(fn () => send(new Send()), range(1, 5));
    array_map(fn () => send(new Send(), [new DelayStamp(3_600_000)]), range(1, 4));
}

function counts(): array
{
    $ready = transport('mail')->getMessageCount();
    $failed = transport('failed')->getMessageCount() + transport('json_failed')->getMessageCount();
    $rows = (new \PDO('pgsql:'))->query('select count(*), count(delivered_at) from messenger_messages');
    [$all, $running] = $rows->fetch(\PDO::FETCH_NUM);
    return compact('ready', 'running', 'failed') + ['scheduled' => $all - $ready - $running - $failed];
}

main();
