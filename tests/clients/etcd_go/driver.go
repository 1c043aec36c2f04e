// The driver makes one call of etcd's Go client for each line of its input. It has the part of the protocol of
// tests/clients/scenarios/drivers.py that the drills and the chaos test use.
package main

import (
	"bytes"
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
	ID, Hold                                    int
	Op, Name, Key, Value, Endpoints             string
	CA, Cert, User, Password, Instance, Address string

	Revision      int64 `json:",string"`
	OwnConnection bool  `json:"own_connection"`
	TTL           int   `json:"ttl_ms"`
	Timeout       int   `json:"timeout_ms"`
	Keepalive     int   `json:"keepalive_ms"`
}

type result = map[string]any

// A hold is a lock, a leadership or a registration.
type hold struct {
	session *concurrency.Session
	isOwner clientv3.Cmp
	release func(context.Context) error
}

var (
	// The test sends no other request before `connect` has set these four.
	config  clientv3.Config
	client  *clientv3.Client
	timeout time.Duration
	ttl     int64

	session      *concurrency.Session
	sessionMutex sync.Mutex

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
	ttl = int64(r.TTL / 1000)
	config = clientv3.Config{Endpoints: strings.Split(r.Endpoints, ","), LogConfig: &quiet, Username: r.User, Password: r.Password}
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
		_, err = liveSession(client.Ctx())
	}
	return err
}

func hasEnded(session *concurrency.Session) bool {
	select {
	case <-session.Done():
		return true
	default:
		return false
	}
}

// liveSession replaces a session that has ended, as a long-running program does.
func liveSession(ctx context.Context) (*concurrency.Session, error) {
	sessionMutex.Lock()
	defer sessionMutex.Unlock()
	if session != nil && !hasEnded(session) {
		return session, nil
	}
	lease, err := client.Grant(ctx, ttl)
	if err == nil {
		session, err = concurrency.NewSession(client, concurrency.WithLease(lease.ID))
	}
	return session, err
}

// follow requires a leader, as Kubernetes does. The watch in a Mutex does not, so the drill has both kinds.
func (r request) follow() (err error) {
	watcher := client
	if r.OwnConnection {
		if watcher, err = clientv3.New(config); err != nil {
			return err
		}
		defer watcher.Close()
	}
	if r.Revision == 0 {
		r.Revision = 1
	}
	for response := range watcher.Watch(clientv3.WithRequireLeader(watcher.Ctx()), r.Key, clientv3.WithPrefix(), clientv3.WithRev(r.Revision)) {
		if response.Err() != nil {
			return response.Err()
		}
		for _, event := range response.Events {
			word, _, _ := bytes.Cut(event.Kv.Value, []byte(" "))
			r.respond(result{"update": []any{string(event.Kv.Key), event.Kv.ModRevision, string(word)}})
		}
	}
	return errors.New("the watch was closed")
}

// putIf returns `otherwise` if a condition is false.
func (r request) putIf(ctx context.Context, otherwise result, conditions ...clientv3.Cmp) (result, error) {
	response, err := client.Txn(ctx).If(conditions...).Then(clientv3.OpPut(r.Key, r.Value)).Commit()
	if err != nil || !response.Succeeded {
		return otherwise, err
	}
	return result{"swapped": true, "revision": fmt.Sprint(response.Header.Revision)}, nil
}

func (r request) onHold(ctx context.Context, held hold) (result, error) {
	switch r.Op {
	case "held":
		return result{"held": !hasEnded(held.session)}, nil
	case "release":
		return result{}, held.release(ctx)
	case "put":
		return r.putIf(ctx, result{"error": "lost"}, held.isOwner)
	}
	return nil, fmt.Errorf("unknown op %q", r.Op)
}

// acquire waits without a limit for a lock or a leadership.
func (r request) acquire(ctx context.Context) (result, error) {
	session, err := liveSession(ctx)
	if err != nil {
		return nil, err
	}
	held := hold{session: session}
	switch r.Op {
	case "lock":
		mutex := concurrency.NewMutex(session, r.Name)
		err = mutex.Lock(client.Ctx())
		held.isOwner, held.release = mutex.IsOwner(), mutex.Unlock
	case "campaign":
		election := concurrency.NewElection(session, r.Name)
		err = election.Campaign(client.Ctx(), r.Value)
		held.isOwner, held.release = clientv3.Compare(clientv3.CreateRevision(election.Key()), "=", election.Rev()), election.Resign
	case "register":
		key := "services/" + r.Name + "/" + r.Instance
		_, err = client.Put(ctx, key, r.Address, clientv3.WithLease(session.Lease()))
		held.release = func(ctx context.Context) error {
			_, err := client.Delete(ctx, key)
			return err
		}
	}
	holds.Store(r.ID, held)
	owner := etcdserverpb.Compare(held.isOwner)
	return result{"token": fmt.Sprint(owner.GetCreateRevision())}, err
}

func (r request) run() (result, error) {
	if r.Op == "connect" {
		return result{}, r.connect()
	}
	ctx, cancel := context.WithTimeout(client.Ctx(), timeout)
	defer cancel()
	if held, found := holds.Load(r.Hold); found {
		return r.onHold(ctx, held.(hold))
	}
	switch r.Op {
	case "lock", "campaign", "register":
		return r.acquire(ctx)
	case "get":
		response, err := client.Get(ctx, r.Key)
		if err != nil || len(response.Kvs) == 0 {
			return result{"value": nil}, err
		}
		return result{"value": string(response.Kvs[0].Value), "revision": fmt.Sprint(response.Kvs[0].ModRevision)}, nil
	case "put":
		response, err := client.Put(ctx, r.Key, r.Value)
		if err != nil {
			return nil, err
		}
		return result{"revision": fmt.Sprint(response.Header.Revision)}, nil
	case "delete":
		_, err := client.Delete(ctx, r.Key)
		return result{}, err
	case "swap":
		return r.putIf(ctx, result{"swapped": false}, clientv3.Compare(clientv3.ModRevision(r.Key), "=", r.Revision))
	case "follow":
		return nil, r.follow()
	}
	return nil, fmt.Errorf("unknown op %q", r.Op)
}

func kindOf(err error) string {
	text := status.Convert(err).Message()
	isRefusal := text == "there is no connection available" || strings.HasPrefix(text, "conclave: ")
	if err == rpctypes.ErrTimeout || err == context.DeadlineExceeded || status.Code(err) == codes.DeadlineExceeded || status.Code(err) == codes.Unavailable && !isRefusal {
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
