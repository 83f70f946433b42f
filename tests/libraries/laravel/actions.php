<?php
// Laravel: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs.

namespace Peer;

use Illuminate\Bus\Queueable;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Queue\Jobs\DatabaseJob;
use Illuminate\Queue\Jobs\DatabaseJobRecord;
use Illuminate\Support\Carbon;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Queue;
use Kit;

use function Kit\action_case;

require __DIR__.'/driver.php';

/** A retry gives a job a new id, so the ledger has its UUID. It fails while the cases are arranged. */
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
        Kit\note('began', ['id' => $this->job->uuid()]);
    }
}

/** Lets a job fail for good, and returns its UUID. */
function failed(Send $job, string $connection = 'database'): string
{
    Queue::connection($connection)->push($job);
    artisan('queue:work', ['connection' => $connection, '--stop-when-empty' => true, '--sleep' => 0]);
    return app('queue.failer')->all()[0]->id;
}

function claimed(Send $job): DatabaseJob
{
    Queue::push($job);
    return Queue::pop();
}

function release_case(string $name, DatabaseJob $job, int $runs, array $more = []): array
{
    $id = (string) $job->getJobId();
    $why = 'the library inserts a copy, and pgwake keeps the row';
    return action_case('release', $name, $id, [$job->uuid() => $runs], $more + [
        'pgwake' => ['release', $id, '--live'],
        'library' => [['release', $id]],
        'differs' => array_fill_keys(['jobs.id', 'jobs.available_at', 'jobs.created_at'], $why),
    ]);
}

function give_up_case(string $name, Send $job, array $more = []): array
{
    $id = (string) Queue::push($job);
    $uuid = json_decode(DB::table('jobs')->find($id)->payload)->uuid;
    return action_case('give-up', $name, $id, [$uuid => $more ? 1 : 0], $more ?: [
        'library' => [['fail', $id]],
        'differs' => ['failed_jobs.exception' => 'pgwake names the person, and has no stack trace'],
    ]);
}

function arrange(): array
{
    install();
    Carbon::setTestNow(Carbon::now()->subHour());
    [$once, $thrice] = [failed(new Send(tries: 1)), failed(new Send(tries: 3))];
    [$late, $elsewhere] = [failed(new Send(retryUntil: 1)), failed(new Send(), 'other')];
    [$live, $last, $expired] = [claimed(new Send()), claimed(new Send(tries: 1)), claimed(new Send())];
    $retried = fn ($uuid) => ['library' => [['retry', $uuid]]];
    $cases = [
        action_case('retry', 'one try', $once, [$once => 1], $retried($once)),
        action_case('retry', 'three tries', $thrice, [$thrice => 1], $retried($thrice)),
        action_case('retry', 'a deadline', $late, [$late => 0], ['code' => 1, 'says' => 'retryUntil']),
        action_case('retry', 'elsewhere', $elsewhere, [$elsewhere => 0], ['code' => 1, 'says' => 'connection']),
        give_up_case('waiting', new Send()),
        give_up_case('in a chain', (new Send())->chain([new Send()]), ['code' => 1, 'says' => 'chain']),
        release_case('tries are left', $live, 1),
        release_case('no try is left', $last, 0, ['says' => 'no tries are left']),
        release_case('expired', $expired, 1, [
            'library' => [],
            'differs' => ['jobs.reserved_at' => 'the library leaves it to the next claim'],
        ]),
    ];
    $job = "t.payload::json ->> 'uuid'";
    return [
        'cases' => $cases,
        'owners' => [
            'jobs' => ['job' => $job, 'order' => 't.id', 'epochs' => ['available_at', 'created_at']],
            'failed_jobs' => ['job' => $job, 'order' => 't.id'],
        ],
        'differs' => new \stdClass(),
    ];
}

function operate(array $calls): void
{
    foreach ($calls as [$call, $id]) {
        if ($call === 'retry') {
            artisan('queue:retry', ['id' => [$id]]);
            continue;
        }
        $row = new DatabaseJobRecord(DB::table('jobs')->find($id));
        $job = new DatabaseJob(app(), Queue::connection(), $row, 'database', $row->queue);
        if ($call === 'fail') {
            // A worker logs the failure when it gets the event.
            $job->fail($error = new \RuntimeException('given up'));
            app('queue.failer')->log('database', $job->getQueue(), $job->getRawBody(), $error);
        } else {
            $job->release();
        }
    }
}

function drain(): void
{
    artisan('queue:work', ['--stop-when-empty' => true, '--sleep' => 0, '--timeout' => 0]);
}

Kit\main(__FILE__);
