package dlog_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dlog"

	"github.com/twmb/franz-go/pkg/kgo"
)

func numbered(first, end int) (records []*dlog.Record) {
	for value := first; value < end; value++ {
		records = append(records, record("t", strconv.Itoa(value)))
		records[len(records)-1].Key = []byte(strconv.Itoa(value % 16))
	}
	return records
}

// byKey gives equal results if each key has the same values in the same order.
func byKey(records []*dlog.Record) string {
	slices.SortStableFunc(records, func(a, b *dlog.Record) int { return slices.Compare(a.Key, b.Key) })
	return join(records)
}

// rangedTopic creates "t", and returns a function that runs `dlog topic` with a line of arguments.
func rangedTopic(t *testing.T) (*dlog.Client, func(string)) {
	node := start(t, nil)
	topic := func(line string) {
		run(t, "dlog", strings.Fields("topic "+line+" --bootstrap "+node.Config.Address)...)
	}
	topic("create t --partitions 1 -c partitioning=range")
	return node.Connect(), topic
}

func TestKeysStayInOrderThroughSplitsAndMerges(t *testing.T) {
	ctx, count := t.Context(), 0
	client, topic := rangedTopic(t)
	alone := dlog.ConsumerConfig{Topics: []string{"t"}}
	early, producer := must(client.NewConsumer(ctx, alone)), must(client.NewProducer(kgo.ClientID("loader")))
	equal(t, producer.Kafka().OptValue(kgo.ClientID).(string), "dlog-ranges.loader")
	for _, change := range []string{"describe t", "split t 0", "split t 1", "merge t 4 2"} {
		topic(change)
		for _, each := range numbered(count, count+2000) {
			is(t, producer.Send(ctx, each), nil)
		}
		count += 2000
	}
	is(t, producer.Flush(ctx), nil)
	want := byKey(numbered(0, count))
	equal(t, byKey(must(collect(client.Consume(ctx, "t", dlog.Beginning())))), want)

	group := dlog.ConsumerConfig{Topics: alone.Topics, Group: "g",
		Options: []kgo.Opt{kgo.HeartbeatInterval(100 * time.Millisecond), kgo.FetchMaxWait(100 * time.Millisecond)}}
	member := must(client.NewConsumer(ctx, group))
	for _, consumer := range []*dlog.Consumer{early, must(client.NewConsumer(ctx, alone)), member} {
		var all []*dlog.Record
		for len(all) < count {
			records := must(consumer.Poll(ctx))
			if all = append(all, records...); consumer == member {
				is(t, consumer.Commit(ctx, records...), nil)
			}
		}
		equal(t, byKey(all), want)
	}
	group.Start = dlog.End()
	is(t, errorOf(client.NewConsumer(ctx, group)), dlog.ErrUsage)
}

func TestASplitFailsATransactionButNoSingleWrite(t *testing.T) {
	ctx := t.Context()
	client, topic := rangedTopic(t)
	producer := must(client.NewTransactionalProducer(ctx, "id"))
	write := func(first int) error {
		return producer.Transact(ctx, func(tx *dlog.Tx) (err error) {
			for _, each := range numbered(first, first+20) {
				err = errors.Join(err, tx.Send(each))
			}
			return err
		})
	}
	is(t, write(0), nil)
	must(client.Produce(ctx, numbered(20, 21)[0]))
	topic("split t 0")
	is(t, write(21), dlog.ErrConflict)
	is(t, write(21), nil)
	must(client.Produce(ctx, numbered(41, 42)[0]))
	consumer := must(client.NewConsumer(ctx, dlog.ConsumerConfig{Topics: []string{"t"}}))
	var all []*dlog.Record
	for len(all) < 42 {
		all = append(all, must(consumer.Poll(ctx))...)
	}
	equal(t, byKey(all), byKey(numbered(0, 42)))
}

func TestAVLSNWriterFollowsASplit(t *testing.T) {
	ctx := t.Context()
	client, topic := rangedTopic(t)
	writer := must(client.NewVLSNWriter(ctx, "t", "w"))
	for round, change := range []string{"describe t", "split t 0"} {
		topic(change)
		for _, each := range numbered(20*round, 20*round+20) {
			must(writer.Send(ctx, each.Key, each.Value))
		}
		is(t, writer.Flush(ctx), nil)
	}
	equal(t, byKey(must(collect(client.Consume(ctx, "t", dlog.Beginning())))), byKey(numbered(0, 40)))
}
