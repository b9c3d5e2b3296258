// Package dlog is the Go client for DLog: records, key-value tables, SQL, Cypher, SPARQL, facts and receipts behind
// one address and one set of credentials. It is a thin layer over franz-go and pgx.
// The guide is docs/guides/applications/go-client.md.
//
// Every error is an [*Error] that matches one of the Err variables, except those that a caller's own function
// returns. A call whose context has no deadline gets [Config.Timeout] or [Config.QueryTimeout]. Only consumers,
// watches and subscriptions wait without a limit. An iterator ends after it has yielded an error.
package dlog

import (
	"context"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	retryInterval = 50 * time.Millisecond
	idleMax       = 16
)

// Client is a connection to a cluster. It is safe for concurrent use.
type Client struct {
	config            *resolved
	kafka             *kgo.Client
	http              *http.Client
	sessions, readers *pgxpool.Pool
	subscriptions     *pgxpool.Pool // It has no limit, because a subscription keeps its connection.
	writers           freeList[*writer]
	tableWriters      freeList[*writer]
	transactors       freeList[*TransactionalProducer]
	callers           sync.Map // It maps the name of an actor type to its *caller.
	lifetime          context.Context
	cancel            context.CancelFunc
	closing           sync.Once
	clusterID         string
	discovered        atomic.Pointer[map[string]string]
	postgresHosts     atomic.Pointer[[]address] // The pools open new connections to these.

	mutex    sync.Mutex
	children map[*kgo.Client]func() error // The close functions. It is nil once Close has begun.
}

// Connect connects to a Kafka listener and authenticates. The PostgreSQL and HTTP listeners are discovered on first
// use. It fails with [ErrUnavailable], [ErrAuthentication], [ErrTLS] or [ErrUsage].
func Connect(ctx context.Context, config Config) (*Client, error) {
	resolved, err := resolve(config)
	if err != nil {
		return nil, err
	}
	if trust, err := parseTrust(config.LogKeys); err != nil {
		return nil, err
	} else if config.LogKeys != nil && len(trust.logs) == 0 {
		return nil, newError(ErrUsage, "LogKeys lists only witnesses, so any key could sign for the log; add its key")
	}
	c := &Client{config: resolved, http: newHTTPClient(resolved), children: map[*kgo.Client]func() error{}}
	c.lifetime, c.cancel = context.WithCancel(context.Background())
	if err := c.open(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Client) open(ctx context.Context) (err error) {
	if c.kafka, err = c.newKafka(); err != nil {
		return err
	}
	if c.sessions, err = c.newPool(writes, connectionsMax, false); err != nil {
		return err
	}
	if c.readers, err = c.newPool(reads, connectionsMax, false); err != nil {
		return err
	}
	if c.subscriptions, err = c.newPool(reads, math.MaxInt32, true); err != nil {
		return err
	}
	action := "connect to " + c.config.Address
	if err := c.request(ctx, action, reads, func(ctx context.Context) error {
		return connectionHint(c.kafka.Ping(ctx))
	}); err != nil {
		return err
	}
	// The franz-go clients that are created later must not depend on the bootstrap nodes.
	cluster, err := call(ctx, c, action, reads, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
		return (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, c.kafka)
	})
	if err != nil {
		return err
	}
	if cluster.ClusterID != nil {
		c.clusterID = *cluster.ClusterID
	}
	for _, broker := range cluster.Brokers {
		if each := (address{host: broker.Host, port: uint16(broker.Port)}); !slices.Contains(c.config.kafka, each) {
			c.config.kafka = append(c.config.kafka, each)
		}
	}
	return nil
}

// Close flushes and closes the client's producers, closes its consumers, and interrupts its running calls. It returns
// the delivery errors that no Flush has reported. Later calls fail with [ErrUsage].
func (c *Client) Close() (err error) {
	c.closing.Do(func() {
		c.mutex.Lock()
		closers := slices.Collect(maps.Values(c.children))
		c.children = nil
		c.mutex.Unlock()
		failures := make([]error, len(closers))
		var group sync.WaitGroup
		for index, closer := range closers {
			group.Go(func() { failures[index] = closer() })
		}
		group.Wait()
		c.cancel()
		c.http.CloseIdleConnections()
		for _, pool := range []*pgxpool.Pool{c.sessions, c.readers, c.subscriptions} {
			if pool != nil {
				go pool.Close() // It waits for any Rows that the caller has not closed.
			}
		}
		err = errors.Join(failures...)
	})
	return err
}

// Kafka returns the franz-go client that sends admin requests. Do not close it.
func (c *Client) Kafka() *kgo.Client { return c.kafka }

