// The loads of the failure scenarios, and the records of their outcomes that ../failures/figures.py reads.

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const bulkPrefix = "big/"

var (
	records     = bufio.NewWriter(os.Stdout)
	recordsLock sync.Mutex
)

func now() float64 { return float64(time.Now().UnixNano()) / 1e9 }

func record(kind, who string, start float64, failure, key string) {
	recordsLock.Lock()
	defer recordsLock.Unlock()
	check(json.NewEncoder(records).Encode([]any{kind, who, start, now(), failure, key}), "record")
}

// recorded starts a load, and prints its records until the input ends.
func recorded(start func(Options)) func(Options) {
	return func(o Options) {
		start(o)
		fmt.Fprintln(os.Stderr, "ready")
		awaitEndOfInput()
		recordsLock.Lock() // never released, so that the output cannot end in half a line
		check(records.Flush(), "record")
	}
}

func randomValue(size int) string {
	value := make([]byte, size)
	rand.Read(value)
	return string(value)
}

// dial returns a client that knows only the endpoint with this index.
func dial(o Options, index int) *clientv3.Client {
	o.endpoints, o.keepAlive = []string{o.endpoints[index]}, true
	return must(connect(o))
}

func request(who string, client *clientv3.Client, op clientv3.Op, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(background, timeout)
	defer cancel()
	kind, start, failure := "write", now(), ""
	if op.IsGet() {
		kind = "read"
	}
	if _, err := client.Do(ctx, op); err != nil {
		failure = err.Error()
	}
	record(kind, who, start, failure, string(op.KeyBytes()))
	return failure == ""
}

func grant(who string, client *clientv3.Client, ttl int) clientv3.LeaseID {
	lease := must(client.Grant(background, int64(ttl)))
	record("lease", who, now(), "", "")
	return lease.ID
}

func holdLease(who string, client *clientv3.Client, ttl int) {
	renewals := must(client.KeepAlive(background, grant(who, client, ttl)))
	go func() {
		for range renewals {
		}
		record("lost", who, now(), "", "")
	}()
}

func holdManyLeases(o Options) {
	client := dial(o, 0)
	inParallel(o.leases, 64, func(int) { holdLease("many", client, 10) })
}

func fillBulk(o Options) {
	client, callers := dial(o, 0), 16
	if o.keys > 10000 {
		callers = 1 // one log entry for each put, so that the log outgrows what members keep
	}
	inParallel(o.keys, callers, func(i int) { must(client.Put(background, fmt.Sprint(bulkPrefix, i), randomValue(o.valueSize))) })
}

// startGreedy lets each caller repeat its operation as fast as the cluster allows.
func startGreedy(o Options, operationOf func(caller int) clientv3.Op) {
	client := dial(o, 0)
	for i := 0; i < o.clients; i++ {
		go func(op clientv3.Op) {
			for {
				if !request("greedy", client, op, 30*time.Second) {
					time.Sleep(100 * time.Millisecond)
				}
			}
		}(operationOf(i))
	}
}

func startFlood(o Options) {
	startGreedy(o, func(i int) clientv3.Op { return clientv3.OpPut(fmt.Sprint(bulkPrefix, i), randomValue(o.valueSize)) })
}

func startLists(o Options) {
	startGreedy(o, func(int) clientv3.Op { return clientv3.OpGet(bulkPrefix, clientv3.WithPrefix()) })
}
