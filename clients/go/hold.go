package conclave

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"
)

var (
	errReleased   = fmt.Errorf("%w: it was released", ErrLost)
	errNoFunction = fmt.Errorf("%w: the function is nil", ErrInvalid)
)

// A Hold is a lock, slots of a semaphore, a leadership or an item that the client holds.
// The cluster refuses its writes once it is lost, even if the program has not noticed the loss.
type Hold struct {
	access
	claim      *claim
	got        claimed
	token      int64
	settling   atomic.Bool // a release, acknowledgement or rejection is under way, or done
	inDoubt    atomic.Pointer[settlement]
	refused    atomic.Pointer[settlement]         // the last acknowledgement that was denied or found no room
	writes     atomic.Pointer[encodedTransaction] // the last that an acknowledgement was given
	retryDelay time.Duration                      // of the Work that has the item
}

// A settlement is a release, acknowledgement or rejection. A hold keeps the one whose caller got ErrUnknownOutcome.
type settlement struct {
	*request
	delay    time.Duration // of a rejection
	done     chan struct{}
	outcome  error         // set before done is closed
	response writeResponse // likewise
}

// Lock waits for the lock, in the order of arrival. The context limits only the wait.
// Locks are not reentrant: two calls of one client exclude each other.
func (c *Client) Lock(ctx context.Context, name string) (*Hold, error) {
	return c.acquire(ctx, "lock", name, nil)
}

// TryLock returns ErrNotAcquired where Lock would wait.
func (c *Client) TryLock(ctx context.Context, name string) (*Hold, error) {
	return c.acquire(ctx, "lock", name, object{"timeout_ms": 0})
}

// WithLock runs work under the lock, with a context that ends with ctx or the hold, and releases the lock.
// It returns the error of work, or else ErrLost if the lock was lost before its release.
func (c *Client) WithLock(ctx context.Context, name string, work func(context.Context, *Hold) error) (err error) {
	if work == nil {
		return errNoFunction
	}
	held, err := c.Lock(ctx, name)
	if err != nil {
		return err
	}
	defer func() {
		ended := held.Release(ctx)
		interrupted := errors.Is(err, context.Canceled) && !errors.Is(err, ErrUnknownOutcome)
		if (err == nil || interrupted) && (errors.Is(ended, ErrLost) || errors.Is(ended, ErrClosed)) {
			err = ended
		}
	}()
	return held.life.run(ctx, func(ctx context.Context) error { return work(ctx, held) })
}

// Semaphore waits for weight of a semaphore's slots. A semaphore that exists keeps its size: see [Hold.Warning].
func (c *Client) Semaphore(ctx context.Context, name string, slots, weight int) (*Hold, error) {
	return c.acquire(ctx, "semaphore", name, object{"slots": slots, "weight": weight})
}

// Context ends before the hold is released, and before the cluster can let its lease expire.
// It ends late if the process is paused, if somebody deletes the hold or revokes its lease, or after a restore.
func (h *Hold) Context() context.Context { return h.life.ctx }

// Err returns nil while the hold is held, and then why it has ended. It is right also just after a pause.
func (h *Hold) Err() error {
	if err := h.claim.lease.check(); err != nil {
		h.life.end(err)
	}
	return h.life.err()
}

// Token returns the fencing token for other systems: later holders have greater ones.
func (h *Hold) Token() int64 { return h.token }

// Guard returns the value of the header or gRPC metadata conclave-guard, which fences the writes of etcd's clients.
func (h *Hold) Guard() string { return h.got.Guard }

// Warning returns the member's remark, if any, such as that the semaphore has another size.
func (h *Hold) Warning() string { return h.got.Warning }

// Release ends the hold's context and then gives the hold back; an item's attempt does not count.
// It returns ErrLost if the hold was lost before. After ErrUnknownOutcome, as when ctx has ended,
// the release goes on in the background. A second release does nothing.
func (h *Hold) Release(ctx context.Context) error {
	if err := h.settle(ctx, &settlement{request: h.claim.release(h.guard)}, false); err != errReleased {
		return err
	}
	return nil
}

