package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

func openAs(endpoints, user, password string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(endpoints, ","), DialTimeout: patience, Username: user, Password: password})
	check(err)
	return client
}

func denied(err error, what string) {
	expect(err == rpctypes.ErrPermissionDenied, what+" must be refused", err)
}

// Makes users and roles as etcdctl would, and turns access control on.
func addUsers(client *clientv3.Client) {
	_, err := client.AuthEnable(ctx)
	expect(err == rpctypes.ErrRootUserNotExist, "no root", err)
	for _, user := range []string{"root", "ann", "eve"} {
		_, err = client.UserAdd(ctx, user, user+"-secret")
		check(err)
	}
	_, err = client.UserAdd(ctx, "ann", "again")
	expect(err == rpctypes.ErrUserAlreadyExist, "a user twice", err)
	_, err = client.UserGrantRole(ctx, "root", "root")
	check(err)
	for _, role := range []string{"team", "writer"} {
		_, err = client.RoleAdd(ctx, role)
		check(err)
	}
	_, err = client.RoleGrantPermission(ctx, "team", "team/", "team0", clientv3.PermissionType(clientv3.PermReadWrite))
	check(err)
	_, err = client.RoleGrantPermission(ctx, "writer", "box/", "box0", clientv3.PermissionType(clientv3.PermWrite))
	check(err)
	role, err := client.RoleGet(ctx, "team")
	check(err)
	expect(len(role.Perm) == 1 && string(role.Perm[0].Key) == "team/" && string(role.Perm[0].RangeEnd) == "team0", "a role", role)
	for user, role := range map[string]string{"ann": "team", "eve": "writer"} {
		_, err = client.UserGrantRole(ctx, user, role)
		check(err)
	}
	put(client, "secret/a", "hidden")
	put(client, "box/a", "hidden")
	_, err = client.AuthEnable(ctx)
	check(err)
}

// CVE-2026-33343: what a transaction within a transaction does is checked as well.
func nestedTransactions(ann *clientv3.Client) {
	for name, op := range map[string]clientv3.Op{"a read": clientv3.OpGet("secret/a"), "a write": clientv3.OpPut("secret/a", "x"), "a delete": clientv3.OpDelete("secret/a")} {
		inner := clientv3.OpTxn(nil, []clientv3.Op{op}, nil)
		_, err := ann.Txn(ctx).Then(clientv3.OpPut("team/a", "1"), inner).Commit()
		denied(err, name+" in a nested transaction")
		_, err = ann.Txn(ctx).Then(clientv3.OpPut("team/a", "1")).Else(clientv3.OpTxn(nil, nil, []clientv3.Op{inner})).Commit()
		denied(err, name+" in a branch that is not taken")
	}
	_, err := ann.Txn(ctx).If(clientv3.Compare(clientv3.Value("secret/a"), "=", "hidden")).Then(clientv3.OpPut("team/a", "1")).Commit()
	denied(err, "a compare")
}

// CVE-2026-44283: a put shows no value before and touches no lease without the right to.
func previousValuesAndLeases(root, eve *clientv3.Client) {
	put(eve, "box/a", "mine")
	_, err := eve.Put(ctx, "box/a", "x", clientv3.WithPrevKV())
	denied(err, "the value before a put")
	_, err = eve.Txn(ctx).Then(clientv3.OpPut("box/a", "x", clientv3.WithPrevKV())).Commit()
	denied(err, "the value before a put in a transaction")
	_, err = eve.Delete(ctx, "box/a", clientv3.WithPrevKV())
	denied(err, "the value before a delete")
	lease, err := root.Grant(ctx, 600)
	check(err)
	put(root, "secret/leased", "x", clientv3.WithLease(lease.ID))
	_, err = eve.Txn(ctx).Then(clientv3.OpPut("box/a", "x", clientv3.WithLease(lease.ID))).Commit()
	denied(err, "a lease with keys of others")
	_, err = eve.Revoke(ctx, lease.ID)
	denied(err, "the end of a lease with keys of others")
}

// CVE-2026-33413: who has not logged in learns nothing of members, alarms and leases.
func withoutLogin(nobody *clientv3.Client) {
	_, err := nobody.MemberList(ctx)
	expect(err == rpctypes.ErrUserEmpty, "members", err)
	_, err = nobody.AlarmList(ctx)
	expect(err == rpctypes.ErrUserEmpty, "alarms", err)
	_, err = nobody.Grant(ctx, 60)
	expect(err == rpctypes.ErrUserEmpty, "a lease", err)
	_, err = nobody.Leases(ctx)
	expect(err == rpctypes.ErrUserEmpty, "leases", err)
	_, err = nobody.Get(ctx, "team/a")
	expect(err == rpctypes.ErrUserEmpty, "a key", err)
}

// GHSA-xg4h-6gfc-h4m8: a watch with an open end needs a grant with an open end.
func openEndedWatches(ann *clientv3.Client) {
	for name, options := range map[string][]clientv3.OpOption{"from a key on": {clientv3.WithFromKey()}, "a wide range": {clientv3.WithRange("z")}} {
		told, open := <-ann.Watch(ctx, "team/a", options...)
		expect(!open || told.Err() != nil && len(told.Events) == 0, name, told)
	}
	_, err := ann.Get(ctx, "team/a", clientv3.WithFromKey())
	denied(err, "a range with an open end")
}

