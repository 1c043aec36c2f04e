package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"regexp"
	"time"

	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
)

// etcdWatch is a watch of etcd's own client. That client always reads, so only SIGSTOP pauses it.
type etcdWatch struct{ responses clientv3.WatchChan }

func connectEtcd(endpoint string) (connection, error) {
	// The client gives a lease up if its first renewal takes longer than DialTimeout, or 5 s without one, whatever the TTL.
	firstRenewal := time.Duration(*leaseTTL) * time.Second
	client := must(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, TLS: tlsConfig, DialTimeout: firstRenewal}))
	if *leaseTTL != 0 {
		lease := must(client.Grant(context.Background(), *leaseTTL))
		renewals := must(client.KeepAlive(context.Background(), lease.ID))
		go func() {
			for range renewals {
			}
			log.Fatal("a lease was lost")
		}()
	}
	return connection{close: client.Close, send: func() (call, error) {
		return etcdWatch{client.Watch(context.Background(), *path, clientv3.WithPrefix(), clientv3.WithCreatedNotify())}, nil
	}}, nil
}

func (w etcdWatch) next() ([]*clientv3.Event, error) {
	response, open := <-w.responses
	if !open {
		return nil, errors.New("the watch ended")
	}
	return response.Events, response.Err()
}

func (w etcdWatch) begin() error {
	_, err := w.next()
	return err
}

// finish expects each number once and in order: at the end of the value, or of the key if that was deleted.
func (w etcdWatch) finish() error {
	for number := *first; number < *first+*count; {
		events, err := w.next()
		if err != nil {
			return err
		}
		for _, event := range events {
			text := event.Kv.Value
			if event.Type == clientv3.EventTypeDelete {
				text = event.Kv.Key
			}
			if !bytes.HasSuffix(text, []byte(fmt.Sprintf("%06d", number))) {
				return fmt.Errorf("event %d is missing or out of order", number)
			}
			number++
		}
	}
	return nil
}

// searchingCodec sends bytes as they are, and searches each response for values.
type searchingCodec struct{}

func (searchingCodec) Name() string                        { return "proto" }
func (searchingCodec) Marshal(message any) ([]byte, error) { return message.([]byte), nil }
func (searchingCodec) Unmarshal(data []byte, found any) error {
	found.(values).search(data)
	return nil
}

type grpcCall struct{ stream grpc.ClientStream }

func connectGRPC(endpoint string) (connection, error) {
	security := grpc.WithInsecure()
	if tlsConfig != nil {
		security = grpc.WithTransportCredentials(credentials.NewTLS(tlsConfig))
	}
	// A fixed window keeps the library from reading on behalf of a paused call.
	link := must(grpc.Dial(endpoint, security, grpc.WithNoProxy(), grpc.WithInitialWindowSize(1<<16), grpc.WithInitialConnWindowSize(1<<24)))
	return connection{close: link.Close, send: func() (call, error) {
		kind := grpc.StreamDesc{ServerStreams: true, ClientStreams: *path == "/etcdserverpb.Watch/Watch"}
		stream, err := link.NewStream(context.Background(), &kind, *path, grpc.ForceCodec(searchingCodec{}), grpc.MaxCallRecvMsgSize(math.MaxInt32))
		if err == nil {
			_ = stream.SendMsg(request) // RecvMsg gives the reason of a failure
		}
		return grpcCall{stream}, err
	}}, nil
}

// The library reports a broken stream with the codes of a refusal, so only its text tells them apart.
var brokenStream = regexp.MustCompile(`transport|RST_STREAM|connection (error|closed)`)

func (c grpcCall) receive(found values) error {
	err := c.stream.RecvMsg(found)
	code := status.Code(err)
	if (code == codes.ResourceExhausted || code == codes.Unavailable) && !brokenStream.MatchString(err.Error()) {
		return fmt.Errorf("refused: %w", err)
	}
	return err
}

// begin takes the first message of a stream: the confirmation of a watch, or the state before the test's writes.
func (c grpcCall) begin() error {
	if *mayQueue {
		_, _ = c.stream.Header() // RecvMsg gives the reason of a failure
		return nil
	}
	return c.receive(values{})
}

func (c grpcCall) finish() error {
	for found := (values{}); !found.complete(); {
		if err := c.receive(found); err != nil {
			return err
		}
	}
	return nil
}
