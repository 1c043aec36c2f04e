// The load of a Kubernetes API server, over one client. All that it reads is checked against a model.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"
)

const (
	podPrefix   = "/registry/pods/"
	callTimeout = 120 * time.Second
	updaters    = 64
	watchers    = 3
)

// PhaseReport is the result of a phase.
type PhaseReport struct {
	Seconds      float64 `json:"seconds"`
	Updates      int64   `json:"updates"`
	SmallWriteMs float64 `json:"small_write_p99_ms"`
	PastSeconds  float64 `json:"past_seconds"`
	WatchLag     float64 `json:"watch_lag_seconds"`
}

func call() (context.Context, context.CancelFunc) {
	return context.WithTimeout(background, callTimeout)
}

// smallWrites writes a small key every 5 ms until stop, and gives the 99th percentile in milliseconds.
func (m *Model) smallWrites(stop *atomic.Bool) float64 {
	var took []time.Duration
	for tick := time.Tick(5 * time.Millisecond); len(took) == 0 || !stop.Load(); <-tick {
		began := time.Now()
		ctx, cancel := call()
		_, err := m.client.Put(ctx, "/registry/leases/one", "renewed")
		cancel()
		check(err, "small write")
		took = append(took, time.Since(began))
	}
	var report Report
	report.setLatencies(took)
	return report.P99 / 1000
}

// besideUpdates runs work beside updates, watches and small writes. A rate of zero is as fast as they go.
func (m *Model) besideUpdates(watchers int, work func()) PhaseReport {
	var report PhaseReport
	var stop atomic.Bool
	watched := make([]atomic.Int64, watchers)
	for number := range watched {
		go m.watch(&watched[number])
	}
	inParallel(3, 3, func(part int) {
		switch part {
		case 0:
			report.Updates = m.update(int(m.options.rate), &stop)
		case 1:
			report.SmallWriteMs = m.smallWrites(&stop)
		case 2:
			began := time.Now()
			work()
			report.Seconds = time.Since(began).Seconds()
			stop.Store(true)
		}
	})
	stopped := time.Now()
	deadline := stopped.Add(callTimeout)
	for number := range watched {
		for watched[number].Load() != report.Updates {
			if time.Now().After(deadline) {
				check(fmt.Errorf("%d events of %d updates", watched[number].Load(), report.Updates), "watch")
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	report.WatchLag = time.Since(stopped).Seconds()
	return report
}

// pastAndPresent times one list from before the changes, and one after them.
func (m *Model) pastAndPresent() PhaseReport {
	m.change(m.options.changes)
	m.secondsToList(0) // meanwhile the members finish writing the changes, which would slow down whichever list came first
	return PhaseReport{PastSeconds: m.secondsToList(m.start), Seconds: m.secondsToList(0)}
}

func (m *Model) secondsToList(at int64) float64 {
	began := time.Now()
	listed := m.list(at)
	seconds := time.Since(began).Seconds()
	check(m.agrees(listed), "list")
	return seconds
}

// timeList lists alone if the rate is zero, and beside updates at full speed if it is negative.
func (m *Model) timeList() PhaseReport {
	if m.options.rate == 0 {
		return PhaseReport{Seconds: m.secondsToList(0)}
	}
	var listed Listing
	report := m.besideUpdates(watchers, func() { listed = m.list(0) })
	check(m.agrees(listed), "list")
	return report
}

func (m *Model) timeUpdates() PhaseReport {
	return m.besideUpdates(watchers, func() { time.Sleep(m.options.duration) })
}

func (m *Model) updateUntilEndOfInput() PhaseReport {
	return m.besideUpdates(0, func() {
		fmt.Println("ready")
		awaitEndOfInput()
	})
}

// phase runs work on the objects that fillObjects has written, and prints one line of JSON.
func phase(work func(*Model) PhaseReport) func(Options) {
	return func(o Options) {
		m := newModel(o)
		m.read()
		check(json.NewEncoder(os.Stdout).Encode(work(m)), "report")
	}
}

func fillObjects(o Options) {
	m := newModel(o)
	inParallel(o.keys, updaters, func(object int) {
		ctx, cancel := call()
		defer cancel()
		must(m.client.Put(ctx, keyOf(object), m.valueOf(object, 0)))
	})
}
