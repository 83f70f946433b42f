// What a driver in Go needs besides its library. The README here explains the commands.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"time"
)

// Job has the fields of a line that `produce` reads.
type Job struct {
	ID       int64   `json:"id"`
	Name     string  `json:"kind"`
	Ms       int64   `json:"ms"`
	Fail     float64 `json:"fail"`
	Crash    bool    `json:"crash"`
	Delay    float64 `json:"delay"`
	Attempts int     `json:"attempts"`
}

// Settings are those of a worker.
type Settings struct {
	Kinds       []string `json:"kinds"`
	Concurrency int      `json:"concurrency"`
	Patient     bool     `json:"patient"`
}

// allKinds includes the further types of the healthy day.
func allKinds() []string {
	kinds := []string{"mail", "invoice", "report"}
	for rank := 2; rank < 20; rank++ {
		kinds = append(kinds, fmt.Sprint("mail_", rank))
	}
	return kinds
}

func queueOf(kind string) string {
	queue, _, _ := strings.Cut(kind, "_")
	return queue
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// argument reads the JSON after the command's name.
func argument[T any]() T {
	var value T
	check(json.Unmarshal([]byte(os.Args[2]), &value))
	return value
}

func answer(value any) {
	check(json.NewEncoder(os.Stdout).Encode(value))
}

func note(event string, job Job) {
	ledger := must(os.OpenFile(os.Getenv("LEDGER"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644))
	defer ledger.Close()
	must(fmt.Fprintf(ledger, "%.6f %s %d\n", float64(time.Now().UnixMicro())/1e6, event, job.ID))
}

// runJob can't be cancelled, like a handler that hangs.
func runJob(job Job) error {
	note("began", job)
	if job.Crash {
		check(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
	if _, holds := os.LookupEnv("PEER_HOLD"); holds {
		time.Sleep(time.Hour)
	}
	time.Sleep(time.Duration(job.Ms) * time.Millisecond)
	if rand.Float64() < job.Fail {
		note("failed", job)
		return errors.New("the mail server refused the message")
	}
	note("done", job)
	return nil
}

func waitUntil(what string, isTrue func() bool) {
	end := time.Now().Add(time.Minute)
	for !isTrue() {
		if time.Now().After(end) {
			panic("not within a minute: " + what)
		}
		time.Sleep(100 * time.Millisecond)
	}
}
