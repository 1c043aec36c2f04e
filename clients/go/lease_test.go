package conclave

import (
	"context"
	"testing"
	"time"
)

func TestTheDeadlineCountsFromTheSendingOfARenewal(t *testing.T) {
	m := newMock(t)
	l, renewals := must(m.connect(Config{}).sharedLease(background)), m.intercept("lease/keepalive")
	before := time.Now()
	renewed := renewNow(l)
	renewal, arrived := next(renewals), time.Now()
	renewal.reply(200, `{"result":{"TTL":"196"}}`)
	next(renewed)
	const life = (200_000 - 2000 - 50) * time.Millisecond
	m.equal(l.deadline.Before(before.Add(life)), false)
	m.equal(l.deadline.After(arrived.Add(life)), false)
}

func TestTheAgeOfALeaseIsTakenOffItsTTL(t *testing.T) {
	m := newMock(t)
	l, renewals := must(m.connect(Config{}).sharedLease(background)), m.intercept("lease/keepalive")
	before := time.Now()
	l.mu.Lock()
	l.deadline = before.Add(time.Minute)
	l.mu.Unlock()
	renewed := renewNow(l)
	renewal, arrived := next(renewals), time.Now()
	m.equal(renewal.body["accepts_age"], true)
	renewal.reply(200, `{"result":{"TTL":"200","age_ms":"70000"}}`)
	next(renewed)
	const life = (130_000 - 2000 - 50) * time.Millisecond
	m.equal(l.deadline.Before(before.Add(life)), false)
	m.equal(l.deadline.After(arrived.Add(life)), false)
}

func TestALateConfirmationDoesNotReviveALease(t *testing.T) {
	m := newMock(t)
	c, renewals, revocations := m.connect(Config{}), m.intercept("lease/keepalive"), m.intercept("lease/revoke")
	held := must(c.Lock(background, "l"))
	renewed := renewNow(held.claim.lease)
	renewal := next(renewals)
	pause(held.claim.lease)
	renewal.reply(200, aRenewal)
	next(renewed)
	m.is(held.Err(), ErrLost)
	m.is(held.Context().Err(), context.Canceled)
	m.is(held.Put(background, "k", nil), ErrLost)
	m.equal(next(revocations).body["ID"], 1)
	m.equal(must(c.Lock(background, "l")).claim.lease.id, 2)
}

func TestOnlyAnAnswerWithoutATTLEndsALeaseEarly(t *testing.T) {
	m := newMock(t)
	held, renewals := must(m.connect(Config{}).Lock(background, "l")), m.intercept("lease/keepalive")
	renewed := renewNow(held.claim.lease)
	next(renewals).reply(200, `{"error":{"code":14}}`)
	next(renewed)
	m.is(held.Err(), nil)
	renewNow(held.claim.lease)
	next(renewals).reply(200, `{"result":{"ID":"1"}}`)
	next(held.Context().Done())
	m.is(held.Err(), ErrLost)
}

func TestARenewalAtAFrozenMemberMovesTheWaitsAndStillCounts(t *testing.T) {
	m := newMock(t)
	c, waits, renewals := m.connect(Config{TTL: time.Minute}), m.intercept("lock/acquire"), m.intercept("lease/keepalive")
	start(func() error { return errorOf(c.Lock(background, "l")) })
	first := next(waits)
	l := must(c.sharedLease(background))
	before, renewed := l.deadline, renewNow(l)
	slow := next(renewals)
	m.equal(next(renewals).Host == slow.Host, false)
	slow.reply(200, aRenewal)
	next(renewed)
	m.equal(l.deadline.After(before), true)
	moved := next(waits)
	m.equal(moved.body, first.body)
	m.equal(moved.Host == first.Host, false)
}

func TestAHoldThatArrivesAfterTheDeadlineIsAcquiredAnew(t *testing.T) {
	m := newMock(t)
	c, waits := m.connect(Config{}), m.intercept("lock/acquire")
	locked := start(func() error { return errorOf(c.Lock(background, "l")) })
	first := next(waits)
	pause(must(c.sharedLease(background)))
	first.reply(200, aHold)
	second := next(waits)
	m.equal(second.body["lease"], 2)
	m.equal(second.body["request_id"] == first.body["request_id"], false)
	second.reply(200, aHold)
	m.is(next(locked), nil)
}

func TestARenewalByARestoredClusterEndsTheLease(t *testing.T) {
	m := newMock(t)
	c, renewals, revocations := m.connect(Config{}), m.intercept("lease/keepalive"), m.intercept("lease/revoke")
	held := must(c.Lock(background, "l"))
	m.restores.Add(1)
	renewed := renewNow(held.claim.lease)
	for range m.members {
		next(renewals).reply(200, aRenewal)
	}
	next(renewed)
	m.is(held.Err(), ErrLost)
	m.equal(next(revocations).body["ID"], 1)
	m.equal(must(c.Lock(background, "l")).claim.lease.id, 2)
}
