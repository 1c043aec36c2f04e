package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// Goes on with all that it does while somebody else ends and starts members. The standard input says what to expect: after "strict"
// every call succeeds; after "lenient" one may fail, because a member died with it. At its end everything is looked at.
func whileMembersChange(client *clientv3.Client) {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(60))
	check(err)
	mutex := concurrency.NewMutex(session, "held")
	check(mutex.Lock(ctx))
	first := put(client, "change/begin", "").Header.Revision
	news := client.Watch(ctx, "change/", clientv3.WithPrefix(), clientv3.WithRev(first+1))

	var strict, stop int32
	kept, failures := map[string]bool{}, 0
	written := make(chan struct{})
	go func() {
		defer close(written)
		for i := 0; atomic.LoadInt32(&stop) == 0; i++ {
			key := fmt.Sprintf("change/%07d", i)
			mustHold := atomic.LoadInt32(&strict) == 1
			calling, done := context.WithTimeout(ctx, patience)
			_, err := client.Put(calling, key, "")
			if err == nil {
				_, err = client.Get(calling, key)
				kept[key] = true
			}
			done()
			if err != nil {
				failures++
				expect(!mustHold || atomic.LoadInt32(&strict) == 0, "a call while members end in order", key, " ", err)
			}
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() == "strict" {
			atomic.StoreInt32(&strict, 1)
		} else {
			atomic.StoreInt32(&strict, 0)
		}
		fmt.Println(lines.Text())
	}
	atomic.StoreInt32(&stop, 1)
	<-written

	last := ""
	put(client, "change/end", "")
	for last != "change/end" {
		told, open := <-news
		expect(open, "a watch that goes on")
		check(told.Err())
		for _, event := range told.Events {
			key := string(event.Kv.Key)
			expect(key > last, "each change once and in order", last, " ", key)
			last = key
			delete(kept, key)
		}
	}
	expect(len(kept) == 0, "changes that were acknowledged and not told", kept)
	held, err := client.Txn(ctx).If(mutex.IsOwner()).Commit()
	check(err)
	expect(held.Succeeded, "the lock is still held")
	select {
	case <-session.Done():
		expect(false, "the session has ended")
	case <-time.After(0):
	}
	fmt.Println(failures, "calls failed with their members")
}
