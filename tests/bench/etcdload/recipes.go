// The recipes over gRPC. The handovers print their milliseconds, one to a line, as ../cloud/native/main.cpp does.

package main

import (
	"fmt"
	"log"
	"strconv"
	"sync/atomic"
	"time"

	recipes "conclave/recipes/v1"

	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
)

const contenders = 4

func printSince(start time.Time) { fmt.Println(time.Since(start).Seconds() * 1e3) }

type caller struct {
	recipes.RecipesClient
	connection *grpc.ClientConn
	lease      int64
	options    Options
}

func newCaller(o Options) caller {
	client := must(connect(o))
	// The lease outlasts the cluster, so that neither renewals nor its expiry add to the log.
	lease := must(client.Grant(background, 24*3600)).ID
	return caller{recipes.NewRecipesClient(client.ActiveConnection()), client.ActiveConnection(), int64(lease), o}
}

func (c caller) lock(turn int) (release func()) {
	name := c.options.prefix
	if c.options.etcdLock {
		service := v3lockpb.NewLockClient(c.connection)
		key := must(service.Lock(background, &v3lockpb.LockRequest{Name: []byte(name), Lease: c.lease})).Key
		return func() { must(service.Unlock(background, &v3lockpb.UnlockRequest{Key: key})) }
	}
	guard := must(c.AcquireLock(background, &recipes.AcquireRequest{Name: name, Lease: c.lease, RequestId: strconv.Itoa(turn)})).Guard
	return func() { must(c.ReleaseLock(background, &recipes.ReleaseRequest{Name: name, Guard: guard})) }
}

func handOverLock(o Options) {
	var released atomic.Value
	var isHeld atomic.Bool
	var callers [contenders]caller
	for i := range callers {
		callers[i] = newCaller(o)
	}
	inParallel(contenders, contenders, func(i int) {
		for turn, start := 0, time.Now(); time.Since(start) < o.duration; turn++ {
			release := callers[i].lock(turn)
			if isHeld.Swap(true) {
				log.Fatal("two clients hold the lock at once")
			}
			if at, found := released.Load().(time.Time); found {
				printSince(at)
			}
			time.Sleep(o.pause)
			isHeld.Store(false)
			released.Store(time.Now())
			release()
		}
	})
}

func handOverItems(o Options) {
	producer, worker, name := newCaller(o), newCaller(o), o.prefix
	pushed := make(chan time.Time, 1)
	for turn, start := 0, time.Now(); time.Since(start) < o.duration; turn++ {
		id := strconv.Itoa(turn)
		time.AfterFunc(o.pause, func() {
			pushed <- time.Now()
			must(producer.Push(background, &recipes.PushRequest{Name: name, RequestId: id, Items: []*recipes.PushRequest_Item{{Body: []byte(id)}}}))
		})
		item := must(worker.Take(background, &recipes.TakeRequest{Name: name, Lease: worker.lease, RequestId: id})).Items[0]
		printSince(<-pushed)
		if string(item.Body) != id {
			log.Fatalf("took item %s instead of %s", item.Body, id)
		}
		must(worker.Acknowledge(background, &recipes.AcknowledgeRequest{Name: name, Guards: []string{item.Guard}}))
	}
}

func holdFirstLock(o Options) {
	release := newCaller(o).lock(0)
	fmt.Println("held")
	awaitEndOfInput()
	release()
}
