package conclave

import (
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestAWriteWithoutAnIDIsRepeatedOnlyIfItWasNotApplied(t *testing.T) {
	m := newFullMock(t)
	held, swaps := must(m.connect(Config{}).Lock(background, "l")), m.intercept("kv/txn")
	for _, fail := range []func(*exchange){
		(*exchange).hangUp,
		func(e *exchange) { e.reply(504, "Gateway Timeout") },
		func(e *exchange) { e.reply(200, `{"header":`) },
		func(e *exchange) { e.refuse(503, 14, "etcdserver: request timed out") },
		func(*exchange) { held.claim.lease.end(ErrLost) },
	} {
		swapped := start(func() error { return errorOf(held.CompareAndSwap(background, "k", 0, nil)) })
		next(swaps).refuseFor(503, 14, "no_leader")
		next(swaps).refuseFor(429, codeExhausted, "overloaded")
		next(swaps).refuse(503, 14, "too many connections; retry later")
		fail(next(swaps))
		err := next(swapped)
		m.is(err, ErrUnknownOutcome)
		m.equal(errors.Is(err, ErrLost) || errors.Is(err, ErrUnavailable), false)
		m.equal(len(swaps), 0)
	}
}

func TestAFencedWriteEndsTheHold(t *testing.T) {
	m := newMock(t)
	held, puts := must(m.connect(Config{}).Lock(background, "l")), m.intercept("key/put")
	written := start(func() error { return held.Put(background, "k", nil) })
	put := next(puts)
	m.equal(put.Header.Get("Conclave-Guard"), "pct:1:9007199254740993:%C3%BC")
	put.refuseFor(400, codePrecondition, "fenced")
	m.is(next(written), ErrLost)
	m.is(held.Err(), ErrLost)
}

func TestAQuietWaitIsRepeatedUnchanged(t *testing.T) {
	m := newMock(t)
	c, waits := m.connect(Config{TTL: time.Second}), m.intercept("lock/acquire")
	start(func() error { return errorOf(c.Lock(background, "l")) })
	first := next(waits)
	next(first.Context().Done())
	m.equal(next(waits).body, first.body)
}

func TestCallsShareTheRenewalOfAToken(t *testing.T) {
	m := newMock(t)
	c := m.connect(Config{User: "u", Password: "secret"})
	logins, reads := m.intercept("auth/authenticate"), m.intercept("kv/range")
	get := func() error { return errorOf(c.Get(background, "k")) }
	calls := []<-chan error{start(get), start(get)}
	for _, read := range []*exchange{next(reads), next(reads)} {
		read.refuse(401, codeUnauthenticated, "etcdserver: invalid auth token")
	}
	next(logins).reply(200, `{"token":"second"}`)
	for range calls {
		read := next(reads)
		m.equal(read.Header.Get("Authorization"), "second")
		read.reply(200, "{}")
	}
	m.is(next(calls[0]), nil)
	m.is(next(calls[1]), nil)

	denied := start(get)
	next(reads).refuse(401, codeUnauthenticated, "etcdserver: invalid auth token")
	next(logins).refuse(400, codePrecondition, "etcdserver: authentication is not enabled")
	read := next(reads)
	m.equal(read.Header.Get("Authorization"), "")
	read.refuseFor(400, codeInvalid, "unauthenticated")
	next(logins).refuse(400, codeInvalid, "etcdserver: authentication failed, invalid user ID or password")
	m.is(next(denied), ErrDenied)
}

func TestAStreamIsReopenedAndRepeatsNoState(t *testing.T) {
	m := newMock(t)
	c, streams := m.connect(Config{}), m.intercept("election/observe")
	var seen []string
	done := start(func() error {
		return c.Observe(background, "e", func(leader *Leader) error {
			if leader == nil {
				return io.EOF
			}
			seen = append(seen, leader.Owner)
			return nil
		})
	})
	led := func(owner string) string { return `{"result":{"leader":{"owner":"` + owner + `"}}}` + "\n" }
	next(streams).reply(200, led("a")+led("a")+`{"error":{"code":14,"http_code":503,"message":"no leader"}}`)
	next(streams).reply(200, led("a")+led("b")+`{"resu`)
	next(streams).reply(200, `{"result":{}}`+led("c"))
	m.is(next(done), io.EOF)
	m.equal(seen, "[a b]")
}

func TestAWrongConfigurationIsNamedWithoutItsSecrets(t *testing.T) {
	m := newMock(t)
	secure, other := httptest.NewUnstartedServer(m), httptest.NewServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	defer other.Close()
	plain := m.members[0].Listener.Addr().String()
	for _, wrong := range []struct {
		config           Config
		endpoints, cause string
	}{
		{Config{}, ",", "endpoint 1"},
		{Config{}, plain + ",http://u:secret@" + plain, "endpoint 2"},
		{Config{TLS: &tls.Config{}}, "http://" + plain, "https://"},
		{Config{TLS: &tls.Config{}}, plain, "TLS handshake"},
		{Config{Password: "secret"}, plain, "User"},
		{Config{CAFile: "go.mod"}, plain, "no certificate"},
		{Config{TTL: 10}, plain, "TTL"},
		{Config{}, secure.URL, "unknown authority"},
		{Config{User: "u", Password: "secret"}, other.URL, "404"},
	} {
		_, err := wrong.config.Connect(background, wrong.endpoints)
		m.is(err, ErrInvalid)
		if !strings.Contains(err.Error(), wrong.cause) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %q, want %q and no secret", err, wrong.cause)
		}
	}
}

func TestEachAttemptOfAWriteWithoutAnIDFollowsAReadAtItsMember(t *testing.T) {
	m := newFullMock(t)
	c := m.connect(Config{})
	reads, puts := m.intercept("kv/range"), m.intercept("kv/put")
	written := start(func() error { return c.Put(background, "k", nil) })
	next(reads).reply(200, "{}")
	next(puts).refuseFor(503, 14, "dropped")
	next(reads).hangUp()
	read := next(reads)
	read.refuse(403, codeDenied, "etcdserver: permission denied")
	put := next(puts)
	m.equal(put.Host, read.Host)
	put.reply(200, "{}")
	m.is(next(written), nil)
}

func TestAMissingPathIsNotALostLease(t *testing.T) {
	m := newMock(t)
	c, waits := m.connect(Config{}), m.intercept("lock/acquire")
	locked := start(func() error { return errorOf(c.Lock(background, "l")) })
	for range m.members {
		next(waits).refuse(404, codeNotFound, "Not Found")
	}
	m.is(next(locked), ErrInvalid)
}
