package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"go.etcd.io/etcd/clientv3"
)

const (
	watchingClients  = 100
	watchesOfAClient = 100
	idleClients      = 1000
)

func connect(endpoints string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(endpoints, ","), DialTimeout: patience})
	check(err)
	return client
}

// 10,000 watches on 100 connections and 1,000 connections that do nothing, until the standard input ends.
func crowd(endpoints string) {
	for i := 0; i < watchingClients; i++ {
		client := connect(endpoints)
		created := []clientv3.WatchChan{}
		for j := 0; j < watchesOfAClient; j++ {
			created = append(created, client.Watch(ctx, fmt.Sprintf("crowd/%d/%d", i, j), clientv3.WithCreatedNotify()))
		}
		for _, watch := range created {
			expect((<-watch).Created, "a watch")
		}
	}
	for i := 0; i < idleClients; i++ {
		get(connect(endpoints), "crowd")
	}
	fmt.Println("here")
	_, err := io.Copy(io.Discard, os.Stdin)
	check(err)
}
