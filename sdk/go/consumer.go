package dlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	pollRecordsMax = 1000
	fetchBytesMax  = 4 << 20
	readCommitted  = 1
)

// Start says where reading begins. The zero value is the beginning.
type Start struct {
	end     bool
	time    *time.Time
	offsets map[int32]int64
}

// Beginning starts at the oldest retained record.
func Beginning() Start { return Start{} }

// End starts after the newest committed record, but before any open transaction.
func End() Start { return Start{end: true} }

// AtTime starts at the first record whose timestamp is t or later, with millisecond precision.
func AtTime(t time.Time) Start { return Start{time: &t} }

// AtOffsets maps partitions to their first offsets. Other partitions are not read.
func AtOffsets(offsets map[int32]int64) Start {
	start := Start{offsets: map[int32]int64{}}
	maps.Copy(start.offsets, offsets)
	return start
}

// ConsumerConfig configures [Client.NewConsumer].
type ConsumerConfig struct {
	Topics []string
	// Group names a consumer group, whose members share the partitions. Without a group, the consumer reads the
	// partitions that exist when it is created, and with partitioning=range also their children.
	Group string
	// Start applies to a group only where it has no valid offset, and must then be Beginning or End. With
	// partitioning=range, it must be Beginning.
	Start Start
	// Options are franz-go's, such as kgo.FetchMaxBytes.
	Options []kgo.Opt
}

// Consumer follows topics. It returns only committed records, in offset order within each partition. It waits through
// outages, and never commits offsets by itself. Use it from one goroutine at a time; any goroutine may call Close.
type Consumer struct {
	client    *Client
	kafka     *kgo.Client
	group     string
	pending   []*Record
	failure   error
	closed    atomic.Bool
	followers followers
}

type followers = map[string]*follower

