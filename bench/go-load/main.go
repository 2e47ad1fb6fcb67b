// The load of the suite sick-member, on etcd's own client. It prints one line of JSON for everything that it observes, and leaves the
// judging to src/sick-member/figures.ts. A line on standard input ends the requests, and the end of the input ends the program.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	prefix            = "/load/"
	interval          = 20 * time.Millisecond
	requestLimit      = 5 * time.Second
	leaseSeconds      = 5
	sessionsPerMember = 4
)

var (
	authority = flag.String("cacert", "", "turns on TLS with this CA")
	password  = flag.String("password", "", "logs in as root")
	output    = log.New(os.Stdout, "", 0)
)

type record struct {
	Kind     string  `json:"kind"`
	AtMs     float64 `json:"atMs"`
	SentMs   float64 `json:"sentMs"`
	Member   int     `json:"member"`
	Revision int64   `json:"revision"`
	Error    string  `json:"error"`
}

func nowMs() float64 { return float64(time.Now().UnixMicro()) / 1000 }

func (r record) print() {
	r.AtMs = nowMs()
	output.Printf("%s", must(json.Marshal(r)))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// connect uses the keep-alive settings of kube-apiserver.
func connect(endpoints ...string) *clientv3.Client {
	config := clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(), DialTimeout: 20 * time.Second,
		DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: 10 * time.Second}
	if *authority != "" {
		config.TLS = must(transport.TLSInfo{TrustedCAFile: *authority}.ClientConfig())
	}
	if *password != "" {
		config.Username, config.Password = "root", *password
	}
	return must(clientv3.New(config))
}

func request(client *clientv3.Client, kind string) {
	// Without jitter, the round robin would pair reads and writes with the same members again and again.
	time.Sleep(rand.N(interval))
	ctx, cancel := context.WithTimeout(context.Background(), requestLimit)
	defer cancel()
	key := fmt.Sprint(prefix, rand.IntN(200))
	op := clientv3.OpGet(key)
	if kind == "write" {
		op = clientv3.OpPut(key, strings.Repeat("v", 1000))
	}
	r := record{Kind: kind, SentMs: nowMs()}
	switch response, err := client.Do(ctx, op); {
	case err != nil:
		r.Error = err.Error()
	case kind == "write":
		r.Revision = response.Put().Header.Revision
	default:
		r.Revision = response.Get().Header.Revision
	}
	r.print()
}

// startWatch requires a leader, and watches again after an error, as kube-apiserver does.
func startWatch(client *clientv3.Client, member int) {
	ctx := clientv3.WithRequireLeader(context.Background())
	responses := client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	created := <-responses
	seen := must(created, created.Err()).Header.Revision
	go func() {
		for {
			for response := range responses {
				for _, event := range response.Events {
					seen = event.Kv.ModRevision
					record{Kind: "event", Member: member, Revision: seen}.print()
				}
			}
			time.Sleep(100 * time.Millisecond)
			responses = client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(seen+1))
		}
	}()
}

func startSession(client *clientv3.Client, member int) {
	lease := must(client.Grant(context.Background(), leaseSeconds))
	renewals := must(client.KeepAlive(context.Background(), lease.ID))
	<-renewals
	go func() {
		for range renewals {
		}
		record{Kind: "sessionLost", Member: member}.print()
	}()
}

// startStreams begins each stream on a chosen member, and then lets its client use all members. The renewals are spread over their period.
func startStreams(endpoints []string) {
	count := sessionsPerMember * len(endpoints)
	var starting sync.WaitGroup
	for n := range count {
		starting.Go(func() {
			member := n % len(endpoints)
			client := connect(endpoints[member])
			startSession(client, member)
			if n == member {
				startWatch(client, member)
			}
			client.SetEndpoints(endpoints...)
		})
		time.Sleep(leaseSeconds * time.Second / time.Duration(3*count))
	}
	starting.Wait()
}

func main() {
	flag.Parse()
	sending, stop := context.WithCancel(context.Background())
	go func() {
		bufio.NewScanner(os.Stdin).Scan()
		stop()
		io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	client := connect(flag.Args()...)
	startStreams(flag.Args())
	record{Kind: "started"}.print()
	var open sync.WaitGroup
	for due := time.Now(); sending.Err() == nil; due = due.Add(interval) {
		time.Sleep(time.Until(due))
		open.Go(func() { request(client, "write") })
		open.Go(func() { request(client, "read") })
	}
	open.Wait()
	record{Kind: "drained"}.print()
	select {}
}
