// Requests, and the records of their outcomes that figures.py reads.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"math/rand"
	"os"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

var (
	background  = context.Background()
	records     = bufio.NewWriter(os.Stdout)
	recordsLock sync.Mutex
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func now() float64 { return float64(time.Now().UnixNano()) / 1e9 }

func record(kind, who string, start float64, failure, key string) {
	recordsLock.Lock()
	defer recordsLock.Unlock()
	must(json.NewEncoder(records).Encode([]any{kind, who, start, now(), failure, key}))
}

// closeRecords keeps the lock, so that the output cannot end in half a line.
func closeRecords() {
	recordsLock.Lock()
	must(records.Flush())
}

func randomValue(size int) string {
	value := make([]byte, size)
	rand.Read(value)
	return string(value)
}

func dial(endpoint string) *clientv3.Client {
	log := zap.NewProductionConfig()
	log.Level.SetLevel(zap.FatalLevel)
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{endpoint}, LogConfig: &log, DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 3 * time.Second})
	must(err)
	return client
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
	lease, err := client.Grant(background, int64(ttl))
	must(err)
	record("lease", who, now(), "", "")
	return lease.ID
}

func holdLease(who string, client *clientv3.Client, ttl int) {
	renewals, err := client.KeepAlive(background, grant(who, client, ttl))
	must(err)
	go func() {
		for range renewals {
		}
		record("lost", who, now(), "", "")
	}()
}
