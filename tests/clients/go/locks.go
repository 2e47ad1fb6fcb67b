package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	lockName  = "clients/go/lock"
	chiefName = "clients/go/chief"

	// Of the process that is killed, in seconds.
	shortTTL = 3
	longTTL  = 60
)

// The concurrency package: a lock whose holder is killed, a leader whose lease is lost, and transactions that are repeated until nothing came between.
func locks(ctx context.Context, endpoint string, client *clientv3.Client) {
	holder := exec.Command(os.Args[0], "hold", endpoint)
	output, err := holder.StdoutPipe()
	check(err == nil && holder.Start() == nil, "start the holder", err)
	held, err := bufio.NewReader(output).ReadString('\n')
	check(held == "held\n", "the holder has the lock", held, err)

	check(holder.Process.Kill() == nil, "kill the holder")
	holder.Wait()

	mutex := concurrency.NewMutex(session(ctx, client, longTTL), lockName)
	err = mutex.Lock(ctx)
	check(err == nil, "the next one has the lock of a killed process when its lease has ended", err)
	err = concurrency.NewMutex(session(ctx, client, longTTL), lockName).TryLock(ctx)
	check(errors.Is(err, concurrency.ErrLocked), "a lock has one holder", err)
	check(mutex.Unlock(ctx) == nil, "unlock")
	elections(ctx, client)
	count(ctx, client)
}

func elections(ctx context.Context, client *clientv3.Client) {
	lost := session(ctx, client, longTTL)
	first := concurrency.NewElection(lost, chiefName)
	check(first.Campaign(ctx, "first") == nil, "campaign")
	won := make(chan error)
	second := concurrency.NewElection(session(ctx, client, longTTL), chiefName)
	go func() { won <- second.Campaign(ctx, "second") }()
	check(lost.Close() == nil, "end a lease")
	err := <-won
	check(err == nil, "the next candidate leads when the lease of the first has ended", err)
	err = first.Proclaim(ctx, "first again")
	check(errors.Is(err, concurrency.ErrElectionNotLeader), "who has lost its lease proclaims nothing", err)
	seen := <-second.Observe(ctx)
	check(string(seen.Kvs[0].Value) == "second", "observe", seen)
	check(second.Resign(ctx) == nil, "resign")
}

func session(ctx context.Context, client *clientv3.Client, ttl int) *concurrency.Session {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttl), concurrency.WithContext(ctx))
	check(err == nil, "session", err)
	return session
}

// What the process does that is killed.
func hold(ctx context.Context, client *clientv3.Client) {
	check(concurrency.NewMutex(session(ctx, client, shortTTL), lockName).Lock(ctx) == nil, "lock")
	fmt.Println("held")
	<-ctx.Done()
}

// Several count at once, and no step is lost.
func count(ctx context.Context, client *clientv3.Client) {
	const key, counters, steps = "clients/go/count", 4, 10
	var all sync.WaitGroup
	for range counters {
		all.Go(func() {
			for range steps {
				_, err := concurrency.NewSTM(client, func(stm concurrency.STM) error {
					n, _ := strconv.Atoi(stm.Get(key))
					stm.Put(key, strconv.Itoa(n+1))
					return nil
				})
				check(err == nil, "software transactional memory", err)
			}
		})
	}
	all.Wait()
	get, err := client.Get(ctx, key)
	check(err == nil && string(get.Kvs[0].Value) == strconv.Itoa(counters*steps), "count", get, err)
}
