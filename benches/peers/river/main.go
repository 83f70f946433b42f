// River: `fill N` adds N jobs; `drain [KEY=VALUE…]` drains in one process until SIGTERM.
//
// The database is named by the PG* environment variables.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

const part = 10_000

var ctx = context.Background()

type noop struct{}

func (noop) Kind() string { return "noop" }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func fill(jobs int) {
	driver := riverpgxv5.New(must(pgxpool.New(ctx, "")))
	must(must(rivermigrate.New(driver, nil)).Migrate(ctx, rivermigrate.DirectionUp, nil))
	client := must(river.NewClient(driver, &river.Config{}))
	for start := 0; start < jobs; start += part {
		added := make([]river.InsertManyParams, min(part, jobs-start))
		for place := range added {
			added[place].Args = noop{}
		}
		must(client.InsertManyFast(ctx, added))
	}
}

func drain(words []string) {
	// For cooldown and pool, 0 keeps the default.
	settings := map[string]int{"workers": 10, "cooldown": 0, "pool": 0}
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		if _, isKnown := settings[key]; !isKnown {
			log.Fatalf("%s: no such setting", word)
		}
		settings[key] = must(strconv.Atoi(value))
	}
	pool := must(pgxpool.ParseConfig(""))
	if settings["pool"] > 0 {
		pool.MaxConns = int32(settings["pool"])
	}
	var handled atomic.Int64
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(context.Context, *river.Job[noop]) error {
		handled.Add(1)
		return nil
	}))
	client := must(river.NewClient(riverpgxv5.New(must(pgxpool.NewWithConfig(ctx, pool))), &river.Config{
		FetchCooldown: time.Duration(settings["cooldown"]) * time.Millisecond,
		Queues:        map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: settings["workers"]}},
		Workers:       workers,
	}))
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	check(client.Start(ctx))
	<-stop
	check(client.Stop(ctx))
	fmt.Println("handled", handled.Load())
}

func main() {
	switch {
	case len(os.Args) == 3 && os.Args[1] == "fill":
		fill(must(strconv.Atoi(os.Args[2])))
	case len(os.Args) >= 2 && os.Args[1] == "drain":
		drain(os.Args[2:])
	default:
		log.Fatal("usage: fill N | drain [KEY=VALUE…]")
	}
}
