package conclave

import "testing"

func TestARegistrationResumesOnANewLeaseUntilItIsReplaced(t *testing.T) {
	m := newMock(t)
	g := must(m.connect(Config{}).Register(background, "s", Instance{ID: "i"}))
	registrations := m.intercept("service/register")
	g.lease.end(ErrLost)
	next(registrations).refuseFor(404, codeNotFound, "lease_not_found")
	again := next(registrations)
	m.equal(again.body["lease"], 3)
	m.equal(again.body["resume"], true)
	deletions := m.intercept("kv/txn")
	again.refuse(409, codeAborted, "conclave: replaced: another lease has the id")
	next(deletions).reply(200, `{"succeeded":true}`)
	// A successor has registered since the predecessor's entry was deleted.
	last := next(registrations)
	m.equal(last.body["resume"], true)
	last.refuse(409, codeAborted, "conclave: replaced: another lease has the id")
	next(g.Context().Done())
	m.is(g.Update(background, Instance{ID: "i"}), ErrReplaced)
	m.is(g.Close(), nil)
}
