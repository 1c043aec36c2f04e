package conclave

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"
)

// A State says whether an instance takes requests.
type State string

// The states of an instance.
const (
	Up        State = "UP"
	Draining  State = "DRAINING"
	Unhealthy State = "UNHEALTHY"
)

// An Instance is one process of a service. It needs an ID and an Address.
type Instance struct {
	ID      string            `json:"id"`
	Address string            `json:"address"`
	Port    int               `json:"port"`
	Weight  int               `json:"weight,omitempty"` // default 1
	Version string            `json:"version,omitempty"`
	Tags    []string          `json:"tags,omitempty"`
	Meta    map[string]string `json:"meta,omitempty"`
	State   State             `json:"state,omitempty"` // default Up
}

// Discover returns the instances of a service, in any state.
func (c *Client) Discover(ctx context.Context, service string) (found []Instance, err error) {
	err = c.watchService(ctx, service, false, func(instances []Instance) error {
		found = instances
		return io.EOF
	})
	if err != io.EOF {
		return nil, err
	}
	return found, nil
}

// WatchService calls each with all instances, at once and after changes, until ctx ends or each returns an error.
func (c *Client) WatchService(ctx context.Context, service string, each func([]Instance) error) error {
	return c.watchService(ctx, service, true, each)
}

func (c *Client) watchService(ctx context.Context, service string, patient bool, each func([]Instance) error) error {
	r := &request{path: recipes + "service/watch", body: object{"name": service}, patient: patient}
	return follow(ctx, c, r, func(state struct{ Instances []Instance }) error {
		for i := range state.Instances {
			if state.Instances[i].State == "" {
				state.Instances[i].State = Up
			}
		}
		return each(state.Instances)
	})
}

// A Registration keeps an instance registered. It has a lease of its own, because an instance leaves with its lease.
type Registration struct {
	client      *Client
	service, id string
	life        *scope

	busy     chan struct{} // a mutex for the fields below, whose wait a context can end
	lease    *lease
	instance json.RawMessage // nil until the first registration
	inDoubt  bool            // an attempt may have written another instance

	confirmedOn *lease // an entry from before its grant is no successor's
}

// Register adds an instance to a service, and replaces any other with its ID. After an outage
// the instance comes back, unless it was replaced meanwhile. The context limits only this call.
func (c *Client) Register(ctx context.Context, service string, instance Instance) (*Registration, error) {
	g := &Registration{client: c, service: service, id: instance.ID, life: newScope(c.life), busy: make(chan struct{}, 1)}
	if err := g.Update(ctx, instance); err != nil {
		g.life.end(err)
		return nil, err
	}
	go g.maintain(g.lease)
	return g, nil
}

// Context ends when the registration is closed, replaced or denied.
func (g *Registration) Context() context.Context { return g.life.ctx }

// Err returns why the context has ended, or nil.
func (g *Registration) Err() error { return g.life.err() }

// Update changes the instance, but not its ID. After an error the registration keeps, or restores, the previous one.
func (g *Registration) Update(ctx context.Context, instance Instance) error {
	encoded, err := json.Marshal(instance)
	if err != nil || instance.ID != g.id {
		return fmt.Errorf("%w: the instance must keep the ID %q", ErrInvalid, g.id)
	}
	if !utf8.ValidString(instance.ID) { // JSON would replace the bytes, and the instance would replace another
		return fmt.Errorf("%w: the ID %q is not UTF-8", ErrInvalid, instance.ID)
	}
	return g.life.run(ctx, func(ctx context.Context) error {
		select {
		case g.busy <- struct{}{}:
			defer func() { <-g.busy }()
			err := g.register(ctx, encoded)
			// If the first registration fails, the end of its lease undoes it.
			if err != nil && g.inDoubt && g.instance != nil && g.Err() == nil {
				return unknownOutcome{err, ctx.Err()}
			}
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

// Close removes the instance, but never its successor. If it fails, the instance goes once the TTL has passed.
func (g *Registration) Close() error {
	g.life.end(ErrClosed)
	g.busy <- struct{}{}
	defer func() { <-g.busy }()
	return g.lease.revoke(context.Background())
}

// maintain registers again after a lost lease. It also does so every TTL, to learn of a successor
// and to undo an earlier attempt that arrived late.
func (g *Registration) maintain(l *lease) {
	for sleep(g.life.ctx, 10*backoffMin) {
		sleep(l.ctx, g.client.config.TTL)
		g.busy <- struct{}{}
		if err := g.register(g.life.ctx, g.instance); errors.Is(err, ErrDenied) {
			g.life.end(err)
		}
		l = g.lease
		<-g.busy
	}
}

func (g *Registration) register(ctx context.Context, instance json.RawMessage) error {
	for {
		if err := g.ensureLease(ctx); err != nil {
			return err
		}
		err := g.send(ctx, instance)
		switch {
		case codeOf(err) == codeNotFound:
			g.lease.end(err)
			continue
		case errors.Is(err, ErrReplaced):
			g.life.end(err)
		case err == nil:
			g.instance, g.confirmedOn = instance, g.lease
		}
		return err
	}
}

func (g *Registration) ensureLease(ctx context.Context) error {
	if g.lease != nil {
		if g.lease.check() == nil {
			return nil
		}
		// While the old lease has the ID, it would pass for a successor.
		if err := g.lease.revoke(ctx); err != nil {
			return err
		}
	}
	l, err := g.client.grant(ctx, g.life, false)
	if err == nil {
		g.lease = l
	}
	return err
}

func (g *Registration) send(ctx context.Context, instance json.RawMessage) (err error) {
	c := g.client
	r := &request{path: recipes + "service/register",
		body: object{"name": g.service, "lease": g.lease.id, "instance": instance, "owner": c.config.Owner}}
	if g.instance != nil {
		r.body["resume"] = true
	}
	defer func() { g.inDoubt = r.uncertain || g.inDoubt && err != nil }()
	err = c.call(ctx, r, nil)
	if codeOf(err) == codeAborted && g.confirmedOn != nil && g.confirmedOn != g.lease {
		if err = g.deletePredecessor(ctx); err != nil {
			return err
		}
		err = c.call(ctx, r, nil)
	}
	if codeOf(err) == codeAborted {
		return fmt.Errorf("%w: another lease has the instance %q", ErrReplaced, g.id)
	}
	return err
}

// deletePredecessor deletes an entry that a restore has brought back. The comparison is part of the
// transaction, because a successor may register at any moment.
func (g *Registration) deletePredecessor(ctx context.Context) error {
	limit := strconv.FormatInt(g.confirmedOn.grantRevision+1, 10)
	return g.client.call(ctx, &request{path: "/v3/kv/txn", body: object{
		"compare": []object{{"key": g.key(), "target": "MOD", "result": "LESS", "mod_revision": limit}},
		"success": []object{{"request_delete_range": object{"key": g.key()}}},
	}}, nil)
}

func (g *Registration) key() []byte { return []byte("/conclave/service/" + g.service + "//" + g.id) }
