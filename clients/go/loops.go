package conclave

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"
)

// Lead runs work whenever the client leads, with a context that ends with ctx or the leadership. After a loss it campaigns again.
// If work returns while it still leads, Lead resigns and returns its error. It returns nil when ctx ends.
func (c *Client) Lead(ctx context.Context, name string, value []byte, work func(context.Context, *Leadership) error) error {
	if work == nil {
		return errNoFunction
	}
	for {
		held, err := c.acquireInLoop(ctx, "election", name, object{"value": append([]byte{}, value...)})
		if held == nil {
			return err
		}
		ended := func() error {
			defer held.Release(context.Background())
			err = held.life.run(ctx, func(ctx context.Context) error { return work(ctx, &Leadership{held}) })
			return held.Err()
		}()
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			return nil
		}
		if ended == nil {
			return err
		}
		c.config.logf("the leadership of %q has ended: %v", name, ended)
	}
}

// acquireInLoop also outlasts a full cluster. When ctx ends, it returns neither a hold nor an error.
func (c *Client) acquireInLoop(ctx context.Context, kind, name string, fields object) (*Hold, error) {
	for ; ctx.Err() == nil; sleep(ctx, c.config.TTL/3) {
		held, err := c.acquire(ctx, kind, name, fields)
		if errors.Is(err, ErrExhausted) {
			c.config.logf("the %s %q: %v; trying again", kind, name, err)
		} else if err == nil || ctx.Err() == nil {
			return held, err
		}
	}
	return nil, nil
}

// WorkOptions holds the settings of [Client.Work]. The zero value has the defaults.
type WorkOptions struct {
	Concurrency int           // how many items are handled at once; default 1
	ItemTimeout time.Duration // after which an item is rejected; default: no limit
	StopTimeout time.Duration // how long items may still take when the worker stops; default 20 s
	RetryDelay  time.Duration // until a rejected item comes back; default 10 s
}

// Work takes items from a queue until ctx ends, and then returns nil when the items in progress are done.
// It acknowledges an item if handle returns nil, and rejects it otherwise, unless handle has settled it.
// The context of handle ends with the hold of its item. Work does not wait for a handler that outlasts a timeout.
func (c *Client) Work(ctx context.Context, queue string, options WorkOptions, handle func(context.Context, *Item) error) (err error) {
	if handle == nil {
		return errNoFunction
	}
	if options.Concurrency < 0 || options.ItemTimeout < 0 || options.StopTimeout < 0 || options.RetryDelay < 0 || options.RetryDelay > delayMax {
		return fmt.Errorf("%w: no option may be negative, and RetryDelay may be at most %v", ErrInvalid, delayMax)
	}
	setDefault(&options.Concurrency, 1)
	setDefault(&options.StopTimeout, 20*time.Second)
	setDefault(&options.RetryDelay, c.retryDelay)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error)
	var warning sync.Once
	for i := 0; i < options.Concurrency; i++ {
		go func() {
			for {
				held, err := c.acquireInLoop(ctx, "queue", queue, nil)
				if held == nil {
					ended <- err
					return
				}
				item, _ := itemOf(held, nil)
				item.retryDelay = options.RetryDelay
				if err := item.process(ctx, options, handle); err != nil {
					c.config.logf("the item %q of %q, attempt %d: %v", item.ID, queue, item.Attempt, err)
				}
				if refused := item.refused.Load(); refused != nil && c.config.Log == nil { // every item may be dying of it
					warning.Do(func() { log.Printf("conclave: an item of %q was not acknowledged: %v", queue, refused.outcome) })
				}
			}
		}()
	}
	for i := 0; i < options.Concurrency; i++ {
		if one := <-ended; err == nil {
			err = one
		}
		stop()
	}
	return err
}

// process settles the item, and returns what went wrong.
func (i *Item) process(worker context.Context, options WorkOptions, handle func(context.Context, *Item) error) error {
	errStopped := errors.New("the worker has stopped before the item was done")
	outcome := make(chan error, 3)
	timers, cancel := context.WithCancel(context.Background())
	defer cancel()
	after := func(d time.Duration, err error) {
		if sleep(timers, d) {
			outcome <- err
		}
	}
	go func() { outcome <- handle(i.Context(), i) }()
	if options.ItemTimeout > 0 {
		go after(options.ItemTimeout, fmt.Errorf("not done within %v", options.ItemTimeout))
	}
	var err, unsettled error
	select {
	case err = <-outcome:
	case <-worker.Done():
		go after(options.StopTimeout, errStopped)
		err = <-outcome
	}
	if i.inDoubt.Load() != nil { // handle has settled it, and knows that the outcome is open
		return err
	}
	if err == nil && i.refused.Load() == nil { // it would only be refused again
		if unsettled = i.Acknowledge(context.Background(), nil); unsettled == errReleased {
			return nil
		}
		if i.Err() == nil {
			err = unsettled
		}
	}
	if refused := i.refused.Load(); err == nil && refused != nil && i.Err() == nil {
		err = refused.outcome
	}
	switch err {
	case nil:
		return unsettled
	case errStopped:
		_ = i.Release(context.Background()) // these two go on in the background
	default:
		_ = i.Reject(context.Background(), options.RetryDelay, err.Error())
	}
	return err
}
