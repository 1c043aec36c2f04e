package conclave

import (
	"container/list"
	"context"
	"math"
	"sync"
	"time"
)

// So many calls, as many new waits, and half as many releases are under way at once. The others queue in the client, where they cost
// no connection and cannot be late. A wait counts only at first, because the call that ends it must not queue behind it.
const (
	http1Requests = 32
	http2Requests = 100
	newWaitTime   = 250 * time.Millisecond
)

// A gate bounds how many goroutines do something at once, and admits them in order.
type gate chan struct{}

// enter waits for a place or for the end of ctx. The function that it returns may be called more than once.
func (g gate) enter(ctx context.Context) (leave func()) {
	select {
	case g <- struct{}{}:
		var once sync.Once
		return func() { once.Do(func() { <-g }) }
	case <-ctx.Done():
		return func() {}
	}
}

type gates struct{ calls, newWaits, releases gate }

func newGates(requests int) *gates {
	return &gates{make(gate, requests), make(gate, requests), make(gate, requests/2)}
}

// Behind a proxy each wait takes a connection, and a proxy that has none left blocks the renewals. Over HTTP/1.1 each takes one of
// the member's 2,000.
const (
	openBehindProxy = 48
	openOverHTTP1   = 1000
	openOverHTTP2   = math.MaxInt32
	turnsMax        = 32
	turnTime        = time.Second
)

// A rotation keeps the newest waits open, since an old one is likely an idle worker's. The others take turns, which costs them no
// place in the cluster's order.
type rotation struct {
	turns gate

	mu   sync.Mutex
	open list.List // of *request, the oldest first
}

// keepOpen reports whether r has a place among the open ones. A new request takes that of the oldest, whose attempt it cancels.
func (o *rotation) keepOpen(r *request, isNew bool, limit int, cancel func()) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case r.isOver || r.place != nil:
	case isNew:
		r.place = o.open.PushBack(r)
	case o.open.Len() < limit:
		r.place = o.open.PushFront(r)
	}
	r.displace = cancel
	for o.open.Len() > limit {
		oldest := o.open.Remove(o.open.Front()).(*request)
		oldest.place = nil
		oldest.displace()
	}
	return r.place != nil
}

func (o *rotation) remove(r *request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if r.place != nil {
		o.open.Remove(r.place)
	}
	r.place, r.isOver = nil, true
}
