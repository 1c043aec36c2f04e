package conclave

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"time"
)

// A Transaction changes several keys and queues at once, if all of its conditions hold.
type Transaction struct {
	Conditions     map[string]int64 // the Entry.Revision that each of these keys must have; 0 if it must be missing
	Puts           map[string][]byte
	Deletes        []string
	DeletePrefixes []string
	Pushes         map[string][]NewItem // by queue; without Delay
	TTL            time.Duration        // if not 0, the keys of Puts are deleted after this time; less than 2 s counts as 2 s
}

// Applied is the result of a Transaction.
type Applied struct {
	Revision int64               // of the write; see [View.WaitFor]
	Pushed   map[string][]Pushed // as in Transaction.Pushes
}

// A writeResponse is that of the served recipes, or of etcd's API for a write without an ID.
type writeResponse struct {
	Changed, Succeeded bool
	Revision           int64 `json:",string"`
	Header             responseHeader
	Pushed             []Pushed
}

// applied takes the queue of each push.
func (r *writeResponse) applied(queues []string) Applied {
	result := Applied{Revision: r.Revision + r.Header.Revision, Pushed: map[string][]Pushed{}}
	for i := 0; i < len(queues) && i < len(r.Pushed); i++ {
		result.Pushed[queues[i]] = append(result.Pushed[queues[i]], r.Pushed[i])
	}
	return result
}

func sortedKeys[T any](of map[string]T) []string {
	keys := make([]string, 0, len(of))
	for key := range of {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

// An encodedTransaction is a copy in a fixed order, so that a repeat is equal.
type encodedTransaction struct {
	body   object
	queues []string // of each push
	plain  *request // the same for etcd's API; nil if that cannot express it
	writes int
	err    error
}

func invalidTransaction(format string, arguments ...any) *encodedTransaction {
	return &encodedTransaction{err: fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, arguments...))}
}

func (t Transaction) encode() *encodedTransaction {
	conditions, puts, deletes, pushes, compares, writes := []object{}, []object{}, []object{}, []object{}, []object{}, []object{}
	for _, key := range sortedKeys(t.Conditions) {
		revision := t.Conditions[key]
		if revision < 0 {
			return invalidTransaction("the revision of %q is negative", key)
		}
		conditions = append(conditions, object{"key": []byte(key), "revision": revision})
		compares = append(compares, object{"key": []byte(key), "target": "MOD", "result": "EQUAL", "mod_revision": revision})
	}
	for _, key := range sortedKeys(t.Puts) {
		put := pair(key, t.Puts[key])
		puts, writes = append(puts, put), append(writes, object{"request_put": put})
	}
	for _, key := range t.Deletes {
		if _, isPut := t.Puts[key]; isPut {
			return invalidTransaction("the key %q is both put and deleted", key)
		}
		one := object{"key": []byte(key)}
		deletes, writes = append(deletes, one), append(writes, object{"request_delete_range": one})
	}
	for _, prefix := range t.DeletePrefixes {
		deletes = append(deletes, object{"key": []byte(prefix), "prefix": true})
	}
	e := &encodedTransaction{body: object{"conditions": conditions, "puts": puts, "deletes": deletes}}
	for _, queue := range sortedKeys(t.Pushes) {
		items, err := encodeItems(t.Pushes[queue])
		if err != nil {
			return &encodedTransaction{err: err}
		}
		for _, item := range items {
			pushes, e.queues = append(pushes, object{"queue": queue, "item": item}), append(e.queues, queue)
			e.body["pushes"] = pushes
		}
	}
	if t.TTL < 0 {
		return invalidTransaction("the TTL is negative")
	}
	if t.TTL > 0 {
		e.body["ttl_ms"] = t.TTL.Milliseconds() + 1
	}
	if e.writes = len(puts) + len(deletes) + len(pushes); e.writes > 0 && e.writes == len(writes) && t.TTL == 0 {
		probe := readOf(append(sortedKeys(t.Puts), t.Deletes...)[0])
		e.plain = &request{probe: probe, path: "/v3/kv/txn", body: object{"compare": compares, "success": writes}}
	}
	return e
}

// Apply makes all changes of the transaction, or returns ErrConflict if a condition does not hold. Like Put, it takes effect once.
func (a *access) Apply(ctx context.Context, transaction Transaction) (Applied, error) {
	e := transaction.encode()
	if e.err != nil {
		return Applied{}, e.err
	}
	if e.writes == 0 {
		return Applied{}, fmt.Errorf("%w: the transaction has neither a put nor a delete nor a push", ErrInvalid)
	}
	var response writeResponse
	r := &request{path: recipes + "key/swap", body: object{"transaction": e.body}, needsID: e.plain == nil, withoutID: e.plain}
	if err := a.write(ctx, r, &response); err != nil {
		return Applied{}, err
	}
	if !response.Changed && !response.Succeeded {
		return Applied{}, ErrConflict
	}
	return response.applied(e.queues), nil
}

// Commit is Apply for a caller that needs to know only whether the conditions held.
func (a *access) Commit(ctx context.Context, transaction Transaction) (bool, error) {
	_, err := a.Apply(ctx, transaction)
	if errors.Is(err, ErrConflict) {
		return false, nil
	}
	return err == nil, err
}

// PutFor sets a key that is deleted after ttl, unless it is set again. It returns the revision of the write.
func (a *access) PutFor(ctx context.Context, key string, value []byte, ttl time.Duration) (int64, error) {
	if ttl <= 0 {
		return 0, fmt.Errorf("%w: the TTL must be more than 0", ErrInvalid)
	}
	applied, err := a.Apply(ctx, Transaction{Puts: map[string][]byte{key: value}, TTL: ttl})
	return applied.Revision, err
}

// DeletePrefix removes all keys with a prefix at once, and returns the revision after that.
func (a *access) DeletePrefix(ctx context.Context, prefix string) (int64, error) {
	applied, err := a.Apply(ctx, Transaction{DeletePrefixes: []string{prefix}})
	return applied.Revision, err
}
