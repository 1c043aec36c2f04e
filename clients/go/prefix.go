package conclave

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
)

// A Snapshot has the keys with a prefix as they were at one revision of the store.
type Snapshot struct {
	Entries  map[string]Entry
	Revision int64
}

type keyedEntry struct {
	Key []byte
	Entry
}

type responseHeader struct {
	Revision int64 `json:",string"`
}

// rangeOf returns the fields that select the keys with a prefix.
func rangeOf(prefix string) object {
	key, end := []byte(prefix), []byte(prefix)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) > 0 {
		end[len(end)-1]++
	} else {
		end = []byte{0} // no upper bound
	}
	if prefix == "" {
		key = []byte{0}
	}
	return object{"key": key, "range_end": end}
}

// GetPrefix reads all keys with a prefix at one revision, linearizably.
func (a *access) GetPrefix(ctx context.Context, prefix string) (Snapshot, error) {
	found, _, err := a.readPrefix(ctx, prefix, false)
	if err == nil {
		err = a.check()
	}
	if err != nil {
		return Snapshot{}, err
	}
	return found, nil
}

// readPrefix also returns the timeline to which the revision belongs.
func (a *access) readPrefix(ctx context.Context, prefix string, patient bool) (found Snapshot, _ *scope, err error) {
	r := &request{path: "/v3/kv/rangestream", body: rangeOf(prefix), isFinite: true, patient: patient}
	r.prepare = func() { found = Snapshot{Entries: map[string]Entry{}} }
	r.receive = func(message json.RawMessage) error {
		var part struct {
			Range struct {
				Header *responseHeader // only in the last part
				Kvs    []keyedEntry
			} `json:"range_response"`
		}
		if json.Unmarshal(message, &part) != nil {
			return unexpectedMessage(r)
		}
		for _, one := range part.Range.Kvs {
			found.Entries[string(one.Key)] = one.Entry
		}
		if part.Range.Header == nil {
			return nil
		}
		found.Revision = part.Range.Header.Revision
		return io.EOF
	}
	for tries := 0; tries < 3; tries++ {
		if err = a.call(ctx, r, nil); codeOf(err) != codeOutOfRange {
			return found, r.timeline, err
		}
	}
	return found, nil, fmt.Errorf("%w: the history was compacted during each read of %q", ErrUnavailable, prefix)
}
