package conclave

import (
	"context"
	"encoding/json"
	"fmt"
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
	renewalPath  = "/v3/lease/keepalive"
	checkPath    = "/v3/lease/timetolive"
	sessionPath  = recipes + "session/open"
	anonymous    = "-"              // stands for the token until access control is turned on
	attemptMax   = 2 * time.Second  // until a response counts as late
	quietMax     = 30 * time.Second // until a wait or a stream is repeated
	connectGrace = 3 * time.Second  // for a member that restarts just as the program starts
	backoffMin   = 25 * time.Millisecond
)

// So many calls, and as many new waits, are under way at once. The others queue in the client, where they cost no connection and
// cannot be late. A wait counts only at first, because the call that ends it must not queue behind it.
const (
	http1Requests = 32
	http2Requests = 100
	newWaitTime   = 250 * time.Millisecond
)

// Without HTTP/2, or behind a proxy, each wait takes a connection, and a proxy that has none left blocks the renewals. So only so many
// waits, and as many streams, stay open. The others take turns, which costs them no place in the cluster's order.
const (
	lastingMax = 48
	turnsMax   = 32
	turnTime   = time.Second
)

type rotation struct{ turns, lasting gate }

func newRotation() rotation { return rotation{make(gate, turnsMax), make(gate, lastingMax)} }

type object = map[string]any

type request struct {
	path      string
	body      object
	guard     string
	patient   bool                  // Config.Timeout does not apply
	waits     bool                  // the member answers when the caller's turn has come
	withoutID *request              // if set, this is a write that gets an ID; see writeOnce
	probe     *request              // if set, the request has no ID: it follows this read, and is repeated only if it was not applied
	hedge     func()                // if set, it is called when the response is late, and the attempt goes on
	receive   func(json.RawMessage) // if set, the response is a stream

	sentAt    time.Time // of the last attempt
	uncertain bool      // an attempt that failed may have been applied
	timeline  *scope    // of the cluster that answered
}

// A transport repeats requests until a member answers them.
type transport struct {
	config      Config
	members     []string
	credentials *credentials
	silentAfter time.Duration // limits the first attempt at each member
	connected   bool          // a member has answered, so the endpoints are right
	token       chan string   // holds the login token, or ""; empty during a login
	silences    atomic.Int64  // how often a response was late
	http1       atomic.Bool   // the protocol of the last response
	rotates     atomic.Bool   // the last response came over HTTP/1.1 or from a proxy
	gates       map[gateKind]gate
	rotations   map[bool]rotation      // by request.waits, so that a burst of waits delays no stream
	trouble     atomic.Pointer[string] // the last failure, unless a request has succeeded since

	opening gate // guards session
	session *session

	mu             sync.Mutex
	current        int
	links          [][2]*link // by member, then forCalls or forRenewals
	timelines      timelines
	timeline       *scope // ends when the client moves to another timeline, or finds its own rolled back
	revision       uint64 // the highest that a response has named within that scope
	checksRevision bool
}

type gateKind struct{ http1, lasting bool }

func newTransport(config Config, credentials *credentials, endpoints string) (*transport, error) {
	t := &transport{config: config, credentials: credentials, timeline: newScope(), token: make(chan string, 1),
		opening: make(gate, 1), session: &session{}, gates: map[gateKind]gate{
			{true, false}: make(gate, http1Requests), {true, true}: make(gate, http1Requests),
			{false, false}: make(gate, http2Requests), {false, true}: make(gate, http2Requests),
		}, rotations: map[bool]rotation{true: newRotation(), false: newRotation()}}
	t.token <- ""
	t.timelines.failed = map[int]lineage{}
	t.silentAfter = shorter(config.TTL/6, attemptMax)
	scheme := "http"
	if config.usesTLS() {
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
		t.links = append(t.links, [2]*link{t.newLink(i), t.newLink(i)})
	}
	return t, nil
}

// lasts reports whether the request may stay open for long.
func (r *request) lasts() bool { return r.waits || r.receive != nil }

// canDoWithout reports whether the caller has another way if a member does not know the call.
func (r *request) canDoWithout() bool {
	return r.path == sessionPath || r.withoutID != nil && !r.uncertain
}

