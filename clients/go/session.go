package conclave

import (
	"context"
	"sync"
	"time"
)

// The cluster remembers the results of so many writes of a session, from the first outstanding one on.
const sessionWindow = 1024

// A session numbers writes, so that the cluster applies each of them once. Nobody renews it: it takes new writes
// for half its life, and the other half is for their repeats.
type session struct {
	name string // empty if the cluster has no session to give

	mu          sync.Mutex
	useUntil    time.Time
	first, next int64 // the lowest outstanding sequence, and the next new one
	finished    [sessionWindow]bool
}

type writeID struct {
	Session          string `json:"session"`
	Sequence         int64  `json:"sequence"`
	FirstOutstanding int64  `json:"first_outstanding"`
}

// begin returns nil if the session takes no more writes.
func (s *session) begin() *writeID {
	s.mu.Lock()
	defer s.mu.Unlock()
	if until(s.useUntil) <= 0 || s.next-s.first == sessionWindow {
		return nil
	}
	s.finished[s.next%sessionWindow] = false
	s.next++
	return &writeID{s.name, s.next - 1, s.first}
}

func (s *session) finish(id *writeID, expired bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished[id.Sequence%sessionWindow] = true
	for s.first < s.next && s.finished[s.first%sessionWindow] {
		s.first++
	}
	if expired {
		s.useUntil = time.Time{}
	}
}

// beginWrite opens a session if necessary. Writes that come meanwhile share it.
func (t *transport) beginWrite(ctx context.Context) (*session, *writeID, *failure) {
	defer t.opening.enter(ctx)()
	for ctx.Err() == nil {
		if id := t.session.begin(); id != nil {
			return t.session, id, nil
		}
		var opened struct{ Session string }
		half := t.config.Timeout + time.Second
		r := &request{path: sessionPath, body: object{"ttl_ms": 2 * half.Milliseconds(), "owner": t.config.Owner}}
		if f := t.repeat(ctx, r, &opened); f != nil && f.kind != ErrExhausted {
			return nil, nil, f
		}
		t.session = &session{name: opened.Session, useUntil: r.sentAt.Add(half), first: 1, next: 1}
	}
	return nil, nil, t.timedOut()
}

// writeOnce repeats a write under one ID. If the cluster has no room for a session, it sends r.withoutID instead.
func (t *transport) writeOnce(ctx context.Context, r *request, response any) *failure {
	for {
		s, id, f := t.beginWrite(ctx)
		if f != nil {
			return f
		}
		if s.name == "" {
			s.finish(id, false)
			if r.needsID {
				return &failure{kind: ErrExhausted, text: "the cluster has no room for the session that this write needs"}
			}
			r.withoutID.guard = r.guard
			*r = *r.withoutID
			return t.repeat(ctx, r, response)
		}
		r.body["write_id"] = id
		f = t.repeat(ctx, r, response)
		delete(r.body, "write_id")
		hasExpired := f != nil && f.cause == "session_expired"
		s.finish(id, hasExpired)
		if !hasExpired || r.uncertain {
			return f
		}
	}
}
