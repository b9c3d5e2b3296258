package dlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Record is franz-go's record. A nil Value is a tombstone. When it is written, its Key selects the partition as in
// [PartitionFor], or by its hash range with partitioning=range. Its Partition field is ignored, and a zero Timestamp
// means now.
type Record = kgo.Record

// Header is a record header.
type Header = kgo.RecordHeader

// Position is the place of a record in the log.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
}

func (p Position) String() string { return fmt.Sprintf("%s:%d@%d", p.Topic, p.Partition, p.Offset) }

// A writer has one record in flight, because the node rejects the whole batch of a conditional or invalid record.
type writer struct {
	kafka   *kgo.Client
	router  *router
	layouts map[string]layout // The topics that kafka has cached.
}

type layout struct {
	id         [16]byte
	partitions int
}

// Produce writes one record and waits for its acknowledgement. It creates a missing topic if the cluster allows that,
// and does not modify record. It fails with [ErrOutcomeUnknown] if the record was sent but not acknowledged.
// A [Producer] is much faster for many records.
func (c *Client) Produce(ctx context.Context, record *Record) (Position, error) {
	return c.write(ctx, &c.writers, *record, kgo.AllowAutoTopicCreation())
}

func (c *Client) write(ctx context.Context, pool *freeList[*writer], record Record, own ...kgo.Opt) (Position, error) {
	if record.Topic == "" {
		return Position{}, newError(ErrUsage, "the record has no Topic")
	}
	ctx, cancel := c.bound(ctx, c.config.Timeout)
	defer cancel()
	// The topic may have been recreated or have grown, and a table ignores records in the wrong partition.
	topic, err := c.Admin().describe(ctx, record.Topic)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return Position{}, err
	}
	current := layout{topic.TopicID, len(topic.Partitions)}
	w := pool.take()
	if w != nil {
		if cached, has := w.layouts[record.Topic]; has && cached != current {
			c.release(w.kafka)
			w = nil
		}
	}
	if w == nil {
		w = &writer{router: newRouter(c, true), layouts: map[string]layout{}}
		own = append(own, kgo.ProducerLinger(0), unknownTopicRetries, kgo.RecordPartitioner(w.router))
		if w.kafka, err = c.newRoutedKafka(own...); err != nil {
			return Position{}, err
		}
		w.router.kafka = w.kafka
	}
	w.layouts[record.Topic] = current
	record.Context = nil
	position, err := call(ctx, c, fmt.Sprintf("write to %q", record.Topic), writes,
		func(ctx context.Context) (Position, error) {
			done := make(chan error, 1)
			w.router.produce(ctx, &record, func(_ *Record, err error) { done <- err })
			if err := <-done; err != nil {
				return Position{}, err
			}
			return Position{record.Topic, record.Partition, record.Offset}, nil
		})
	// After most errors the record may still be in flight.
	if err != nil && errorCode(err) != "INVALID_RECORD" || !pool.offer(w) {
		c.release(w.kafka)
	}
	return position, err
}

// A node may learn of a new topic later than the client. These retries take a few seconds.
var unknownTopicRetries = kgo.UnknownTopicRetries(20)

// deliveries collects the errors of records that were sent asynchronously.
type deliveries struct {
	mutex sync.Mutex
	first error
	count int
}

func (d *deliveries) report(record *Record, err error) {
	if err == nil {
		return
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.count++; d.first == nil {
		d.first = translate(err, fmt.Sprintf("write to %q", record.Topic), writes)
	}
}

func (d *deliveries) take() error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	first, count := d.first, d.count
	if d.first, d.count = nil, 0; count > 1 {
		return reclassify(first, first.(*Error).Kind, fmt.Sprintf("%d records failed, and the first one reports", count))
	}
	return first
}

// Producer writes records in batches, without duplicates, and in order within each partition. It is safe for
// concurrent use.
type Producer struct {
	client     *Client
	kafka      *kgo.Client
	router     *router
	deliveries deliveries
	report     func(*Record, error) // A method value would be allocated for each record.
	closed     atomic.Bool
}

func (c *Client) producerOptions(router *router, options []kgo.Opt, required ...kgo.Opt) []kgo.Opt {
	defaults := []kgo.Opt{kgo.AllowAutoTopicCreation(), unknownTopicRetries, kgo.RecordDeliveryTimeout(c.config.Timeout),
		kgo.RecordPartitioner(router)}
	return slices.Concat(defaults, options, required)
}

// NewProducer returns a batching producer. The options are franz-go's, such as kgo.ProducerBatchCompression.
func (c *Client) NewProducer(options ...kgo.Opt) (*Producer, error) {
	router := newRouter(c, true)
	// Without this option, a record that is in flight would wait forever for a dead node.
	kafka, err := c.newRoutedKafka(c.producerOptions(router, options, kgo.AllowIdempotentProduceCancellation())...)
	if err != nil {
		return nil, err
	}
	router.kafka = kafka
	p := &Producer{client: c, kafka: kafka, router: router}
	p.report = p.deliveries.report
	return p, c.adopt(kafka, p.Close)
}

// Kafka returns the underlying client. Do not use it for topics with partitioning=range.
func (p *Producer) Kafka() *kgo.Client { return p.kafka }

// Send queues a record, and blocks only while the queue is full. Do not touch the record until Flush has returned;
// it then has its Partition and Offset. ctx replaces its Context: if it ends before the acknowledgement, the record
// fails. Flush and Close report delivery errors, so Send itself fails only with [ErrUsage], or with
// [ErrOutcomeUnknown] if it overlaps with Close.
func (p *Producer) Send(ctx context.Context, record *Record) error {
	if p.closed.Load() {
		return errClosed("producer")
	}
	if record.Topic == "" {
		return newError(ErrUsage, "the record has no Topic")
	}
	record.Context = ctx // Otherwise a record that is sent again would fail with its earlier context.
	p.router.produce(ctx, record, p.report)
	if p.closed.Load() { // Close may have flushed already, and then nothing would report this record's error.
		return newError(ErrOutcomeUnknown, "the producer was closed while the record was being queued")
	}
	return nil
}

// Flush waits until all queued records are acknowledged, and returns the first delivery error since the last Flush.
// Records that were sent after a failed one may have been written. Only one Flush gets each error, whichever
// goroutine sent the record.
func (p *Producer) Flush(ctx context.Context) error {
	if p.closed.Load() {
		return errClosed("producer")
	}
	return p.flush(ctx)
}

func (p *Producer) flush(ctx context.Context) error {
	// The margin lets records expire first, because their errors name the cause.
	ctx, cancel := p.client.bound(ctx, p.client.config.Timeout+2*time.Second)
	defer cancel()
	if err := p.router.flush(ctx); err != nil {
		return translate(err, "write records", writes)
	}
	err := p.deliveries.take()
	if err != nil {
		p.router.settle(true)
	}
	return err
}

// Close flushes and closes the producer.
func (p *Producer) Close() error {
	if p.closed.Swap(true) {
		return nil
	}
	defer p.client.release(p.kafka)
	return p.flush(context.Background())
}
