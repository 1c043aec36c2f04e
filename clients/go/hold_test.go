package conclave

import (
	"context"
	"testing"
	"time"
)

func TestAReleaseFollowsTheEndOfTheContextAndOutlivesItsCaller(t *testing.T) {
	m := newMock(t)
	held, releases := must(m.connect(Config{}).Lock(background, "l")), m.intercept("lock/release")
	m.equal(held.Token(), int64(1<<53+1))
	ctx, cancel := context.WithCancel(background)
	released := start(func() error { return held.Release(ctx) })
	first := next(releases)
	m.is(held.Context().Err(), context.Canceled)
	cancel()
	m.is(next(released), ErrUnknownOutcome)
	first.hangUp()
	m.equal(next(releases).body, first.body)
	m.is(held.Release(background), nil)
}

func TestARefusedReleaseGivesUpTheLease(t *testing.T) {
	m := newMock(t)
	c, releases, revocations := m.connect(Config{}), m.intercept("lock/release"), m.intercept("lease/revoke")
	held, other := must(c.Lock(background, "a")), must(c.Lock(background, "b"))
	released := start(func() error { return held.Release(background) })
	next(releases).refuse(403, codeDenied, "permission denied")
	next(revocations)
	m.is(other.Context().Err(), context.Canceled)
	m.is(next(released), ErrDenied)
}

func TestARefusedAcquireLeavesOtherHoldsAlone(t *testing.T) {
	m := newMock(t)
	c := m.connect(Config{})
	other, waits, releases := must(c.Lock(background, "a")), m.intercept("lock/acquire"), m.intercept("lock/release")
	for code, kind := range map[int]error{codeDenied: ErrDenied, codeInvalid: ErrInvalid, codeExhausted: ErrExhausted} {
		locked := start(func() error { return errorOf(c.Lock(background, "b")) })
		next(waits).refuse(400, code, "no")
		next(releases).refuse(400, code, "no")
		m.is(next(locked), kind)
	}
	m.is(errorOf(c.Lock(background, "\xff")), ErrInvalid)
	c.requests.Wait()
	m.is(other.Err(), nil)
}

func TestWithLockReportsALossThatTheWorkDidNotNotice(t *testing.T) {
	m := newMock(t)
	c, releases := m.connect(Config{}), m.intercept("lock/release")
	m.is(c.WithLock(background, "l", func(_ context.Context, held *Hold) error { pause(held.claim.lease); return nil }), ErrLost)
	done := start(func() error { return c.WithLock(background, "l", func(context.Context, *Hold) error { return nil }) })
	next(releases).refuseFor(400, codePrecondition, "fenced")
	m.is(next(done), ErrLost)
}

func TestWithLockReleasesAfterAPanic(t *testing.T) {
	m := newMock(t)
	c, releases := m.connect(Config{}), m.intercept("lock/release")
	done := start(func() (err error) {
		defer func() { err = recover().(error) }()
		return c.WithLock(background, "l", func(context.Context, *Hold) error { panic(ErrInvalid) })
	})
	next(releases).reply(200, "{}")
	m.is(next(done), ErrInvalid)
}

func TestTheItemOfACancelledTakeGoesBackUntouched(t *testing.T) {
	m := newMock(t)
	c, takes, rejections := m.connect(Config{}), m.intercept("queue/take"), m.intercept("queue/reject")
	ctx, cancel := context.WithCancel(background)
	taken := start(func() error { return errorOf(c.Take(ctx, "q")) })
	first := next(takes)
	cancel()
	m.is(next(taken), context.Canceled)
	next(takes).reply(502, "Bad Gateway")
	next(takes).refuse(429, codeExhausted, "conclave: no_space")
	withdrawal := next(takes)
	m.equal(withdrawal.body, object{"name": "q", "lease": 1, "request_id": first.body["request_id"], "timeout_ms": 0})
	withdrawal.reply(200, anItem)
	m.equal(next(rejections).body, object{"name": "q", "guards": "[1:2:g]", "untouched": true})
}

func TestAnItemIsSettledOnceAlsoWithItsOwnContext(t *testing.T) {
	m := newMock(t)
	item := must(m.connect(Config{}).Take(background, "q"))
	m.is(item.Acknowledge(item.Context(), nil), nil)
	m.is(item.Release(background), nil)
	m.is(item.Reject(background, 0, ""), ErrLost)
}

func TestAnItemWhosePutsAreRefusedStaysHeldUntilTheProgramDropsIt(t *testing.T) {
	m := newMock(t)
	c, acknowledgements, rejections := m.connect(Config{}), m.intercept("queue/acknowledge"), m.intercept("queue/reject")
	refused := func(code int, kind error) *Item {
		item := must(c.Take(background, "q"))
		done := start(func() error { return item.Acknowledge(background, map[string][]byte{"k": nil}) })
		next(acknowledgements).refuse(400, code, "no")
		m.is(next(done), kind)
		return item
	}
	c.retryDelay = time.Millisecond
	dropped := refused(codeDenied, ErrDenied)
	next(rejections).reply(200, "{}")
	m.is(dropped.Err(), ErrLost)
	c.retryDelay = time.Hour
	m.is(refused(codeExhausted, ErrExhausted).Err(), nil)
	m.equal(len(rejections), 0)
}

