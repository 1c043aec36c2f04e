// The worker of recipes/examples/bank.cpp, in Go.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"conclave.invalid/conclave"
)

func book(ctx context.Context, item *conclave.Item) error {
	words := strings.Fields(string(item.Body))
	amount, _ := strconv.Atoi(words[1])
	key := "accounts/" + words[0]
	for {
		balance, err := item.Get(ctx, key)
		if err != nil {
			return err
		}
		before, _ := strconv.Atoi(string(balance.Value))
		booking := conclave.Transaction{
			Conditions: map[string]int64{key: balance.Revision},
			Puts:       map[string][]byte{key: []byte(strconv.Itoa(before + amount)), "receipts/" + words[0] + "/" + item.ID: []byte(words[1])},
		}
		if len(words) > 2 {
			booking.Pushes = map[string][]conclave.NewItem{"credits": {{ID: item.ID, Body: []byte(fmt.Sprint(words[2], " ", -amount))}}}
		}
		if _, err := item.AcknowledgeWith(ctx, booking); !errors.Is(err, conclave.ErrConflict) {
			return err
		}
	}
}

func main() {
	client, err := conclave.Config{Log: log.Default()}.Connect(context.Background(), "")
	if err == nil {
		err = client.Work(context.Background(), os.Args[1], conclave.WorkOptions{}, book)
	}
	log.Fatal(err)
}
