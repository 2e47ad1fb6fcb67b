// The driver of etcd's Go client for the suite clients. src/clients/protocol.ts describes its argument and its output.
package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var job struct {
	TLS                   struct{ AuthorityFile, CertFile, KeyFile string }
	RequestKey, WatchKey  string
	LeaseSeconds, LimitMs int64
	Instances             []instance
}

type instance struct {
	Route      string
	URLs       []string
	IntervalMs int64
	Sessions   []struct{ URLs []string }
}

type observation struct {
	Route   string `json:"route"`
	Kind    string `json:"kind"`
	Session int    `json:"session"`
	AtMs    int64  `json:"atMs"`
	SentMs  int64  `json:"sentMs"`
	Error   string `json:"error"`
}

var output = log.New(os.Stdout, "", 0)

func (o observation) print(kind string, err error) {
	o.Kind, o.AtMs = kind, time.Now().UnixMilli()
	if err != nil {
		o.Error = err.Error()
	}
	output.Printf("%s", must(json.Marshal(o)))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// connect uses the keep-alive settings of kube-apiserver.
func connect(urls ...string) *clientv3.Client {
	files := transport.TLSInfo{TrustedCAFile: job.TLS.AuthorityFile, CertFile: job.TLS.CertFile, KeyFile: job.TLS.KeyFile}
	return must(clientv3.New(clientv3.Config{Endpoints: urls, TLS: must(files.ClientConfig()), Logger: zap.NewNop(),
		DialTimeout: 20 * time.Second, DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: 10 * time.Second}))
}

// startSession opens both streams on the first endpoint, and then lets the client use all of them.
func startSession(o observation, urls []string) {
	client, ctx := connect(urls[0]), context.Background()
	renewals := must(client.KeepAlive(ctx, must(client.Grant(ctx, job.LeaseSeconds)).ID))
	<-renewals
	responses := client.Watch(ctx, job.WatchKey, clientv3.WithCreatedNotify())
	<-responses
	client.SetEndpoints(urls...)
	go func() {
		for range renewals {
			o.print("renewed", nil)
		}
		o.print("leaseLost", nil)
	}()
	go func() {
		var err error
		for response := range responses {
			if err = response.Err(); len(response.Events) > 0 {
				o.print("event", nil)
			}
		}
		o.print("watchEnded", err)
	}()
}

func run(each instance) {
	for n, session := range each.Sessions {
		startSession(observation{Route: each.Route, Session: n}, session.URLs)
	}
	client, interval := connect(each.URLs...), time.Duration(each.IntervalMs)*time.Millisecond
	request := func(op clientv3.Op) {
		time.Sleep(rand.N(interval))
		ctx, cancel := context.WithTimeout(context.Background(), time.Duration(job.LimitMs)*time.Millisecond)
		defer cancel()
		o := observation{Route: each.Route, SentMs: time.Now().UnixMilli()}
		_, err := client.Do(ctx, op)
		o.print("request", err)
	}
	for range time.Tick(interval) {
		go request(clientv3.OpPut(job.RequestKey, "value"))
		go request(clientv3.OpGet(job.RequestKey))
	}
}

func main() {
	must(0, json.Unmarshal([]byte(os.Args[1]), &job))
	for _, each := range job.Instances {
		go run(each)
	}
	must(io.Copy(io.Discard, os.Stdin))
}
