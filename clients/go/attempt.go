package conclave

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// An attempt is one HTTP request to one endpoint.
type attempt struct {
	*request
	transport *transport
	link      *link
	restart   *scope // its end starts the endpoint's waits and streams again, on the same links
	token     string
	isFirst   bool
	limit     time.Duration // of silence, for a response that needs no wait
	makeRoom  func()        // lets another request through the gate
	seen      uint64        // the highest revision that the client knew before this attempt
	seenIn    *scope        // the timeline of that revision

	mayLeaveEarly bool // the transport's earlyLimit applies

	moved        moment      // the last bytes of its own request or response
	isReceiving  atomic.Bool // the program is busy with a message, which is not the member's silence
	streamed     atomic.Bool
	isOwnCluster bool // the response names the client's timeline
}

const (
	// Beyond this size, a member gets the chance to refuse a request before it is sent. Its refusal could get lost afterwards.
	largeBodyBytes = 1 << 20
	// A smaller request goes out in one piece, so it has no progress to show.
	frameBytes = 16 << 10
	// For so many limits a request may be overtaken on a connection that delivers. A member may serve reads and no writes, and a
	// proxy sends the requests of one connection to several members.
	overtakenLimits = 3
)

func (a *attempt) run(ctx context.Context, response any) *failure {
	t := a.transport
	a.sentAt = time.Now()
	if a.probe != nil {
		// A read can be repeated. After it, only a fault during the write leaves the outcome unknown.
		read := &attempt{request: a.probe, transport: t, link: a.link, token: a.token, limit: a.limit, makeRoom: a.makeRoom}
		if f := read.run(ctx, nil); f != nil && f.code != codeDenied {
			f.uncertain = false
			return f
		}
	}
	defer a.link.tidy()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	post, err := a.encode(ctx)
	if err != nil {
		return &failure{kind: ErrInvalid, code: codeInvalid, text: err.Error()}
	}
	if post.ContentLength > frameBytes {
		t.earlyLimit.forget()
	} else if a.mayLeaveEarly {
		a.limit = t.earlyLimit.shorten(a.limit)
	}
	if a.lasts() {
		defer a.link.onEnd(func(error) { cancel() })()
		defer a.restart.onEnd(func(error) { cancel() })()
	}
	a.moved.set()
	watched := make(chan struct{})
	watcher := time.AfterFunc(a.patience(), func() {
		defer close(watched)
		a.watch(ctx, cancel)
	})
	defer func() {
		if cancel(); !watcher.Stop() {
			<-watched // the caller may change the request
		}
	}()
	var once sync.Once
	f := a.exchange(post, response, func() {
		if a.lasts() {
			once.Do(func() { go a.takeTurn(ctx, cancel) })
		}
	})
	if f == nil || f.outdated || f.kind != ErrUnavailable && !f.broken || a.canDoWithout(f) {
		return f
	}
	if f.broken && ctx.Err() != nil {
		f = &failure{kind: ErrUnavailable, text: "no response in time", uncertain: f.uncertain}
	}
	if ctx.Err() == nil {
		t.leave(a.link, f.text, f.cause != "overloaded")
	} else if ctx.Err() == context.DeadlineExceeded && !a.isRightlySilent() {
		// Calls with short deadlines would else stay at a frozen member for ever. They prove nothing against the connection.
		t.leave(a.link, f.text, false)
		t.mustList.Store(true)
	}
	f.text = a.link.endpoint.url + ": " + f.text
	return f
}

func (a *attempt) isRightlySilent() bool { return a.waits || a.lasts() && a.streamed.Load() }

// patience returns how much longer the attempt may stay silent.
func (a *attempt) patience() time.Duration {
	own := a.moved.age()
	switch {
	case a.isReceiving.Load():
		return a.limit
	case a.isRightlySilent():
		return a.transport.quietTime() - own
	case a.hedge != nil: // a renewal has no time to wait for others
		return a.limit - own
	}
	return shorter(a.limit-shorter(own, a.link.delivered.age()), overtakenLimits*a.limit-own)
}

// watch cancels the attempt when a new one has a better chance. The second sleep lets a process that was paused read what has
// arrived meanwhile.
func (a *attempt) watch(ctx context.Context, cancel func()) {
	for sleep(ctx, a.patience()) {
		if a.patience() > 0 || !sleep(ctx, shorter(a.limit, attemptMax)/10) || a.patience() > 0 {
			continue
		}
		if a.isRightlySilent() {
			cancel()
			return
		}
		a.transport.silences.Add(1)
		keepsPool := a.keepsPool()
		if a.transport.leave(a.link, "no response in time", !keepsPool); keepsPool && a.restart != nil {
			a.restart.end(ErrUnavailable) // they may be at the silent member
		}
		a.makeRoom()
		if a.hedge != nil { // a slow renewal still counts
			a.hedge()
		} else if a.probe == nil { // only this member can tell the outcome of a write without an ID
			cancel()
		}
		return
	}
}

// keepsPool spares the idle connections of HTTP/1.1 once, if the repeat goes to the same endpoint. A balancer has spread them over
// several members, and might send new ones to the silent member again.
func (a *attempt) keepsPool() bool {
	t := a.transport
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.http1.Load() && a.hedge == nil && len(t.currentGroup()) == 1 && !a.link.wasSilent.Swap(true)
}

