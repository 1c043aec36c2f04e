package conclave

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"time"
)

// A claim is one request for a hold or an item. It ends as a Hold, or is withdrawn.
type claim struct {
	client         *Client
	lease          *lease
	kind, name, id string
}

// claimed is a hold, an item, or the response to a take.
type claimed struct {
	Guard   string
	Warning string
	ID      string
	Body    []byte
	Attempt int
	Items   []claimed
}

var guardParts = regexp.MustCompile(`(?s)^(pct:)?\d+:(\d+):(.+)`) // LEASE:TOKEN:KEY

// keyOfGuard takes the submatches of guardParts.
func keyOfGuard(parts []string) string {
	if key, err := url.PathUnescape(parts[3]); err == nil && parts[1] != "" {
		return key
	}
	return parts[3]
}

func newRequestID() string {
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		panic("conclave: the system has no random numbers: " + err.Error())
	}
	return hex.EncodeToString(id[:])
}

// Each waiter costs the members work, and without HTTP/2 a connection. A few for one name keep its handovers just as fast.
const waitersPerName = 16

type waiters struct {
	gate
	count int // inside and before the gate
}

// joinWaiters returns when the caller may queue in the cluster, or ctx has ended.
func (c *Client) joinWaiters(ctx context.Context, name string) (leave func()) {
	c.mu.Lock()
	w := c.waiters[name]
	if w == nil {
		w = &waiters{gate: make(gate, waitersPerName)}
		c.waiters[name] = w
	}
	w.count++
	c.mu.Unlock()
	makeRoom := w.enter(ctx)
	return func() {
		makeRoom()
		c.mu.Lock()
		defer c.mu.Unlock()
		if w.count--; w.count == 0 {
			delete(c.waiters, name)
		}
	}
}

// acquire makes claims until one holds. A caller that waits loses only its place with a lease.
func (c *Client) acquire(ctx context.Context, kind, name string, fields object) (*Hold, error) {
	limited, waits := ctx, fields["timeout_ms"] == nil
	if waits {
		defer c.joinWaiters(ctx, kind+"/"+name)()
	} else {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, c.config.Timeout)
		defer cancel()
	}
	for ; limited.Err() == nil; sleep(limited, backoffMin) {
		var hold *Hold
		l, err := c.sharedLease(limited)
		if err == nil {
			hold, err = (&claim{client: c, lease: l, kind: kind, name: name, id: newRequestID()}).obtain(limited, fields)
		}
		again := errors.Is(err, ErrLost) || waits && errors.Is(err, ErrNotAcquired) || err == context.DeadlineExceeded
		if !again {
			return hold, err
		}
	}
	err := ctx.Err()
	if err == nil {
		err = fmt.Errorf("%w: no member served the %s %q within %v", ErrUnavailable, kind, name, c.config.Timeout)
	} else if err == context.Canceled {
		return nil, err
	}
	return nil, c.transport.explain(err)
}

func (m *claim) request(verb string, fields object) *request {
	body := object{"name": m.name}
	for field, value := range fields {
		body[field] = value
	}
	return &request{path: recipes + m.kind + "/" + verb, body: body, patient: true}
}

func (m *claim) obtain(ctx context.Context, fields object) (*Hold, error) {
	c := m.client
	if err := c.enter(&c.requests); err != nil {
		return nil, err
	}
	r := m.request("acquire", fields)
	if m.kind == "queue" {
		r = m.request("take", fields)
		// Only the receipt leads to an item whose response was lost, so a take and its withdrawal get half its life each.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, receiptLife/2)
		defer cancel()
	}
	r.body["lease"], r.body["request_id"], r.body["owner"] = m.lease.id, m.id, c.config.Owner
	r.waits = fields["timeout_ms"] == nil
	silences := c.transport.silences.Load()
	var response claimed
	err := m.lease.run(ctx, func(ctx context.Context) error { return c.call(ctx, r, &response) })
	var hold *Hold
	if err == nil {
		hold, err = m.accept(response)
	} else if codeOf(err) == codeNotFound {
		m.lease.end(err)
	}
	go func() {
		if err != nil && !errors.Is(err, ErrNotAcquired) {
			m.abandon(r, err)
		}
		c.requests.Done()
		if r.uncertain && c.transport.silences.Load() != silences {
			m.outlastLateAttempts(hold)
		}
	}()
	return hold, err
}

func (m *claim) accept(response claimed) (*Hold, error) {
	if m.kind == "queue" {
		if len(response.Items) == 0 {
			return nil, fmt.Errorf("%w: the queue %q has no item that is ready", ErrNotAcquired, m.name)
		}
		response = response.Items[0]
	}
	parts := guardParts.FindStringSubmatch(response.Guard)
	if parts == nil {
		return nil, fmt.Errorf("%w: the response has no guard", ErrInvalid)
	}
	if response.Warning != "" {
		m.client.config.logf("%s", response.Warning)
	}
	hold := &Hold{claim: m, got: response}
	hold.token, _ = strconv.ParseInt(parts[2], 10, 64) // the pattern has checked the digits
	hold.access = access{m.client.transport, newScope(m.lease.scope, m.client.life), hold.Err, response.Guard}
	if err := hold.Err(); err != nil {
		return nil, err
	}
	if m.kind != "queue" {
		go hold.watchForEviction(keyOfGuard(parts))
	}
	return hold, nil
}

// abandon withdraws a request that failed. If that is impossible, only the end of the lease removes what it may hold.
func (m *claim) abandon(r *request, cause error) {
	ctx, cancel := context.WithTimeout(m.lease.ctx, receiptLife/2)
	defer cancel()
	err := m.withdraw(ctx)
	// The request has no place, but without room for a receipt a late attempt can still make one.
	for errors.Is(err, ErrExhausted) && r.uncertain && sleep(ctx, time.Second) {
		err = m.withdraw(ctx)
	}
	refusedAlike := codeOf(err) != 0 && codeOf(err) == codeOf(cause) && !r.uncertain
	badName := codeOf(err) == codeInvalid && errors.Is(err, ErrInvalid)
	if err != nil && !refusedAlike && !badName {
		m.giveUpLease(err)
	}
}

func (m *claim) giveUpLease(why error) {
	m.lease.end(fmt.Errorf("%w: the lease was given up to free the %s %q (%v)", ErrLost, m.kind, m.name, why))
}

// withdraw ends the request, also for attempts that have not arrived yet.
func (m *claim) withdraw(ctx context.Context) error {
	t, fields := m.client.transport, object{"lease": m.lease.id, "request_id": m.id}
	if m.kind != "queue" {
		return t.call(ctx, m.request("release", fields), nil)
	}
	var taken claimed
	fields["timeout_ms"] = 0
	err := t.call(ctx, m.request("take", fields), &taken)
	if err == nil && len(taken.Items) > 0 {
		err = t.call(ctx, m.release(taken.Items[0].Guard), nil)
	}
	if code := codeOf(err); code == codeAborted || code == codePrecondition {
		return nil
	}
	return err
}

func (m *claim) release(guard string) *request {
	if m.kind == "queue" {
		return m.request("reject", object{"guards": []string{guard}, "untouched": true})
	}
	return m.request("release", object{"guard": guard})
}

// outlastLateAttempts covers a frozen member that runs its attempt after the cluster has forgotten the request.
func (m *claim) outlastLateAttempts(hold *Hold) {
	if hold != nil {
		<-hold.Context().Done()
	}
	ctx, cancel := context.WithTimeout(m.lease.ctx, time.Hour)
	defer cancel()
	for sleep(ctx, receiptLife) {
		_ = m.withdraw(ctx) // the next round tries again
	}
}
