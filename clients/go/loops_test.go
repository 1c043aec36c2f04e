package conclave

import (
	"context"
	"io"
	"testing"
	"time"
)

func TestLeadCampaignsAgainAfterALossAndResignsAfterAnError(t *testing.T) {
	m, terms := newMock(t), 0
	c, releases := m.connect(Config{}), m.intercept("election/release")
	done := start(func() error {
		return c.Lead(background, "e", nil, func(ctx context.Context, leader *Leadership) error {
			if terms++; terms == 1 {
				pause(leader.claim.lease)
				return leader.Put(ctx, "k", nil)
			}
			return io.EOF
		})
	})
	next(releases).reply(200, "{}")
	m.is(next(done), io.EOF)
	m.equal(terms, 2)
}

func TestAWorkerSettlesEachItem(t *testing.T) {
	m := newMock(t)
	c, rejections := m.connect(Config{}), m.intercept("queue/reject")
	stopDuring := func(options WorkOptions, handle func(context.Context) error) <-chan error {
		ctx, stop := context.WithCancel(background)
		return start(func() error {
			return c.Work(ctx, "q", options, func(ctx context.Context, _ *Item) error { stop(); return handle(ctx) })
		})
	}
	hang := func(context.Context) error { <-m.over; return nil }
	for _, each := range []struct {
		options WorkOptions
		handle  func(context.Context) error
		to      chan *exchange
		want    object
	}{
		{WorkOptions{}, context.Context.Err, m.intercept("queue/acknowledge"), object{"puts": "[]"}},
		{WorkOptions{}, func(context.Context) error { return io.EOF }, rejections, object{"delay_ms": 10000, "reason": "EOF"}},
		{WorkOptions{ItemTimeout: time.Second}, hang, rejections, object{"delay_ms": 10000, "reason": "not done within 1s"}},
		{WorkOptions{StopTimeout: time.Millisecond}, hang, rejections, object{"untouched": true}},
	} {
		done := stopDuring(each.options, each.handle)
		settling := next(each.to)
		each.want["name"], each.want["guards"] = "q", "[1:2:g]"
		m.equal(settling.body, each.want)
		settling.reply(200, "{}")
		m.is(next(done), nil)
	}
}

func TestARefusedAcknowledgementObeysTheRetryDelayEvenIfTheHandlerIgnoresIt(t *testing.T) {
	m, logged := newMock(t), make(lines, 100)
	c, acknowledgements, rejections := m.connect(Config{Log: logged}), m.intercept("queue/acknowledge"), m.intercept("queue/reject")
	for _, ignores := range []bool{false, true} {
		ctx, stop := context.WithCancel(background)
		done := start(func() error {
			return c.Work(ctx, "q", WorkOptions{RetryDelay: time.Minute}, func(ctx context.Context, item *Item) error {
				stop()
				if err := item.Acknowledge(ctx, map[string][]byte{"k": nil}); !ignores {
					return err
				}
				return nil
			})
		})
		next(acknowledgements).refuse(403, codeDenied, "permission denied")
		rejection := next(rejections)
		m.equal(rejection.body["delay_ms"], 60000)
		rejection.reply(200, "{}")
		m.is(next(done), nil)
		m.equal(next(logged), `conclave: the item "i" of "q", attempt 1: conclave: access denied: permission denied`)
	}
}

func TestAnItemWhoseAcknowledgementIsRefusedAfterItsTimeoutGoesBack(t *testing.T) {
	m := newMock(t)
	c, acknowledgements, rejections := m.connect(Config{Log: make(lines, 100)}), m.intercept("queue/acknowledge"), m.intercept("queue/reject")
	c.retryDelay = time.Second
	ctx, stop := context.WithCancel(background)
	done := start(func() error {
		return c.Work(ctx, "q", WorkOptions{StopTimeout: time.Millisecond, RetryDelay: time.Minute}, func(ctx context.Context, item *Item) error {
			return item.Acknowledge(ctx, nil)
		})
	})
	late := next(acknowledgements)
	stop()
	m.is(next(done), nil)
	late.refuse(403, codeDenied, "permission denied")
	m.equal(next(rejections).body["delay_ms"], 59000)
}
