package conclave

import (
	"context"
	"testing"
	"time"
)

func idOf(session string, sequence, first int) object {
	return object{"session": session, "sequence": sequence, "first_outstanding": first}
}

func TestAWriteKeepsItsIDInEveryRepeat(t *testing.T) {
	m := newMock(t)
	c, puts := m.connect(Config{}), m.intercept("key/put")
	put := func() error { return c.Put(background, "k", nil) }
	slow := start(put)
	next(puts).hangUp()
	next(puts).refuse(404, codeNotFound, "Not Found") // as from a misconfigured proxy
	repeat := next(puts)
	m.equal(repeat.body["write_id"], idOf("s1", 1, 1))
	quick := start(put)
	second := next(puts)
	m.equal(second.body["write_id"], idOf("s1", 2, 1))
	second.reply(200, "{}")
	repeat.reply(200, "{}")
	m.is(next(quick), nil)
	m.is(next(slow), nil)
	start(put)
	m.equal(next(puts).body["write_id"], idOf("s1", 3, 3))
}

func TestAWriteGetsANewSessionOnlyIfItWasNotApplied(t *testing.T) {
	m := newMock(t)
	c, puts := m.connect(Config{}), m.intercept("key/put")
	written := start(func() error { return c.Put(background, "k", nil) })
	next(puts).refuseFor(404, codeNotFound, "session_expired")
	second := next(puts)
	m.equal(second.body["write_id"], idOf("s2", 1, 1))
	second.hangUp()
	next(puts).refuseFor(404, codeNotFound, "session_expired")
	m.is(next(written), ErrUnknownOutcome)
}

func TestAWriteWithoutAnIDKeepsItsGuard(t *testing.T) {
	m := newFullMock(t)
	held, puts := must(m.connect(Config{}).Lock(background, "l")), m.intercept("kv/put")
	ctx, cancel := context.WithCancel(background)
	written := start(func() error { return held.Put(ctx, "k", nil) })
	put := next(puts)
	m.equal(put.body, object{"key": "aw==", "value": ""})
	m.equal(put.Header.Get("Conclave-Guard"), held.Guard())
	cancel()
	m.is(next(written), ErrUnknownOutcome)
}

func TestASessionStaysWithinItsWindow(t *testing.T) {
	m, s := newMock(t), &session{useUntil: time.Now().Add(time.Hour), first: 1, next: 1}
	slow := s.begin()
	for i := 1; i < sessionWindow; i++ {
		s.finish(s.begin(), false)
	}
	m.equal(s.begin() == nil, true)
	s.finish(slow, false)
	m.equal(*s.begin(), writeID{"", sessionWindow + 1, sessionWindow + 1})
}
