// Measures the CPU time of the Go client and of franz-go, alternately. Arguments: the address, records and rounds.
package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"dlog"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	ctx        = context.Background()
	key, value = []byte("key"), make([]byte, 100)
	count      = must(strconv.Atoi(os.Args[2]))
	client     = must(dlog.Connect(ctx, dlog.Config{Address: os.Args[1], NoProfile: true}))
	input      = dlog.ConsumerConfig{Topics: []string{"input"}}
	plain      = kgo.ProducerBatchCompression(kgo.NoCompression())
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func produce(topic string) {
	producer := must(client.NewProducer(plain))
	for range count {
		check(producer.Send(ctx, &dlog.Record{Topic: topic, Key: key, Value: value}))
	}
	check(producer.Close())
}

func produceBaseline() {
	kafka := must(kgo.NewClient(kgo.SeedBrokers(os.Args[1]), plain))
	defer kafka.Close()
	report := func(_ *kgo.Record, err error) { check(err) }
	for range count {
		kafka.Produce(ctx, &kgo.Record{Topic: "output", Key: key, Value: value}, report)
	}
	check(kafka.Flush(ctx))
}

func consume() {
	consumer := must(client.NewConsumer(ctx, input))
	defer consumer.Close()
	for size := 0; size < count*len(value); {
		for _, record := range must(consumer.Poll(ctx)) {
			size += len(record.Value)
		}
	}
}

func iterate() {
	consumer := must(client.NewConsumer(ctx, input))
	defer consumer.Close()
	size := 0
	for record, err := range consumer.Records(ctx) {
		if size += len(must(record, err).Value); size == count*len(value) {
			break
		}
	}
}

func consumeBaseline() {
	kafka := must(kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.ConsumeTopics("input"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	defer kafka.Close()
	for size := 0; size < count*len(value); {
		fetches := kafka.PollFetches(ctx)
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { size += len(record.Value) })
	}
}

func cpuSeconds(workload func()) float64 {
	var before, after syscall.Rusage
	runtime.GC()
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	workload()
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / 1e9
}

func main() {
	produce("input")
	for range must(strconv.Atoi(os.Args[3])) {
		check(client.Admin().CreateTopic(ctx, "output", dlog.TopicConfig{}))
		fmt.Println("produce", cpuSeconds(func() { produce("output") }), cpuSeconds(produceBaseline))
		check(client.Admin().DeleteTopic(ctx, "output"))
		fmt.Println("consume", cpuSeconds(consume), cpuSeconds(consumeBaseline))
		fmt.Println("iterate", cpuSeconds(iterate), cpuSeconds(consumeBaseline))
	}
}
