package conclave

import "testing"

func TestARegistrationResumesOnANewLeaseUntilItIsReplaced(t *testing.T) {
	m := newMock(t)
	g := must(m.connect(Config{}).Register(background, "s", Instance{ID: "i"}))
	registrations := m.intercept("service/register")
	g.lease.end(ErrLost)
	next(registrations).refuse(404, codeNotFound, "etcdserver: requested lease not found")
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

func TestAnOldMemberIsNotAskedToOverwriteASuccessor(t *testing.T) {
	m := newMock(t)
	g := must(m.connect(Config{}).Register(background, "s", Instance{ID: "i"}))
	registrations, reads := m.intercept("service/register"), m.intercept("kv/range")
	unchanged := start(func() error { return g.Update(background, Instance{ID: "i"}) })
	next(registrations).refuse(400, codeInvalid, "unknown field resume")
	next(reads).reply(200, `{"kvs":[{"lease":"1"}]}`)
	m.is(next(unchanged), nil)
	updated := start(func() error { return g.Update(background, Instance{ID: "i", State: Draining}) })
	next(registrations).refuse(400, codeInvalid, "unknown field resume")
	next(reads).reply(200, `{"kvs":[{"lease":"77"}]}`)
	m.is(next(updated), ErrReplaced)
	m.equal(len(registrations), 0)
}
