package conclave

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

const (
	recipes      = "/recipes/v1/"
	loginPath    = "/v3/auth/authenticate"
	anonymous    = "-"              // stands for the token until access control is turned on
	attemptMax   = 2 * time.Second  // until a member counts as silent
	quietMax     = 30 * time.Second // until a wait or a stream is repeated
	connectGrace = 3 * time.Second  // for a member that restarts just as the program starts
	backoffMin   = 25 * time.Millisecond
)

type object = map[string]any

type request struct {
	path    string
	body    object
	guard   string
	patient bool                  // Config.Timeout does not apply
	waits   bool                  // the member answers when the caller's turn has come
	probe   *request              // if set, the request has no ID: it follows this read, and is repeated only if it was not applied
	hedge   func()                // if set, it is called for a silent member, and the attempt goes on
	receive func(json.RawMessage) // if set, the response is a stream

	sentAt    time.Time // of the last attempt
	uncertain bool      // an attempt that failed may have been applied
	timeline  *scope    // of the cluster that answered
}

// A transport repeats requests until a member answers them.
type transport struct {
	config      Config
	members     []string
	http        *http.Transport
	silentAfter time.Duration // limits the first attempt at each member
	connected   bool          // a member has answered, so the endpoints are right
	token       chan string   // holds the login token, or ""; empty during a login
	silences    atomic.Int64  // how often a member was found silent

	mu        sync.Mutex
	current   int
	waits     []*scope // of the waits and streams at each member
	timelines timelines
	timeline  *scope // ends when the client moves to another timeline
}

func newTransport(config Config, endpoints string) (*transport, error) {
	t := &transport{config: config, timeline: newScope(), token: make(chan string, 1), http: &http.Transport{
		DialContext:         (&net.Dialer{Timeout: quietMax}).DialContext,
		TLSClientConfig:     config.TLS,
		TLSHandshakeTimeout: quietMax,
		IdleConnTimeout:     8 * time.Second, // before a member or proxy closes it under a write
		MaxIdleConnsPerHost: 32,
	}}
	t.token <- ""
	t.timelines.failed = map[int]lineage{}
	t.silentAfter = shorter(config.TTL/6, attemptMax)
	scheme := "http"
	if config.TLS != nil {
		scheme = "https"
	}
	for i, endpoint := range strings.Split(endpoints, ",") {
		endpoint = strings.TrimSpace(endpoint)
		bare := !strings.Contains(endpoint, "://")
		if bare {
			endpoint = scheme + "://" + endpoint
		}
		u, err := url.Parse(endpoint)
		if err != nil || u.Hostname() == "" || u.User != nil || strings.ContainsAny(endpoint, "?#") ||
			bare && u.Port() == "" || u.Scheme != scheme && u.Scheme != "https" {
			// The text is left out, because it may have a password.
			return nil, fmt.Errorf("%w: endpoint %d must be HOST:PORT or %s://HOST:PORT", ErrInvalid, i+1, scheme)
		}
		t.members = append(t.members, strings.TrimSuffix(endpoint, "/"))
		t.waits = append(t.waits, newScope())
	}
	return t, nil
}

func (t *transport) pick() (member int, waits *scope) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current, t.waits[t.current]
}

// leave sends further attempts to the next member. The waits at a silent member move too.
func (t *transport) leave(member int, silent bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current == member {
		t.current = (member + 1) % len(t.members)
	}
	if _, known := t.timelines.failed[member]; !known {
		t.timelines.failed[member] = lineage{}
	}
	if silent {
		t.silences.Add(1)
		t.http.CloseIdleConnections() // behind a proxy, they may lead to the same member
		t.endWaits(member)
	}
}

// endWaits makes the waits and streams at a member start again. The caller holds t.mu.
func (t *transport) endWaits(member int) {
	t.waits[member].end(ErrUnavailable)
	t.waits[member] = newScope()
}

// call returns a member's answer, ErrUnavailable after Config.Timeout, or the error of ctx.
func (t *transport) call(ctx context.Context, r *request, response any) error {
	for field, value := range r.body {
		// JSON would replace the bytes, and give two names the same lock.
		if text, ok := value.(string); ok && !utf8.ValidString(text) {
			return &failure{kind: ErrInvalid, code: codeInvalid, text: field + " is not UTF-8"}
		}
	}
	limited := ctx
	if !r.patient {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, t.config.Timeout)
		defer cancel()
	}
	f := t.repeat(limited, r, response)
	if f == nil {
		return nil
	}
	if f.kind == ErrUnavailable && ctx.Err() != nil {
		return ctx.Err()
	}
	return f
}