// CVE-2023-32082: the keys of a lease are for who may read them.
func keysOfLeases(root, ann *clientv3.Client) {
	lease, err := root.Grant(ctx, 600)
	check(err)
	put(root, "secret/b", "x", clientv3.WithLease(lease.ID))
	_, err = ann.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	denied(err, "the keys of a lease")
}

func asRootAlone(ann *clientv3.Client) {
	_, err := ann.UserList(ctx)
	denied(err, "the users")
	_, err = ann.UserAdd(ctx, "mallory", "x")
	denied(err, "a new user")
	_, err = ann.Compact(ctx, 2)
	denied(err, "a compaction")
	_, err = ann.AuthDisable(ctx)
	denied(err, "access for everybody")
	own, err := ann.UserGet(ctx, "ann")
	check(err)
	expect(len(own.Roles) == 1 && own.Roles[0] == "team", "the own roles", own)
	_, err = ann.UserGet(ctx, "eve")
	denied(err, "another user")
}

func endsWith(watching clientv3.WatchChan, text string) {
	told := <-watching
	expect(len(told.Events) == 0 && told.Err() != nil && strings.Contains(told.Err().Error(), text), "a watch ends with "+text, told.Err())
}

// A client whose password was changed by root goes on with the new one, and its watch ends with the grant.
func changesCountAtOnce(endpoints string, root *clientv3.Client) {
	ann := openAs(endpoints, "ann", "ann-secret")
	defer ann.Close()
	watching := ann.Watch(clientv3.WithRequireLeader(ctx), "team/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	expect((<-watching).Created, "a watch")
	_, err := root.RoleRevokePermission(ctx, "team", "team/", "team0")
	check(err)
	endsWith(watching, "permission denied")
	_, err = ann.Put(ctx, "team/a", "x")
	denied(err, "a put after the grant was taken away")
	_, err = root.RoleGrantPermission(ctx, "team", "team/", "team0", clientv3.PermissionType(clientv3.PermReadWrite))
	check(err)
	put(ann, "team/a", "x")
	awaitApplied(root)
	watching = ann.Watch(ctx, "team/watched")
	_, err = root.UserChangePassword(ctx, "ann", "ann-secret")
	check(err)
	put(root, "team/watched", "x")
	told := <-watching
	expect(len(told.Events) == 1, "an event after the same password was set again", told)
	_, err = root.UserChangePassword(ctx, "ann", "new")
	check(err)
	endsWith(watching, "authentication failed")
	_, err = ann.Put(ctx, "team/a", "x")
	expect(err != nil, "a put with the old password")
	renewed := openAs(endpoints, "ann", "new")
	defer renewed.Close()
	put(renewed, "team/a", "x")
	_, err = root.UserChangePassword(ctx, "ann", "ann-secret")
	check(err)
}

func access(endpoints string) {
	nobody := openAs(endpoints, "", "")
	defer nobody.Close()
	addUsers(nobody)
	root, ann, eve := openAs(endpoints, "root", "root-secret"), openAs(endpoints, "ann", "ann-secret"), openAs(endpoints, "eve", "eve-secret")
	for _, client := range []*clientv3.Client{root, ann, eve} {
		defer client.Close()
	}
	_, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(endpoints, ","), DialTimeout: patience, Username: "ann", Password: "wrong"})
	expect(err != nil && strings.Contains(err.Error(), rpctypes.ErrAuthFailed.Error()), "a wrong password", err)
	put(ann, "team/a", "1")
	nestedTransactions(ann)
	previousValuesAndLeases(root, eve)
	awaitApplied(root) // a member checks the rights to watches, members and alarms against its own state
	withoutLogin(nobody)
	openEndedWatches(ann)
	keysOfLeases(root, ann)
	asRootAlone(ann)
	changesCountAtOnce(endpoints, root)
	goesOn(endpoints)
}

// Puts, holds a lock and watches as ann until the standard input ends, while members are killed and started: no error but of members that are away.
func goesOn(endpoints string) {
	ann := openAs(endpoints, "ann", "ann-secret")
	defer ann.Close()
	session, err := concurrency.NewSession(ann, concurrency.WithTTL(60))
	check(err)
	check(concurrency.NewMutex(session, "team/lock").Lock(ctx))
	watching := ann.Watch(ctx, "team/last")
	ended := make(chan bool)
	go func() {
		bufio.NewReader(os.Stdin).ReadString('\n')
		close(ended)
	}()
	fmt.Println("going on")
	for number, last := 0, false; !last; number++ {
		select {
		case <-ended:
			last = true
		default:
		}
		for until := time.Now().Add(patience); ; {
			attempt, stop := context.WithTimeout(ctx, 5*time.Second)
			_, err = ann.Put(attempt, "team/last", fmt.Sprint(number, last))
			stop()
			if err == nil {
				break
			}
			code := rpctypes.ErrorDesc(err)
			expect(!strings.Contains(code, "denied") && !strings.Contains(code, "token") && !strings.Contains(code, "user"), "a refusal", err)
			expect(time.Now().Before(until), "no put for a minute", err)
		}
	}
	for told := range watching {
		check(told.Err())
		if strings.HasSuffix(string(told.Events[len(told.Events)-1].Kv.Value), "true") {
			return
		}
	}
	panic("the watch has ended")
}