// begin waits until the request may be sent.
func (t *transport) begin(ctx context.Context, r *request, isFirst bool) *attempt {
	a, purpose := &attempt{request: r, isFirst: isFirst, makeRoom: func() {}}, forCalls
	if r.path == renewalPath || r.path == loginPath { // a renewal may need the login
		purpose = forRenewals
	} else if isFirst || !r.lasts() {
		a.makeRoom = t.gates[gateKind{t.http1.Load(), r.lasts()}].enter(ctx)
		if r.lasts() { // behind the calls of earlier holders, which would otherwise pile up and time out
			t.gates[gateKind{t.http1.Load(), false}].enter(ctx)()
		}
	} else if t.rotates.Load() {
		a.makeRoom = t.rotations[r.waits].turns.enter(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	a.transport, a.link, a.calls = t, t.links[t.current][purpose], t.links[t.current][forCalls]
	a.seen, a.seenIn = t.revision, t.timeline
	return a
}

// leave sends further attempts to the next member. Only the first failure of an outage is logged.
func (t *transport) leave(member int, why string) {
	t.mu.Lock()
	isCurrent := t.current == member
	if isCurrent {
		t.current = (member + 1) % len(t.members)
	}
	if _, known := t.timelines.failed[member]; !known {
		t.timelines.failed[member] = lineage{}
	}
	t.mu.Unlock()
	if why = t.members[member] + ": " + why; isCurrent && t.trouble.Swap(&why) == nil {
		t.config.logf("%s; trying again", why)
	}
}

// replace gives up a link. Its waits, streams and calls start again, on new connections.
func (t *transport) replace(old *link) {
	t.mu.Lock()
	for purpose, l := range t.links[old.member] {
		if l == old {
			t.links[old.member][purpose] = t.newLink(old.member)
		}
	}
	t.mu.Unlock()
	old.close()
}

func (t *transport) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, links := range t.links {
		links[forCalls].close()
		links[forRenewals].close()
	}
}

func (t *transport) timedOut() *failure {
	if why := t.trouble.Load(); why != nil {
		return &failure{kind: ErrUnavailable, text: *why}
	}
	return &failure{kind: ErrUnavailable, text: "no member answered in time"}
}

// explain tells an outage from a busy lock. Without an outage the error stays the context's own.
func (t *transport) explain(err error) error {
	if why := t.trouble.Load(); why != nil && err != nil {
		return fmt.Errorf("%w; the last failure: %s", err, *why)
	}
	return err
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
	send := t.repeat
	if r.withoutID != nil {
		send = t.writeOnce
	}
	f := send(limited, r, response)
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
	last := t.timedOut()
	failures, expired, foreign, slow := make([]*failure, len(t.members)), "", "", false
	for attempts := 1; ctx.Err() == nil; attempts++ {
		token, f := t.login(ctx, r, expired)
		if f != nil {
			return f
		}
		a := t.begin(ctx, r, attempts == 1)
		a.token, a.limit = token, limit
		if ctx.Err() != nil { // while it queued, which is no member's fault
			a.makeRoom()
			break
		}
		f = a.run(ctx, response)
		a.makeRoom()
		if f == nil {
			return nil
		}
		r.uncertain, slow = r.uncertain || f.uncertain, slow || time.Since(r.sentAt) >= limit
		switch {
		case r.probe != nil && f.uncertain, f.cause == "session_expired", f.cause == "unsupported" && r.canDoWithout():
			return f
		case f.code == codeUnauthenticated && token != "":
			expired = token
		case f.kind != ErrUnavailable && !f.broken:
			return f
		}
		last.text, failures[a.link.member] = f.text, f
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
		f = t.repeat(ctx, &request{path: loginPath, body: object{"name": t.config.User, "password": t.credentials.password()}}, &response)
		token = response.Token
		if f != nil && f.code == codePrecondition { // access control is off
			token, f = anonymous, nil
		} else if f != nil && f.code == codeInvalid {
			f.kind = ErrDenied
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
		t.close()
		return err
	}
	t.connected = true
	return nil
}
