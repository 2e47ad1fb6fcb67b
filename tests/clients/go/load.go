package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	writers       = 8
	keysPerWriter = 50
	reportEvery   = 200
	loadPrefix    = "load/"
)

type write struct {
	key, value string
}

// What was written, by its value, which no other write has. 0 is the revision of one whose outcome is unknown.
type journal struct {
	sync.Mutex
	revisions map[write]int64
	written   int
}

func (j *journal) add(w write, revision int64) {
	j.Lock()
	defer j.Unlock()
	j.revisions[w] = revision
	if revision == 0 {
		return
	}
	if j.written++; j.written%reportEvery == 0 {
		fmt.Println("written", j.written)
	}
}

// load writes and watches until standard input ends, whatever happens to the members. Then every acknowledged write must have been one event, at
// its revision, and no revision may be missing: nothing else may write to the cluster meanwhile.
func load(endpoints []string, user, password string, secrets *tls.Config) {
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 30 * time.Second, Username: user, Password: password, TLS: secrets})
	check(err == nil, "connect", err)
	first := putUntilDone(client, "first").Header.Revision
	events := make(chan *clientv3.Event, 1024)
	go watchAll(client, first, events)

	stopped, stop := context.WithCancel(context.Background())
	j := &journal{revisions: map[write]int64{}}
	var running sync.WaitGroup
	for writer := range writers {
		running.Go(func() { writeUntil(stopped, client, writer, j) })
	}
	seen := make(chan map[write]int64)
	last := make(chan int64, 1)
	go func() { seen <- collect(events, first, last) }()

	for input := bufio.NewReader(os.Stdin); ; {
		if _, err := input.ReadByte(); err != nil {
			break
		}
	}
	stop()
	running.Wait()
	last <- putUntilDone(client, "last").Header.Revision
	found := <-seen
	for w, revision := range j.revisions {
		at, isSeen := found[w]
		check(revision == 0 || (isSeen && at == revision), "an acknowledged write has no event", w, revision, at)
	}
	for w := range found {
		_, isKnown := j.revisions[w]
		check(isKnown, "an event of a write that nobody made", w)
	}
	compareWithStore(client, found)
	fmt.Println("load: ok", j.written, "acknowledged", len(j.revisions)-j.written, "unknown", len(found), "events")
}

func putUntilDone(client *clientv3.Client, value string) *clientv3.PutResponse {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		answer, err := client.Put(ctx, loadPrefix+value, "")
		cancel()
		if err == nil {
			return answer
		}
	}
}

func writeUntil(stopped context.Context, client *clientv3.Client, writer int, j *journal) {
	for n := 0; stopped.Err() == nil; n++ {
		// Leaves CPU time for the members that are starting.
		time.Sleep(10 * time.Millisecond)
		w := write{fmt.Sprintf("%s%d/%d", loadPrefix, writer, n%keysPerWriter), fmt.Sprint(writer, " ", n)}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		answer, err := client.Put(ctx, w.key, w.value)
		cancel()
		if err != nil {
			j.add(w, 0)
			continue
		}
		j.add(w, answer.Header.Revision)
	}
}

func watchAll(client *clientv3.Client, from int64, events chan<- *clientv3.Event) {
	// As applications do it: a watch that needs a leader ends when its member has none, and is opened again behind what was seen.
	for {
		ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(context.Background()))
		for answer := range client.Watch(ctx, loadPrefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
			check(answer.CompactRevision == 0, "a watch was compacted")
			for _, event := range answer.Events {
				events <- event
				from = event.Kv.ModRevision + 1
			}
		}
		cancel()
	}
}

func collect(events <-chan *clientv3.Event, first int64, last <-chan int64) map[write]int64 {
	found := map[write]int64{}
	end := int64(0)
	for next := first; end == 0 || next <= end; next++ {
		var event *clientv3.Event
		for event == nil {
			select {
			case event = <-events:
			case end = <-last:
				if next > end {
					return found
				}
			}
		}
		check(event.Kv.ModRevision == next, "events are missing, or come twice: expected revision", next, event)
		if value := string(event.Kv.Value); value != "" {
			w := write{string(event.Kv.Key), value}
			check(found[w] == 0, "a write was done twice", w, found[w], next)
			found[w] = next
		}
	}
	return found
}

func compareWithStore(client *clientv3.Client, found map[write]int64) {
	newest := map[string]int64{}
	for w, revision := range found {
		newest[w.key] = max(newest[w.key], revision)
	}
	got, err := client.Get(context.Background(), loadPrefix, clientv3.WithPrefix())
	check(err == nil && len(got.Kvs) == len(newest)+2, "as many keys as were written", err, len(newest))
	for _, kv := range got.Kvs {
		revision, isFound := newest[string(kv.Key)]
		check(!isFound || revision == kv.ModRevision, "the newest write of a key", kv, revision)
	}
}
