package conclave

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"
)

// A link is one HTTP/2 connection to a member, or else a pool of HTTP/1.1 connections. Its scope ends when it is replaced.
type link struct {
	*scope
	transport *transport
	member    int
	http      *http.Transport
	dialing   gate
	checking  atomic.Bool
}

// Each member has two links, so that no renewal queues behind calls.
const (
	forCalls = iota
	forRenewals
)

func (t *transport) newLink(member int) *link {
	dialer := &net.Dialer{Timeout: quietMax}
	return &link{scope: newScope(), transport: t, member: member, dialing: make(gate, 1), http: &http.Transport{
		DialContext: dialer.DialContext,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return (&tls.Dialer{NetDialer: dialer, Config: t.credentials.forConnection()}).DialContext(ctx, network, address)
		},
		ForceAttemptHTTP2:     true,
		DisableCompression:    true,
		IdleConnTimeout:       quietMax, // less than members and common proxies allow
		MaxIdleConnsPerHost:   4 * http1Requests,
		ExpectContinueTimeout: time.Second,
	}}
}

// roundTrip calls connected each time that the request gets a connection, and reports whether the member may have got it.
func (l *link) roundTrip(r *http.Request, connected func()) (_ *http.Response, sent bool, err error) {
	dialed := func() {}
	if !l.transport.http1.Load() { // until it has an HTTP/2 connection, net/http dials one for each request
		dialed = l.dialing.enter(r.Context())
		defer dialed()
	}
	var hasConnection atomic.Bool
	response, err := l.http.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		GetConn: func(string) { hasConnection.Store(false) }, // net/http tries a POST again only if it was not processed
		GotConn: func(httptrace.GotConnInfo) {
			hasConnection.Store(true)
			dialed()
			connected()
		},
	})))
	if err == nil {
		l.transport.http1.Store(response.ProtoMajor == 1)
		l.transport.rotates.Store(response.ProtoMajor == 1 || response.Header.Get("Server")+response.Header.Get("Via") != "") // no member sends these
	}
	return response, hasConnection.Load(), err
}

// check replaces the link unless the member answers a request that needs neither its disk nor a leader.
// So a slow member keeps the waits, and a frozen member or a dead connection does not.
func (l *link) check(limit time.Duration) {
	if l.checking.Swap(true) {
		return
	}
	defer l.checking.Store(false)
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	go whenLate(ctx, limit, func() { l.transport.replace(l) })
	// newTransport has checked the URL.
	get, _ := http.NewRequestWithContext(ctx, http.MethodGet, l.transport.members[l.member]+"/version", nil)
	if response, _, err := l.roundTrip(get, func() {}); err == nil {
		_, _ = io.Copy(io.Discard, response.Body) // only so that the connection can be used again
		response.Body.Close()
	}
}

func (l *link) close() {
	l.end(ErrUnavailable)
	l.http.CloseIdleConnections() // the others close when they have become idle
}

// whenLate calls late if ctx outlasts the limit. The second step lets a process that was paused read what has arrived meanwhile.
func whenLate(ctx context.Context, limit time.Duration, late func()) {
	if sleep(ctx, limit) && sleep(ctx, limit/10) {
		late()
	}
}

// A gate bounds how many goroutines do something at once, and admits them in order.
type gate chan struct{}

// enter waits for a place or for the end of ctx. The function that it returns may be called more than once.
func (g gate) enter(ctx context.Context) (leave func()) {
	select {
	case g <- struct{}{}:
		var once sync.Once
		return func() { once.Do(func() { <-g }) }
	case <-ctx.Done():
		return func() {}
	}
}
