package dlog

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Tx is an open transaction of records. It is valid only until the function that received it returns.
type Tx struct {
	ctx        context.Context
	producer   *TransactionalProducer
	deliveries deliveries
	failure    error
	ended      atomic.Bool
}

// Send queues a record as [Producer.Send] does. If the record fails, the transaction aborts.
func (tx *Tx) Send(record *Record) error {
	if tx.ended.Load() {
		return errClosed("transaction")
	}
	if record.Topic == "" {
		return newError(ErrUsage, "the record has no Topic")
	}
	record.Context = tx.ctx // Otherwise a retry would fail with the context of the earlier transaction.
	tx.producer.router.produce(tx.ctx, record, tx.deliveries.report)
	return nil
}

// Flush waits until the records are acknowledged. They stay invisible until the commit. After an error, the
// transaction can only abort. Call it from one goroutine at a time.
func (tx *Tx) Flush() error {
	if tx.failure == nil {
		tx.failure = tx.producer.client.request(tx.ctx, "write records", reads, tx.producer.kafka.Flush)
	}
	if tx.failure == nil {
		tx.failure = tx.deliveries.take()
	}
	if errors.Is(tx.failure, ErrOutcomeUnknown) {
		tx.failure = reclassify(tx.failure, ErrUnavailable, "the transaction is not committed")
	}
	return tx.failure
}

// endRequests counts the EndTxn requests of one commit, which franz-go repeats without reporting it.
type endRequests struct{ sent, responses atomic.Int32 }

func (e *endRequests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.EndTxn.Int16() {
		e.sent.Add(1)
	}
}

func (e *endRequests) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.EndTxn.Int16() && err == nil {
		e.responses.Add(1)
	}
}

// conclusive reports whether a failure is the response to the only request. If not, another may have committed.
func (e *endRequests) conclusive() bool {
	sent := e.sent.Load()
	return sent <= 1 && e.responses.Load() == sent
}

// TransactionalProducer writes records atomically. Use it from one goroutine at a time.
type TransactionalProducer struct {
	client  *Client
	kafka   *kgo.Client
	router  *router
	session *kgo.GroupTransactSession // Only a Processor has one.
	ends    *endRequests
	closed  atomic.Bool
}

func (c *Client) transactionTimeout() time.Duration { return max(time.Minute, c.config.Timeout) }

func (c *Client) transactionOptions(id string, router *router, ends *endRequests, options []kgo.Opt) []kgo.Opt {
	own := []kgo.Opt{kgo.TransactionTimeout(c.transactionTimeout()), kgo.WithHooks(ends)}
	return c.producerOptions(router, append(own, options...), kgo.TransactionalID(id))
}

// NewTransactionalProducer takes over a transactional ID. That fences the ID's earlier producer, and aborts any
// transaction that it has left open.
func (c *Client) NewTransactionalProducer(ctx context.Context, id string,
	options ...kgo.Opt) (*TransactionalProducer, error) {
	ends, router := &endRequests{}, newRouter(c, false)
	kafka, err := c.newRoutedKafka(c.transactionOptions(id, router, ends, options)...)
	if err != nil {
		return nil, err
	}
	p := &TransactionalProducer{client: c, kafka: kafka, router: router, ends: ends}
	if err := p.initialize(ctx, id); err != nil {
		return nil, err
	}
	return p, nil
}

func (p *TransactionalProducer) initialize(ctx context.Context, id string) error {
	p.router.kafka = p.kafka
	err := p.client.adopt(p.kafka, p.Close)
	if err == nil {
		_, err = read(ctx, p.client, fmt.Sprintf("initialize the transactional ID %q", id), p.producerID)
	}
	if err != nil {
		p.Close()
	}
	return err
}

func (p *TransactionalProducer) producerID(ctx context.Context) (int64, error) {
	id, _, err := p.kafka.ProducerID(ctx)
	return id, err
}

// Kafka returns the underlying client.
func (p *TransactionalProducer) Kafka() *kgo.Client { return p.kafka }

// Close closes the producer.
func (p *TransactionalProducer) Close() error {
	if !p.closed.Swap(true) {
		p.client.release(p.kafka)
	}
	return nil
}

