package main

import (
	"context"
	"errors"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	tryTimeout = 100 * time.Millisecond
	dying      = 10 * time.Millisecond // what a killed process may still answer, because the signal takes a moment, is no recovery
)

// leaderPid asks each member whether it leads.
func (l *Load) leaderPid() (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), l.options.timeout)
	defer cancel()
	for i, endpoint := range l.options.endpoints {
		status, err := l.connections[0].Status(ctx, endpoint)
		if err == nil && status.Leader == status.Header.MemberId {
			return l.options.pids[i], nil
		}
	}
	return 0, errors.New("no member is the leader")
}

// recoverWrites kills the leader while everybody writes. Its one latency is from the kill to the first acknowledgement of a write that was
// begun when the leader was gone. A try is given up soon, because one that the killed leader had would be waited for longer than the cluster needs to go on.
func recoverWrites(l *Load) (Report, error) {
	pid, err := l.leaderPid()
	if err != nil {
		return Report{}, err
	}
	var killed int64 // nanoseconds since 1970
	back := make(chan time.Duration)
	time.AfterFunc(l.options.warmUp, func() {
		atomic.StoreInt64(&killed, time.Now().UnixNano())
		syscall.Kill(pid, syscall.SIGKILL)
	})
	go measure(l.options, newWorkers(l.options), func(parent context.Context, w *Worker) error {
		ctx, cancel := context.WithTimeout(parent, tryTimeout)
		defer cancel()
		begin := time.Now().UnixNano()
		_, err := l.client(w).Put(ctx, l.anyKey(w), l.value)
		if err != nil {
			time.Sleep(time.Millisecond)
			return err
		}
		if kill := atomic.LoadInt64(&killed); kill > 0 && begin > kill+int64(dying) {
			back <- time.Since(time.Unix(0, kill))
		}
		return nil
	})
	// The program ends at the first acknowledgement, so that many elections take little time.
	report := newReport(l.options)
	select {
	case took := <-back:
		report.setLatencies([]time.Duration{took})
		report.setTotals(took, 1)
		return report, nil
	case <-time.After(l.options.warmUp + l.options.duration):
		return report, errors.New("no write was acknowledged after the kill")
	}
}