func (c *Client) consumerOptions(ctx context.Context, config ConsumerConfig) ([]kgo.Opt, followers, error) {
	if len(config.Topics) == 0 {
		return nil, nil, newError(ErrUsage, "ConsumerConfig.Topics is empty")
	}
	options := []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	if config.Group != "" {
		if config.Start.time != nil || config.Start.offsets != nil {
			return nil, nil, newError(ErrUsage, "a group starts at Beginning or End; move it with `dlog group reset`")
		}
		start := kgo.NewOffset().AtStart()
		if config.Start.end {
			start = start.AtEnd()
			for _, topic := range config.Topics {
				if ranges, err := c.Admin().ranges(ctx, topic); err != nil || ranges != nil {
					return nil, nil, cmp.Or[error](err, newError(ErrUsage,
						"%q has partitioning=range, so a group starts at Beginning; see `dlog group reset`", topic))
				}
			}
		}
		options = append(options, kgo.ConsumerGroup(config.Group), kgo.ConsumeTopics(config.Topics...),
			kgo.ConsumeResetOffset(start), kgo.DisableAutoCommit())
		return append(options, config.Options...), nil, nil
	}
	assignment, following := map[string]map[int32]kgo.Offset{}, followers{}
	for _, topic := range config.Topics {
		ranges, offsets, err := c.starts(ctx, topic, config.Start)
		if err != nil {
			return nil, nil, err
		}
		if ranges != nil {
			following[topic] = newFollower(ranges, maps.Clone(offsets), config.Start.offsets == nil)
			assignment[topic] = following[topic].takeReady()
			continue
		}
		assignment[topic] = map[int32]kgo.Offset{}
		for partition, offset := range offsets {
			assignment[topic][partition] = kgo.NoResetOffset().At(offset)
		}
	}
	options = append(options, kgo.ConsumePartitions(assignment), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	if len(following) > 0 { // A child is fetched only after the request in flight has returned.
		options = append(options, kgo.FetchMaxWait(rangesRefreshInterval/4))
	}
	return append(options, config.Options...), following, nil
}

// starts reads the layout first, so that it names each parent that may grow past the offsets that are read later.
func (c *Client) starts(ctx context.Context, topic string, start Start) (*hashRanges, map[int32]int64, error) {
	ranges, err := c.Admin().ranges(ctx, topic)
	if err != nil {
		return nil, nil, err
	}
	offsets, err := c.Admin().Offsets(ctx, topic, start)
	return ranges, offsets, err
}

// NewConsumer returns a consumer. Without a group, it fails with [ErrNotFound] if a topic or partition is missing.
func (c *Client) NewConsumer(ctx context.Context, config ConsumerConfig) (*Consumer, error) {
	options, followers, err := c.consumerOptions(ctx, config)
	if err != nil {
		return nil, err
	}
	kafka, err := c.newKafka(options...)
	if err != nil {
		return nil, err
	}
	consumer := &Consumer{client: c, kafka: kafka, group: config.Group, followers: followers}
	return consumer, c.adopt(kafka, consumer.Close)
}

// Kafka returns the underlying client, for example to pause or seek.
func (c *Consumer) Kafka() *kgo.Client { return c.kafka }

// Poll waits for records, and returns at most 1,000. If ctx ends first, the error matches [ErrUnavailable] and
// ctx.Err(), and no record is lost. [ErrNotFound] means that an offset is no longer, or not yet, in the log.
func (c *Consumer) Poll(ctx context.Context) ([]*Record, error) {
	if c.closed.Load() {
		return nil, errClosed("consumer")
	}
	for len(c.pending) == 0 {
		// An error waits for the records that were fetched with it.
		if err := c.failure; err != nil {
			c.failure = nil
			return nil, err
		}
		if err := ctx.Err(); err != nil {
			return nil, translate(err, "read records", reads)
		}
		fetches := c.poll(ctx)
		if fetches.IsClientClosed() {
			return nil, errClosed("consumer")
		}
		fetches.EachError(c.noteError)
		c.pending = fetches.Records()
	}
	records := c.pending
	c.pending = nil
	return records, nil
}

// poll also starts the partitions of topics with partitioning=range whose parents have been returned.
func (c *Consumer) poll(ctx context.Context) kgo.Fetches {
	if len(c.followers) == 0 {
		return c.kafka.PollRecords(ctx, pollRecordsMax)
	}
	for topic, f := range c.followers {
		if time.Since(f.refreshed) > rangesRefreshInterval {
			lookup, cancel := context.WithTimeout(ctx, rangesRefreshInterval)
			ranges, _ := c.client.Admin().ranges(lookup, topic) // A consumer waits through outages.
			cancel()
			f.ranges, f.refreshed = cmp.Or(ranges, f.ranges), time.Now()
		}
		if ready := f.takeReady(); len(ready) > 0 {
			c.kafka.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: ready})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, rangesRefreshInterval/4)
	defer cancel()
	fetches := c.kafka.PollRecords(ctx, pollRecordsMax)
	fetches.EachRecord(func(record *Record) {
		if f := c.followers[record.Topic]; f != nil {
			f.positions[record.Partition] = record.Offset + 1
		}
	})
	return fetches
}

func (c *Consumer) noteError(topic string, partition int32, cause error) {
	action := fmt.Sprintf("read partition %d of %q", partition, topic)
	err := translate(cause, action, reads)
	if _, inGroup := errors.AsType[*kgo.ErrGroupSession](cause); inGroup {
		// franz-go joins the group again by itself.
		if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrConflict) {
			return
		}
		err = translate(cause, "join the consumer group", reads)
	} else if errors.Is(cause, context.Canceled) || errors.Is(cause, context.DeadlineExceeded) {
		return
	}
	if c.failure == nil {
		c.failure = err
	}
}

// Records yields what Poll returns. After a break, the next call of either method continues with the next record.
func (c *Consumer) Records(ctx context.Context) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		for {
			var err error
			if c.pending, err = c.Poll(ctx); err != nil {
				yield(nil, err)
				return
			}
			for len(c.pending) > 0 {
				record := c.pending[0]
				if c.pending = c.pending[1:]; !yield(record, nil) {
					return
				}
			}
		}
	}
}

