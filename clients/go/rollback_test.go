package conclave

import (
	"fmt"
	"testing"
)

func TestOnlyALinearizableReadBehindAKnownRevisionEndsTheHolds(t *testing.T) {
	m := newMock(t)
	c, renewals, checks := m.connect(Config{}), m.intercept("lease/keepalive"), m.intercept("lease/timetolive")
	held := must(c.Lock(background, "l"))
	const token = int64(9007199254740993)
	header := func(revision int64) string { return fmt.Sprintf(`"header":{"revision":"%d"}`, revision) }
	renewAt := func(revision int64) {
		renewed := renewNow(held.claim.lease)
		next(renewals).reply(200, `{"result":{"TTL":"200",`+header(revision)+`}}`)
		next(renewed)
	}
	renewAt(token - 1) // a lagging member
	overtaken := next(checks)
	renewAt(token + 5)
	overtaken.reply(200, "{"+header(token)+"}")
	for len(checks) == 0 { // until the first check is over
		renewAt(token)
	}
	m.is(held.Err(), nil)

	next(checks).reply(200, "{"+header(token+4)+"}")
	next(held.claim.lease.ctx.Done())
	m.is(held.Err(), ErrLost)
	m.equal(must(c.Lock(background, "l")).claim.lease.id, 2)
}
