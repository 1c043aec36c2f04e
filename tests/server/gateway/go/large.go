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
	watching, stop := context.WithCancel(ctx)
	defer stop()
	watch := func(more ...clientv3.OpOption) clientv3.WatchChan {
		return client.Watch(watching, "large/", append(more, clientv3.WithPrefix(), clientv3.WithPrevKV())...)
	}
	watches := []clientv3.WatchChan{watch(clientv3.WithFragment()), watch(), watch(clientv3.WithFragment())}
	deleted, err := client.Delete(ctx, "large/", clientv3.WithPrefix())
	check(err)
	for i := 0; i < 3; i++ {
		watches = append(watches, watch(clientv3.WithFragment(), clientv3.WithRev(deleted.Header.Revision)))
	}
	put(client, "large/after", "")
	for _, events := range watches {
		first := <-events
		expect(len(first.Events) == keys, "a whole large revision", len(first.Events), first.Err())
		next := <-events
		expect(len(next.Events) == 1 && string(next.Events[0].Kv.Key) == "large/after", "the revision after it", next.Err())
	}
}
