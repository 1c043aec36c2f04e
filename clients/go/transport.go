package conclave

import (
	"container/list"
	"context"
	"encoding/json"
	"fmt"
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
	watchPath    = "/v3/watch"
	sessionPath  = recipes + "session/open"
	anonymous    = "-"              // stands for the token until access control is turned on
	attemptMax   = 2 * time.Second  // until a response counts as late
	quietMax     = 30 * time.Second // until a wait or a stream is repeated
	connectGrace = 3 * time.Second  // for a member that restarts just as the program starts
	backoffMin   = 25 * time.Millisecond
)

type object = map[string]any

type request struct {
	path      string
	body      object
	guard     string
	patient   bool                        // Config.Timeout does not apply
	waits     bool                        // the member answers when the caller's turn has come
	withoutID *request                    // if set, this is a write that gets an ID; see writeOnce
	needsID   bool                        // the same for a write that has no form without one
	probe     *request                    // if set, the request has no ID: it follows this read, and is repeated only if it was not applied
	hedge     func()                      // if set, it is called when the response is late, and the attempt goes on
	receive   func(json.RawMessage) error // if set, the response is a stream; io.EOF ends the call, and an error fails it
	prepare   func()                      // if set, it runs before each attempt, and may change the body
	isFinite  bool                        // the stream is only a long response

	sentAt    time.Time // of the last attempt
	uncertain bool      // an attempt that failed may have been applied
	timeline  *scope    // of the cluster that answered

	// A rotation guards these.
	place    *list.Element
	displace func()
	isOver   bool
}

// A transport repeats requests until a member answers them.
type transport struct {
	config      Config
	credentials *credentials
	life        *scope
	silentAfter time.Duration          // limits the first attempt at each endpoint
	earlyLimit  earlyLimit             // may shorten that
	connected   atomic.Bool            // a member has answered, so the endpoints are right
	token       chan string            // holds the login token, or ""; empty during a login
	silences    atomic.Int64           // how often a response was late
	http1       atomic.Bool            // the protocol of the last response
	openMax     atomic.Int64           // of the waits, and of the streams; it depends on the last response
	gates       map[bool]*gates        // by http1
	rotations   map[bool]*rotation     // by request.waits, so that a burst of waits delays no stream
	trouble     atomic.Pointer[string] // the last failure, unless a request has succeeded since

	listed              moment // when the members were last asked for
	mustList, isListing atomic.Bool

	opening gate // guards session
	session *session

	mu             sync.Mutex
	endpoints      []*endpoint // as configured
	inFile         []*endpoint // of the connection file, until they replace the configured ones
	members        []*endpoint // as the cluster last named them
	current        *endpoint
	troubleSince   time.Time
	timelines      timelines
	timeline       *scope // ends when the client moves to another timeline, or finds its own rolled back
	revision       uint64 // the highest that a response has named within that scope
	checksRevision bool
}

func newTransport(config Config, credentials *credentials, endpoints string) (*transport, error) {
	urls, err := config.parseEndpoints(endpoints)
	if err != nil {
		return nil, err
	}
	t := &transport{config: config, credentials: credentials, life: newScope(), timeline: newScope(), token: make(chan string, 1),
		opening: make(gate, 1), session: &session{}, current: &endpoint{url: urls[0]},
		gates:     map[bool]*gates{true: newGates(http1Requests), false: newGates(http2Requests)},
		rotations: map[bool]*rotation{true: {turns: make(gate, turnsMax)}, false: {turns: make(gate, turnsMax)}}}
	t.token <- ""
	t.timelines.failed = map[string]lineage{}
	t.silentAfter = shorter(config.TTL/6, attemptMax)
	t.endpoints = t.endpointsAt(urls)
	for _, e := range t.endpoints {
		e.isOwn = true
	}
	return t, nil
}

func (t *transport) backoffMax() time.Duration { return shorter(t.config.TTL/10, time.Second) }
func (t *transport) quietTime() time.Duration  { return shorter(t.config.TTL, quietMax) }

// lasts reports whether the request may stay open for long.
func (r *request) lasts() bool { return r.waits || r.receive != nil && !r.isFinite }

// releases reports whether others may be waiting for the request.
func (r *request) releases() bool {
	return strings.HasSuffix(r.path, "/release") || strings.HasSuffix(r.path, "/reject") || strings.HasSuffix(r.path, "/revoke")
}

// canDoWithout reports whether the client goes on without the call, as it does behind a proxy that hides the list of members.
func (r *request) canDoWithout(f *failure) bool {
	return f.cause == "unsupported" && r.path == listPath
}

