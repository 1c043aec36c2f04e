package conclave

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	delayMax       = 24 * time.Hour
	reasonBytesMax = 16 << 10 // a longer one is cut, so that it cannot make a rejection fail
)

var errNotTaken = fmt.Errorf("%w: the item was not taken from a queue", ErrInvalid)

// A NewItem is an item to push.
type NewItem struct {
	Body        []byte
	ID          string        // optional; the item is not pushed while the queue has one with this ID, even a taken or dead one
	Priority    int           // 0 to 99; the greater comes first
	MaxAttempts int           // default 5
	Delay       time.Duration // up to 24 hours; less than 2 s counts as 2 s
}

// An Item is held until it is acknowledged, rejected, released or lost.
type Item struct {
	*Hold
	ID      string
	Body    []byte
	Attempt int // from 1
}

// Pushed is the result of pushing one item.
type Pushed struct {
	ID        string
	Duplicate bool // the queue had an item with this ID, so this one was dropped
}

func encodeItems(items []NewItem) ([]object, error) {
	list := []object{}
	for _, item := range items {
		if !utf8.ValidString(item.ID) { // JSON would make duplicates of different IDs
			return nil, fmt.Errorf("%w: the ID %q is not UTF-8", ErrInvalid, item.ID)
		}
		list = append(list, object{"body": append([]byte{}, item.Body...), "id": item.ID, "priority": item.Priority,
			"max_attempts": item.MaxAttempts, "delay_ms": item.Delay.Milliseconds()})
	}
	return list, nil
}

// Push adds up to 1,000 items to a queue, each once.
func (a *access) Push(ctx context.Context, queue string, items ...NewItem) ([]Pushed, error) {
	list, err := encodeItems(items)
	if err != nil {
		return nil, err
	}
	var response struct{ Items []Pushed }
	body := object{"name": queue, "request_id": newRequestID(), "items": list, "owner": a.transport.config.Owner}
	err = a.write(ctx, &request{path: recipes + "queue/push", body: body}, &response)
	return response.Items, err
}

// Take waits for an item. The context limits only the wait.
func (c *Client) Take(ctx context.Context, queue string) (*Item, error) {
	return itemOf(c.acquire(ctx, "queue", queue, nil))
}

// TryTake returns ErrNotAcquired where Take would wait.
func (c *Client) TryTake(ctx context.Context, queue string) (*Item, error) {
	return itemOf(c.acquire(ctx, "queue", queue, object{"timeout_ms": 0}))
}

func itemOf(hold *Hold, err error) (*Item, error) {
	if err != nil {
		return nil, err
	}
	return &Item{Hold: hold, ID: hold.got.ID, Body: hold.got.Body, Attempt: hold.got.Attempt}, nil
}

// Acknowledge is [Item.AcknowledgeWith] for a transaction that has only puts, which may be nil.
func (i *Item) Acknowledge(ctx context.Context, puts map[string][]byte) error {
	_, err := i.AcknowledgeWith(ctx, Transaction{Puts: puts})
	return err
}

// AcknowledgeWith removes the item and applies the transaction in one write: all of it, once, or nothing.
// From then on the item leaves only with these writes. A call without any uses them, as Work does, and a call with others replaces them.
//
// It goes on in the background as [Hold.Release] does. After ErrConflict, ErrInvalid, ErrDenied or ErrExhausted the item is still held.
// After the last two the client rejects it 10 s later, unless it is settled by then.
// After ErrUnknownOutcome, call it again with the same transaction to wait for the outcome.
func (i *Item) AcknowledgeWith(ctx context.Context, transaction Transaction) (Applied, error) {
	if i.Hold == nil {
		return Applied{}, errNotTaken
	}
	e := transaction.encode()
	if e.err != nil || e.writes > 0 || len(transaction.Conditions) > 0 {
		i.writes.Store(e)
	} else if earlier := i.writes.Load(); earlier != nil {
		e = earlier
	}
	if e.err != nil {
		return Applied{}, e.err
	}
	s := &settlement{request: i.claim.request("acknowledge", e.acknowledgement(i.guard))}
	err := i.settleOrRepeat(ctx, s, true)
	if i.refused.Load() == s {
		go i.rejectIfLeft(s)
	}
	if err != nil {
		return Applied{}, err
	}
	if first := i.inDoubt.Load(); first != nil {
		s = first
	}
	return s.response.applied(e.queues), nil
}

func (e *encodedTransaction) acknowledgement(guard string) object {
	puts := e.body["puts"].([]object)
	if len(puts) == e.writes && len(e.body["conditions"].([]object)) == 0 && e.body["ttl_ms"] == nil {
		return object{"guards": []string{guard}, "puts": puts}
	}
	return object{"guards": []string{guard}, "transaction": e.body}
}

// rejectIfLeft is for a program that drops the item with the error, and for a refusal that comes after Work has moved on.
func (i *Item) rejectIfLeft(refused *settlement) {
	grace := i.claim.client.retryDelay
	if sleep(i.Context(), grace) && i.refused.Load() == refused {
		_ = i.Reject(context.Background(), i.retryDelay-shorter(grace, i.retryDelay), refused.outcome.Error()) // it goes on in the background
	}
}

// Reject counts the attempt as failed. The item comes back after the delay, unless that was its last attempt.
// After ErrInvalid the item is still held. After ErrUnknownOutcome, the same call waits for the outcome.
func (i *Item) Reject(ctx context.Context, delay time.Duration, reason string) error {
	if i.Hold == nil {
		return errNotTaken
	}
	if delay < 0 || delay > delayMax {
		return fmt.Errorf("%w: the delay is %v, but must be between 0 and %v", ErrInvalid, delay, delayMax)
	}
	if len(reason) > reasonBytesMax {
		reason = reason[:reasonBytesMax]
	}
	fields := object{"guards": []string{i.guard}, "delay_ms": delay.Milliseconds(), "reason": strings.ToValidUTF8(reason, "?")}
	return i.settleOrRepeat(ctx, &settlement{request: i.claim.request("reject", fields), delay: delay}, false)
}
