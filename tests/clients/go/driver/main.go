// The driver makes one call of the Go client for each line of its input. tests/clients/scenarios/drivers.py has the protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"conclave.invalid/conclave"
)

type request struct {
	ID, Call, Hold, Slots, Weight, Port, Count             int
	Op, Name, Key, Value, Body, Instance, Address          string
	Endpoints, Owner, CA, Cert, User, Password, Connection string
	Try                                                    bool

	Conditions map[string]int64
	Puts       map[string]string
	Deletes    []string

	Revision    int64    `json:",string"`
	TTL         float64  `json:"ttl_ms"`
	Timeout     float64  `json:"timeout_ms"`
	CancelAfter *float64 `json:"cancel_after_ms"`
}

type result = map[string]any

type lifetime interface {
	Context() context.Context
	Err() error
}

type hold interface {
	Token() int64
	Guard() string
	Release(context.Context) error
}

type registration struct {
	*conclave.Registration
	instance conclave.Instance
}

var (
	connected      atomic.Pointer[conclave.Client]
	holds, cancels sync.Map // by the ID of their request
	output         = log.New(os.Stdout, "", 0)
)

func milliseconds(n float64) time.Duration { return time.Duration(n * float64(time.Millisecond)) }

func (r request) respond(fields result) error {
	fields["id"] = r.ID
	line, err := json.Marshal(fields)
	output.Print(string(line))
	return err
}

func (r request) keep(h hold, err error) (result, error) {
	if err != nil {
		return nil, err
	}
	holds.Store(r.ID, h)
	if item, ok := h.(*conclave.Item); ok {
		return result{"body": string(item.Body), "attempt": item.Attempt, "guard": h.Guard()}, nil
	}
	return result{"token": fmt.Sprint(h.Token()), "guard": h.Guard()}, nil
}

func listed(instances []conclave.Instance) []result {
	list := []result{}
	for _, instance := range instances {
		list = append(list, result{"id": instance.ID, "port": instance.Port, "state": instance.State})
	}
	return list
}

func (r request) burst(ctx context.Context, client *conclave.Client) (err error) {
	done := make(chan error)
	for i := 0; i < r.Count; i++ {
		name := fmt.Sprintf("%s/%d", r.Name, i%r.Slots)
		go func() {
			done <- client.WithLock(ctx, name, func(ctx context.Context, held *conclave.Hold) error {
				entry, err := held.Get(ctx, name)
				if err != nil {
					return err
				}
				return held.Put(ctx, name, append(entry.Value, '|'))
			})
		}()
	}
	for i := 0; i < r.Count; i++ {
		if one := <-done; one != nil {
			err = one
		}
	}
	return err
}

func (r request) view(ctx context.Context, client *conclave.Client) error {
	view, err := client.View(ctx, r.Key)
	for entries := (result{}); err == nil; {
		var changes map[string]conclave.Entry
		if changes, err = view.Next(ctx); err != nil {
			break
		}
		for key, entry := range changes {
			if entries[key] = string(entry.Value); entry.Revision == 0 {
				delete(entries, key)
			}
		}
		err = r.respond(result{"update": entries})
	}
	return err
}

func (r request) onClient(ctx context.Context, client *conclave.Client) (result, error) {
	switch r.Op {
	case "connect":
		config := conclave.Config{TTL: milliseconds(r.TTL), Timeout: milliseconds(r.Timeout), Owner: r.Owner,
			CAFile: r.CA, CertFile: r.Cert, KeyFile: r.Key, User: r.User, Password: r.Password, ConnectionFile: r.Connection}
		client, err := config.Connect(ctx, r.Endpoints)
		connected.Store(client)
		return nil, err
	case "burst":
		return nil, r.burst(ctx, client)
	case "close":
		return nil, client.Close()
	case "cancel":
		cancel, _ := cancels.Load(r.Call)
		cancel.(context.CancelFunc)()
		return nil, nil
	case "lock":
		if r.Try {
			return r.keep(client.TryLock(ctx, r.Name))
		}
		return r.keep(client.Lock(ctx, r.Name))
	case "semaphore":
		return r.keep(client.Semaphore(ctx, r.Name, r.Slots, r.Weight))
	case "campaign":
		return r.keep(client.Campaign(ctx, r.Name, []byte(r.Value)))
	case "take":
		if r.Try {
			return r.keep(client.TryTake(ctx, r.Name))
		}
		return r.keep(client.Take(ctx, r.Name))
	case "get":
		entry, err := client.Get(ctx, r.Key)
		if entry.Revision == 0 {
			return result{"value": nil, "revision": "0"}, err
		}
		return result{"value": string(entry.Value), "revision": fmt.Sprint(entry.Revision)}, err
	case "prefix":
		found, err := client.GetPrefix(ctx, r.Key)
		entries := result{}
		for key, entry := range found.Entries {
			entries[key] = string(entry.Value)
		}
		return result{"entries": entries, "revision": fmt.Sprint(found.Revision)}, err
	case "view":
		return nil, r.view(ctx, client)
	case "register":
		instance := conclave.Instance{ID: r.Instance, Address: r.Address, Port: r.Port}
		registered, err := client.Register(ctx, r.Name, instance)
		holds.Store(r.ID, registration{registered, instance})
		return nil, err
	case "discover":
		instances, err := client.Discover(ctx, r.Name)
		return result{"instances": listed(instances)}, err
	case "watch":
		return nil, client.WatchService(ctx, r.Name, func(instances []conclave.Instance) error {
			return r.respond(result{"update": listed(instances)})
		})
	case "observe":
		return nil, client.Observe(ctx, r.Name, func(leader *conclave.Leader) error {
			if leader == nil {
				return r.respond(result{"update": nil})
			}
			return r.respond(result{"update": string(leader.Value)})
		})
	}
	return r.write(ctx, client)
}

