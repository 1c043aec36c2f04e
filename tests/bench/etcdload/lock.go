package main

import (
	"context"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3/concurrency"
)

// lock hands one mutex from contender to contender. The latency is from the begin of the release to the next holder's knowing.
func lock(l *Load) (Report, error) {
	workers := newWorkers(l.options)
	// Every contender has a session of its own, as programs on different machines have.
	mutexes := make([]*concurrency.Mutex, len(workers))
	inParallel(len(workers), len(workers), func(i int) {
		mutexes[i] = concurrency.NewMutex(must(concurrency.NewSession(l.client(workers[i]))), l.options.prefix+"lock/")
	})
	var released int64 // nanoseconds since 1970
	return measure(l.options, workers, func(ctx context.Context, w *Worker) error {
		mutex := mutexes[w.number]
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		if before := atomic.LoadInt64(&released); before > 0 {
			w.took = time.Since(time.Unix(0, before))
		}
		atomic.StoreInt64(&released, time.Now().UnixNano())
		return mutex.Unlock(ctx)
	}), nil
}
