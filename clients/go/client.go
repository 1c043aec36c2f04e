// Package conclave is a client of conclave's locks, semaphores, elections, queues and service discovery.
//
// The members of the cluster run these recipes. The client renews its lease, moves to another
// member when one fails, withdraws what a cancelled call has left, and fences the writes of a
// [Hold]. All methods are safe for concurrent use. The manual's page is docs/use/go.md.
package conclave

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A Client talks to one cluster. A program needs only one.
type Client struct {
	access     // its scope is that of all calls and holds
	config     Config
	retryDelay time.Duration // by default
	leases     *scope        // ends after life, so that withdrawals can finish

	mu          sync.Mutex     // orders additions to the two groups before Close waits for them
	requests    sync.WaitGroup // acquisitions, withdrawals and releases under way
	revocations sync.WaitGroup // leases that are not revoked yet
	unrevoked   error          // why Close could not revoke a lease

	waiters map[string]*waiters // by kind and name; guarded by mu

	shared chan *lease // holds the lease of all holds, or nil; empty while a caller replaces it
}

// Connect is [Config.Connect] with the defaults.
func Connect(ctx context.Context, endpoints string) (*Client, error) {
	return Config{}.Connect(ctx, endpoints)
}

// Connect returns a client once a member has answered. The endpoints are the members' HTTP
// addresses, as HOST:PORT or URLs, separated by commas. If they are empty, they come from
// Config.ConnectionFile or from the file in CONCLAVE_CONNECTION. The context limits only this call.
func (config Config) Connect(ctx context.Context, endpoints string) (*Client, error) {
	credentials, err := config.complete(&endpoints)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrInvalid, err)
	}
	t, err := newTransport(config, credentials, endpoints)
	if err != nil {
		return nil, err
	}
	if err := t.connect(ctx); err != nil {
		return nil, err
	}
	life := newScope()
	c := &Client{access: access{t, life, life.err, ""}, config: config, leases: newScope(), shared: make(chan *lease, 1)}
	c.waiters, c.retryDelay = map[string]*waiters{}, 10*time.Second
	c.shared <- nil
	return c, nil
}

// Close ends all calls, holds and registrations, and revokes the client's leases.
// If it fails, others get what the client held once the TTL has passed.
func (c *Client) Close() error {
	c.mu.Lock()
	c.life.end(ErrClosed)
	c.mu.Unlock()
	// Withdrawals go first: a revocation counts as a failed attempt for an item that nobody has seen.
	limit := time.AfterFunc(attemptMax, func() { c.leases.end(ErrClosed) })
	c.requests.Wait()
	limit.Stop()
	c.leases.end(ErrClosed)
	c.revocations.Wait()
	c.transport.close()
	return c.unrevoked
}

// enter adds one to a group that Close waits for, unless the client is closed.
func (c *Client) enter(group *sync.WaitGroup) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.life.err(); err != nil {
		return err
	}
	group.Add(1)
	return nil
}