func (t *transport) repeat(ctx context.Context, r *request, response any) *failure {
	began, backoff, limit := time.Now(), backoffMin, t.silentAfter
	if r.path == loginPath && limit < attemptMax {
		limit = attemptMax // a password's hash is slow on purpose
	}
	last := &failure{kind: ErrUnavailable, text: "no member answered in time"}
	failures, expired, foreign, slow := make([]*failure, len(t.members)), "", "", false
	for attempts := 1; ctx.Err() == nil; attempts++ {
		token, f := t.login(ctx, r, expired)
		if f != nil {
			return f
		}
		member, waits := t.pick()
		a := attempt{transport: t, request: r, member: member, token: token, limit: limit}
		if f = a.run(ctx, waits, response); f == nil {
			return nil
		}
		r.uncertain, slow = r.uncertain || f.uncertain, slow || time.Since(r.sentAt) >= limit
		switch {
		case r.probe != nil && f.uncertain:
			return f
		case f.code == codeUnauthenticated && token != "":
			expired = token
		case f.kind != ErrUnavailable && !f.broken:
			return f
		}
		last.text, failures[member] = f.text, f
		if f.foreign {
			foreign = "; " + f.text
		} else {
			last.text += foreign // dead endpoints must not hide the one that answers
		}
		if f := hopeless(failures, !t.connected && time.Since(began) > connectGrace); f != nil {
			return f
		}
		if (a.streamed || r.waits) && time.Since(r.sentAt) > time.Second {
			// The member did serve it, so the earlier failures are history.
			backoff, slow, failures = backoffMin, false, make([]*failure, len(t.members))
		}
		if attempts%len(t.members) == 0 {
			// The clock is the jitter, because math/rand has the same seed in every program of Go 1.19.
			sleep(ctx, backoff/2+time.Duration(time.Now().Nanosecond())%(backoff/2))
			backoff = shorter(2*backoff, shorter(t.config.TTL/10, time.Second))
			if slow {
				limit, slow = shorter(2*limit, 4*attemptMax), false
			}
		}
	}
	return last
}

// hopeless returns a failure if every endpoint is misconfigured, or with orDown, misconfigured or down.
func hopeless(failures []*failure, orDown bool) *failure {
	all := &failure{kind: ErrUnavailable}
	for _, f := range failures {
		if f == nil || !f.broken || f.kind != ErrInvalid && !orDown {
			return nil
		}
		if f.kind == ErrInvalid {
			all.kind = ErrInvalid
		}
		all.text += f.text + "; "
	}
	if containsAny(all.text, "tls: revoked certificate", "tls: expired certificate") {
		all.text += "get a new client certificate"
	} else {
		all.text += "check that the endpoints are the members' --listen-http ports, and the TLS settings"
	}
	return all
}

// login returns the token for r. Calls that find the same token expired share one login.
func (t *transport) login(ctx context.Context, r *request, expired string) (token string, f *failure) {
	if t.config.User == "" || r.path == loginPath {
		return "", nil
	}
	select {
	case token = <-t.token:
	case <-ctx.Done():
		return "", &failure{kind: ErrUnavailable, text: "no member answered the login in time"}
	}
	if token == "" || token == expired {
		var response struct{ Token string }
		f = t.repeat(ctx, &request{path: loginPath, body: object{"name": t.config.User, "password": t.config.Password}}, &response)
		token = response.Token
		if f != nil && strings.HasSuffix(f.text, "authentication is not enabled") {
			token, f = anonymous, nil
		}
	}
	t.token <- token
	return token, f
}

// readOf returns a linearizable read, which only a member that reaches a leader can answer.
func readOf(key string) *request {
	return &request{path: "/v3/kv/range", body: object{"key": []byte(key), "count_only": true}}
}

// connect makes the first call.
func (t *transport) connect(ctx context.Context) error {
	var response struct{ Header *struct{} }
	err := t.call(ctx, readOf("/conclave/"), &response)
	if err == nil && response.Header == nil {
		err = fmt.Errorf("%w: the endpoint does not serve conclave's API", ErrInvalid)
	}
	if err != nil && codeOf(err) != codeDenied { // the user need not be allowed to read the key
		t.http.CloseIdleConnections()
		return err
	}
	t.connected = true
	return nil
}