// settle ends the hold with s. The caller may stop waiting, but cannot stop the request.
// No other holder can follow an acknowledgement, so there the hold stays if the caller is told of a refusal.
func (h *Hold) settle(ctx context.Context, s *settlement, acknowledges bool) error {
	c, wasLive := h.claim.client, ctx.Err() == nil
	if err := h.Err(); err != nil { // a deadline that has passed comes first
		return err
	}
	if h.settling.Swap(true) {
		return errReleased
	}
	if !acknowledges {
		h.life.end(errReleased)
	}
	if wasLive && ctx.Err() != nil {
		ctx = context.Background() // the caller has passed the hold's own context
	}
	if err := c.enter(&c.requests); err != nil {
		return err
	}
	// The caller's context may end with the hold, so the hold ends only when the caller has the answer or has stopped waiting.
	r, stays := s.request, make(chan bool, 1)
	s.done = make(chan struct{})
	go func() {
		defer c.requests.Done()
		ctx, cancel := context.WithTimeout(h.claim.lease.ctx, receiptLife)
		defer cancel()
		err := c.transport.call(ctx, r, &s.response)
		s.outcome = h.outcomeOf(ctx, r, err)
		close(s.done)
		if err != nil && !<-stays {
			h.freeAfter(s, err)
		}
	}()
	err := s.await(ctx, c.config.Timeout)
	if errors.Is(err, ErrUnknownOutcome) {
		h.inDoubt.Store(s)
	}
	isRefused := acknowledges && (errors.Is(err, ErrDenied) || errors.Is(err, ErrExhausted))
	isKept := isRefused || acknowledges && (codeOf(err) == codeInvalid || errors.Is(err, ErrConflict))
	if isRefused {
		h.refused.Store(s)
	} else if acknowledges {
		h.refused.Store(nil)
	}
	if h.settling.Store(!isKept); !isKept {
		h.life.end(errReleased)
	}
	stays <- isKept
	return err
}

// await prefers a known outcome to the end of ctx, which may be the context of the hold that has ended.
func (s *settlement) await(ctx context.Context, timeout time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case <-s.done:
	case <-limited.Done():
	}
	select {
	case <-s.done:
		return s.outcome
	default:
		return unknownOutcome{errors.New("not confirmed yet; the client keeps trying"), ctx.Err()}
	}
}

// settleOrRepeat gives a repeat the outcome of the first call. The hold has ended by then, but ErrLost would say that nothing happened.
func (h *Hold) settleOrRepeat(ctx context.Context, r *settlement, acknowledges bool) error {
	first := h.inDoubt.Load()
	if first == nil || first.path != r.path {
		return h.settle(ctx, r, acknowledges)
	}
	err := first.await(ctx, h.claim.client.config.Timeout)
	switch {
	case err == nil && !reflect.DeepEqual(first.body, r.body):
		return unknownOutcome{cause: errors.New("an earlier call with other arguments has taken effect instead")}
	case err == nil, errors.Is(err, ErrUnknownOutcome):
		return err
	}
	return fmt.Errorf("%w: the earlier call was refused (%v)", ErrLost, err)
}

func (h *Hold) outcomeOf(ctx context.Context, r *request, err error) error {
	switch {
	case err == nil:
		return nil
	case err == ctx.Err():
		return unknownOutcome{cause: h.claim.lease.err()}
	// On a full disk an acknowledgement leaves no receipt, so that its own repeat is fenced.
	case r.uncertain && (h.claim.kind == "queue" || !errors.Is(err, ErrLost)):
		return unknownOutcome{cause: err}
	}
	return err
}

// freeAfter frees the hold in another way after a failure to settle it.
func (h *Hold) freeAfter(s *settlement, err error) {
	m := h.claim
	if m.kind == "queue" && codeOf(err) != codePrecondition {
		// The member may have had no room for the delay. The item then spends it here.
		if s.delay > 0 && !sleep(m.client.life.ctx, s.delay) {
			return // Close revokes the lease
		}
		ctx, cancel := context.WithTimeout(m.lease.ctx, receiptLife)
		defer cancel()
		reject := m.request("reject", object{"guards": []string{h.guard}, "reason": "the worker's result was refused: " + err.Error()})
		err = m.client.transport.call(ctx, reject, nil)
	}
	if err != nil && codeOf(err) != codePrecondition {
		m.giveUpLease(err)
	}
}

// watchForEviction notices a deleted hold, of which a holder that does not write would never learn.
func (h *Hold) watchForEviction(key string) {
	c := h.claim.client
	for sleep(h.Context(), c.config.TTL/3) {
		var found struct {
			Kvs []struct {
				Token int64 `json:"create_revision,string"`
			}
		}
		err := c.call(h.Context(), &request{path: "/v3/kv/range", body: object{"key": []byte(key), "keys_only": true}}, &found)
		if err == nil && (len(found.Kvs) == 0 || found.Kvs[0].Token != h.token) {
			h.life.end(fmt.Errorf("%w: its key in the %s %q was deleted", ErrLost, h.claim.kind, h.claim.name))
		}
	}
	if cause := h.life.err(); cause != errReleased && cause != ErrClosed && h.claim.kind == "semaphore" {
		h.claim.abandon(&request{}, cause) // a weight has several keys, of which some may be left
	}
}
