// Uses etcd's Go client, unchanged, with all that it offers, and asks as Kubernetes' API server does. Ends with 0 if every answer is right.
//
//	clientv3 HOST:PORT,HOST:PORT,...            everything once
//	clientv3 HOST:PORT,HOST:PORT,... crowd      many watches and connections, until the standard input ends
//	clientv3 HOST:PORT,HOST:PORT,... access     makes users, tries what they may not, and goes on as one until the standard input ends
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sort"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/clientv3/mirror"
	"go.etcd.io/etcd/clientv3/namespace"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

const patience = 60 * time.Second

var ctx, cancel = context.WithTimeout(context.Background(), 10*patience)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func expect(holds bool, what string, got ...interface{}) {
	if !holds {
		panic(fmt.Sprint(append([]interface{}{what, ": "}, got...)...))
	}
}

func put(client clientv3.KV, key, value string, options ...clientv3.OpOption) *clientv3.PutResponse {
	done, err := client.Put(ctx, key, value, options...)
	check(err)
	return done
}

func get(client clientv3.KV, key string, options ...clientv3.OpOption) *clientv3.GetResponse {
	found, err := client.Get(ctx, key, options...)
	check(err)
	return found
}

// awaitApplied returns once every member has applied what was acknowledged so far. As in etcd, a watch or a hash is answered from
// the member's own state, and the client picks any member.
func awaitApplied(client *clientv3.Client) {
	for _, endpoint := range client.Endpoints() {
		member, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: patience, Username: client.Username, Password: client.Password})
		check(err)
		get(member, "x")
		check(member.Close())
	}
}

func keysAndTransactions(client *clientv3.Client) {
	put(client, "go/a", "1")
	before := put(client, "go/a", "2", clientv3.WithPrevKV())
	expect(string(before.PrevKv.Value) == "1", "the value before", before.PrevKv)
	put(client, "go/b", "1")
	put(client, "go/c", "0")
	top := get(client, "go/", clientv3.WithFirstCreate()...)
	expect(len(top.Kvs) == 1 && string(top.Kvs[0].Key) == "go/a", "the first created", top)
	sorted := get(client, "go/", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByValue, clientv3.SortAscend))
	expect(string(sorted.Kvs[0].Key) == "go/c", "sorted by value", sorted)
	count := get(client, "go/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	expect(count.Count == 3 && len(count.Kvs) == 0, "a count", count)
	awaitApplied(client)
	old := get(client, "go/a", clientv3.WithRev(before.Header.Revision-1), clientv3.WithSerializable())
	expect(string(old.Kvs[0].Value) == "1", "an old revision", old)
	_, err := client.Get(ctx, "go/a", clientv3.WithRev(before.Header.Revision+1000))
	expect(err == rpctypes.ErrFutureRev, "a future revision", err)
	_, err = client.Put(ctx, "", "x")
	expect(err == rpctypes.ErrEmptyKey, "no key", err)
	_, err = client.Put(ctx, "go/a", strings.Repeat("x", 1600*1024))
	expect(err == rpctypes.ErrRequestTooLarge, "a large value", err)

	done, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Value("go/a"), "=", "2"), clientv3.Compare(clientv3.CreateRevision("go/z"), "=", 0)).
		Then(clientv3.OpPut("go/a", "3"), clientv3.OpGet("go/a"), clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpDelete("go/b")}, nil)).
		Else(clientv3.OpGet("go/a")).Commit()
	check(err)
	expect(done.Succeeded && len(done.Responses) == 3, "a transaction", done)
	expect(string(done.Responses[1].GetResponseRange().Kvs[0].Value) == "3", "a read after a write", done)
	expect(done.Responses[2].GetResponseTxn().Responses[0].GetResponseDeleteRange().Deleted == 1, "a nested delete", done)
	inner := namespace.NewKV(client.KV, "space/")
	put(inner, "k", "v")
	expect(get(client, "space/k").Count == 1, "a key in its namespace")
	removed, err := client.Delete(ctx, "space/", clientv3.WithPrefix(), clientv3.WithPrevKV())
	check(err)
	expect(removed.Deleted == 1 && string(removed.PrevKvs[0].Value) == "v", "a delete", removed)
}

func leases(client *clientv3.Client) {
	lease, err := client.Grant(ctx, 10)
	check(err)
	put(client, "lease/k", "v", clientv3.WithLease(lease.ID))
	alive, err := client.KeepAlive(ctx, lease.ID)
	check(err)
	expect((<-alive).TTL == 10, "a renewal")
	once, err := client.KeepAliveOnce(ctx, lease.ID)
	check(err)
	expect(once.TTL == 10, "a renewal, once", once)
	left, err := client.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	check(err)
	expect(left.GrantedTTL == 10 && len(left.Keys) == 1, "what is on a lease", left)
	all, err := client.Leases(ctx)
	check(err)
	expect(len(all.Leases) > 0, "the leases", all)
	_, err = client.Revoke(ctx, lease.ID)
	check(err)
	for range alive { // ends, since the lease has
	}
	expect(get(client, "lease/k").Count == 0, "a key whose lease was revoked")
	_, err = client.Put(ctx, "lease/k", "v", clientv3.WithLease(lease.ID))
	expect(err == rpctypes.ErrLeaseNotFound, "a lease that has ended", err)
}

