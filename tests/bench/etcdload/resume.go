package main

import (
	"fmt"
	"log"

	"go.etcd.io/etcd/clientv3"
)

const resumeRevision = 2 // of the first change of a new cluster

// writeHistory changes keys that resumeWatches does not watch.
func writeHistory(o Options) {
	load := must(open(o))
	inParallel(o.changes/o.batch, o.clients, func(write int) {
		puts := make([]clientv3.Op, o.batch)
		for i := range puts {
			puts[i] = clientv3.OpPut(o.key((write*o.batch+i)%o.keys), load.value)
		}
		must(load.connections[write%len(load.connections)].Txn(background).Then(puts...).Commit())
	})
}

// resumeWatches sends what etcd's client sends after a reconnect for watches that never had an event. It then puts a key under each
// prefix, and ends when each watch has its event.
func resumeWatches(o Options) {
	load := must(open(o))
	prefix := func(number int) string { return fmt.Sprintf("quiet/%d/", number) }
	watches := make([]clientv3.WatchChan, o.clients)
	inParallel(o.clients, o.connections, func(i int) {
		watches[i] = load.connections[i%o.connections].Watch(background, prefix(i), clientv3.WithPrefix(), clientv3.WithRev(resumeRevision))
	})
	inParallel(o.clients, o.connections, func(i int) { must(load.connections[i%o.connections].Put(background, prefix(i)+"key", load.value)) })
	for i, responses := range watches {
		if response := <-responses; len(response.Events) != 1 || string(response.Events[0].Kv.Key) != prefix(i)+"key" {
			log.Fatalf("the watch of %s got %v instead of its one event (error: %v)", prefix(i), response.Events, response.Err())
		}
	}
}
