// The cases in which pgwake's actions are compared with River's own. See ../actions.rs.
package main

import (
	"fmt"
	"time"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"
)

type Call struct {
	Call string `json:"call"`
	Job  int64  `json:"job"`
}

type Wakeup struct {
	Channel string `json:"channel"`
	Payload string `json:"payload"`
}

type Case struct {
	Name    string            `json:"name"`
	Pgwake  []string          `json:"pgwake"`
	Library []Call            `json:"library"`
	Runs    map[int64]int     `json:"runs"`
	Wakes   []Wakeup          `json:"wakes,omitempty"`
	Differs map[string]string `json:"differs,omitempty"`
}

func newCase(action, call, name string, job int64, runs int) Case {
	made := Case{
		Name:    action + ": " + name,
		Pgwake:  []string{action, fmt.Sprint(job)},
		Library: []Call{{call, job}},
		Runs:    map[int64]int{job: runs},
	}
	switch call {
	case "rescue":
		made.Differs = map[string]string{"river_job.errors": "the error says who released the job, and when"}
	case "cancel":
		made.Differs = map[string]string{"river_job.metadata": "it holds the time of the cancel"}
	case "retry":
		made.Wakes = []Wakeup{{"public.river_insert", "mail"}}
	}
	return made
}

func arrange() map[string]any {
	install()
	client := newClient(&river.Config{})
	job := func(state string, attempt int) int64 {
		id := must(insert(client, Job{Name: "mail", Attempts: 2}))
		must(pool.Exec(ctx, `
			update river_job set state = $1::text::river_job_state, attempt = $2,
			  attempted_at = case when $2::int2 > 0 then now() - interval '2 hours' end,
			  scheduled_at = case when $1 in ('scheduled', 'retryable') then now() + interval '1 hour' else scheduled_at end,
			  finalized_at = case when $1 = 'discarded' then now() end
			where id = $3`, state, attempt, id))
		return id
	}
	cancelled := func(id int64) int64 { return must(client.JobCancel(ctx, id)).ID }
	// It has just started, so the rescuer leaves it alone.
	running := job("running", 1)
	must(pool.Exec(ctx, "update river_job set attempted_at = now(), tags = '{stays}' where id = $1", running))
	stop := newCase("give-up", "cancel", "running", running, 0)
	stop.Pgwake = append(stop.Pgwake, "--live")
	stop.Wakes = []Wakeup{{"public.river_control", fmt.Sprintf(`"action" : "cancel", "job_id" : %d, "queue" : "mail"`, running)}}
	cases := []Case{
		stop,
		newCase("release", "rescue", "attempts left", job("running", 1), 1),
		newCase("release", "rescue", "last attempt", job("running", 2), 0),
		newCase("release", "rescue", "cancelled while it ran", cancelled(job("running", 1)), 0),
		newCase("retry", "retry", "attempts used", job("discarded", 2), 1),
		newCase("retry", "retry", "attempts left", job("discarded", 1), 1),
		newCase("retry", "retry", "cancelled", cancelled(job("available", 0)), 1),
		newCase("give-up", "cancel", "ready", job("available", 0), 0),
		newCase("give-up", "cancel", "retryable", job("retryable", 1), 0),
		newCase("give-up", "cancel", "pending", job("pending", 0), 0),
		newCase("run-now", "retry", "scheduled", job("scheduled", 0), 1),
		newCase("run-now", "retry", "retryable", job("retryable", 1), 1),
	}
	const own = "each copy has its own worker"
	return map[string]any{
		"cases":   cases,
		"owners":  map[string]any{"river_job": map[string]string{"job": "t.id", "order": "t.id"}},
		"differs": map[string]string{"river_job.attempted_by": own, "river_leader.*": own, "river_queue.*": own},
	}
}

func hasNone(condition string) bool {
	var isEmpty bool
	check(pool.QueryRow(ctx, "select not exists (select from river_job where tags <> '{stays}' and "+condition+")").Scan(&isEmpty))
	return isEmpty
}

// atOnce leaves out the back-off, as pgwake's release does.
type atOnce struct{}

func (atOnce) NextRetry(*rivertype.JobRow) time.Time { return time.Now() }

// rescue runs a leader that serves another queue, because the rescuer has no public call.
func rescue() {
	config := configOf(Settings{Kinds: []string{"report"}, Concurrency: 1})
	config.RetryPolicy = atOnce{}
	client := newClient(config)
	check(client.Start(ctx))
	waitUntil("the jobs are rescued", func() bool { return hasNone("state = 'running'") })
	check(client.Stop(ctx))
	// The leader's scheduler may have taken the next step already.
	must(pool.Exec(ctx, "update river_job set state = 'retryable' where state = 'available' and metadata ? 'river:rescue_count'"))
}

func operate(calls []Call) {
	rescue()
	client := newClient(&river.Config{})
	for _, call := range calls {
		switch call.Call {
		case "retry":
			must(client.JobRetry(ctx, call.Job))
		case "cancel":
			must(client.JobCancel(ctx, call.Job))
		}
	}
}

func drain() {
	client := newClient(configOf(Settings{Kinds: []string{"mail"}, Concurrency: 2, Patient: true}))
	check(client.Start(ctx))
	waitUntil("no job is due", func() bool { return hasNone("state in ('available', 'running', 'retryable')") })
	check(client.Stop(ctx))
}