// KafkaOptions returns the addresses, TLS settings and credentials as options for a franz-go client of your own.
func (c *Client) KafkaOptions() []kgo.Opt { return c.config.kafkaOptions(defaultClientID) }

func errClosed(what string) error { return newError(ErrUsage, "the %s is closed", what) }

func (c *Client) newKafka(options ...kgo.Opt) (*kgo.Client, error) {
	return c.own(kgo.NewClient(c.config.kafkaOptions(defaultClientID, options...)...))
}

// newRoutedKafka returns a client for a router.
func (c *Client) newRoutedKafka(options ...kgo.Opt) (*kgo.Client, error) {
	return c.own(openRouted(c, kgo.NewClient, func(kafka *kgo.Client) *kgo.Client { return kafka }, options))
}

// own takes the results of kgo.NewClient, and makes Close close the client.
func (c *Client) own(kafka *kgo.Client, err error) (*kgo.Client, error) {
	if err != nil {
		return nil, newError(ErrUsage, "invalid franz-go options: %v", err)
	}
	return kafka, c.adopt(kafka, func() error { c.release(kafka); return nil })
}

// adopt makes Close call closer. If the client is already closed, it closes kafka.
func (c *Client) adopt(kafka *kgo.Client, closer func() error) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.children == nil {
		go kafka.Close()
		return errClosed("client")
	}
	c.children[kafka] = closer
	return nil
}

// release closes kafka. If it cannot leave its group in time, the coordinator removes it after the session timeout.
func (c *Client) release(kafka *kgo.Client) {
	c.mutex.Lock()
	delete(c.children, kafka)
	c.mutex.Unlock()
	closed := make(chan struct{})
	go func() { kafka.Close(); close(closed) }()
	select {
	case <-closed:
	case <-time.After(c.config.Timeout):
	}
}

// bound returns a context that ends with the client and, unless ctx has a deadline or timeout is 0, after timeout.
func (c *Client) bound(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	var cancel context.CancelFunc
	if _, has := ctx.Deadline(); has || timeout == 0 {
		ctx, cancel = context.WithCancel(ctx)
	} else {
		ctx, cancel = context.WithTimeout(ctx, timeout)
	}
	stop := context.AfterFunc(c.lifetime, cancel)
	return ctx, func() { stop(); cancel() }
}

// check fails if a call must not begin, so that it is known to have had no effect.
func (c *Client) check(ctx context.Context) error {
	if c.lifetime.Err() != nil {
		return errClosed("client")
	}
	return translate(ctx.Err(), "begin the call", reads)
}

// call returns when ctx ends, even if franz-go is in a handshake or behind another request, where it ignores ctx.
func call[T any](ctx context.Context, c *Client, action string, effect effect,
	send func(context.Context) (T, error)) (T, error) {
	type outcome struct {
		value T
		err   error
	}
	var result outcome
	if err := c.check(ctx); err != nil {
		return result.value, err
	}
	ctx, cancel := c.bound(ctx, c.config.Timeout)
	defer cancel()
	done := make(chan outcome, 1)
	go func() {
		value, err := send(ctx)
		done <- outcome{value, err}
	}()
	select {
	case result = <-done:
	case <-ctx.Done():
		result.err = ctx.Err()
	}
	return result.value, translate(result.err, action, effect)
}

func (c *Client) request(ctx context.Context, action string, effect effect, send func(context.Context) error) error {
	_, err := call(ctx, c, action, effect, func(ctx context.Context) (struct{}, error) { return struct{}{}, send(ctx) })
	return err
}

// read repeats a request that changes nothing until a node responds.
func read[T any](ctx context.Context, c *Client, action string, send func(context.Context) (T, error)) (T, error) {
	ctx, cancel := c.bound(ctx, c.config.Timeout)
	defer cancel()
	for {
		value, err := call(ctx, c, action, reads, send)
		if !errors.Is(err, ErrUnavailable) || !pause(ctx) {
			return value, err
		}
	}
}

// pause waits before a retry, and reports whether there is time for one.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-time.After(retryInterval):
	}
	return ctx.Err() == nil
}

// freeList keeps idle clients. Unlike sync.Pool, it never drops one without closing it.
type freeList[T any] struct {
	mutex sync.Mutex
	idle  []T
}

func (l *freeList[T]) take() (item T) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if last := len(l.idle) - 1; last >= 0 {
		item, l.idle = l.idle[last], l.idle[:last]
	}
	return item
}

// offer reports whether the list has kept the item.
func (l *freeList[T]) offer(item T) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if len(l.idle) == idleMax {
		return false
	}
	l.idle = append(l.idle, item)
	return true
}
