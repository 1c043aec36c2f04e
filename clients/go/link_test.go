package conclave

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestABurstOpensOneHTTP2Connection(t *testing.T) {
	m := startMock(t, withHTTP2)
	c, reads := m.connect(Config{}), m.intercept("kv/range")
	c.transport.leave(c.transport.current.links[forCalls], "so that the burst finds no connection", false)
	const burst = 100 // the streams that net/http assumes until it has the server's settings
	for i := 0; i < burst; i++ {
		start(func() error { return errorOf(c.Get(background, "k")) })
	}
	for i := 0; i < burst; i++ {
		m.equal(next(reads).ProtoMajor, 2)
	}
	m.equal(m.connections.Load(), 2)
}

func TestCallsOverHTTP1QueueButRenewalsReleasesAndWaitsDoNot(t *testing.T) {
	m := newMock(t)
	c := m.connect(Config{})
	l, held := must(c.sharedLease(background)), must(c.Lock(background, "held"))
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
	m.is(held.Release(background), nil)
	m.equal(len(reads), 0)
}

func TestARequestWaitsWhileItsConnectionDeliversButNotForEver(t *testing.T) {
	c := newMock(t).connect(Config{})
	a := &attempt{request: &request{}, transport: c.transport, link: &link{}, limit: time.Hour}
	silentFor := func(own, connection time.Duration) bool {
		a.moved.sinceStart.Store(int64(time.Since(processStart) - own))
		a.link.delivered.sinceStart.Store(int64(time.Since(processStart) - connection))
		return a.patience() <= 0
	}
	got := fmt.Sprint(silentFor(0, 9*time.Hour), silentFor(2*time.Hour, 0), silentFor(2*time.Hour, 2*time.Hour), silentFor(4*time.Hour, 0))
	a.hedge = func() {}
	if got += fmt.Sprint(" ", silentFor(2*time.Hour, 0)); got != "false false true true true" {
		t.Fatal(got)
	}
}

func TestASlowResponseRestartsNeitherItselfNorAWait(t *testing.T) {
	m := startMock(t, withHTTP2)
	c, reads, waits := m.connect(Config{}), m.intercept("kv/range"), m.intercept("lock/acquire")
	c.transport.silentAfter = 2 * time.Second
	locked := start(func() error { return errorOf(c.Lock(background, "l")) })
	wait := next(waits)
	get := func() error { return errorOf(c.Get(background, "k")) }
	slowRead, slow := start(get), next(reads)
	quietRead, quiet := start(get), next(reads)
	slow.answer <- func(w http.ResponseWriter) {
		for began := time.Now(); time.Since(began) < 3*time.Second; sleep(background, 10*time.Millisecond) {
			io.WriteString(w, " ")
			w.(http.Flusher).Flush()
		}
		io.WriteString(w, "{}")
	}
	m.is(next(slowRead), nil)
	quiet.reply(200, "{}")
	m.is(next(quietRead), nil)
	wait.reply(200, aHold)
	m.is(next(locked), nil)
	m.equal(len(reads)+len(waits), 0)
}

func TestBehindOneAddressOnlyAMemberThatCannotServeCostsTheConnection(t *testing.T) {
	m := startMock(t, withHTTP2)
	c, reads, waits := m.connectTo(Config{}, m.members[0].URL), m.intercept("kv/range"), m.intercept("lock/acquire")
	start(func() error { return errorOf(c.Lock(background, "l")) })
	first := next(waits)
	renewals := m.intercept("lease/keepalive")
	renewed := renewNow(must(c.sharedLease(background)))
	next(renewals).reply(200, aRenewal)
	next(renewed)
	urgent := c.transport.current.links[forUrgent]
	refuse := func(status int, cause string) (repeatedFrom string) {
		read := start(func() error { return errorOf(c.Get(background, "k")) })
		next(reads).refuseFor(status, 14, cause)
		repeat := next(reads)
		repeat.reply(200, "{}")
		m.is(next(read), nil)
		return repeat.RemoteAddr
	}
	c.transport.current.links[forCalls].created = time.Now().Add(time.Hour)
	m.equal(refuse(503, "no_leader"), first.RemoteAddr) // the connection is too young
	c.transport.current.links[forCalls].created = time.Time{}
	m.equal(refuse(429, "overloaded"), first.RemoteAddr)
	second := refuse(503, "no_leader")
	m.equal(second == first.RemoteAddr, false)
	m.equal(next(waits).RemoteAddr, second)
	m.is(urgent.err(), nil)
}

func TestBehindOneAddressOneSilentConnectionOfHTTP1SparesTheOthers(t *testing.T) {
	m := newMock(t)
	c, reads := m.connectTo(Config{TTL: time.Minute}, m.members[0].URL), m.intercept("kv/range")
	pool := c.transport.current.links[forCalls]
	waits := m.intercept("lock/acquire")
	start(func() error { return errorOf(c.Lock(background, "l")) })
	next(waits)
	start(func() error { return errorOf(c.Get(background, "k")) })
	next(reads)
	next(reads)
	next(waits)
	m.is(pool.err(), nil)
	next(reads)
	m.is(pool.err(), ErrUnavailable)
}

func TestAQuietWaitLeavesADeadHTTP2Connection(t *testing.T) {
	m := startMock(t, withHTTP2)
	c, waits := m.connectTo(Config{TTL: time.Second}, m.members[0].URL), m.intercept("lock/acquire")
	m.intercept("cluster/member/list")
	start(func() error { return errorOf(c.Lock(background, "l")) })
	first := next(waits)
	for repeats := 0; next(waits).RemoteAddr == first.RemoteAddr; repeats++ {
		m.equal(repeats < 20, true)
	}
}

func TestTheNewestWaitsStayOpen(t *testing.T) {
	m, o, displaced := newMock(t), &rotation{}, ""
	requests := map[string]*request{"a": {}, "b": {}, "c": {}}
	stays := func(name string, isNew bool) bool {
		return o.keepOpen(requests[name], isNew, 2, func() { displaced += name })
	}
	m.equal(fmt.Sprint(stays("a", true), stays("b", true), stays("c", true), stays("a", false), stays("b", false)), "true true true false true")
	o.remove(requests["c"])
	m.equal(fmt.Sprint(stays("c", false), stays("a", false)), "false true")
	requests["d"] = &request{}
	m.equal(stays("d", true), true)
	m.equal(displaced, "aa")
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
