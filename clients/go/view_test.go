package conclave

import (
	"fmt"
	"testing"
)

func line(result string) string { return `{"result":` + result + "}\n" }

func TestAViewShowsOnlyWholeRevisionsAndResumesAfterTheLast(t *testing.T) {
	m := newMock(t)
	c, reads, watches := m.connect(Config{}), m.intercept("kv/rangestream"), m.intercept("watch")
	const a, b = `{"key":"YQ==","mod_revision":"%d"}`, `{"key":"Yg==","mod_revision":"%d"}`
	part := func(kv string, revision int) string {
		return line(`{"range_response":{"kvs":[` + fmt.Sprintf(kv, revision) + `]}}`)
	}
	last := func(revision int) string {
		return line(fmt.Sprintf(`{"range_response":{"header":{"revision":"%d"}}}`, revision))
	}
	var view *View
	opened := start(func() (err error) { view, err = c.View(background, ""); return err })
	next(reads).reply(200, part(b, 2)) // it breaks off, so its keys do not count
	next(reads).refuse(400, codeOutOfRange, "compacted")
	next(reads).reply(200, part(a, 3)+last(5))
	m.is(next(opened), nil)
	m.equal(must(view.Next(background)), "map[a:{[] 3}]")

	resumed := func(from int, response string) {
		watch := next(watches)
		m.equal(watch.Header.Get("Grpc-Metadata-Hasleader"), true)
		m.equal(watch.body["create_request"].(object)["start_revision"], from)
		watch.reply(200, response)
	}
	fragment := line(`{"fragment":true,"events":[{"type":"DELETE","kv":` + fmt.Sprintf(a, 7) + `}]}`)
	resumed(6, line(`{"created":true,"header":{"revision":"9"}}`)+fragment)
	m.equal(must(view.Snapshot()), "{map[a:{[] 3}] 5}")
	resumed(6, fragment+line(`{"events":[{"kv":`+fmt.Sprintf(b, 7)+`}]}`)+line(`{"header":{"revision":"9"}}`))
	m.equal(must(view.Next(background)), "map[a:{[] 0} b:{[] 7}]")

	resumed(10, line(`{"created":true,"header":{"revision":"4"}}`))
	next(reads).reply(200, part(a, 3)+last(4))
	m.equal(must(view.Next(background)), "map[a:{[] 3} b:{[] 0}]")
	resumed(5, line(`{"canceled":true}`))
	next(reads).refuse(403, codeDenied, "permission denied")
	m.is(errorOf(view.Next(background)), ErrDenied)
	m.is(errorOf(view.Get("a")), ErrDenied)
}

func TestAPrefixEndsAfterItsLastKey(t *testing.T) {
	for prefix, want := range map[string]string{"": "[0] [0]", "a": "[97] [98]", "a\xff": "[97 255] [98]", "\xff": "[255] [0]"} {
		if found := rangeOf(prefix); fmt.Sprint(found["key"], found["range_end"]) != want {
			t.Errorf("%q: got %v, want %s", prefix, found, want)
		}
	}
}

func TestATransactionIsSentOnceToAClusterWithoutRoomForASession(t *testing.T) {
	m := newFullMock(t)
	c, plain := m.connect(Config{}), m.intercept("kv/txn")
	done := start(func() error { return errorOf(c.Commit(background, Transaction{Deletes: []string{"a"}})) })
	sent := next(plain)
	m.equal(sent.body["success"], "[map[request_delete_range:map[key:YQ==]]]")
	sent.hangUp()
	m.is(next(done), ErrUnknownOutcome)
	m.equal(len(plain), 0)
	m.is(errorOf(c.Commit(background, Transaction{})), ErrInvalid)
	m.is(errorOf(c.Commit(background, Transaction{Puts: map[string][]byte{"a": nil}, Deletes: []string{"a"}})), ErrInvalid)
}