// Transact commits the records that write sends, or aborts if write fails or panics, or if ctx ends. The transaction
// times out after a minute, or after Config.Timeout if that is longer. ctx does not interrupt the commit itself.
//
// It fails with [ErrOutcomeUnknown] if the commit was not acknowledged; after any other error, nothing is committed.
// The producer is closed after ErrOutcomeUnknown, [ErrFenced], or a failure to begin or abort.
func (p *TransactionalProducer) Transact(ctx context.Context, write func(*Tx) error) (err error) {
	if p.closed.Load() {
		return errClosed("producer")
	}
	ctx, cancel := context.WithTimeout(ctx, p.client.transactionTimeout())
	defer cancel()
	begin := p.kafka.BeginTransaction
	if p.session != nil {
		begin = p.session.Begin
	}
	if err := p.client.request(ctx, "begin a transaction", reads, func(context.Context) error {
		return begin()
	}); err != nil {
		p.Close()
		return err
	}
	tx := &Tx{ctx: ctx, producer: p}
	committed := false
	defer func() {
		tx.ended.Store(true)
		if errors.Is(err, ErrFenced) || !committed && !p.closed.Load() && p.end(ctx, kgo.TryAbort) != nil {
			p.Close() // The node aborts the transaction when it times out.
		}
		if !committed && !p.closed.Load() {
			p.router.settle(true)
		}
	}()
	if err := write(tx); err != nil {
		return err
	}
	if err := tx.Flush(); err != nil {
		return err
	}
	p.ends.sent.Store(0)
	p.ends.responses.Store(0)
	err = p.end(ctx, kgo.TryCommit)
	if err != nil && !errors.Is(err, ErrOutcomeUnknown) && !p.ends.conclusive() {
		err = reclassify(err, ErrOutcomeUnknown, "an earlier attempt of the commit may have taken effect")
	}
	if committed = err == nil; errors.Is(err, ErrOutcomeUnknown) {
		p.Close()
	}
	return err
}

func (p *TransactionalProducer) end(ctx context.Context, commit kgo.TransactionEndTry) error {
	return p.client.request(context.WithoutCancel(ctx), "commit the transaction", writes, func(ctx context.Context) error {
		if p.session != nil {
			committed, err := p.session.End(ctx, commit)
			if err == nil && commit == kgo.TryCommit && !committed {
				return p.abortReason(ctx)
			}
			return err
		}
		if commit == kgo.TryAbort {
			if err := p.kafka.AbortBufferedRecords(ctx); err != nil {
				return err
			}
		}
		err := p.kafka.EndTransaction(ctx, commit)
		if errors.Is(err, kerr.OperationNotAttempted) {
			return p.abortReason(ctx)
		}
		return err
	})
}

func (p *TransactionalProducer) abortReason(ctx context.Context) error {
	if _, err := p.producerID(ctx); err != nil {
		return translate(err, "commit the transaction", reads)
	}
	return newError(ErrConflict, "the transaction was aborted because its group or coordinator changed; retry it")
}

// Transact is [TransactionalProducer.Transact] with a pooled producer, whose ID starts with "dlog-go-". If the process
// crashes, its open transaction holds up readers until it times out; a service should use a fixed ID instead.
func (c *Client) Transact(ctx context.Context, write func(*Tx) error) (err error) {
	p := c.transactors.take()
	if p == nil {
		id := "dlog-go-" + rand.Text()
		if tenant, _, found := strings.Cut(c.config.User, ".."); found {
			id = tenant + ".." + id
		}
		if p, err = c.NewTransactionalProducer(ctx, id); err != nil {
			return err
		}
	}
	reusable := false
	defer func() {
		if !reusable || !c.transactors.offer(p) {
			p.Close()
		}
	}()
	err = p.Transact(ctx, write)
	reusable = err == nil
	return err
}

// Processor is a member of a consumer group that commits its input offsets together with its output records, so that
// each input record takes effect exactly once. Use it from one goroutine at a time.
type Processor struct {
	producer *TransactionalProducer
	consumer *Consumer
}

// NewProcessor joins input.Group, and takes over the transactional ID as [Client.NewTransactionalProducer] does.
func (c *Client) NewProcessor(ctx context.Context, id string, input ConsumerConfig) (*Processor, error) {
	if input.Group == "" {
		return nil, newError(ErrUsage, "a processor needs ConsumerConfig.Group")
	}
	options, _, err := c.consumerOptions(ctx, input)
	if err != nil {
		return nil, err
	}
	ends, router := &endRequests{}, newRouter(c, false)
	options = c.transactionOptions(id, router, ends, options)
	session, err := openRouted(c, kgo.NewGroupTransactSession, (*kgo.GroupTransactSession).Client, options)
	if err != nil {
		return nil, newError(ErrUsage, "invalid franz-go options: %v", err)
	}
	producer := &TransactionalProducer{client: c, kafka: session.Client(), router: router, session: session, ends: ends}
	if err := producer.initialize(ctx, id); err != nil {
		return nil, err
	}
	return &Processor{producer, &Consumer{client: c, kafka: producer.kafka}}, nil
}

// Process waits for a batch of records as [Consumer.Poll] does, and handles it in one transaction with the errors of
// [TransactionalProducer.Transact]. After an abort, the next call gets the same records again, unless another member
// has taken them over. [ErrConflict] means that the group has rebalanced; call Process again.
func (p *Processor) Process(ctx context.Context, handle func(tx *Tx, records []*Record) error) error {
	records, err := p.consumer.Poll(ctx)
	if err != nil {
		return err
	}
	return p.producer.Transact(ctx, func(tx *Tx) error { return handle(tx, records) })
}

// Kafka returns the underlying client.
func (p *Processor) Kafka() *kgo.Client { return p.producer.kafka }

// Close leaves the group and closes the processor.
func (p *Processor) Close() error { return p.producer.Close() }
