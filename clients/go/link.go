package conclave

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// A link is one HTTP/2 connection to an endpoint, or else a pool of HTTP/1.1 connections. Its scope ends when it is replaced.
// Its waits and streams then start again, and its calls go on until they have a response or are late.
type link struct {
	*scope
	endpoint  *endpoint
	http      *http.Transport
	dialing   gate
	created   time.Time
	delivered moment      // the last bytes of any response over HTTP/2
	wasSilent atomic.Bool // a request was late, and no response has come since
}

func (t *transport) newLink(e *endpoint) *link {
	dialer := &net.Dialer{Timeout: quietMax}
	return &link{scope: newScope(), endpoint: e, dialing: make(gate, 1), created: time.Now(), http: &http.Transport{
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
func (l *link) roundTrip(r *http.Request, isHTTP1 bool, connected func()) (_ *http.Response, sent bool, err error) {
	dialed := func() {}
	if !isHTTP1 { // until it has an HTTP/2 connection, net/http dials one for each request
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
	return response, hasConnection.Load(), err
}

func (l *link) close() {
	l.end(ErrUnavailable)
	l.tidy()
}

// tidy closes the unused connections of a link that was replaced. Any that it misses close after IdleConnTimeout.
func (l *link) tidy() {
	if l.ctx.Err() != nil {
		l.http.CloseIdleConnections()
	}
}

var processStart = time.Now()

// A moment is a time on the monotonic clock that goroutines share. Its zero value is the start of the process.
type moment struct{ sinceStart atomic.Int64 }

func (m *moment) set() { m.sinceStart.Store(int64(time.Since(processStart))) }
func (m *moment) age() time.Duration {
	return time.Since(processStart) - time.Duration(m.sinceStart.Load())
}

// A meteredBody reports each piece of a request or a response that moves.
type meteredBody struct {
	io.ReadCloser
	moved func()
}

func (b meteredBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	if n > 0 {
		b.moved()
	}
	return n, err
}
