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
	// ErrConflict says that a condition of a transaction did not hold, and that nothing happened.
	ErrConflict = errors.New("conclave: condition failed")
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
	codeOutOfRange      = 11
	codeUnauthenticated = 16
)

// A failure is the end of one attempt at one member.
type failure struct {
	kind      error // ErrUnavailable if a repeat may succeed
	text      string
	code      int    // 0 unless a member's API refused the request
	cause     string // tells apart the refusals that share a code
	uncertain bool   // the request may have been applied
	broken    bool   // the connection failed, or does not lead to a member's API
	foreign   bool   // a cluster that the client does not use has answered
	outdated  bool   // the member is sound, but the request was meant for a timeline or a session that has ended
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

// An apiError is the error response of a member or a proxy.
type apiError struct {
	Code      int
	Status    int `json:"http_code"`
	Message   string
	Cause     string
	Uncertain bool
}

func (e apiError) failure() *failure {
	isTemporary := e.Status >= 499 && e.Status != http.StatusNotImplemented
	if e.Cause == "" { // from a proxy, or from a member's HTTP server, which has not read the call
		if strings.Contains(e.Message, "too many connections") {
			e.Cause = "overloaded"
		}
		e.Uncertain = isTemporary && e.Cause == ""
	}
	f := &failure{kind: ErrUnavailable, code: e.Code, cause: e.Cause, uncertain: e.Uncertain, text: strings.TrimPrefix(e.Message, "conclave: ")}
	switch {
	case isTemporary, e.Cause == "overloaded", e.Cause == "not_leader":
	case e.Cause == "session_expired":
		f.outdated = true
	case e.Cause == "fenced", e.Cause == "lease_not_found":
		f.kind = ErrLost
	case e.Cause == "unsupported", e.Status == http.StatusNotFound:
		f.kind, f.code, f.cause, f.broken = ErrInvalid, 0, "unsupported", true
	case e.Cause == "condition_failed":
		f.kind = ErrConflict
	case e.Code == codeAborted:
		f.kind = ErrNotAcquired
	case e.Code == codeUnauthenticated, e.Code == codeDenied:
		f.kind = ErrDenied
	case e.Cause == "unauthenticated":
		f.kind, f.code = ErrDenied, codeUnauthenticated
		f.text += "; check User and Password (a client certificate logs in only as a user without a password)"
	case e.Code == codeExhausted:
		f.kind = ErrExhausted
	case e.Status == http.StatusRequestEntityTooLarge:
		f.kind, f.code, f.text = ErrInvalid, codeInvalid, "too large: "+f.text
	case e.Status != http.StatusTooManyRequests && e.Status != http.StatusRequestTimeout:
		f.kind, f.broken = ErrInvalid, e.Code == 0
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
