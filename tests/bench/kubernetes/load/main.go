// load does to a store what a Kubernetes API server does, over one client of etcd, and checks all that it reads against a model.
// It runs one phase and prints one line of JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

const (
	prefix      = "/registry/pods/"
	callTimeout = 120 * time.Second
	callers     = 64
	watchers    = 3
)

var (
	endpoints = flag.String("endpoints", "", "HOST:PORT of the members, comma-separated")
	phase     = flag.String("phase", "list", "fill, list, update, past, or beside: updates without watches until the input ends")
	objects   = flag.Int("objects", 100000, "number of objects")
	valueSize = flag.Int("value-size", 10240, "bytes of each object")
	pageSize  = flag.Int64("page", 500, "list: objects in a page")
	rate      = flag.Int("rate", 0, "list: guarded updates a second beside it; -1: as fast as they go. update: a limit")
	changes   = flag.Int("changes", 50000, "past: changes between the revision that is listed and the list")
	duration  = flag.Duration("duration", 20*time.Second, "update: for how long")
)

// Report is the result of a phase.
type Report struct {
	Seconds      float64 `json:"seconds"`
	Updates      int64   `json:"updates"`
	SmallWriteMs float64 `json:"small_write_p99_ms"`
	PastSeconds  float64 `json:"past_seconds"`
	WatchLag     float64 `json:"watch_lag_seconds"`
}

func check(err error, what string) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", what, err)
		os.Exit(1)
	}
}

func call() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), callTimeout)
}

func inParallel(count int, work func(number int)) {
	var all sync.WaitGroup
	for number := 0; number < count; number++ {
		all.Add(1)
		go func(number int) {
			defer all.Done()
			work(number)
		}(number)
	}
	all.Wait()
}

func fill(client *clientv3.Client) {
	inParallel(callers, func(number int) {
		for object := number; object < *objects; object += callers {
			ctx, cancel := call()
			_, err := client.Put(ctx, keyOf(object), valueOf(object, 0))
			cancel()
			check(err, "fill")
		}
	})
}

// smallWrites writes a small key every 5 ms until stop, and gives the 99th percentile in milliseconds.
func smallWrites(client *clientv3.Client, stop *atomic.Bool) float64 {
	var took []time.Duration
	for tick := time.Tick(5 * time.Millisecond); len(took) == 0 || !stop.Load(); <-tick {
		began := time.Now()
		ctx, cancel := call()
		_, err := client.Put(ctx, "/registry/leases/one", "renewed")
		cancel()
		check(err, "small write")
		took = append(took, time.Since(began))
	}
	sort.Slice(took, func(a, b int) bool { return took[a] < took[b] })
	return took[len(took)*99/100].Seconds() * 1000
}

// besideUpdates runs work beside updates, watches and small writes. A rate of zero is as fast as they go.
func besideUpdates(client *clientv3.Client, model *Model, rate int, work func()) Report {
	var report Report
	var stop atomic.Bool
	watched := make([]atomic.Int64, watchers)
	if *phase == "beside" {
		watched = nil
	}
	for number := range watched {
		go model.watch(client, &watched[number])
	}
	inParallel(3, func(part int) {
		switch part {
		case 0:
			report.Updates = model.update(client, rate, &stop)
		case 1:
			report.SmallWriteMs = smallWrites(client, &stop)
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
func pastAndPresent(client *clientv3.Client, model *Model) Report {
	model.change(client, *changes)
	timed := func(at int64) float64 {
		began := time.Now()
		listed := list(client, *pageSize, at)
		seconds := time.Since(began).Seconds()
		check(model.agrees(listed), "list")
		return seconds
	}
	timed(0) // meanwhile the members finish writing the changes, which would slow down whichever list came first
	return Report{PastSeconds: timed(model.start), Seconds: timed(0)}
}

func run(client *clientv3.Client) Report {
	began := time.Now()
	if *phase == "fill" {
		fill(client)
		return Report{Seconds: time.Since(began).Seconds()}
	}
	model := readModel(client)
	if *phase == "update" {
		return besideUpdates(client, model, *rate, func() { time.Sleep(*duration) })
	}
	if *phase == "beside" {
		return besideUpdates(client, model, *rate, func() {
			fmt.Println("ready")
			_, err := io.Copy(io.Discard, os.Stdin)
			check(err, "input")
		})
	}
	if *phase == "past" {
		return pastAndPresent(client, model)
	}
	var listed Listing
	var report Report
	if *rate == 0 {
		began = time.Now()
		listed = list(client, *pageSize, 0)
		report.Seconds = time.Since(began).Seconds()
	} else {
		report = besideUpdates(client, model, *rate, func() { listed = list(client, *pageSize, 0) })
	}
	check(model.agrees(listed), "list")
	return report
}

func main() {
	flag.Parse()
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ","), DialTimeout: 5 * time.Second, LogConfig: &quiet})
	check(err, "connect")
	check(json.NewEncoder(os.Stdout).Encode(run(client)), "report")
}
