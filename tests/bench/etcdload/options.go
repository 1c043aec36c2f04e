package main

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Options have the names and meanings of those of conclave-bench.
type Options struct {
	endpoints    []string
	caFile       string
	user         string
	passwordFile string
	workload     string
	clients      int
	connections  int
	keys         int
	keySize      int
	valueSize    int
	duration     time.Duration
	warmUp       time.Duration
	rate         float64
	ahead        int
	inFlight     int
	idleWatches  int
	leases       int
	page         int
	seed         int64
	prefix       string
	timeout      time.Duration
	pids         []int
	fill         bool
	changes      int
	batch        int
	roles        string
	pause        time.Duration
	etcdLock     bool
	keepAlive    bool  // ping the member, to notice a dead connection
	operations   int64 // ends a run of a known length, such as fill
}

const largeValue = 16384

func seconds(value float64) time.Duration { return time.Duration(value * float64(time.Second)) }

func declare(set *flag.FlagSet, o *Options) {
	set.StringVar(&o.workload, "workload", "put", "Workload to run: "+strings.Join(workloadNames(), ", "))
	set.StringVar(&o.caFile, "cacert", "", "CA certificate (PEM) to verify the members; enables TLS")
	set.StringVar(&o.user, "user", "", "User name for authentication")
	set.StringVar(&o.passwordFile, "password-file", "", "File that contains the user's password")
	set.IntVar(&o.clients, "clients", 64, "Number of concurrent clients, each with one request in flight")
	set.IntVar(&o.connections, "connections", 8, "Number of connections, shared by the clients")
	set.IntVar(&o.keys, "keys", 100000, "Number of distinct keys")
	set.IntVar(&o.keySize, "key-size", 24, "Key size in bytes")
	set.IntVar(&o.valueSize, "value-size", 0, "Value size in bytes; 0 means 256, or 16384 for put-large")
	set.Float64Var(&o.rate, "rate", 0, "Operations to start per second (open loop); 0 means closed loop")
	set.IntVar(&o.ahead, "ahead", 16, "Pause the writer when a watcher lags by this many writes; 0 means never (watch)")
	set.IntVar(&o.inFlight, "in-flight", 1, "Number of concurrent writes (watch)")
	set.IntVar(&o.idleWatches, "idle-watches", 0, "Number of extra watches on keys that never change")
	set.IntVar(&o.leases, "leases", 100000, "Number of leases (lease-renew)")
	set.IntVar(&o.page, "page", 1000, "Keys per page (range)")
	set.IntVar(&o.changes, "changes", 50000, "Number of changes since the listed or watched revision (kubernetes-past, resume-fill)")
	set.IntVar(&o.batch, "batch", 1, "Changes in each write (resume-fill)")
	set.StringVar(&o.roles, "roles", "LFGHI", "One letter for each endpoint, which names it in the records (failures-steady)")
	set.DurationVar(&o.pause, "pause", 0, "Time for which a lock is held or a worker waits, such as 20ms (served-*)")
	set.BoolVar(&o.etcdLock, "etcd-lock", false, "Use etcd's Lock service instead of conclave's (served-*)")
	set.Int64Var(&o.seed, "seed", 1, "Seed of the random number generator")
	set.StringVar(&o.prefix, "prefix", "bench/", "Prefix of all keys that the benchmark writes")
}

func parsePids(text string) ([]int, error) {
	var pids []int
	for _, word := range strings.Split(text, ",") {
		pid, err := strconv.Atoi(word)
		if err != nil || pid <= 1 {
			return nil, fmt.Errorf("invalid process ID %q", word)
		}
		pids = append(pids, pid)
	}
	return pids, nil
}

func parseOptions(arguments []string) (Options, error) {
	var o Options
	set := flag.NewFlagSet("etcdload", flag.ContinueOnError)
	declare(set, &o)
	endpoints := set.String("endpoints", "127.0.0.1:2379", "Client endpoints of the members (HOST:PORT, comma-separated)")
	duration := set.Float64("duration", 10, "Length of the measurement, in seconds")
	warmUp := set.Float64("warm-up", 1, "Length of the warm-up before the measurement, in seconds")
	timeout := set.Float64("timeout", 10, "Timeout of one operation, in seconds")
	pids := set.String("pids", "", "Process IDs of the members, in the order of --endpoints (recover)")
	noFill := set.Bool("no-fill", false, "Do not write the keys first; they already exist")
	set.Bool("json", true, "there is no other output")
	if err := set.Parse(arguments); err != nil {
		return o, err
	}
	o.endpoints, o.fill = strings.Split(*endpoints, ","), !*noFill
	o.duration, o.warmUp, o.timeout = seconds(*duration), seconds(*warmUp), seconds(*timeout)
	return finish(o, *pids)
}

// finish fills in what depends on the workload and refuses what makes no sense.
func finish(o Options, pids string) (Options, error) {
	if o.clients < 1 || o.connections < 1 || o.keys < 1 || o.page < 1 || o.leases < 1 || o.inFlight < 1 || o.batch < 1 || o.duration <= 0 {
		return o, fmt.Errorf("clients, connections, keys, page, leases, in-flight, batch and duration must be positive")
	}
	if o.valueSize == 0 {
		o.valueSize = 256
		if o.workload == "put-large" {
			o.valueSize = largeValue
		}
	}
	if o.connections > o.clients {
		o.connections = o.clients
	}
	if o.workload != "recover" {
		return o, nil
	}
	var err error
	if o.pids, err = parsePids(pids); err == nil && len(o.pids) != len(o.endpoints) {
		err = fmt.Errorf("recover needs --pids, one for each endpoint")
	}
	return o, err
}

// key with that number: the prefix, zeros, the number; keySize bytes if they suffice.
func (o Options) key(number int) string {
	digits := strconv.Itoa(number)
	if zeros := o.keySize - len(o.prefix) - len(digits); zeros > 0 {
		return o.prefix + strings.Repeat("0", zeros) + digits
	}
	return o.prefix + digits
}
