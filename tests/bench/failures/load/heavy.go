// Loads that go as fast as the cluster allows.
package main

import (
	"fmt"
	"math/rand"
	"sort"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const bulkPrefix = "big/"

func inParallel(count, callers int, step func(int)) {
	var running sync.WaitGroup
	running.Add(callers)
	for caller := 0; caller < callers; caller++ {
		go func(first int) {
			defer running.Done()
			for i := first; i < count; i += callers {
				step(i)
			}
		}(caller)
	}
	running.Wait()
}

func fill(client *clientv3.Client, count, size int) {
	callers := 16
	if count > 10000 {
		callers = 1 // one log entry for each put, so that the log outgrows what members keep
	}
	inParallel(count, callers, func(i int) {
		_, err := client.Put(background, fmt.Sprint(bulkPrefix, i), randomValue(size))
		must(err)
	})
}

func repeat(client *clientv3.Client, op clientv3.Op) {
	for {
		if !request("greedy", client, op, 30*time.Second) {
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func measureSpeed(client *clientv3.Client, mode string, callers int, value string) {
	const warmUp, seconds = 0.5, 3
	var latencies []float64
	var lock sync.Mutex
	from := now() + warmUp
	inParallel(callers, callers, func(int) {
		for start := now(); start < from+seconds; start = now() {
			key := fmt.Sprint("speed/", rand.Intn(1000))
			op := clientv3.OpGet(key)
			if mode == "put" {
				op = clientv3.OpPut(key, value)
			}
			_, err := client.Do(background, op)
			must(err)
			if start > from {
				lock.Lock()
				latencies = append(latencies, (now()-start)*1e3)
				lock.Unlock()
			}
		}
	})
	sort.Float64s(latencies)
	count := len(latencies)
	fmt.Printf(`{"rate": %d, "p50": %.2f, "p99": %.2f}`, count/seconds, latencies[count/2], latencies[count*99/100])
}
