package conclave

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// The cluster remembers a finished request for five minutes. Within this time a repeat is safe.
const receiptLife = 4 * time.Minute

// A lease is renewed until its scope ends, and is then revoked.
type lease struct {
	*scope
	client *Client
	id     string
	ttl    time.Duration // as granted, but so short that the lease outlives no receipt in an outage

	grantRevision int64

	mu       sync.Mutex
	renewAt  time.Time
	deadline time.Time // before the cluster can end the lease
	refused  error     // of the last renewal
}

type leaseResponse struct {
	ID     string
	TTL    int64 `json:",string"`
	Age    int64 `json:"age_ms,string"`
	Header struct {
		Revision int64 `json:",string"`
	}
}

// sharedLease returns the lease for a new hold.
func (c *Client) sharedLease(ctx context.Context) (l *lease, err error) {
	select {
	case l = <-c.shared:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if l == nil || l.check() != nil {
		l, err = c.grant(ctx, c.leases, true)
	}
	c.shared <- l
	return l, err
}

// grant may leave empty leases behind when it repeats the request. They expire.
func (c *Client) grant(ctx context.Context, parent *scope, patient bool) (*lease, error) {
	var granted leaseResponse
	r := &request{path: "/v3/lease/grant", body: object{"TTL": c.config.TTL / time.Second}, patient: patient}
	if err := c.call(ctx, r, &granted); err != nil {
		return nil, err
	}
	if granted.ID == "" || granted.TTL <= 0 {
		return nil, fmt.Errorf("%w: the response has no lease", ErrInvalid)
	}
	if err := c.enter(&c.revocations); err != nil {
		return nil, err
	}
	l := &lease{scope: newScope(parent, r.timeline), client: c, id: granted.ID, grantRevision: granted.Header.Revision}
	l.ttl = shorter(time.Duration(granted.TTL)*time.Second, receiptLife)
	l.extend(r.sentAt, 0)
	go l.keepAlive()
	go l.expire()
	return l, nil
}

// extend counts from the time of sending, since the cluster cannot have begun to count before it. A cluster that
// cannot commit the renewal in time answers with the age of the lease, which stands still meanwhile.
func (l *lease) extend(sentAt time.Time, age time.Duration) {
	deadline := sentAt.Add(l.ttl - age - l.ttl/100 - 50*time.Millisecond) // clocks drift, and timers are late
	l.mu.Lock()
	defer l.mu.Unlock()
	// A confirmation that comes after the deadline does not revive the lease.
	if l.deadline.IsZero() || until(l.deadline) > 0 && deadline.After(l.deadline) {
		l.deadline, l.renewAt, l.refused = deadline, sentAt.Add((l.ttl-age)/3), nil
	}
}

// until also asks the wall clock, because Go's monotonic clock stops while the machine is suspended.
func until(t time.Time) time.Duration { return shorter(time.Until(t), time.Until(t.Round(0))) }

func (l *lease) timeUntil(field *time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return until(*field)
}

// check returns why the lease has ended. It reads the clock, because timers are late after a pause.
func (l *lease) check() error {
	l.mu.Lock()
	expired, refused := until(l.deadline) <= 0, l.refused
	l.mu.Unlock()
	if expired && refused != nil {
		l.end(fmt.Errorf("%w: the lease could not be renewed (%v)", ErrLost, refused))
	} else if expired {
		l.end(l.client.transport.explain(fmt.Errorf("%w: no renewal of the lease was confirmed within its TTL", ErrLost)))
	}
	return l.err()
}

func (l *lease) keepAlive() {
	for sleep(l.ctx, backoffMin+l.timeUntil(&l.renewAt)) {
		round, finish := context.WithCancel(l.ctx)
		l.renew(round, finish)
	}
}

// renew asks a second member when the first is silent, and takes either answer: the first may only be slow.
func (l *lease) renew(round context.Context, finish context.CancelFunc) {
	defer finish()
	if l.check() != nil {
		return
	}
	var once sync.Once
	var response struct{ Result *leaseResponse }
	r := &request{path: renewalPath, body: object{"ID": l.id, "accepts_age": true}, patient: true}
	r.hedge = func() { once.Do(func() { go l.renew(round, finish) }) }
	err := l.client.transport.call(round, r, &response)
	switch answered := err == nil && response.Result != nil; {
	case answered && response.Result.TTL > 0:
		// The TTL in the response counts from now, and is less after a slow commit.
		l.extend(r.sentAt, time.Duration(response.Result.Age)*time.Millisecond)
	case answered, codeOf(err) == codeNotFound:
		l.end(fmt.Errorf("%w: the lease was revoked or has expired", ErrLost))
	case round.Err() == nil:
		l.mu.Lock()
		l.refused = err
		l.mu.Unlock()
		sleep(round, l.client.transport.backoffMax())
	}
}

// expire ends the lease at its deadline, and revokes it however it has ended.
func (l *lease) expire() {
	c := l.client
	defer c.revocations.Done()
	for l.check() == nil {
		sleep(l.ctx, shorter(l.timeUntil(&l.deadline), time.Second)) // a timer does not notice a suspension
	}
	l.end(ErrLost) // returns only when all holds have ended
	if errors.Is(l.err(), ErrLost) {
		c.config.logf("lease %s has ended: %v", l.id, l.err())
	}
	if err := l.revoke(context.Background()); err != nil && c.life.err() != nil {
		c.mu.Lock()
		c.unrevoked = err
		c.mu.Unlock()
	}
}

func (l *lease) revoke(ctx context.Context) error {
	err := l.client.transport.call(ctx, &request{path: "/v3/lease/revoke", body: object{"ID": l.id}}, nil)
	if codeOf(err) == codeNotFound {
		return nil
	}
	return err
}
