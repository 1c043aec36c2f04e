package conclave

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestABurstOpensOneHTTP2Connection(t *testing.T) {
	m := startMock(t, withHTTP2)
	c, reads := m.connect(Config{}), m.intercept("kv/range")
	c.transport.leave(0, "so that the burst finds no connection")
	const burst = 100 // the streams that net/http assumes until it has the server's settings
	for i := 0; i < burst; i++ {
		start(func() error { return errorOf(c.Get(background, "k")) })
	}
	for i := 0; i < burst; i++ {
		m.equal(next(reads).ProtoMajor, 2)
	}
	m.equal(m.connections.Load(), 2)
}

func TestCallsOverHTTP1QueueButRenewalsAndWaitsDoNot(t *testing.T) {
	m := newMock(t)
	c := m.connect(Config{})
	l := must(c.sharedLease(background))
	reads, waits, renewals := m.intercept("kv/range"), m.intercept("lock/acquire"), m.intercept("lease/keepalive")
	for i := 0; i < 2*http1Requests; i++ {
		name := strings.Repeat("l", i+1)
		start(func() error { return errorOf(c.Lock(background, name)) })
		next(waits)
	}
	for i := 0; i < 2*http1Requests; i++ {
		start(func() error { return errorOf(c.Get(background, "k")) })
	}
	for i := 0; i < http1Requests; i++ {
		next(reads)
	}
	renewed := renewNow(l)
	next(renewals).reply(200, aRenewal)
	next(renewed)
	m.equal(len(reads), 0)
}

func TestALateAnswerRestartsNoWait(t *testing.T) {
	m := startMock(t, withHTTP2)
	c := m.connect(Config{TTL: time.Minute})
	reads, waits, checks := m.intercept("kv/range"), m.intercept("lock/acquire"), m.intercept("/version")
	locked := start(func() error { return errorOf(c.Lock(background, "l")) })
	wait := next(waits)
	read := start(func() error { return errorOf(c.Get(background, "k")) })
	next(reads)
	next(checks).reply(200, "{}")
	next(reads).reply(200, "{}")
	m.is(next(read), nil)
	wait.reply(200, aHold)
	m.is(next(locked), nil)
}

func TestAQuietWaitLeavesADeadHTTP2Connection(t *testing.T) {
	m := startMock(t, withHTTP2)
	m.intercept("/version")
	c, waits := m.connect(Config{TTL: time.Second}), m.intercept("lock/acquire")
	start(func() error { return errorOf(c.Lock(background, "l")) })
	first := next(waits)
	for repeats := 0; next(waits).RemoteAddr == first.RemoteAddr; repeats++ {
		m.equal(repeats < 20, true)
	}
}

func TestATimeoutNamesAnOutageAndOnlyThat(t *testing.T) {
	m, logged := newMock(t), make(lines, 100)
	c, waits := m.connect(Config{Log: logged}), m.intercept("lock/acquire")
	late, cancel := context.WithTimeout(background, 0)
	defer cancel()
	m.equal(errorOf(c.Lock(late, "l")) == context.DeadlineExceeded, true)
	start(func() error { return errorOf(c.Lock(background, "l")) })
	next(waits).refuse(503, 14, "etcdserver: no leader")
	m.equal(strings.Contains(next(logged), "no leader"), true)
	_, err := c.Lock(late, "l")
	m.is(err, context.DeadlineExceeded)
	m.equal(strings.Contains(err.Error(), "no leader"), true)
}
