package main

import (
	"context"
	"fmt"
	"strings"

	"go.etcd.io/etcd/clientv3"
)

// The watches share one stream, on which the client drops whatever comes between the fragments of a revision.
func largeRevisions(client *clientv3.Client) {
	const keys = 12
	for i := 0; i < keys; i++ {
		put(client, fmt.Sprint("large/", i), strings.Repeat("x", 700_000))
	}
	filled, err := client.Get(ctx, "large/")
	check(err)
	watching, stop := context.WithCancel(ctx)
	defer stop()
	watch := func(more ...clientv3.OpOption) clientv3.WatchChan {
		return client.Watch(watching, "large/", append(more, clientv3.WithPrefix(), clientv3.WithPrevKV())...)
	}
	next := clientv3.WithRev(filled.Header.Revision + 1) // the watch's member may not have applied all puts yet
	watches := []clientv3.WatchChan{watch(next, clientv3.WithFragment()), watch(next), watch(next, clientv3.WithFragment())}
	deleted, err := client.Delete(ctx, "large/", clientv3.WithPrefix())
	check(err)
	for i := 0; i < 3; i++ {
		watches = append(watches, watch(clientv3.WithFragment(), clientv3.WithRev(deleted.Header.Revision)))
	}
	put(client, "large/after", "")
	for _, events := range watches {
		first := <-events
		expect(len(first.Events) == keys, "a whole large revision", len(first.Events), first.Err())
		second := <-events
		expect(len(second.Events) == 1 && string(second.Events[0].Kv.Key) == "large/after", "the revision after it", second.Err())
	}
}