// Commit marks the records, and all earlier ones in their partitions, as processed by the group. It fails with
// [ErrConflict] during a rebalance, after which another member may get the same records.
func (c *Consumer) Commit(ctx context.Context, records ...*Record) error {
	if c.closed.Load() {
		return errClosed("consumer")
	}
	if c.group == "" {
		return newError(ErrUsage, "only a consumer group can commit offsets; set ConsumerConfig.Group")
	}
	return c.client.request(ctx, fmt.Sprintf("commit offsets of group %q", c.group), writes,
		func(ctx context.Context) error { return c.kafka.CommitRecords(ctx, records...) })
}

// Close leaves the group and interrupts Poll.
func (c *Consumer) Close() error {
	if !c.closed.Swap(true) {
		c.client.release(c.kafka)
	}
	return nil
}

// Consume yields the records that are committed when iteration begins, one partition after the other, and then ends.
// [Config.Timeout] applies to each fetch.
func (c *Client) Consume(ctx context.Context, topic string, start Start) iter.Seq2[*Record, error] {
	return sequence(func(yield func(*Record) bool) error {
		ranges, starts, err := c.starts(ctx, topic, start)
		if err != nil {
			return err
		}
		ends, err := c.Admin().Offsets(ctx, topic, End())
		if err != nil {
			return err
		}
		for _, partition := range slices.Sorted(maps.Keys(starts)) {
			if ranges != nil && partition >= ranges.opened {
				break
			}
			for next := (Position{topic, partition, starts[partition]}); next.Offset < ends[partition]; {
				from := next
				batch, err := read(ctx, c, "read "+from.String(), func(ctx context.Context) (fetched, error) {
					return c.fetch(ctx, from)
				})
				if err != nil {
					return err
				}
				for _, record := range batch.records {
					if record.Offset < ends[partition] && !yield(record) {
						return nil
					}
				}
				next.Offset = batch.next
			}
		}
		return nil
	})
}

type fetched struct {
	records []*Record
	next    int64
}

// fetch bypasses franz-go's consumer, which does not tell when it has skipped aborted or compacted records. A
// partition that ends with those would never seem to be complete.
func (c *Client) fetch(ctx context.Context, from Position) (fetched, error) {
	topic, err := c.Admin().describe(ctx, from.Topic)
	if err != nil {
		return fetched{}, err
	}
	if int(from.Partition) >= len(topic.Partitions) || topic.Partitions[from.Partition].Leader < 0 {
		return fetched{}, kerr.LeaderNotAvailable
	}
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = from.Partition, from.Offset, fetchBytesMax
	request := kmsg.NewPtrFetchRequest()
	request.IsolationLevel, request.SessionEpoch = readCommitted, -1
	request.Topics = []kmsg.FetchRequestTopic{
		{Topic: from.Topic, TopicID: topic.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	response, err := request.RequestWith(ctx, c.kafka.Broker(int(topic.Partitions[from.Partition].Leader)))
	if err != nil {
		return fetched{}, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return fetched{}, errors.Join(errors.New("the response is empty"), kerr.ErrorForCode(response.ErrorCode))
	}
	result, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Offset: from.Offset, IsolationLevel: kgo.ReadCommitted(), Topic: from.Topic, Partition: from.Partition,
	}, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	if result.Err == nil && next <= from.Offset {
		// Batches cover every offset, even after compaction, so this leader lags behind or is throttling the client.
		return fetched{}, kerr.OffsetNotAvailable
	}
	return fetched{result.Records, next}, result.Err
}

// sequence turns a function that yields values and returns an error into an iterator.
func sequence[T any](run func(yield func(T) bool) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		if err := run(func(value T) bool { return yield(value, nil) }); err != nil {
			var zero T
			yield(zero, err)
		}
	}
}
