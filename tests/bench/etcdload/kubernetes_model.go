package main

import (
	"fmt"
	"math/rand"
	"sort"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const offsets = 1 << 16

func keyOf(object int) string { return fmt.Sprintf("%sdefault/pod-%08d", podPrefix, object) }

// valueOf is the value after so many updates, so that a reader can tell from a key's version what it must be.
func (m *Model) valueOf(object int, updates int64) string {
	offset := (int64(object)*7919 + updates*104729) % offsets
	return m.noise[offset : offset+int64(m.options.valueSize)]
}

func (m *Model) checkValue(kv *mvccpb.KeyValue, what string) int {
	object := 0
	for _, digit := range kv.Key[len(kv.Key)-8:] {
		object = 10*object + int(digit-'0')
	}
	if string(kv.Value) != m.valueOf(object, kv.Version-1) {
		check(fmt.Errorf("%s has a wrong value at version %d", kv.Key, kv.Version), what)
	}
	return object
}

// Model has, for each object, the revision that it had at first and those of its acknowledged updates.
type Model struct {
	options   Options
	client    *clientv3.Client
	noise     string // every value is a part of it
	start     int64
	versions  []int64
	revisions [][]int64
}

// Listing has the mod revision of each object in a list.
type Listing struct {
	at        int64
	revisions []int64
}

func newModel(o Options) *Model {
	noise := make([]byte, offsets+2<<20)
	rand.New(rand.NewSource(1)).Read(noise)
	return &Model{options: o, client: must(connect(o)), noise: string(noise)}
}

func (m *Model) read() {
	ctx, cancel := call()
	defer cancel()
	response, err := m.client.Get(ctx, podPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	check(err, "keys")
	m.start = response.Header.Revision
	for _, kv := range response.Kvs {
		m.versions = append(m.versions, kv.Version)
		m.revisions = append(m.revisions, []int64{kv.ModRevision})
	}
	if len(m.versions) != m.options.keys {
		check(fmt.Errorf("%d objects instead of %d", len(m.versions), m.options.keys), "keys")
	}
}

// update makes guarded updates until stop, and gives their number. Each caller has objects of its own, so no guard fails.
func (m *Model) update(rate int, stop *atomic.Bool) int64 {
	var begun, done atomic.Int64
	began := time.Now()
	inParallel(updaters, updaters, func(number int) {
		random := rand.New(rand.NewSource(m.start + int64(number)))
		for {
			if rate > 0 {
				time.Sleep(time.Until(began.Add(time.Duration(begun.Add(1)) * time.Second / time.Duration(rate))))
			}
			if stop.Load() {
				return
			}
			object := number + updaters*random.Intn((m.options.keys-number+updaters-1)/updaters)
			key, known := keyOf(object), m.revisions[object]
			ctx, cancel := call()
			response, err := m.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", known[len(known)-1])).
				Then(clientv3.OpPut(key, m.valueOf(object, m.versions[object]))).Else(clientv3.OpGet(key)).Commit()
			cancel()
			check(err, "update")
			if !response.Succeeded {
				check(fmt.Errorf("%s was changed by somebody else", key), "update")
			}
			m.revisions[object] = append(known, response.Header.Revision)
			m.versions[object]++
			done.Add(1)
		}
	})
	return done.Load()
}

// change updates about so many random objects, fifty in a transaction.
func (m *Model) change(count int) {
	const writers, together = 8, 50
	inParallel(writers, writers, func(number int) {
		random := rand.New(rand.NewSource(m.start + int64(number)))
		for done := 0; done < count/writers; done += together {
			chosen := map[int]bool{}
			var puts []clientv3.Op
			for len(puts) < together {
				if object := number + writers*random.Intn(m.options.keys/writers); !chosen[object] {
					chosen[object] = true
					puts = append(puts, clientv3.OpPut(keyOf(object), m.valueOf(object, m.versions[object])))
				}
			}
			ctx, cancel := call()
			response, err := m.client.Txn(ctx).Then(puts...).Commit()
			cancel()
			check(err, "change")
			for object := range chosen {
				m.revisions[object] = append(m.revisions[object], response.Header.Revision)
				m.versions[object]++
			}
		}
	})
}

func (m *Model) watch(count *atomic.Int64) {
	last := m.start
	for response := range m.client.Watch(background, podPrefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(last+1)) {
		check(response.Err(), "watch")
		for _, event := range response.Events {
			if event.Kv.ModRevision <= last || event.PrevKv == nil || event.PrevKv.Version != event.Kv.Version-1 {
				check(fmt.Errorf("a wrong event at revision %d", event.Kv.ModRevision), "watch")
			}
			last = event.Kv.ModRevision
			m.checkValue(event.Kv, "watch")
			m.checkValue(event.PrevKv, "watch")
			count.Add(1)
		}
	}
}

// list reads all objects in pages, at the given revision or, for zero, at that of the first page.
func (m *Model) list(at int64) Listing {
	listing := Listing{at: at}
	for from := podPrefix; ; {
		ctx, cancel := call()
		response, err := m.client.Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(podPrefix)), clientv3.WithLimit(int64(m.options.page)), clientv3.WithRev(listing.at))
		cancel()
		check(err, "list")
		if listing.at == 0 {
			listing.at = response.Header.Revision
		}
		if left := m.options.keys - len(listing.revisions); response.Count != int64(left) {
			check(fmt.Errorf("a count of %d where %d are left", response.Count, left), "list")
		}
		for _, kv := range response.Kvs {
			if m.checkValue(kv, "list") != len(listing.revisions) {
				check(fmt.Errorf("%s is out of order", kv.Key), "list")
			}
			listing.revisions = append(listing.revisions, kv.ModRevision)
		}
		if !response.More {
			return listing
		}
		from = string(response.Kvs[len(response.Kvs)-1].Key) + "\x00"
	}
}

func (m *Model) agrees(listing Listing) error {
	if len(listing.revisions) != m.options.keys {
		return fmt.Errorf("%d objects instead of %d", len(listing.revisions), m.options.keys)
	}
	for object, got := range listing.revisions {
		known := m.revisions[object]
		if wanted := known[sort.Search(len(known), func(i int) bool { return known[i] > listing.at })-1]; got != wanted {
			return fmt.Errorf("%s at revision %d has mod revision %d instead of %d", keyOf(object), listing.at, got, wanted)
		}
	}
	return nil
}