func TestAnItemSpendsADelayThatFindsNoRoomInTheClient(t *testing.T) {
	m := newMock(t)
	item, rejections := must(m.connect(Config{}).Take(background, "q")), m.intercept("queue/reject")
	const delay = 300 * time.Millisecond
	began, done := time.Now(), start(func() error { return item.Reject(background, delay, "why") })
	next(rejections).refuse(429, codeExhausted, "no space")
	m.is(next(done), ErrExhausted)
	next(rejections).reply(200, "{}")
	m.equal(time.Since(began) >= delay, true)
}

func TestCloseEndsHoldsAndWaitsBeforeItRevokes(t *testing.T) {
	m := newMock(t)
	c, revocations := m.connect(Config{}), m.intercept("lease/revoke")
	held, waits := must(c.Lock(background, "l")), m.intercept("lock/acquire")
	locked := start(func() error { return errorOf(c.Lock(background, "l")) })
	next(waits)
	closed := start(c.Close)
	revocation := next(revocations)
	m.is(held.Context().Err(), context.Canceled)
	m.is(next(locked), ErrClosed)
	revocation.reply(200, "{}")
	m.is(next(closed), nil)
	m.is(errorOf(c.Lock(background, "l")), ErrClosed)
	m.is(c.Put(background, "k", nil), ErrClosed)
}

func TestAHolderReadsOnlyItsOwnKeyToLearnOfAnEviction(t *testing.T) {
	m := newMock(t)
	c, reads := m.connect(Config{}), m.intercept("kv/range")
	c.config.TTL = time.Millisecond // sets the interval; the mock grants its own TTL
	for _, evicted := range []string{`{}`, `{"kvs":[{"create_revision":"9007199254740994"}]}`} {
		held := must(c.Lock(background, "l"))
		next(reads).reply(200, `{"kvs":[{"create_revision":"9007199254740993"}]}`)
		next(reads).refuse(403, codeDenied, "a failure proves nothing")
		read := next(reads)
		m.equal(read.body, object{"key": "w7w=", "keys_only": true})
		m.is(held.Err(), nil)
		read.reply(200, evicted)
		next(held.Context().Done())
		m.is(held.Err(), ErrLost)
	}
}

func TestABadArgumentLeavesTheItemHeld(t *testing.T) {
	m := newMock(t)
	item := must(m.connect(Config{}).Take(background, "q"))
	acknowledgements, rejections := m.intercept("queue/acknowledge"), m.intercept("queue/reject")
	m.is(item.Reject(background, -time.Second, ""), ErrInvalid)
	m.is(item.Reject(background, 48*time.Hour, ""), ErrInvalid)
	m.is((&Item{}).Acknowledge(background, nil), ErrInvalid)
	for _, status := range []int{413, 200} {
		m.is(item.Err(), nil)
		done := start(func() error { return item.Acknowledge(item.Context(), nil) })
		next(acknowledgements).reply(status, "{}")
		m.is(next(done), map[int]error{413: ErrInvalid}[status])
	}
	m.is(item.Err(), ErrLost)
	m.equal(len(rejections), 0)
}

// acknowledgeInVain leaves an acknowledgement under way whose caller has stopped waiting.
func acknowledgeInVain(m *mock, puts map[string][]byte) (*Item, *exchange) {
	item, acknowledgements := must(m.connect(Config{}).Take(background, "q")), m.intercept("queue/acknowledge")
	ctx, cancel := context.WithCancel(background)
	done := start(func() error { return item.Acknowledge(ctx, puts) })
	first := next(acknowledgements)
	cancel()
	m.is(next(done), ErrUnknownOutcome)
	return item, first
}

func TestARepeatedAcknowledgementReportsThatTheFirstTookEffect(t *testing.T) {
	m, puts := newMock(t), map[string][]byte{"a": nil, "b": nil, "c": nil, "d": nil}
	item, first := acknowledgeInVain(m, puts)
	m.is(item.Acknowledge(item.Context(), puts), ErrUnknownOutcome)
	first.reply(200, "{}")
	m.is(item.Acknowledge(background, puts), nil)
	m.is(item.Acknowledge(item.Context(), puts), nil)
	m.is(item.Acknowledge(background, map[string][]byte{"other": nil}), ErrUnknownOutcome)
	m.is(item.Reject(background, 0, ""), ErrLost)
}

func TestARepeatedAcknowledgementReportsALossOnlyIfTheFirstWasRefused(t *testing.T) {
	m := newMock(t)
	item, first := acknowledgeInVain(m, nil)
	first.refuseFor(400, codePrecondition, "fenced")
	m.is(item.Acknowledge(background, nil), ErrLost)
}

func TestARepeatedRejectionStaysUnknownIfNobodyCanTell(t *testing.T) {
	m := newMock(t)
	item, rejections := must(m.connect(Config{}).Take(background, "q")), m.intercept("queue/reject")
	done := start(func() error { return item.Reject(background, 0, "why") })
	next(rejections).hangUp()
	next(rejections).refuseFor(400, codePrecondition, "fenced")
	m.is(next(done), ErrUnknownOutcome)
	m.is(item.Reject(background, 0, "why"), ErrUnknownOutcome)
}