// begin waits until the request may be sent.
func (t *transport) begin(ctx context.Context, r *request, isFirst bool) *attempt {
	a, purpose, gates := &attempt{request: r, isFirst: isFirst, makeRoom: func() {}}, forCalls, t.gates[t.http1.Load()]
	switch {
	case r.path == renewalPath || r.path == loginPath: // a renewal may need the login
		purpose = forUrgent
	case r.releases():
		a.makeRoom, purpose = gates.releases.enter(ctx), forUrgent
	case !r.lasts():
		a.makeRoom = gates.calls.enter(ctx)
	case isFirst:
		a.makeRoom = gates.newWaits.enter(ctx)
		// Behind the requests of earlier holders, which would otherwise pile up and time out.
		gates.calls.enter(ctx)()
		gates.releases.enter(ctx)()
	case !t.keepOpen(r, false, func() {}):
		a.makeRoom = t.rotations[r.waits].turns.enter(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	a.transport, a.link = t, t.linkTo(t.current, purpose)
	a.restart = t.current.waits
	a.seen, a.seenIn = t.revision, t.timeline
	return a
}

func (t *transport) keepOpen(r *request, isNew bool, cancel func()) bool {
	return t.rotations[r.waits].keepOpen(r, isNew, int(t.openMax.Load()), cancel)
}

func (t *transport) close() {
	t.life.end(ErrClosed)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.allEndpoints() {
		e.dropLinks()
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
	if r.lasts() {
		defer t.rotations[r.waits].remove(r)
	}
	limited := ctx
	if !r.patient {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, t.config.Timeout)
		defer cancel()
	}
	send := t.repeat
	if r.withoutID != nil || r.needsID {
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
	mayLeaveEarly := r.path != loginPath
	if r.path == loginPath && limit < attemptMax {
		limit = attemptMax // a password's hash is slow on purpose
	}
	last := t.timedOut()
	failures, expired, foreign, slow := map[*endpoint]*failure{}, "", "", false
	for attempts := 1; ctx.Err() == nil; attempts++ {
		token, f := t.login(ctx, r, expired)
		if f != nil {
			return f
		}
		t.listMembersIfDue()
		a := t.begin(ctx, r, attempts == 1)
		a.token, a.limit, a.mayLeaveEarly = token, limit, mayLeaveEarly
		if ctx.Err() != nil { // while it queued, which is no member's fault
			a.makeRoom()
			break
		}
		if r.prepare != nil {
			r.prepare()
		}
		f = a.run(ctx, response)
		a.makeRoom()
		if f == nil {
			return nil
		}
		r.uncertain, slow = r.uncertain || f.uncertain, slow || time.Since(r.sentAt) >= limit
		mayLeaveEarly = mayLeaveEarly && time.Since(r.sentAt) < a.limit
		switch {
		case r.probe != nil && f.uncertain, f.cause == "session_expired", r.canDoWithout(f):
			return f
		case f.code == codeUnauthenticated && token != "":
			expired = token
		case f.kind != ErrUnavailable && !f.broken:
			return f
		}
		last.text, failures[a.link.endpoint] = f.text, f
		if f.foreign {
			foreign = "; " + f.text
		} else {
			last.text += foreign // dead endpoints must not hide the one that answers
		}
		t.mu.Lock()
		endpoints, hasNoOtherWay := t.currentGroup(), a.isOwnCluster || t.timelines.haveAllFailed(t.fallbacks())
		t.mu.Unlock()
		if f := hopeless(endpoints, failures, !t.connected.Load() && time.Since(began) > connectGrace); f != nil && hasNoOtherWay {
			return f
		}
		if a.isRightlySilent() && time.Since(r.sentAt) > time.Second {
			// The member did serve it, so the earlier failures are history.
			backoff, slow, failures = backoffMin, false, map[*endpoint]*failure{}
		}
		if attempts%len(endpoints) == 0 {
			// The clock is the jitter, because math/rand has the same seed in every program of Go 1.19.
			sleep(ctx, backoff/2+time.Duration(time.Now().Nanosecond())%(backoff/2))
			backoff = shorter(2*backoff, t.backoffMax())
			if slow {
				limit, slow = shorter(2*limit, 4*attemptMax), false
			}
		}
	}
	return last
}

// hopeless returns a failure if every endpoint is misconfigured, or with orDown, misconfigured or down.
func hopeless(endpoints []*endpoint, failures map[*endpoint]*failure, orDown bool) *failure {
	all := &failure{kind: ErrUnavailable}
	for _, e := range endpoints {
		f := failures[e]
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
	t.connected.Store(true)
	t.mustList.Store(true)
	t.listMembersIfDue()
	return nil
}
