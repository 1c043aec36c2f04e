package conclave

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// A View is a copy of the keys with a prefix, which a watch keeps current. It always shows the store as it was at one revision.
// It lags a little behind writes (see Sync), and keeps its last state during an outage. Do not change the values that it returns.
type View struct {
	client *Client
	prefix string
	life   *scope

	mu        sync.Mutex
	state     Snapshot
	timeline  *scope          // to which the state belongs
	confirmed viewCheck       // the latest time and revision up to which the state is known to be complete
	pending   map[string]bool // the keys that Next has yet to report, and whether its caller knows them
	changed   chan struct{}   // closed at the next change
	hasBegun  bool            // Next has returned once
}

// View reads the keys with a prefix, and follows their changes until Close. The context limits only this call.
func (c *Client) View(ctx context.Context, prefix string) (*View, error) {
	sentAt := time.Now()
	first, timeline, err := c.readPrefix(ctx, prefix, false)
	if err != nil {
		return nil, err
	}
	v := &View{client: c, prefix: prefix, life: newScope(c.life), state: Snapshot{Entries: map[string]Entry{}},
		pending: map[string]bool{}, changed: make(chan struct{})}
	v.replace(first, timeline, sentAt)
	go v.follow(timeline)
	return v, nil
}

// Get returns the zero Entry for a missing key. It fails for a key that lacks the prefix, and once the view has ended.
func (v *View) Get(key string) (Entry, error) {
	if !strings.HasPrefix(key, v.prefix) {
		return Entry{}, fmt.Errorf("%w: the key %q is outside the view's prefix %q", ErrInvalid, key, v.prefix)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.life.err(); err != nil {
		return Entry{}, err
	}
	return v.state.Entries[key], nil
}

// Snapshot returns all keys of the view. It fails once the view has ended.
func (v *View) Snapshot() (Snapshot, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.life.err(); err != nil {
		return Snapshot{}, err
	}
	entries := make(map[string]Entry, len(v.state.Entries))
	for key, entry := range v.state.Entries {
		entries[key] = entry
	}
	return Snapshot{entries, v.state.Revision}, nil
}

// Next returns all keys at its first call. Later calls wait for changes, and return the keys that have changed since the call before,
// with the zero Entry for a deleted one. A slow caller skips to the newest state. Only one goroutine should call it.
func (v *View) Next(ctx context.Context) (changes map[string]Entry, err error) {
	for changes == nil && err == nil {
		var changed chan struct{}
		if changes, changed = v.takeChanges(); changes == nil {
			select {
			case <-changed:
			case <-v.life.ctx.Done():
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		err = v.life.err()
	}
	if err != nil {
		return nil, err
	}
	return changes, nil
}

// Close ends the view.
func (v *View) Close() { v.life.end(ErrClosed) }

func (v *View) takeChanges() (changes map[string]Entry, changed chan struct{}) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.pending) > 0 || !v.hasBegun {
		changes = make(map[string]Entry, len(v.pending))
		for key := range v.pending {
			changes[key] = v.state.Entries[key]
		}
		v.pending, v.hasBegun = map[string]bool{}, true
	}
	return changes, v.changed
}

// apply takes a zero Entry for a deletion. Only follow writes the state, so that goroutine reads it without the mutex.
func (v *View) apply(changes []keyedEntry, revision int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, change := range changes {
		key := string(change.Key)
		if _, isPending := v.pending[key]; !isPending {
			v.pending[key] = v.state.Entries[key].Revision != 0
		}
		if v.state.Entries[key] = change.Entry; change.Revision == 0 {
			delete(v.state.Entries, key)
			if !v.pending[key] { // or a caller that never asks would keep each key that ever was
				delete(v.pending, key)
			}
		}
	}
	v.state.Revision = revision
	close(v.changed)
	v.changed = make(chan struct{})
}

// replace compares the values too, because a rollback uses revisions again.
func (v *View) replace(next Snapshot, timeline *scope, sentAt time.Time) {
	var changes []keyedEntry
	for key := range v.state.Entries {
		if _, stays := next.Entries[key]; !stays {
			changes = append(changes, keyedEntry{Key: []byte(key)})
		}
	}
	for key, entry := range next.Entries {
		if old := v.state.Entries[key]; old.Revision != entry.Revision || !bytes.Equal(old.Value, entry.Value) {
			changes = append(changes, keyedEntry{[]byte(key), entry})
		}
	}
	v.apply(changes, next.Revision)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.timeline, v.confirmed = timeline, viewCheck{sentAt: sentAt}
}

// follow reads the prefix again whenever the watch cannot go on from the view's revision. That read also reports a lost permission.
func (v *View) follow(timeline *scope) {
	c := v.client
	for pause := backoffMin; v.life.err() == nil; pause = shorter(2*pause, c.transport.quietTime()) {
		began := time.Now()
		err := timeline.run(v.life.ctx, v.watch)
		if time.Since(began) > pause { // else the member may be refusing each watch
			pause = backoffMin
		}
		if errors.Is(err, ErrInvalid) || errors.Is(err, ErrDenied) {
			v.life.end(err)
		}
		for ; sleep(v.life.ctx, pause); pause = c.transport.backoffMax() {
			var next Snapshot
			sentAt := time.Now()
			if next, timeline, err = c.readPrefix(v.life.ctx, v.prefix, true); err == nil {
				v.replace(next, timeline, sentAt)
				break
			}
			if !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrExhausted) {
				v.life.end(err)
			}
		}
	}
	if err := v.life.err(); err != ErrClosed {
		c.config.logf("the view of %q has ended: %v", v.prefix, err)
	}
}

// A watchMessage has whole revisions, unless it is a fragment. Without events it says that nothing has changed up to its revision.
type watchMessage struct {
	Header                      responseHeader
	Created, Canceled, Fragment bool
	Events                      []struct {
		Type string
		Kv   keyedEntry
	}
}

// watch returns nil if the member cannot supply the changes since the view's revision.
func (v *View) watch(ctx context.Context) error {
	var changes []keyedEntry
	r := &request{path: watchPath, patient: true}
	r.prepare = func() {
		create := rangeOf(v.prefix)
		create["start_revision"], create["progress_notify"], create["fragment"] = v.state.Revision+1, true, true
		r.body, changes = object{"create_request": create}, nil
	}
	r.receive = func(line json.RawMessage) error {
		var message watchMessage
		if json.Unmarshal(line, &message) != nil {
			return unexpectedMessage(r)
		}
		revision := message.Header.Revision
		// A member behind the view lags or was rolled back. Only a linearizable read can tell.
		if message.Canceled || message.Created && revision < v.state.Revision || ctx.Err() != nil {
			return io.EOF
		}
		for _, event := range message.Events {
			if revision = event.Kv.Revision; event.Type == "DELETE" {
				event.Kv.Entry = Entry{}
			}
			changes = append(changes, event.Kv)
		}
		if !message.Created && !message.Fragment && revision > v.state.Revision {
			v.apply(changes, revision)
			changes = nil
		}
		return nil
	}
	return v.client.call(ctx, r, nil)
}
