// crowd plays many clients that all make the same call, for crowds_test.py.
//
// It prints "sent" when all requests are under way, "open" when all responses have begun, and "done" when all have been read.
// Each of these lines ends with a JSON object that counts the calls by their outcome so far.
package main

import (
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/pkg/transport"
)

const (
	connectingMax = 32              // few enough for the listen backlog, and for the member to explain each refusal
	queuedTimeout = 3 * time.Second // see --may-queue
)

var (
	protocol    = flag.String("protocol", "", "etcd (a prefix watch of etcd's client), grpc, http or native")
	endpoints   = flag.String("endpoints", "", "Addresses that the connections use in turn, comma-separated")
	caFile      = flag.String("cacert", "", "CA certificate; enables TLS")
	path        = flag.String("path", "", "The prefix (etcd) or the method (grpc)")
	request     []byte
	connections = flag.Int("connections", 1, "Number of connections")
	calls       = flag.Int("calls", 1, "Number of calls on each connection (etcd, grpc)")
	first       = flag.Int("first", 0, "Number of the first value that each call must receive")
	count       = flag.Int("count", 1, "How many values each call must receive")
	paused      = flag.Bool("paused", false, "Read only the beginning of each response until SIGUSR1 arrives")
	mayQueue    = flag.Bool("may-queue", false, "The member may hold responses back, so wait only briefly for their beginning")
	leaseTTL    = flag.Int64("lease-ttl", 0, "Each connection also keeps a lease with this TTL in seconds (etcd)")
	tlsConfig   *tls.Config
)

// A call has been sent. Its methods wait for the beginning of the response, and for all expected values.
type call interface {
	begin() error
	finish() error
}

// A connection sends one more call each time that send is called.
type connection struct {
	send  func() (call, error)
	close func() error
}

var protocols = map[string]func(endpoint string) (connection, error){
	"etcd": connectEtcd, "grpc": connectGRPC, "http": connectHTTP, "native": connectNative,
}

type crowd struct {
	sent, open, done sync.WaitGroup
	connecting       chan struct{}
	mayRead          chan struct{}
	mutex            sync.Mutex
	outcomes         map[string]int
}

var ports = regexp.MustCompile(`:\d{4,5}\b`)

func (c *crowd) record(err error) {
	outcome := "served"
	if err != nil {
		outcome = ports.ReplaceAllString(err.Error(), "")
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.outcomes[outcome]++
}

func (c *crowd) report(phase string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	fmt.Printf("%s %s\n", phase, must(json.Marshal(c.outcomes)))
}

// start sends the calls of one connection.
func (c *crowd) start(endpoint string) (link connection, started []call) {
	defer c.sent.Done()
	link, err := protocols[*protocol](endpoint)
	for i := 0; i < *calls; i++ {
		var next call
		if err == nil {
			next, err = link.send()
		}
		if err == nil {
			started = append(started, next)
		} else {
			c.record(err)
		}
	}
	return link, started
}

func (c *crowd) runConnection(endpoint string) {
	defer c.done.Done()
	defer c.open.Done()
	c.connecting <- struct{}{}
	link, started := c.start(endpoint)
	if *mayQueue {
		<-c.connecting
	} else {
		defer func() { <-c.connecting }()
	}
	accepted := 0
	for _, one := range started {
		if err := one.begin(); err != nil {
			c.record(err)
			continue
		}
		accepted++
		c.done.Add(1)
		go func(one call) {
			defer c.done.Done()
			<-c.mayRead
			c.record(one.finish())
		}(one)
	}
	if accepted == 0 && link.close != nil {
		link.close()
	}
}

func (c *crowd) awaitOpen() {
	open := make(chan struct{})
	go func() { c.open.Wait(); close(open) }()
	var timeout <-chan time.Time
	if *mayQueue {
		timeout = time.After(queuedTimeout)
	}
	select {
	case <-open:
	case <-timeout:
	}
}

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func main() {
	requestFile := flag.String("request", os.DevNull, "File with the message (grpc), or with all bytes to send (http, native)")
	flag.Parse()
	request = must(os.ReadFile(*requestFile))
	if *caFile != "" {
		tlsConfig = must(transport.TLSInfo{TrustedCAFile: *caFile, ServerName: "localhost"}.ClientConfig())
		tlsConfig.MaxVersion = tls.VersionTLS13
	}
	resumed := make(chan os.Signal, 1)
	signal.Notify(resumed, syscall.SIGUSR1)

	c := crowd{connecting: make(chan struct{}, connectingMax), mayRead: make(chan struct{}), outcomes: map[string]int{}}
	c.sent.Add(*connections)
	c.open.Add(*connections)
	c.done.Add(*connections)
	addresses := strings.Split(*endpoints, ",")
	for i := 0; i < *connections; i++ {
		go c.runConnection(addresses[i%len(addresses)])
	}
	c.sent.Wait()
	c.report("sent")
	c.awaitOpen()
	c.report("open")
	if *paused {
		<-resumed
	}
	close(c.mayRead)
	c.done.Wait()
	c.report("done")
}