func watches(client *clientv3.Client) {
	first := put(client, "watch/a", "1").Header.Revision
	watching, stop := context.WithCancel(ctx)
	all := client.Watch(watching, "watch/", clientv3.WithPrefix(), clientv3.WithRev(first), clientv3.WithPrevKV(), clientv3.WithFragment(), clientv3.WithProgressNotify())
	deletes := client.Watch(watching, "watch/", clientv3.WithPrefix(), clientv3.WithFilterPut(), clientv3.WithCreatedNotify())
	expect((<-deletes).Created, "a watch that tells of its creation")
	put(client, "watch/a", "2")
	_, err := client.Delete(ctx, "watch/a")
	check(err)
	events := []*clientv3.Event{}
	for len(events) < 3 {
		told := <-all
		check(told.Err())
		events = append(events, told.Events...)
	}
	expect(events[0].IsCreate() && events[1].IsModify() && string(events[1].PrevKv.Value) == "1", "the events", events)
	expect(events[2].Type == clientv3.EventTypeDelete && string(events[2].PrevKv.Value) == "2", "a delete with what was there", events)
	gone := <-deletes
	expect(len(gone.Events) == 1 && gone.Events[0].Type == clientv3.EventTypeDelete, "only deletes", gone)
	check(client.RequestProgress(watching))
	progress := <-all
	expect(progress.IsProgressNotify() && progress.Header.Revision >= events[2].Kv.ModRevision, "progress", progress)
	stop()

	_, err = client.Compact(ctx, events[2].Kv.ModRevision)
	check(err)
	awaitApplied(client)
	late := <-client.Watch(ctx, "watch/a", clientv3.WithRev(1))
	expect(late.Err() == rpctypes.ErrCompacted && late.CompactRevision == events[2].Kv.ModRevision, "a watch from before", late)
}

func maintenance(client *clientv3.Client) {
	members, err := client.MemberList(ctx)
	check(err)
	check(client.Sync(ctx))
	hashes := map[uint32]bool{}
	revision := get(client, "x").Header.Revision
	awaitApplied(client)
	for _, member := range members.Members {
		status, err := client.Status(ctx, member.ClientURLs[0])
		check(err)
		expect(status.DbSize > 0 && status.Leader != 0 && status.RaftAppliedIndex > 0, "a status", status)
		hash, err := client.HashKV(ctx, member.ClientURLs[0], revision)
		check(err)
		hashes[hash.Hash] = true
		_, err = client.Defragment(ctx, member.ClientURLs[0])
		check(err)
	}
	expect(len(hashes) == 1, "one hash on all members", hashes)
	_, err = client.AlarmList(ctx)
	check(err)
	saved, err := client.Snapshot(ctx)
	check(err)
	size, err := io.Copy(io.Discard, saved)
	check(err)
	expect(size%512 == 32, "a snapshot", size)
}

func concurrent(client *clientv3.Client) {
	// Everybody adds one under the lock, and one by a transaction in software: none is lost.
	const workers = 8
	put(client, "sum/lock", "")
	put(client, "sum/stm", "")
	var all sync.WaitGroup
	for i := 0; i < workers; i++ {
		all.Add(1)
		go func() {
			defer all.Done()
			session, err := concurrency.NewSession(client, concurrency.WithTTL(20))
			check(err)
			defer session.Close()
			mutex := concurrency.NewMutex(session, "mutex")
			check(mutex.Lock(ctx))
			sum := string(get(client, "sum/lock").Kvs[0].Value)
			done, err := client.Txn(ctx).If(mutex.IsOwner()).Then(clientv3.OpPut("sum/lock", sum+"1")).Commit()
			check(err)
			expect(done.Succeeded, "a write of the holder")
			check(mutex.Unlock(ctx))
			_, err = concurrency.NewSTM(client, func(stm concurrency.STM) error {
				stm.Put("sum/stm", stm.Get("sum/stm")+"1")
				return nil
			})
			check(err)
		}()
	}
	all.Wait()
	expect(len(get(client, "sum/lock").Kvs[0].Value) == workers, "the sum under the lock", get(client, "sum/lock"))
	expect(len(get(client, "sum/stm").Kvs[0].Value) == workers, "the sum of transactions", get(client, "sum/stm"))
}

func elections(client *clientv3.Client) {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(20))
	check(err)
	defer session.Close()
	election := concurrency.NewElection(session, "boss")
	check(election.Campaign(ctx, "one"))
	observing, stop := context.WithCancel(ctx)
	defer stop()
	told := election.Observe(observing)
	expect(string((<-told).Kvs[0].Value) == "one", "who leads")
	check(election.Proclaim(ctx, "two"))
	expect(string((<-told).Kvs[0].Value) == "two", "what the leader proclaims")
	now, err := election.Leader(ctx)
	check(err)
	expect(string(now.Kvs[0].Value) == "two", "the leader", now)
	check(election.Resign(ctx))
	_, err = election.Leader(ctx)
	expect(err == concurrency.ErrElectionNoLeader, "no leader", err)
}

