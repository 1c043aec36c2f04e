package conclave

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// An attempt is one HTTP request to one member.
type attempt struct {
	*request
	transport *transport
	link      *link
	calls     *link // of the same member
	token     string
	isFirst   bool
	limit     time.Duration // for a response that needs no wait
	makeRoom  func()        // lets another request through the gate
	seen      uint64        // the highest revision that the client knew before this attempt
	seenIn    *scope        // the timeline of that revision

	quiet    *time.Timer // limits how long a dead connection can hide that the caller's turn has come
	answered context.CancelFunc
	streamed bool
}

// Beyond this size, a member gets the chance to refuse a request before it is sent. Its refusal could get lost afterwards.
const largeBodyBytes = 1 << 20

// A large request is not late while a slow network could still be sending it.
const slowBytesPerSecond = 256 << 10

func (a *attempt) run(ctx context.Context, response any) *failure {
	a.sentAt = time.Now()
	if a.probe != nil {
		// A read can be repeated. After it, only a fault during the write leaves the outcome unknown.
		read := *a
		read.request = a.probe
		if f := read.run(ctx, nil); f != nil && f.code != codeDenied {
			f.uncertain = false
			return f
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	post, err := a.encode(ctx)
	if err != nil {
		return &failure{kind: ErrInvalid, code: codeInvalid, text: err.Error()}
	}
	defer a.watch(ctx, cancel, a.limit+time.Duration(post.ContentLength/slowBytesPerSecond)*time.Second)()
	var once sync.Once
	t, f := a.transport, a.exchange(post, response, func() {
		if a.lasts() {
			once.Do(func() { go a.takeTurn(ctx, cancel) })
		}
	})
	if f == nil || f.outdated || f.kind != ErrUnavailable && !f.broken || f.cause == "unsupported" && a.canDoWithout() {
		return f
	}
	if f.broken && ctx.Err() != nil {
		f = &failure{kind: ErrUnavailable, text: "no response in time", uncertain: f.uncertain}
	}
	// Also at the caller's deadline: calls with short ones would else stay at a frozen member for ever.
	if ctx.Err() == nil {
		t.leave(a.link.member, f.text)
	} else if ctx.Err() == context.DeadlineExceeded && !a.waits && !a.streamed {
		t.leave(a.link.member, f.text)
		go a.link.check(a.limit)
	}
	f.text = t.members[a.link.member] + ": " + f.text
	return f
}

// watch cancels the attempt when a new one has a better chance.
func (a *attempt) watch(ctx context.Context, cancel func(), limit time.Duration) (stop func()) {
	t, giveUp, hedge := a.transport, cancel, a.hedge
	if hedge != nil || a.probe != nil { // a slow renewal still counts, and only this member can tell the outcome of a write
		giveUp = func() {}
	}
	if ctx, a.answered = context.WithCancel(ctx); !a.waits {
		go whenLate(ctx, limit, func() {
			t.silences.Add(1)
			t.leave(a.link.member, "no response in time")
			a.makeRoom()
			if a.link != a.calls { // a renewal has no time for the check, and behind a proxy a new connection finds another member
				t.replace(a.link)
			}
			if giveUp(); hedge != nil {
				hedge()
			}
			a.calls.check(a.limit)
		})
	}
	detach := a.link.onEnd(func(error) { giveUp() })
	if !a.lasts() {
		return detach
	}
	a.quiet = time.AfterFunc(shorter(t.config.TTL, quietMax), func() {
		if cancel(); !t.http1.Load() { // the repeat takes the same connection
			a.link.check(a.limit)
		}
	})
	return func() {
		a.quiet.Stop()
		detach()
	}
}

// takeTurn cancels a wait or a stream at the end of its turn, unless it may stay open.
func (a *attempt) takeTurn(ctx context.Context, cancel func()) {
	if t := a.transport; t.rotates.Load() {
		end := time.AfterFunc(turnTime, cancel)
		defer t.rotations[a.waits].lasting.enter(ctx)()
		end.Stop()
	}
	if a.isFirst {
		sleep(ctx, newWaitTime)
	}
	a.makeRoom()
	<-ctx.Done()
}

func (a *attempt) exchange(post *http.Request, response any, connected func()) *failure {
	reply, sent, err := a.link.roundTrip(post, connected)
	if err != nil {
		return connectionFailure(err, sent)
	}
	defer reply.Body.Close()
	if reply.StatusCode == http.StatusOK && a.receive != nil {
		if f := a.checkTimeline(reply, nil); f != nil {
			return f
		}
		return a.readStream(json.NewDecoder(reply.Body))
	}
	body, err := io.ReadAll(reply.Body)
	if err != nil {
		return connectionFailure(err, true)
	}
	if f := a.checkTimeline(reply, body); f != nil {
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
func (a *attempt) checkTimeline(reply *http.Response, body []byte) *failure {
	from := lineageOfHeader(reply.Header.Get(timelineHeader))
	refused := from.cluster != 0 && reply.StatusCode == http.StatusPreconditionFailed
	if from.cluster == 0 {
		from = lineageOfBody(body)
	}
	var err error
	if a.timeline, err = a.transport.admit(a.link.member, from, reply.StatusCode == http.StatusOK); err != nil {
		return &failure{kind: ErrUnavailable, text: err.Error(), uncertain: !refused, foreign: true}
	}
	if refused {
		return &failure{kind: ErrUnavailable, text: "the cluster was restored or replaced", outdated: true}
	}
	if reply.StatusCode == http.StatusOK && a.transport.trouble.Swap(nil) != nil {
		a.transport.config.logf("%s answers", a.transport.members[a.link.member])
	}
	return nil
}

func (a *attempt) encode(ctx context.Context) (*http.Request, error) {
	body, err := json.Marshal(a.body)
	if err != nil {
		return nil, err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, a.transport.members[a.link.member]+a.path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set(timelineHeader, a.transport.expectedTimeline())
	if len(body) > largeBodyBytes && a.transport.http1.Load() {
		post.Header.Set("Expect", "100-continue")
	}
	if a.token != "" && a.token != anonymous {
		post.Header.Set("Authorization", a.token)
	}
	// A guard has the name of its hold, which may not survive in a header.
	if strings.IndexFunc(a.guard, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' }) >= 0 {
		post.Header.Set("Conclave-Guard-Bin", base64.StdEncoding.EncodeToString([]byte(a.guard)))
	} else if a.guard != "" {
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
		a.answered()
		a.quiet.Stop() // a slow receiver is not a quiet member
		a.streamed = true
		if line.Result != nil {
			a.receive(line.Result)
		}
		a.quiet.Reset(shorter(a.transport.config.TTL, quietMax))
	}
}