// takeTurn cancels a wait or a stream at the end of its turn, unless it may stay open.
func (a *attempt) takeTurn(ctx context.Context, cancel func()) {
	if a.isFirst && !sleep(ctx, newWaitTime) {
		return
	}
	if !a.transport.keepOpen(a.request, a.isFirst, cancel) && sleep(ctx, turnTime) && !a.transport.keepOpen(a.request, false, cancel) {
		cancel()
		return
	}
	a.makeRoom()
}

func (a *attempt) noteResponse(reply *http.Response) {
	t, isHTTP1 := a.transport, reply.ProtoMajor == 1
	t.http1.Store(isHTTP1)
	if !a.lasts() {
		t.earlyLimit.note(reply.Header.Get(electionTimeoutHeader), time.Since(a.sentAt))
	}
	switch {
	case reply.Header.Get("Server")+reply.Header.Get("Via") != "": // no member sends these
		t.openMax.Store(openBehindProxy)
	case isHTTP1:
		t.openMax.Store(openOverHTTP1)
	default:
		t.openMax.Store(openOverHTTP2)
	}
	moved := func() {
		if a.moved.set(); !isHTTP1 {
			a.link.delivered.set()
		}
	}
	moved()
	a.link.wasSilent.Store(false)
	reply.Body = meteredBody{reply.Body, moved}
}

func (a *attempt) exchange(post *http.Request, response any, connected func()) *failure {
	reply, sent, err := a.link.roundTrip(post, a.transport.http1.Load(), connected)
	if err != nil {
		return connectionFailure(err, sent)
	}
	defer reply.Body.Close()
	a.noteResponse(reply)
	if reply.StatusCode == http.StatusOK && a.receive != nil {
		if f := a.checkTimeline(reply); f != nil {
			return f
		}
		return a.readStream(json.NewDecoder(reply.Body))
	}
	body, err := io.ReadAll(reply.Body)
	if err != nil {
		return connectionFailure(err, true)
	}
	if f := a.checkTimeline(reply); f != nil {
		return f
	}
	if reply.StatusCode != http.StatusOK {
		var problem apiError
		if json.Unmarshal(body, &problem) != nil || problem.Message == "" {
			problem = apiError{Message: fmt.Sprintf("HTTP %s: %.200q", reply.Status, bytes.TrimSpace(body))}
		}
		problem.Status = reply.StatusCode
		return problem.failure()
	}
	a.noteRevision(revisionOfBody(body))
	if response == nil {
		response = &struct{}{}
	}
	if err := json.Unmarshal(body, response); err != nil {
		// A proxy of HTTP/1.0 passes a truncated response on as if it were whole.
		return connectionFailure(fmt.Errorf("the response is not conclave's JSON: %w", err), true)
	}
	return nil
}

// checkTimeline discards the response of a cluster that the client does not use.
func (a *attempt) checkTimeline(reply *http.Response) *failure {
	from := lineageOfHeader(reply.Header.Get(timelineHeader))
	refused := from.cluster != 0 && reply.StatusCode == http.StatusPreconditionFailed
	var err error
	if a.timeline, err = a.transport.admit(a.link.endpoint, from, reply.StatusCode == http.StatusOK); err != nil {
		return &failure{kind: ErrUnavailable, text: err.Error(), uncertain: !refused, foreign: true}
	}
	if refused {
		return &failure{kind: ErrUnavailable, text: "the cluster was restored or replaced", outdated: true}
	}
	a.isOwnCluster = from.cluster != 0
	if reply.StatusCode == http.StatusOK && a.transport.trouble.Swap(nil) != nil {
		a.transport.config.logf("%s answers", a.link.endpoint.url)
	}
	return nil
}

func (a *attempt) encode(ctx context.Context) (*http.Request, error) {
	body, err := json.Marshal(a.body)
	if err != nil {
		return nil, err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, a.link.endpoint.url+a.path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if len(body) > frameBytes {
		post.Body = meteredBody{post.Body, a.moved.set}
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set(timelineHeader, a.transport.expectedTimeline())
	if a.path == watchPath { // or it stays open at a member that is cut off
		post.Header.Set("Grpc-Metadata-Hasleader", "true")
	}
	if len(body) > largeBodyBytes && a.transport.http1.Load() {
		post.Header.Set("Expect", "100-continue")
	}
	if a.token != "" && a.token != anonymous {
		post.Header.Set("Authorization", a.token)
	}
	if a.guard != "" {
		post.Header.Set("Conclave-Guard", a.guard)
	}
	return post, nil
}

func (a *attempt) readStream(lines *json.Decoder) *failure {
	for {
		var line struct {
			Result json.RawMessage
			Error  *apiError
		}
		if err := lines.Decode(&line); err != nil {
			return connectionFailure(err, true)
		}
		if line.Error != nil {
			return line.Error.failure()
		}
		a.transport.listMembersIfDue()
		a.streamed.Store(true)
		a.isReceiving.Store(true)
		if line.Result != nil {
			if err := a.receive(line.Result); err == io.EOF {
				return nil
			} else if err != nil {
				return &failure{kind: ErrInvalid, text: err.Error()}
			}
		}
		a.moved.set()
		a.isReceiving.Store(false)
	}
}