func mirrors(client *clientv3.Client) {
	for i := 0; i < 10; i++ {
		put(client, fmt.Sprintf("mirror/%d", i), "v")
	}
	pages, failed := mirror.NewSyncer(client, "mirror/", 0).SyncBase(ctx)
	found := 0
	for page := range pages {
		found += len(page.Kvs)
	}
	check(<-failed)
	expect(found == 10, "what is mirrored", found)
}

// What the API server does with its objects: the revision is the version of each, and a list is read in pages and then watched.
func kubernetes(client *clientv3.Client) {
	const pods = 25
	lease, err := client.Grant(ctx, 3660)
	check(err)
	key := func(i int) string { return fmt.Sprintf("/registry/pods/default/pod-%02d", i) }
	for i := 0; i < pods; i++ {
		created, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key(i)), "=", 0)).Then(clientv3.OpPut(key(i), "{}", clientv3.WithLease(lease.ID))).Commit()
		check(err)
		expect(created.Succeeded && created.Header.Revision > 1, "a pod is created", created)
	}
	again, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key(0)), "=", 0)).Then(clientv3.OpPut(key(0), "{}")).Commit()
	check(err)
	expect(!again.Succeeded, "a pod is created once")

	end := clientv3.GetPrefixRangeEnd("/registry/pods/")
	revision, from, listed := int64(0), "/registry/pods/", []string{}
	for more := true; more; {
		page := get(client, from, clientv3.WithRange(end), clientv3.WithLimit(10), clientv3.WithRev(revision))
		if revision == 0 {
			revision = page.Header.Revision
			expect(page.Count == pods, "the count of a list", page.Count)
			put(client, key(99), "later") // is on no page of this list
		}
		for _, kv := range page.Kvs {
			listed = append(listed, string(kv.Key))
		}
		from = listed[len(listed)-1] + "\x00"
		more = page.More
		expect(more == (int64(len(page.Kvs)) < page.Count), "whether there are more pages", page.Count)
	}
	expect(len(listed) == pods && sort.StringsAreSorted(listed), "a list in pages", listed)

	watching, stop := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer stop()
	news := client.Watch(watching, "/registry/pods/", clientv3.WithPrefix(), clientv3.WithRev(revision+1), clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	old := get(client, key(1)).Kvs[0]
	update := func(at int64) *clientv3.TxnResponse {
		done, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key(1)), "=", at)).Then(clientv3.OpPut(key(1), "new")).Else(clientv3.OpGet(key(1))).Commit()
		check(err)
		return done
	}
	updated := update(old.ModRevision)
	expect(updated.Succeeded, "an update")
	conflict := update(old.ModRevision)
	expect(!conflict.Succeeded && string(conflict.Responses[0].GetResponseRange().Kvs[0].Value) == "new", "an update that comes late", conflict)
	deleted, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key(1)), "=", updated.Header.Revision)).Then(clientv3.OpDelete(key(1))).Else(clientv3.OpGet(key(1))).Commit()
	check(err)
	expect(deleted.Succeeded, "a delete")
	seen := []string{}
	for len(seen) < 3 {
		told := <-news
		check(told.Err())
		for _, event := range told.Events {
			seen = append(seen, fmt.Sprint(event.Type, " ", event.PrevKv != nil))
		}
	}
	expect(strings.Join(seen, ", ") == "PUT false, PUT true, DELETE true", "what the watch tells", seen)
	check(client.RequestProgress(watching))
	expect((<-news).Header.Revision >= deleted.Header.Revision, "the progress that consistent reads from the cache wait for")

	compacted, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Version("compact_rev_key"), "=", 0)).Then(clientv3.OpPut("compact_rev_key", fmt.Sprint(revision))).Else(clientv3.OpGet("compact_rev_key")).Commit()
	check(err)
	expect(compacted.Succeeded, "the turn to compact")
	_, err = client.Compact(ctx, revision+1)
	check(err)
	_, err = client.Get(ctx, "/registry/pods/", clientv3.WithRange(end), clientv3.WithRev(revision))
	expect(err == rpctypes.ErrCompacted, "a list that is too old", err)
}

func main() {
	defer cancel()
	if len(os.Args) > 2 && os.Args[2] == "access" {
		access(os.Args[1])
		return
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), DialTimeout: patience, DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: 10 * time.Second})
	check(err)
	defer client.Close()
	if len(os.Args) > 2 && os.Args[2] == "guards" {
		tryGuards(client, os.Args[3:])
		return
	}
	if len(os.Args) > 2 && os.Args[2] == "crowd" {
		crowd(os.Args[1])
		return
	}
	for _, part := range []struct {
		name string
		run  func(*clientv3.Client)
	}{{"keys", keysAndTransactions}, {"leases", leases}, {"watches", watches}, {"large revisions", largeRevisions}, {"maintenance", maintenance}, {"concurrency", concurrent},
		{"elections", elections}, {"mirrors", mirrors}, {"kubernetes", kubernetes}, {"reflection", describes}} {
		part.run(client)
		fmt.Println(part.name, "right")
	}
}
