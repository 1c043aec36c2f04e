package main

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const latencySampling = 64 // one of so many watchers records latencies

// FanOut has one writer, and one thread that reads for all watchers.
type FanOut struct {
	watchers  []*BareWatch
	poller    int
	ready     []syscall.EpollEvent
	buffer    []byte
	began     chan time.Time // of each put
	credits   chan struct{}  // the writer takes one for each put, and gets it back when all watchers have the event
	puts      []FanOutPut    // those that a watcher has received
	completed int            // puts that all watchers have received
	events    int64
	latencies []time.Duration
}

type FanOutPut struct {
	began    time.Time
	received int
}

func (f *FanOut) count(watcher int, index int64) {
	if int(index) == len(f.puts) {
		f.puts = append(f.puts, FanOutPut{began: <-f.began})
	}
	put := &f.puts[index]
	if f.events++; watcher%latencySampling == 0 {
		f.latencies = append(f.latencies, time.Since(put.began))
	}
	if put.received++; put.received == len(f.watchers) {
		f.completed++
		f.credits <- struct{}{}
	}
}

// receive reads until the condition holds.
func (f *FanOut) receive(done func() bool) {
	for !done() {
		count, err := syscall.EpollWait(f.poller, f.ready, 10)
		if err == syscall.EINTR {
			continue
		}
		for _, ready := range f.ready[:must(count, err)] {
			watcher := f.watchers[ready.Fd]
			index := watcher.events
			for watcher.read(f.buffer); index < watcher.events; index++ {
				f.count(int(ready.Fd), index)
			}
		}
	}
}

// run puts for so long, and returns when every watcher has every event.
func (f *FanOut) run(duration time.Duration, put func()) error {
	end, total := time.Now().Add(duration), make(chan int, 1)
	go func(written int) {
		for ; time.Now().Before(end); written++ {
			<-f.credits
			f.began <- time.Now()
			put()
		}
		total <- written
	}(f.completed)
	written := -1
	f.receive(func() bool {
		if len(total) > 0 {
			written = <-total
		}
		return f.completed == written || time.Since(end) > openTimeout
	})
	if f.completed != written {
		return fmt.Errorf("put %d did not reach every watcher", f.completed+1)
	}
	return nil
}

// fanOut gives each watcher a connection of its own. One watcher is the writer's client, which confirms that etcd's library accepts the events.
func fanOut(l *Load) (Report, error) {
	o, writer := l.options, l.connections[0]
	if o.clients < 2 || o.ahead < 1 || o.caFile != "" || o.user != "" {
		return Report{}, errors.New("fan-out needs at least two clients and a positive --ahead, and supports neither TLS nor a login")
	}
	key := o.prefix + "fanned-out"
	must(writer.Delete(background, key))
	own := must(openWatch(writer, key))
	f := FanOut{poller: must(syscall.EpollCreate1(0)), ready: make([]syscall.EpollEvent, o.clients), buffer: make([]byte, 256<<10),
		began: make(chan time.Time, o.ahead), credits: make(chan struct{}, o.ahead)}
	for i := 0; i < o.clients-1; i++ {
		f.watchers = append(f.watchers, openBareWatch(o.endpoints[i%len(o.endpoints)], key, o.valueSize))
		check(syscall.EpollCtl(f.poller, syscall.EPOLL_CTL_ADD, f.watchers[i].socket, &syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(i)}), "epoll")
	}
	for len(f.credits) < o.ahead {
		f.credits <- struct{}{}
	}
	put := func() { must(writer.Put(background, key, l.value)) }
	check(f.run(o.warmUp, put), "warm-up")

	report, before, began := newReport(o), f.completed, time.Now()
	f.events, f.latencies = 0, nil
	os.Stderr.WriteString("measuring\n")
	check(f.run(o.duration, put), "fan-out")
	os.Stderr.WriteString("measured\n")
	report.setTotals(time.Since(began), int64(f.completed-before))
	report.Connections, report.Events = o.clients, f.events+report.Operations
	report.setLatencies(f.latencies)
	return report, expectVersions(own, int64(f.completed), l.value)
}

func expectVersions(responses clientv3.WatchChan, last int64, value string) error {
	version := int64(0)
	for response := range responses {
		for _, event := range response.Events {
			if version++; event.Kv.Version != version || string(event.Kv.Value) != value {
				return fmt.Errorf("event %d of the writer's watch is wrong: %v", version, event)
			}
		}
		if version == last {
			return nil
		}
	}
	return errors.New("the writer's watch ended")
}
