// The load generator of scripts/bench etcd. It sends requests through etcd's own Go client, spread over all endpoints and many keys,
// and after each slice prints one line of JSON with the totals so far, which GoLoad.cs reads.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

const (
	prefix  = "/load/"
	timeout = 10 * time.Second
)

var (
	endpoints   = flag.String("endpoints", "", "the nodes' URLs, separated by commas")
	op          = flag.String("op", "put", "put, get, or update: Kubernetes' compare-and-swap, with a watch on all keys at each node")
	connections = flag.Int("connections", 100, "number of connections")
	callers     = flag.Int("callers", 1000, "number of concurrent callers")
	keys        = flag.Int64("keys", 1000000, "number of keys, which are used in turn")
	size        = flag.Int("size", 256, "bytes per value")
	rate        = flag.Int("rate", 0, "requests per second, whose latency counts from their scheduled start; 0: as many as possible")
	seconds     = flag.Float64("seconds", 10, "duration")
	slices      = flag.Int("slices", 1, "equal parts of the duration; each after the first waits for a line on standard input")
	allKeys     = flag.Bool("all-keys", false, "continue after the duration until every key has been used")
	once        = flag.Bool("once", false, "use every key once, however long or short that takes")
)

// A request performs one operation on key number k.
type request func(ctx context.Context, client *clientv3.Client, k int64) error

// A tally collects the outcomes of concurrent requests.
type tally struct {
	sync.Mutex
	millis     []float64 // the latencies of those that succeeded
	failed     int
	firstError string
}

func main() {
	flag.Parse()
	if *endpoints == "" {
		exit("-endpoints is required")
	}
	if *connections < 1 || *callers < 1 || *keys < 1 || *seconds <= 0 || *slices < 1 || *size < 0 || *rate < 0 {
		exit("-connections, -callers, -keys, -seconds and -slices must be positive, and -size and -rate must not be negative")
	}
	send, urls := newRequest(), strings.Split(*endpoints, ",")
	clients := make([]*clientv3.Client, *connections)
	for i := range clients {
		clients[i] = connect(urls[i%len(urls)])
		if *op == "update" && i < len(urls) {
			go drain(clients[i].Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV()))
		}
	}
	var outcomes tally
	var issued int64
	var took time.Duration
	input := bufio.NewScanner(os.Stdin)
	for slice := 0; slice < *slices && (slice == 0 || input.Scan()); slice++ {
		start := time.Now()
		issued = run(clients, send, start, issued, &outcomes)
		took += time.Since(start)
		outcomes.print(took)
	}
}

func newRequest() request {
	random := make([]byte, *size)
	rand.Read(random)
	value := string(random)
	switch *op {
	case "put":
		return put(value)
	case "get":
		return get
	case "update":
		return update(value)
	}
	exit("-op: expected put, get or update, not %q", *op)
	return nil
}

func put(value string) request {
	return func(ctx context.Context, client *clientv3.Client, k int64) error {
		_, err := client.Put(ctx, keyOf(k), value)
		return err
	}
}

func get(ctx context.Context, client *clientv3.Client, k int64) error {
	reply, err := client.Get(ctx, keyOf(k))
	if err == nil && len(reply.Kvs) == 0 {
		return errors.New("a key is missing")
	}
	return err
}

func update(value string) request {
	revisions := make([]int64, *keys)
	return func(ctx context.Context, client *clientv3.Client, k int64) error {
		key := keyOf(k)
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", atomic.LoadInt64(&revisions[k]))
		reply, err := client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
		if err != nil {
			return err
		}
		if reply.Succeeded {
			atomic.StoreInt64(&revisions[k], reply.Header.Revision)
			return nil
		}
		for _, current := range reply.Responses[0].GetResponseRange().Kvs {
			atomic.StoreInt64(&revisions[k], current.ModRevision)
		}
		return errors.New("a compare-and-swap found another revision")
	}
}

// keyOf scatters consecutive numbers over the key space. The factor is odd, so no two of them collide.
func keyOf(k int64) string {
	return fmt.Sprintf("%s%016x", prefix, uint64(k)*0x9E3779B97F4A7C15)
}

// connect returns a client whose connection has served a request.
func connect(url string) *clientv3.Client {
	silent := zap.NewProductionConfig()
	silent.OutputPaths = nil // failures are counted instead of logged
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, DialTimeout: timeout, LogConfig: &silent})
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_, err = client.Get(ctx, prefix)
	}
	if err != nil {
		exit("cannot read from %s: %v", url, err)
	}
	return client
}

// drain discards events. A watch that ends would spare its node work, so it invalidates the measurement.
func drain(watch clientv3.WatchChan) {
	for reply := range watch {
		if err := reply.Err(); err != nil {
			exit("a watch failed: %v", err)
		}
	}
	exit("a watch was closed")
}

// run sends the requests of one slice, numbered from first, and returns the next unused number.
func run(clients []*clientv3.Client, send request, start time.Time, first int64, outcomes *tally) int64 {
	issued := first
	var running sync.WaitGroup
	for n := 0; n < *callers; n++ {
		running.Add(1)
		go func(client *clientv3.Client) {
			defer running.Done()
			for {
				i, due := atomic.AddInt64(&issued, 1)-1, time.Now()
				if *rate > 0 {
					due = start.Add(time.Duration(i-first) * time.Second / time.Duration(*rate))
				}
				isLate, usedAll := due.Sub(start).Seconds() >= *seconds/float64(*slices), i >= *keys
				if (*once && usedAll) || (!*once && isLate && (!*allKeys || usedAll)) {
					return
				}
				time.Sleep(time.Until(due))
				ctx, cancel := context.WithTimeout(context.Background(), timeout)
				err := send(ctx, client, i%*keys)
				cancel()
				outcomes.add(time.Since(due), err)
			}
		}(clients[n%len(clients)])
	}
	running.Wait()
	return issued
}

func (t *tally) add(latency time.Duration, err error) {
	t.Lock()
	defer t.Unlock()
	if err == nil {
		t.millis = append(t.millis, 1000*latency.Seconds())
	} else if t.failed++; t.failed == 1 {
		t.firstError = err.Error()
	}
}

func (t *tally) print(took time.Duration) {
	if len(t.millis) == 0 {
		exit("no request succeeded, and %d failed: %s", t.failed, t.firstError)
	}
	sort.Float64s(t.millis)
	quantile := func(q float64) float64 { return t.millis[int(q*float64(len(t.millis)-1))] }
	err := json.NewEncoder(os.Stdout).Encode(map[string]interface{}{
		"Succeeded": len(t.millis), "Failed": t.failed, "FirstError": t.firstError,
		"Seconds": took.Seconds(), "P99Ms": quantile(0.99), "P999Ms": quantile(0.999),
	})
	if err != nil {
		exit("cannot print the result: %v", err)
	}
}

func exit(format string, arguments ...interface{}) {
	fmt.Fprintf(os.Stderr, "load: "+format+"\n", arguments...)
	os.Exit(1)
}
