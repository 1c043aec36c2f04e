package conclave

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// How long a view waits for its watch before it asks the cluster whether there is anything to wait for.
const watchPatience = 20 * time.Millisecond

// Sync waits until the view shows every write that was complete before the call. It costs one read.
func (v *View) Sync(ctx context.Context) error {
	var goal viewCheck
	for {
		check, err := v.check(ctx)
		if err != nil {
			return err
		}
		if check.isCurrent || check.timeline != goal.timeline {
			goal = check
		}
		if reached, err := v.reach(ctx, goal.revision, goal.timeline); reached || err != nil {
			if reached {
				v.confirm(goal)
			}
			return err
		}
	}
}

// WaitFor waits until the view shows the write that has returned this revision.
func (v *View) WaitFor(ctx context.Context, revision int64) error {
	if reached, err := v.reach(ctx, revision, nil); reached || err != nil {
		return err
	}
	if err := v.Sync(ctx); err != nil {
		return err
	}
	if reached, err := v.reach(ctx, revision, nil); reached || err != nil {
		return err
	}
	return fmt.Errorf("%w: no write of this cluster has returned the revision %d", ErrInvalid, revision)
}

// Age says that the view shows every write that was complete so long ago. It grows until the next Sync succeeds.
func (v *View) Age() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return -until(v.confirmed.sentAt)
}

// A viewCheck is what one linearizable read has found.
type viewCheck struct {
	sentAt    time.Time
	timeline  *scope
	revision  int64
	isCurrent bool // the view had all changes up to the revision
}

// check asks whether a key is newer than the view, and whether one is missing.
func (v *View) check(ctx context.Context) (viewCheck, error) {
	v.mu.Lock()
	revision, size, timeline := v.state.Revision, len(v.state.Entries), v.timeline
	v.mu.Unlock()
	compare, count := rangeOf(v.prefix), rangeOf(v.prefix)
	compare["target"], compare["result"], compare["mod_revision"], count["count_only"] = "MOD", "LESS", revision+1, true
	var response struct {
		Header    responseHeader
		Responses []struct {
			Range struct {
				Count int `json:",string"`
			} `json:"response_range"`
		}
	}
	r := &request{path: "/v3/kv/txn", body: object{"compare": []object{compare}, "success": []object{{"request_range": count}}}}
	ask := func(ctx context.Context) error { return v.client.call(ctx, r, &response) }
	err := v.life.run(ctx, ask)
	if errors.Is(err, ErrInvalid) { // there are too many keys to compare, so only the watch's progress can tell
		r = &request{path: "/v3/kv/range", body: count}
		err = v.life.run(ctx, ask)
	}
	check := viewCheck{sentAt: r.sentAt, timeline: r.timeline, revision: response.Header.Revision}
	check.isCurrent = r.timeline == timeline && len(response.Responses) == 1 && response.Responses[0].Range.Count == size
	if err == nil && check.isCurrent {
		v.confirm(check)
	}
	return check, err
}

func (v *View) confirm(check viewCheck) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if check.timeline == v.timeline && check.sentAt.After(v.confirmed.sentAt) {
		v.confirmed.sentAt = check.sentAt
	}
	if check.timeline == v.timeline && check.revision > v.confirmed.revision {
		v.confirmed.revision = check.revision
	}
}

// reach waits a moment for the view to reach a revision: of this timeline, or of any if that is nil.
func (v *View) reach(ctx context.Context, revision int64, timeline *scope) (bool, error) {
	patience := time.NewTimer(watchPatience)
	defer patience.Stop()
	for v.life.err() == nil {
		v.mu.Lock()
		reached := (timeline == nil || timeline == v.timeline) && (v.state.Revision >= revision || v.confirmed.revision >= revision)
		changed := v.changed
		v.mu.Unlock()
		if reached {
			return true, nil
		}
		select {
		case <-changed:
		case <-v.life.ctx.Done():
		case <-patience.C:
			return false, nil
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
	return false, v.life.err()
}
