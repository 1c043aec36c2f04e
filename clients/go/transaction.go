package conclave

import (
	"context"
	"fmt"
	"sort"
)

// A Transaction changes several keys at once, if all of its conditions hold.
type Transaction struct {
	Conditions map[string]int64 // the Entry.Revision that each of these keys must have; 0 if it must be missing
	Puts       map[string][]byte
	Deletes    []string
}

func sortedKeys[T any](of map[string]T) []string {
	keys := make([]string, 0, len(of))
	for key := range of {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

// Commit applies the transaction if its conditions hold, and reports whether it did. Like Put, it takes effect once.
func (a *access) Commit(ctx context.Context, transaction Transaction) (bool, error) {
	conditions, puts, deletes, compares, writes := []object{}, []object{}, []object{}, []object{}, []object{}
	for _, key := range sortedKeys(transaction.Conditions) {
		revision := transaction.Conditions[key]
		if revision < 0 {
			return false, fmt.Errorf("%w: the revision of %q is negative", ErrInvalid, key)
		}
		conditions = append(conditions, object{"key": []byte(key), "revision": revision})
		compares = append(compares, object{"key": []byte(key), "target": "MOD", "result": "EQUAL", "mod_revision": revision})
	}
	changed := sortedKeys(transaction.Puts)
	for _, key := range changed {
		put := pair(key, transaction.Puts[key])
		puts, writes = append(puts, put), append(writes, object{"request_put": put})
	}
	for _, key := range transaction.Deletes {
		if _, isPut := transaction.Puts[key]; isPut {
			return false, fmt.Errorf("%w: the key %q is both put and deleted", ErrInvalid, key)
		}
		one := object{"key": []byte(key)}
		deletes, writes = append(deletes, one), append(writes, object{"request_delete_range": one})
	}
	if changed = append(changed, transaction.Deletes...); len(changed) == 0 {
		return false, fmt.Errorf("%w: the transaction has neither a put nor a delete", ErrInvalid)
	}
	var response struct{ Changed, Succeeded bool }
	plain := &request{probe: readOf(changed[0]), path: "/v3/kv/txn", body: object{"compare": compares, "success": writes}}
	body := object{"transaction": object{"conditions": conditions, "puts": puts, "deletes": deletes}}
	err := a.write(ctx, &request{path: recipes + "key/swap", body: body, withoutID: plain}, &response)
	return response.Changed || response.Succeeded, err
}
