// Transactions, acknowledgements and views against a real member, whose address is in MEMBER.
package cluster

import (
	"context"
	"errors"
	"os"
	"reflect"
	"strconv"
	"testing"
	"time"

	"conclave.invalid/conclave"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func connect(t *testing.T) (context.Context, *conclave.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	client := must(conclave.Connect(ctx, os.Getenv("MEMBER")))
	t.Cleanup(func() { cancel(); _ = client.Close() })
	return ctx, client
}

func expect(t *testing.T, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("got %v, expected %v", err, kind)
	}
}

func TestTheWorkerDoesNotAcknowledgeWithoutTheWritesThatFailed(t *testing.T) {
	for name, writes := range map[string]conclave.Transaction{
		"large":    {Puts: map[string][]byte{"result": make([]byte, 1_600_000)}},
		"conflict": {Conditions: map[string]int64{"absent": 5}, Puts: map[string][]byte{"result": nil}},
		"invalid":  {Puts: map[string][]byte{"result": nil}, Deletes: []string{"result"}},
	} {
		ctx, client := connect(t)
		must(client.Push(ctx, name, conclave.NewItem{}))
		working, stop := context.WithCancel(ctx)
		expect(t, client.Work(working, name, conclave.WorkOptions{RetryDelay: time.Second}, func(ctx context.Context, item *conclave.Item) error {
			if _, err := item.AcknowledgeWith(ctx, writes); err == nil {
				t.Error(name, "was not refused")
			}
			stop()
			return nil
		}), nil)
		if again := must(client.Take(ctx, name)); again.Attempt != 2 {
			t.Fatal(name, again.Attempt)
		}
	}
}

func TestARetryBringsNewWritesAndPushesTellTheirDuplicates(t *testing.T) {
	ctx, client := connect(t)
	known := conclave.NewItem{ID: "known"}
	if pushed := must(client.Push(ctx, "steps", known, known)); pushed[0].Duplicate || !pushed[1].Duplicate {
		t.Fatal(pushed)
	}
	item := must(client.Take(ctx, "steps"))
	must(client.Apply(ctx, conclave.Transaction{Pushes: map[string][]conclave.NewItem{"next": {known}}}))
	step := conclave.Transaction{Conditions: map[string]int64{"absent": 5}, Pushes: map[string][]conclave.NewItem{"next": {known, {ID: "new"}}}}
	_, err := item.AcknowledgeWith(ctx, step)
	expect(t, err, conclave.ErrConflict)
	expect(t, item.Acknowledge(ctx, nil), conclave.ErrConflict)
	step.Conditions["absent"] = 0
	pushed := must(item.AcknowledgeWith(ctx, step)).Pushed["next"]
	if !reflect.DeepEqual(pushed, []conclave.Pushed{{ID: "known", Duplicate: true}, {ID: "new"}}) {
		t.Fatal(pushed)
	}
}

func TestAViewWaitsForWritesAndKnowsItsPrefix(t *testing.T) {
	ctx, client := connect(t)
	view := must(client.View(ctx, "view/"))
	_, err := view.Get("other")
	expect(t, err, conclave.ErrInvalid)
	for i := 0; i < 100; i++ {
		value := []byte(strconv.Itoa(i))
		applied := must(client.Apply(ctx, conclave.Transaction{Puts: map[string][]byte{"view/a": value}}))
		if i%2 == 0 {
			expect(t, view.WaitFor(ctx, applied.Revision), nil)
		} else {
			expect(t, view.Sync(ctx), nil)
		}
		if entry := must(view.Get("view/a")); !reflect.DeepEqual(entry, conclave.Entry{Value: value, Revision: applied.Revision}) {
			t.Fatal(i, entry)
		}
	}
	expect(t, view.WaitFor(ctx, 1<<40), conclave.ErrInvalid)
	began := time.Now()
	expect(t, view.WaitFor(ctx, must(client.PutFor(ctx, "elsewhere", nil, time.Hour))), nil)
	if age := view.Age(); age > time.Since(began)+time.Millisecond {
		t.Fatal(age)
	}
	expect(t, view.WaitFor(ctx, must(client.DeletePrefix(ctx, "view/"))), nil)
	if left := must(view.Snapshot()).Entries; len(left) != 0 {
		t.Fatal(left)
	}
	_, err = client.DeletePrefix(ctx, "")
	expect(t, err, conclave.ErrInvalid)

	expect(t, view.WaitFor(ctx, must(client.PutFor(ctx, "view/brief", []byte("x"), 2*time.Second))), nil)
	for must(view.Get("view/brief")).Revision != 0 {
		must(view.Next(ctx))
	}
	if must(client.Get(ctx, "elsewhere")).Revision == 0 {
		t.Fatal("a key has expired early")
	}
}
