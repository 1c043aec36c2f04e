package conclave

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// The kinds of error, for errors.Is. A call whose context ends returns the context's error.
var (
	// ErrLost says that the hold was lost or released, and that the write did not happen.
	ErrLost = errors.New("conclave: not held any more")
	// ErrNotAcquired says that TryLock found the lock taken, or TryTake found no item.
	ErrNotAcquired = errors.New("conclave: not acquired")
	// ErrUnknownOutcome says that the write may have happened, or may still happen.
	// Test for it first: if a context ended the call, the error matches the context's error too.
	ErrUnknownOutcome = errors.New("conclave: outcome unknown")
	// ErrUnavailable says that no member served the call in time, and that nothing happened.
	ErrUnavailable = errors.New("conclave: cluster unavailable")
	// ErrDenied says that the login failed, or that the user lacks a permission.
	ErrDenied = errors.New("conclave: access denied")
	// ErrInvalid reports a mistake in a request or in the configuration, such as a wrong CA.
	ErrInvalid = errors.New("conclave: invalid")
	// ErrExhausted says that a quota or the disk is full.
	ErrExhausted = errors.New("conclave: no space")
	// ErrReplaced says that a newer registration has the instance's ID.
	ErrReplaced = errors.New("conclave: replaced")
	// ErrClosed says that the client or the registration was closed.
	ErrClosed = errors.New("conclave: closed")
)

// unknownOutcome hides the kind of its cause, because each other kind promises that nothing happened.
type unknownOutcome struct{ cause, contextErr error }

func (e unknownOutcome) Error() string      { return fmt.Sprintf("%v (%v)", ErrUnknownOutcome, e.cause) }
func (e unknownOutcome) Is(kind error) bool { return kind == ErrUnknownOutcome }
func (e unknownOutcome) Unwrap() error      { return e.contextErr }

// gRPC's status codes, which the JSON API uses too.
const (
	codeInvalid         = 3
	codeNotFound        = 5
	codeDenied          = 7
	codeExhausted       = 8
	codePrecondition    = 9
	codeAborted         = 10
	codeUnauthenticated = 16
)

// A failure is the end of one attempt at one member.
type failure struct {
	kind      error // ErrUnavailable if a repeat may succeed
	text      string
	code      int  // 0 unless a member's API refused the request
	uncertain bool // the request may have been applied
	broken    bool // the connection failed, or does not lead to a member's API
	foreign   bool // a cluster that the client does not use has answered
	outdated  bool // the member is sound, but the request was meant for the timeline that it has replaced
}

func (f *failure) Error() string {
	if text := "conclave: " + f.text; strings.HasPrefix(text, f.kind.Error()) {
		return text
	}
	return f.kind.Error() + ": " + f.text
}

func (f *failure) Unwrap() error { return f.kind }

func codeOf(err error) int {
	var f *failure
	if errors.As(err, &f) {
		return f.code
	}
	return 0
}

// refusal classifies an error response of a member or a proxy.
func refusal(status, code int, text string) *failure {
	f := &failure{kind: ErrUnavailable, code: code, text: strings.TrimPrefix(text, "conclave: ")}
	switch {
	case code == codeNotFound && !strings.Contains(text, "lease not found"): // the path is missing
		f.kind, f.code, f.broken = ErrInvalid, 0, true
	case code == codeNotFound, code == codePrecondition && strings.HasPrefix(f.text, "fenced"):
		f.kind = ErrLost
	case code == codeAborted && strings.HasPrefix(f.text, "replaced"):
		f.kind = ErrReplaced
	case code == codeAborted:
		f.kind = ErrNotAcquired
	case text == "etcdserver: user name is empty":
		f.kind, f.code = ErrDenied, codeUnauthenticated
		f.text += "; set User and Password (a client certificate logs in only as a user without a password)"
	case code == codeUnauthenticated, code == codeDenied, strings.HasPrefix(text, "etcdserver: authentication failed"):
		f.kind = ErrDenied
	case code == codeExhausted && !containsAny(text, "etcdserver: too many requests", "conclave: overloaded"):
		f.kind = ErrExhausted
	case status == http.StatusTooManyRequests, status == http.StatusRequestTimeout, text == "etcdserver: not leader":
	case status >= 499 && status != http.StatusNotImplemented:
		f.uncertain = !containsAny(text, "etcdserver: no leader", "etcdserver: leader changed",
			"etcdserver: server stopped", "too many connections")
	default:
		f.kind, f.broken = ErrInvalid, code == 0
	}
	return f
}

// connectionFailure goes by the text, because net/http and crypto/tls have no types for most of these errors.
func connectionFailure(err error, sent bool) *failure {
	f := &failure{kind: ErrUnavailable, text: err.Error(), uncertain: sent, broken: true}
	if containsAny(f.text, "x509: ", "tls: ", "malformed HTTP", "HTTP response to HTTPS") {
		f.kind = ErrInvalid
	}
	return f
}

func containsAny(text string, parts ...string) bool {
	for _, part := range parts {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}
