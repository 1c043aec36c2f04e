// etcdload drives etcd or conclave with etcd's Go client, for all benchmarks.
package main

import (
	"flag"
	"fmt"
	"os"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
	"go.uber.org/zap"
)

const dialTimeout = 5 * time.Second

// Load is what the workloads share.
type Load struct {
	options     Options
	connections []*clientv3.Client
	value       string
}

func (l *Load) client(w *Worker) *clientv3.Client { return l.connections[w.number%len(l.connections)] }

func (l *Load) anyKey(w *Worker) string { return l.options.key(w.random.Intn(l.options.keys)) }

// workloads print one line of JSON with the same fields as conclave-bench --json.
var workloads = map[string]func(*Load) (Report, error){
	"fill": fill, "put": put, "put-large": put, "get": get, "get-serializable": getSerializable, "mixed": mixed,
	"cas": cas, "cas-contended": casContended, "txn": txn, "fan-out": fanOut,
	"lease-grant": leaseGrant, "lease-renew": leaseRenew, "lock": lock, "watch": watch, "range": rangeKeys, "recover": recoverWrites,
}

// scripts are the workloads that conclave-bench lacks. Each opens its own connections and has its own output.
var scripts = map[string]func(Options){
	"kubernetes-fill": fillObjects, "kubernetes-list": phase((*Model).timeList), "kubernetes-update": phase((*Model).timeUpdates),
	"kubernetes-beside": phase((*Model).updateUntilEndOfInput), "kubernetes-past": phase((*Model).pastAndPresent),
	"failures-fill": fillBulk, "failures-steady": recorded(startSteady), "failures-many": recorded(holdManyLeases),
	"failures-flood": recorded(startFlood), "failures-list": recorded(startLists),
	"resume-fill": writeHistory, "resume": resumeWatches,
	"served-lock": handOverLock, "served-queue": handOverItems, "served-first-lock": holdFirstLock,
}

var readsKeys = map[string]bool{"get": true, "get-serializable": true, "mixed": true, "range": true}

func workloadNames() []string {
	var names []string
	for name := range workloads {
		names = append(names, name)
	}
	for name := range scripts {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

func connect(o Options) (*clientv3.Client, error) {
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel) // errors are counted and reported
	config := clientv3.Config{Endpoints: o.endpoints, DialTimeout: dialTimeout, LogConfig: &quiet}
	if o.keepAlive {
		config.DialKeepAliveTime, config.DialKeepAliveTimeout = 10*time.Second, 3*time.Second
	}
	if o.caFile != "" {
		var err error
		if config.TLS, err = (transport.TLSInfo{TrustedCAFile: o.caFile}).ClientConfig(); err != nil {
			return nil, err
		}
	}
	if o.user != "" {
		password, err := os.ReadFile(o.passwordFile)
		if err != nil {
			return nil, err
		}
		config.Username, config.Password = o.user, strings.TrimSuffix(string(password), "\n")
	}
	return clientv3.New(config)
}

func open(o Options) (*Load, error) {
	value := make([]byte, o.valueSize)
	for i := range value {
		value[i] = 'x'
	}
	load := &Load{options: o, value: string(value)}
	for i := 0; i < o.connections; i++ {
		client, err := connect(o)
		if err != nil {
			return nil, err
		}
		load.connections = append(load.connections, client)
	}
	return load, nil
}

func start(arguments []string) error {
	o, err := parseOptions(arguments)
	if err != nil {
		return err
	}
	if script, known := scripts[o.workload]; known {
		script(o)
		return nil
	}
	workload, known := workloads[o.workload]
	if !known {
		return fmt.Errorf("unknown workload %q", o.workload)
	}
	load, err := open(o)
	if err != nil {
		return err
	}
	if o.fill && readsKeys[o.workload] {
		if _, err := fill(load); err != nil {
			return err
		}
	}
	load.openWatches(o.idleWatches, func(i int) string { return fmt.Sprintf("idle/%d", i) })
	report, err := workload(load)
	if err != nil {
		return err
	}
	return report.print()
}

func main() {
	if err := start(os.Args[1:]); err == flag.ErrHelp {
		os.Exit(2)
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "etcdload:", err)
		os.Exit(1)
	}
}
