// River's schema, client and worker. Each kind of job has its own queue.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"github.com/riverqueue/river/rivertype"
)

var (
	ctx  = context.Background()
	pool = must(pgxpool.New(ctx, ""))
)

func (job Job) Kind() string { return job.Name }

type worker struct{ river.WorkerDefaults[Job] }

func (*worker) Work(_ context.Context, job *river.Job[Job]) error {
	// The jobs of the cases go by River's ids.
	if job.Args.ID == 0 {
		job.Args.ID = job.ID
	}
	return runJob(job.Args)
}

func newClient(config *river.Config) *river.Client[pgx.Tx] {
	return must(river.NewClient(riverpgxv5.New(pool), config))
}

func configOf(settings Settings) *river.Config {
	config := &river.Config{Queues: map[string]river.QueueConfig{}, Workers: river.NewWorkers()}
	for _, kind := range allKinds() {
		river.AddWorkerArgs(config.Workers, Job{Name: kind}, &worker{})
	}
	for _, kind := range settings.Kinds {
		config.Queues[queueOf(kind)] = river.QueueConfig{MaxWorkers: settings.Concurrency}
	}
	if settings.Patient {
		config.JobTimeout = -1
	}
	return config
}

func install() {
	migrator := must(rivermigrate.New(riverpgxv5.New(pool), nil))
	must(migrator.Migrate(ctx, rivermigrate.DirectionUp, nil))
}

func insert(client *river.Client[pgx.Tx], job Job) (int64, error) {
	options := &river.InsertOpts{Queue: queueOf(job.Name), MaxAttempts: job.Attempts}
	if job.Delay > 0 {
		options.ScheduledAt = time.Now().Add(time.Duration(job.Delay * float64(time.Second)))
	}
	inserted, err := client.Insert(ctx, job, options)
	if err != nil {
		return 0, err
	}
	return inserted.Job.ID, nil
}

// produce outlives a failure, like a web server.
func produce() {
	client := newClient(&river.Config{})
	fmt.Println("started")
	ids := []string{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var job Job
		check(json.Unmarshal(lines.Bytes(), &job))
		id, err := insert(client, job)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			continue
		}
		note("added", job)
		ids = append(ids, fmt.Sprint(id))
	}
	answer(ids)
}

func work(settings Settings) {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	client := newClient(configOf(settings))
	check(client.Start(ctx))
	fmt.Println("started")
	<-stop
	check(client.Stop(ctx))
}

func counts() map[string]int {
	executor := riverpgxv5.New(pool).GetExecutor()
	own := must(executor.JobCountByAllStates(ctx, &riverdriver.JobCountByAllStatesParams{}))
	return map[string]int{
		"ready":     own[rivertype.JobStateAvailable],
		"scheduled": own[rivertype.JobStateScheduled] + own[rivertype.JobStateRetryable],
		"running":   own[rivertype.JobStateRunning],
		"failed":    own[rivertype.JobStateDiscarded],
		"done":      own[rivertype.JobStateCompleted],
	}
}

// list answers with the ids that River's own search finds for a kind, by state.
func list(kind string) map[string][]string {
	client := newClient(&river.Config{})
	states := map[string]rivertype.JobState{
		"ready":     rivertype.JobStateAvailable,
		"scheduled": rivertype.JobStateScheduled,
		"running":   rivertype.JobStateRunning,
		"failed":    rivertype.JobStateDiscarded,
		"done":      rivertype.JobStateCompleted,
	}
	found := map[string][]string{}
	for name, state := range states {
		found[name] = []string{}
		for _, job := range must(client.JobList(ctx, river.NewJobListParams().Kinds(kind).States(state))).Jobs {
			found[name] = append(found[name], fmt.Sprint(job.ID))
		}
	}
	return found
}

func main() {
	switch os.Args[1] {
	case "install":
		install()
	case "produce":
		produce()
	case "work":
		work(argument[Settings]())
	case "counts":
		answer(counts())
	case "list":
		answer(list(argument[string]()))
	case "arrange":
		answer(arrange())
	case "operate":
		operate(argument[[]Call]())
	case "drain":
		drain()
	default:
		panic("no command " + os.Args[1])
	}
}
