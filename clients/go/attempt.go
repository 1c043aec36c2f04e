package conclave

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

// An attempt is one HTTP request to one member.
type attempt struct {
	*request
	transport *transport
	member    int
	token     string
	limit     time.Duration // for a response that needs no wait

	cancel   context.CancelFunc
	timer    *time.Timer
	streamed bool
}

func (a *attempt) run(ctx context.Context, waits *scope, response any) *failure {
	a.sentAt = time.Now()
	if a.probe != nil {
		// A read can be repeated. After it, only a fault during the write leaves the outcome unknown.
		read := *a
		read.request = a.probe
		if f := read.run(ctx, waits, nil); f != nil && f.code != codeDenied {
			f.uncertain = false
			return f
		}
	}
	ctx, a.cancel = context.WithCancel(ctx)
	defer a.cancel()
	if a.waits || a.receive != nil {
		defer waits.onEnd(func(error) { a.cancel() })()
	}
	if a.waits {
		a.repeatWhenQuiet()
	} else {
		a.timer = time.AfterFunc(a.limit, a.onSilence)
	}
	f := a.exchange(ctx, response)
	a.timer.Stop()
	if f == nil || f.outdated || f.kind != ErrUnavailable && !f.broken {
		return f
	}
	if f.broken && ctx.Err() != nil {
		f = &failure{kind: ErrUnavailable, text: "no response in time", uncertain: f.uncertain}
	}
	// Also at the caller's deadline: calls with short ones would else stay at a frozen member for ever.
	if ctx.Err() == nil || ctx.Err() == context.DeadlineExceeded && !a.waits && !a.streamed {
		a.transport.leave(a.member, false)
	}
	f.text = a.transport.members[a.member] + ": " + f.text
	return f
}

// repeatWhenQuiet limits how long a dead connection can hide that the caller's turn has come.
func (a *attempt) repeatWhenQuiet() {
	a.timer = time.AfterFunc(shorter(a.transport.config.TTL, quietMax), a.cancel)
}

func (a *attempt) onSilence() {
	a.transport.leave(a.member, true)
	if a.hedge != nil {
		a.hedge()
	} else if a.probe == nil { // only this member can tell the outcome of a write
		a.cancel()
	}
}

func (a *attempt) exchange(ctx context.Context, response any) *failure {
	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { sent.Store(false) }, // net/http tries a POST again only if it wrote nothing
		GotConn: func(httptrace.GotConnInfo) { sent.Store(true) },
	})
	post, err := a.encode(ctx)
	if err != nil {
		return &failure{kind: ErrInvalid, text: err.Error()}
	}
	reply, err := a.transport.http.RoundTrip(post)
	if err != nil {
		return connectionFailure(err, sent.Load())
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
		return refusal(reply.StatusCode, problem.Code, problem.Message)
	}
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
	if a.timeline, err = a.transport.admit(a.member, from, reply.StatusCode == http.StatusOK); err != nil {
		return &failure{kind: ErrUnavailable, text: err.Error(), uncertain: !refused, foreign: true}
	}
	if refused {
		return &failure{kind: ErrUnavailable, text: "the cluster was restored or replaced", outdated: true}
	}
	return nil
}

func (a *attempt) encode(ctx context.Context) (*http.Request, error) {
	body, err := json.Marshal(a.body)
	if err != nil {
		return nil, err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, a.transport.members[a.member]+a.path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set(timelineHeader, a.transport.expectedTimeline())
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

type apiError struct {
	Code    int
	Status  int `json:"http_code"`
	Message string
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
			return refusal(line.Error.Status, line.Error.Code, line.Error.Message)
		}
		a.timer.Stop() // a slow receiver is not a quiet member
		a.streamed = true
		if line.Result != nil {
			a.receive(line.Result)
		}
		a.repeatWhenQuiet()
	}
}
