package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// share is a share consumer that treats and prints records as ShareWorker.java does, but prints no confirmations.
func (f franz) share(topic, group string) error {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(f.bootstrap, ",")...), kgo.ConsumeTopics(topic),
		kgo.ShareGroup(group), kgo.ShareMaxRecords(20))
	if err != nil {
		return err
	}
	for {
		consumer.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) {
			value := string(record.Value)
			fmt.Println("seen", value, record.DeliveryCount())
			switch {
			case strings.HasPrefix(value, "reject"):
				record.Ack(kgo.AckReject)
			case strings.HasPrefix(value, "release"):
				record.Ack(kgo.AckRelease)
			default:
				record.Ack(kgo.AckAccept)
			}
		})
	}
}