func (r request) onHold(ctx context.Context, held any) (result, error) {
	switch r.Op {
	case "held":
		return result{"held": held.(lifetime).Err() == nil}, nil
	case "ended":
		time.Sleep(5 * time.Millisecond) // lets timers run that are due
		return result{"ended": held.(lifetime).Context().Err() != nil}, nil
	case "release":
		if registered, ok := held.(registration); ok {
			return nil, registered.Close()
		}
		return nil, held.(hold).Release(ctx)
	case "proclaim":
		return nil, held.(*conclave.Leadership).Proclaim(ctx, []byte(r.Value))
	case "acknowledge":
		puts := map[string][]byte{}
		if r.Key != "" {
			puts[r.Key] = []byte(r.Value)
		}
		return nil, held.(*conclave.Item).Acknowledge(ctx, puts)
	case "reject":
		return nil, held.(*conclave.Item).Reject(ctx, 0, "")
	case "drain":
		registered := held.(registration)
		registered.instance.State = conclave.Draining
		return nil, registered.Update(ctx, registered.instance)
	}
	return r.write(ctx, held.(conclave.Store))
}

func (r request) write(ctx context.Context, to conclave.Store) (result, error) {
	switch r.Op {
	case "put":
		return nil, to.Put(ctx, r.Key, []byte(r.Value))
	case "delete":
		return nil, to.Delete(ctx, r.Key)
	case "swap":
		swapped, err := to.CompareAndSwap(ctx, r.Key, r.Revision, []byte(r.Value))
		return result{"swapped": swapped}, err
	case "commit":
		transaction := conclave.Transaction{Conditions: r.Conditions, Puts: map[string][]byte{}, Deletes: r.Deletes}
		for key, value := range r.Puts {
			transaction.Puts[key] = []byte(value)
		}
		swapped, err := to.(interface {
			Commit(context.Context, conclave.Transaction) (bool, error)
		}).Commit(ctx, transaction)
		return result{"swapped": swapped}, err
	case "push":
		_, err := to.Push(ctx, r.Name, conclave.NewItem{Body: []byte(r.Body)})
		return nil, err
	}
	return nil, fmt.Errorf("unknown op %q", r.Op)
}

func kindOf(err error) string {
	if errors.Is(err, conclave.ErrUnknownOutcome) {
		return "unknown-outcome"
	}
	for name, kind := range map[string]error{"lost": conclave.ErrLost, "not-acquired": conclave.ErrNotAcquired,
		"unavailable": conclave.ErrUnavailable, "denied": conclave.ErrDenied, "invalid": conclave.ErrInvalid,
		"exhausted": conclave.ErrExhausted, "replaced": conclave.ErrReplaced, "closed": conclave.ErrClosed, "cancelled": context.Canceled} {
		if errors.Is(err, kind) {
			return name
		}
	}
	return "other"
}

func (r request) run(ctx context.Context) {
	var fields result
	var err error
	if r.Hold == 0 {
		fields, err = r.onClient(ctx, connected.Load())
	} else {
		held, _ := holds.Load(r.Hold)
		fields, err = r.onHold(ctx, held)
	}
	if err != nil {
		fields = result{"error": kindOf(err), "message": err.Error()}
	} else if fields == nil {
		fields = result{}
	}
	if err := r.respond(fields); err != nil {
		log.Fatal(err)
	}
}

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if err := input.Decode(&r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancels.Store(r.ID, cancel)
		if r.CancelAfter != nil && *r.CancelAfter == 0 {
			cancel()
		} else if r.CancelAfter != nil {
			time.AfterFunc(milliseconds(*r.CancelAfter), cancel)
		}
		go r.run(ctx)
	}
}
