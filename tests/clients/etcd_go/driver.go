// The driver makes one call of etcd's Go client for each line of its input. It has the part of the protocol of
// tests/clients/scenarios/drivers.py that the drills use.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/pkg/transport"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type request struct {
	ID, Hold                        int
	Op, Name, Key, Value, Endpoints string
	CA, Cert                        string

	TTL       int `json:"ttl_ms"`
	Timeout   int `json:"timeout_ms"`
	Keepalive int `json:"keepalive_ms"`
}

type result = map[string]any

var (
	// The test sends no other request before `connect` has set these three.
	client  *clientv3.Client
	session *concurrency.Session
	timeout time.Duration

	holds  sync.Map // by the ID of their request
	output = log.New(os.Stdout, "", 0)
)

func (r request) respond(fields result) {
	fields["id"] = r.ID
	line, err := json.Marshal(fields)
	if err != nil {
		log.Fatal(err)
	}
	output.Print(string(line))
}

func (r request) connect() (err error) {
	quiet := zap.NewProductionConfig() // the client warns of each call that it repeats
	quiet.Level.SetLevel(zap.ErrorLevel)
	timeout = time.Duration(r.Timeout) * time.Millisecond
	config := clientv3.Config{Endpoints: strings.Split(r.Endpoints, ","), LogConfig: &quiet}
	if keepalive := time.Duration(r.Keepalive) * time.Millisecond; keepalive != 0 {
		// By default gRPC keeps its connection to a silent machine, and dials a member that was down only every two minutes.
		config.DialKeepAliveTime, config.DialKeepAliveTimeout, config.PermitWithoutStream = keepalive, keepalive, true
		config.DialOptions = []grpc.DialOption{grpc.WithBackoffMaxDelay(keepalive / 2)}
	}
	if r.CA != "" {
		files := transport.TLSInfo{TrustedCAFile: r.CA, CertFile: r.Cert, KeyFile: r.Key}
		if config.TLS, err = files.ClientConfig(); err != nil {
			return err
		}
	}
	if client, err = clientv3.New(config); err == nil {
		session, err = concurrency.NewSession(client, concurrency.WithTTL(r.TTL/1000))
	}
	return err
}

// follow requires a leader, as Kubernetes does. The watch in a Mutex does not, so the drill has both kinds.
func (r request) follow() error {
	for response := range client.Watch(clientv3.WithRequireLeader(client.Ctx()), r.Key, clientv3.WithPrefix(), clientv3.WithRev(1)) {
		if response.Err() != nil {
			return response.Err()
		}
		for _, event := range response.Events {
			r.respond(result{"update": string(event.Kv.Key)})
		}
	}
	return errors.New("the watch was closed")
}

func (r request) onHold(ctx context.Context, mutex *concurrency.Mutex) (result, error) {
	switch r.Op {
	case "held":
		select {
		case <-session.Done():
			return result{"held": false}, nil
		default:
			return result{"held": true}, nil
		}
	case "release":
		return result{}, mutex.Unlock(ctx)
	case "put":
		response, err := client.Txn(ctx).If(mutex.IsOwner()).Then(clientv3.OpPut(r.Key, r.Value)).Commit()
		if err == nil && !response.Succeeded {
			return result{"error": "lost"}, nil
		}
		return result{}, err
	}
	return nil, fmt.Errorf("unknown op %q", r.Op)
}

func (r request) run() (result, error) {
	if r.Op == "connect" {
		return result{}, r.connect()
	}
	ctx, cancel := context.WithTimeout(client.Ctx(), timeout)
	defer cancel()
	if mutex, found := holds.Load(r.Hold); found {
		return r.onHold(ctx, mutex.(*concurrency.Mutex))
	}
	switch r.Op {
	case "lock":
		mutex := concurrency.NewMutex(session, r.Name)
		holds.Store(r.ID, mutex)
		if err := mutex.Lock(client.Ctx()); err != nil {
			return nil, err
		}
		owner := etcdserverpb.Compare(mutex.IsOwner())
		return result{"token": fmt.Sprint(owner.GetCreateRevision())}, nil
	case "get":
		response, err := client.Get(ctx, r.Key)
		if err != nil || len(response.Kvs) == 0 {
			return result{"value": nil}, err
		}
		return result{"value": string(response.Kvs[0].Value)}, nil
	case "follow":
		return nil, r.follow()
	}
	return nil, fmt.Errorf("unknown op %q", r.Op)
}

func kindOf(err error) string {
	text := status.Convert(err).Message()
	isRefusal := text == "there is no connection available" || strings.HasPrefix(text, "conclave: ")
	if err == rpctypes.ErrTimeout || status.Code(err) == codes.Unavailable && !isRefusal {
		return "unknown-outcome"
	}
	return "other"
}

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if err := input.Decode(&r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go func() {
			fields, err := r.run()
			if err != nil {
				fields = result{"error": kindOf(err), "message": err.Error()}
			}
			r.respond(fields)
		}()
	}
}
