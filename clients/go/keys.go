package conclave

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// An Entry is the state of a key.
type Entry struct {
	Value    []byte
	Revision int64 `json:"mod_revision,string"` // of its last change; 0 if the key does not exist
}

// A Store has the reads and writes of a Client or a Hold. A function that takes one can be tested with a fake.
type Store interface {
	Get(ctx context.Context, key string) (Entry, error)
	Put(ctx context.Context, key string, value []byte) error
	Delete(ctx context.Context, key string) error
	CompareAndSwap(ctx context.Context, key string, revision int64, value []byte) (bool, error)
	Push(ctx context.Context, queue string, items ...NewItem) ([]Pushed, error)
	GetPrefix(ctx context.Context, prefix string) (Snapshot, error)
	PutFor(ctx context.Context, key string, value []byte, ttl time.Duration) (int64, error)
	DeletePrefix(ctx context.Context, prefix string) (int64, error)
	Apply(ctx context.Context, transaction Transaction) (Applied, error)
	Commit(ctx context.Context, transaction Transaction) (bool, error)
}

var _, _ Store = (*Client)(nil), (*Hold)(nil)

// An access has the reads and writes that a Client and a Hold share. Only a Hold has a guard.
type access struct {
	transport *transport
	life      *scope
	check     func() error
	guard     string
}

func (a *access) call(ctx context.Context, r *request, response any) error {
	if err := a.check(); err != nil {
		return err
	}
	r.guard = a.guard
	err := a.life.run(ctx, func(ctx context.Context) error { return a.transport.call(ctx, r, response) })
	if a.guard != "" && codeOf(err) == codePrecondition && errors.Is(err, ErrLost) {
		a.life.end(err)
	}
	return err
}

func (a *access) write(ctx context.Context, r *request, response any) error {
	err := a.call(ctx, r, response)
	if err != nil && r.uncertain {
		return unknownOutcome{err, ctx.Err()}
	}
	return err
}

// Get reads a key, linearizably. A missing key gives the zero Entry.
func (a *access) Get(ctx context.Context, key string) (Entry, error) {
	var response struct{ Kvs []Entry }
	err := a.call(ctx, &request{path: "/v3/kv/range", body: object{"key": []byte(key)}}, &response)
	if err == nil {
		err = a.check()
	}
	if err != nil || len(response.Kvs) == 0 {
		return Entry{}, err
	}
	return response.Kvs[0], nil
}

// pair copies the value, which a request in the background may need after its call has returned.
func pair(key string, value []byte) object {
	return object{"key": []byte(key), "value": append([]byte{}, value...)}
}

// Put sets a key. Like Delete and CompareAndSwap, it is repeated until a member answers, and takes effect once.
func (a *access) Put(ctx context.Context, key string, value []byte) error {
	plain := &request{probe: readOf(key), path: "/v3/kv/put", body: pair(key, value)}
	return a.write(ctx, &request{path: recipes + "key/put", body: plain.body, withoutID: plain}, nil)
}

// Delete removes a key, if it exists.
func (a *access) Delete(ctx context.Context, key string) error {
	plain := &request{probe: readOf(key), path: "/v3/kv/deleterange", body: object{"key": []byte(key)}}
	return a.write(ctx, &request{path: recipes + "key/delete", body: plain.body, withoutID: plain}, nil)
}

// CompareAndSwap sets a key if its Entry.Revision is the given one, and reports whether it did.
func (a *access) CompareAndSwap(ctx context.Context, key string, revision int64, value []byte) (bool, error) {
	if revision < 0 {
		return false, fmt.Errorf("%w: the revision is negative", ErrInvalid)
	}
	var response struct{ Changed, Succeeded bool }
	put := pair(key, value)
	plain := &request{probe: readOf(key), path: "/v3/kv/txn", body: object{
		"compare": []object{{"key": put["key"], "target": "MOD", "result": "EQUAL", "mod_revision": revision}},
		"success": []object{{"request_put": put}},
	}}
	body := object{"key": put["key"], "value": put["value"], "revision": revision}
	err := a.write(ctx, &request{path: recipes + "key/swap", body: body, withoutID: plain}, &response)
	return response.Changed || response.Succeeded, err
}
