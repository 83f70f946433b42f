<?php
// Laravel: its own migrations, client and worker. A job is ready if the library's own claim gets it.

namespace Peer;

use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Queue;

require __DIR__.'/app.php';

function finish(): void
{
    array_map(Queue::push(...), [new Send(), new Send(), new Fail(), new Fail(), new Fail()]);
    work();
}

function hold(): void
{
    hold_all([Queue::push(new Send()), Queue::push(new Send())]);
}

function wait(): void
{
    Queue::bulk(array_fill(0, 5, new Send()));
    array_map(fn () => Queue::later(3600, new Send()), range(1, 4));
}

function counts(): array
{
    $running = DB::table('jobs')->whereNotNull('reserved_at')->count();
    DB::beginTransaction();
    for ($ready = 0; Queue::pop(); $ready++);
    DB::rollBack();
    $scheduled = Queue::size() - $ready - $running;
    return compact('ready', 'scheduled', 'running') + ['failed' => count(app('queue.failer')->all())];
}

main();
