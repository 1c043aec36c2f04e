// Holds the lock "report", and writes under its guard. Its arguments are members, such as 127.0.0.1:7402.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	recipes "conclave/recipes/v1" // generated from recipes.proto

	"go.etcd.io/etcd/clientv3" // go.etcd.io/etcd/client/v3 from etcd 3.5 on
	"go.etcd.io/etcd/clientv3/concurrency"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return result
}

func main() {
	client := must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:], DialKeepAliveTime: 10 * time.Second}))
	session := must(concurrency.NewSession(client, concurrency.WithTTL(10)))
	defer session.Close() // revokes the lease, which releases the lock
	ctx, cancel := context.WithCancel(context.Background())
	go func() { <-session.Done(); cancel() }()

	service := recipes.NewRecipesClient(client.ActiveConnection())
	request := &recipes.AcquireRequest{Name: "report", Lease: int64(session.Lease()), RequestId: "1"}
	hold, err := service.AcquireLock(ctx, request)
	for status.Code(err) == codes.Unavailable { // any member finds the same place in the queue
		time.Sleep(200 * time.Millisecond)
		hold, err = service.AcquireLock(ctx, request)
	}
	guard := must(hold, err).Guard

	must(client.Put(metadata.AppendToOutgoingContext(ctx, "conclave-guard", guard), "author", "go"))
	fmt.Println("wrote under", guard)
}
