package conclave

import (
	"io"
	"net/http"
	"testing"
	"time"
)

func TestOnlyAShortElectionTimeoutShortensTheLimitOfANearClient(t *testing.T) {
	const ms = time.Millisecond
	var early earlyLimit
	for _, c := range []struct {
		header     string
		took, want time.Duration
	}{
		{"150", ms, 300 * ms}, {"", ms, attemptMax}, {"150", 100 * ms, 800 * ms}, {"150", time.Second, attemptMax},
		{"1000", ms, attemptMax}, {"5000", ms, attemptMax}, {"0", ms, attemptMax}, {"-1", ms, attemptMax}, {"150ms", ms, attemptMax},
	} {
		early.note(c.header, c.took)
		if got := early.shorten(attemptMax); got != c.want {
			t.Errorf("%q after %v: got %v, want %v", c.header, c.took, got, c.want)
		}
	}
}

func TestALargeRequestGetsTheUsualLimit(t *testing.T) {
	m := newMock(t)
	c, writes := m.connect(Config{}), m.intercept("kv/txn")
	c.transport.earlyLimit.note("1", 0)
	written := start(func() error {
		return c.transport.call(background, &request{path: "/v3/kv/txn", body: object{"value": make([]byte, frameBytes)}}, nil)
	})
	write := next(writes)
	m.equal(c.transport.earlyLimit.shorten(time.Hour), time.Hour)
	m.equal("http://"+write.Host, m.members[0].URL)
	write.reply(200, "{}")
	m.is(next(written), nil)
}

func TestACallLeavesASilentMemberEarlyButItsRepeatMayBeSlow(t *testing.T) {
	m := newMock(t)
	c, reads := m.connect(Config{}), m.intercept("kv/range")
	c.transport.silentAfter = time.Hour
	get := func() error { return errorOf(c.Get(background, "k")) }
	read := start(get)
	next(reads).answer <- func(w http.ResponseWriter) {
		w.Header().Set(electionTimeoutHeader, "100")
		io.WriteString(w, "{}")
	}
	m.is(next(read), nil)

	began := time.Now()
	read = start(get)
	repeat := next(reads)
	if "http://"+repeat.Host == m.members[0].URL { // on a busy machine the client may leave before the first attempt arrives
		repeat = next(reads)
	}
	m.equal("http://"+repeat.Host, m.members[1].URL)
	repeat.answer <- func(w http.ResponseWriter) {
		sleep(background, 2*time.Since(began)) // a slow member
		io.WriteString(w, "{}")
	}
	m.is(next(read), nil)
}
