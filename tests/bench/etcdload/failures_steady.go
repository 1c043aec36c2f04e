// The light load that runs in every failure scenario: writes, reads, a watch and leases at each member, and holders that know all members.

package main

import (
	"context"
	"fmt"
	"math/rand"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	shortestTTL     = 5 // seconds
	requestInterval = 100 * time.Millisecond
	requestTimeout  = 5 * time.Second
)

// A member has a client that knows no other endpoint.
type member struct {
	role   string
	client *clientv3.Client
}

func startSteady(o Options) {
	var members []member
	for index := range o.endpoints {
		at := member{o.roles[index : index+1], dial(o, index)}
		members = append(members, at)
		for i := 0; i < o.leases; i++ {
			holdLease(at.role, at.client, shortestTTL+i)
		}
		go recordEvents(at)
		go writeAndRead(at)
	}
	for i := 0; i < 2*o.leases; i++ {
		// A client learns of the other members only once its stream is open, so that the streams are spread evenly.
		client := dial(o, i%len(members))
		holdLease("any", client, shortestTTL+i/2)
		time.Sleep(30 * time.Millisecond)
		time.AfterFunc(time.Second, func() { client.SetEndpoints(o.endpoints...) })
	}
	for i := 0; i < o.leases; i++ {
		go renewInTurn(members, i, grant("rotating", members[0].client, shortestTTL+i))
	}
}

func recordEvents(at member) {
	for response := range at.client.Watch(background, "w/"+at.role, clientv3.WithPrefix(), clientv3.WithRev(1)) {
		for _, event := range response.Events {
			record("event", at.role, now(), "", string(event.Kv.Key))
		}
	}
}

func writeAndRead(at member) {
	start := time.Now()
	for i := 0; ; i++ {
		jitter := time.Duration(rand.Int63n(int64(requestInterval)))
		time.Sleep(time.Until(start.Add(time.Duration(i)*requestInterval + jitter)))
		size := 100
		if i%10 == 0 {
			size = 3000 // more than one packet
		}
		go request(at.role, at.client, clientv3.OpPut(fmt.Sprint("w/", at.role, i), randomValue(size)), requestTimeout)
		go request(at.role, at.client, clientv3.OpGet("r"), requestTimeout)
	}
}

// renewInTurn renews each second at the next member, until the cluster says that the lease has ended.
func renewInTurn(members []member, first int, lease clientv3.LeaseID) {
	for turn := first; ; turn++ {
		ctx, cancel := context.WithTimeout(background, time.Second)
		_, err := members[turn%len(members)].client.KeepAliveOnce(ctx, lease)
		<-ctx.Done()
		cancel()
		if err != nil && strings.Contains(err.Error(), "not found") {
			record("lost", "rotating", now(), "", "")
			return
		}
	}
}
