// A caller of the served recipes: main MODE ENDPOINTS NUMBER, where MODE is work (see grpc_test.py) or crowd.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	recipes "conclave/recipes/v1"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

var background = context.Background()

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func repeat[Q, R any](ctx context.Context, method func(context.Context, Q, ...grpc.CallOption) (R, error), request Q) R {
	for tries := 0; ; tries++ {
		response, err := method(ctx, request)
		if status.Code(err) != codes.Unavailable || tries == 2000 {
			return must(response, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func connect() (*grpc.ClientConn, int64) {
	client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[2], ",")}))
	return client.ActiveConnection(), int64(must(concurrency.NewSession(client, concurrency.WithTTL(120))).Lease())
}

func work(rounds int) {
	connection, lease := connect()
	service, kv := recipes.NewRecipesClient(connection), pb.NewKVClient(connection)
	for round := 0; round < rounds; round++ {
		id := fmt.Sprint(os.Getpid(), "-", round)
		slot := repeat(background, service.AcquireSemaphore, &recipes.AcquireRequest{Name: "slots", Slots: 2, Lease: lease, RequestId: id})
		fmt.Println("in")
		lock := repeat(background, service.AcquireLock, &recipes.AcquireRequest{Name: "counter", Lease: lease, RequestId: id})
		count := must(strconv.Atoi(string(repeat(background, kv.Range, &pb.RangeRequest{Key: []byte("count")}).Kvs[0].Value)))
		guarded := metadata.AppendToOutgoingContext(background, "conclave-guard-bin", lock.Guard)
		repeat(guarded, kv.Put, &pb.PutRequest{Key: []byte("count"), Value: []byte(strconv.Itoa(count + 1))})
		repeat(background, service.ReleaseLock, &recipes.ReleaseRequest{Name: "counter", Guard: lock.Guard})
		fmt.Println("out")
		repeat(background, service.ReleaseSemaphore, &recipes.ReleaseRequest{Name: "slots", Guard: slot.Guard})
		repeat(background, service.Push, &recipes.PushRequest{Name: "work", RequestId: id, Items: []*recipes.PushRequest_Item{{Body: []byte(id)}}})
		item := repeat(background, service.Take, &recipes.TakeRequest{Name: "work", Lease: lease, RequestId: id}).Items[0]
		repeat(background, service.Acknowledge, &recipes.AcknowledgeRequest{Name: "work", Guards: []string{item.Guard}})
		fmt.Println("done", string(item.Body))
	}
}

// crowd lets so many callers wait for one lock, until the input ends.
func crowd(callers int) {
	var connection *grpc.ClientConn
	var lease int64
	for caller := 0; caller < callers; caller++ {
		if caller%1000 == 0 {
			connection, lease = connect()
		}
		go repeat(background, recipes.NewRecipesClient(connection).AcquireLock, &recipes.AcquireRequest{Name: "crowd", Lease: lease, RequestId: strconv.Itoa(caller)})
	}
	must(io.Copy(io.Discard, os.Stdin))
}

func main() {
	switch number := must(strconv.Atoi(os.Args[3])); os.Args[1] {
	case "work":
		work(number)
	case "crowd":
		crowd(number)
	default:
		log.Fatal("unknown mode ", os.Args[1])
	}
}
