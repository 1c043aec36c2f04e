package conclave

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const testTimeout = 30 * time.Second

var background = context.Background()

// A mock is a cluster of two members. It gives the usual answers, except at the paths that a test intercepts.
type mock struct {
	*testing.T
	members               []*httptest.Server
	intercepted           sync.Map // path -> chan *exchange
	leases                atomic.Int64
	restores              atomic.Int64
	over                  chan struct{}
	isFull                bool // it has no room for a session
	sessions, connections atomic.Int64
}

// An exchange is a request that waits for the test's answer.
type exchange struct {
	*http.Request
	body   object
	answer chan func(http.ResponseWriter)
}

func (e *exchange) reply(status int, body string) {
	e.answer <- func(w http.ResponseWriter) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func (e *exchange) refuse(status, code int, text string) {
	e.reply(status, fmt.Sprintf(`{"code":%d,"message":%q}`, code, text))
}

// refuseFor has a text that would mislead a client that went by it.
func (e *exchange) refuseFor(status, code int, cause string) {
	e.reply(status, fmt.Sprintf(`{"code":%d,"message":"conclave: overloaded","cause":%q,"uncertain":false}`, code, cause))
}

func (e *exchange) hangUp() { e.answer <- func(http.ResponseWriter) { panic(http.ErrAbortHandler) } }

const (
	aHold    = `{"guard":"pct:1:9007199254740993:%C3%BC"}`
	anItem   = `{"items":[{"id":"i","guard":"1:2:g","attempt":1}]}`
	aRenewal = `{"result":{"TTL":"200"}}`
)

func newMock(t *testing.T) *mock { return startMock(t, (*httptest.Server).Start) }

func newFullMock(t *testing.T) *mock {
	m := newMock(t)
	m.isFull = true
	return m
}

func withHTTP2(member *httptest.Server) {
	member.EnableHTTP2 = true
	member.StartTLS()
}

func startMock(t *testing.T, start func(*httptest.Server)) *mock {
	t.Parallel()
	m := &mock{T: t, over: make(chan struct{})}
	for range [2]int{} {
		member := httptest.NewUnstartedServer(m)
		member.Config.ConnState = func(_ net.Conn, state http.ConnState) {
			if state == http.StateNew {
				m.connections.Add(1)
			}
		}
		start(member)
		m.members = append(m.members, member)
		t.Cleanup(member.Close)
	}
	return m
}

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e := &exchange{Request: r, answer: make(chan func(http.ResponseWriter), 1)}
	if body, err := io.ReadAll(r.Body); err != nil || r.Method == http.MethodPost && json.Unmarshal(body, &e.body) != nil {
		panic(http.ErrAbortHandler)
	}
	path := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, recipes), "/v3/")
	w.Header().Set(timelineHeader, fmt.Sprint(7+m.restores.Load(), 1, 0, 0, 0))
	if queue, ok := m.intercepted.Load(path); ok {
		queue.(chan *exchange) <- e
		select {
		case answer := <-e.answer:
			answer(w)
			return
		case <-m.over:
		}
	}
	switch path {
	case "lease/grant": // so long that a lease ends only when a test ends it
		fmt.Fprintf(w, `{"ID":"%d","TTL":"200"}`, m.leases.Add(1))
	case "session/open":
		if m.isFull {
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprintf(w, `{"code":%d,"message":"conclave: no space","cause":"no_space"}`, codeExhausted)
			return
		}
		fmt.Fprintf(w, `{"session":"s%d"}`, m.sessions.Add(1))
	case "lock/acquire", "election/acquire":
		io.WriteString(w, aHold)
	case "cluster/member/list":
		fmt.Fprintf(w, `{"members":[{"clientURLs":[%q,"https://127.0.0.1:1"]},{"clientURLs":[%q]}]}`, m.members[0].URL, m.members[1].URL)
	case "queue/take":
		io.WriteString(w, anItem)
	default:
		io.WriteString(w, `{"header":{},"token":"first"}`)
	}
}

// connect returns a client that finds no member silent, however busy the machine is, unless config has a TTL.
func (m *mock) connect(config Config) *Client {
	return m.connectTo(config, m.members[0].URL+","+m.members[1].URL)
}

func (m *mock) connectTo(config Config, endpoints string) *Client {
	patient := config.TTL == 0
	if patient {
		config.TTL = 200 * time.Second
	}
	config.Timeout = testTimeout
	if m.members[0].TLS != nil {
		config.TLS = m.members[0].Client().Transport.(*http.Transport).TLSClientConfig
	}
	c := must(config.Connect(background, endpoints))
	for c.transport.isListing.Load() { // so that the test's requests are the only ones
		runtime.Gosched()
	}
	if patient {
		c.transport.silentAfter = testTimeout
	}
	m.Cleanup(func() {
		close(m.over)
		m.is(c.Close(), nil)
	})
	return c
}

func (m *mock) intercept(path string) chan *exchange {
	queue := make(chan *exchange, 1000)
	m.intercepted.Store(path, queue)
	return queue
}

func (m *mock) is(err, kind error) {
	m.Helper()
	if !errors.Is(err, kind) {
		m.Fatalf("got the error %v, want %v", err, kind)
	}
}

func (m *mock) equal(got, want any) {
	m.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		m.Fatalf("got %v, want %v", got, want)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func next[T any](from <-chan T) T {
	select {
	case value := <-from:
		return value
	case <-time.After(testTimeout):
		panic("the awaited event did not come")
	}
}

func start(call func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- call() }()
	return done
}

// pause leaves a lease as a long pause of the process does: past its deadline, and with no timer run yet.
func pause(l *lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deadline = time.Now()
}

func renewNow(l *lease) <-chan struct{} {
	round, finish := context.WithCancel(background)
	go l.renew(round, finish)
	return round.Done()
}

// lines is a Logger.
type lines chan string

func (l lines) Printf(format string, arguments ...any) { l <- fmt.Sprintf(format, arguments...) }
