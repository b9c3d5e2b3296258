package dlog_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dlog"
)

func replyTo(request *dlog.Record, value string) *dlog.Record {
	position := dlog.Header{Key: "actor-position", Value: fmt.Appendf(nil, "%d/%d", request.Partition, request.Offset)}
	return &dlog.Record{
		Topic: "cells.replies", Key: request.Headers[0].Value, Value: []byte(value), Headers: []dlog.Header{position},
	}
}

// The test plays the host, to send replies that a real one would not. tests/features/actors uses real hosts.
func TestAnAskGetsOnlyItsOwnCommittedReply(t *testing.T) {
	client, ctx := connect(t), t.Context()
	ann := client.Actor("cells", "ann")
	is(t, ann.Ask(ctx, "Get", nil, nil), dlog.ErrNotFound)
	equal(t, must(client.Admin().Topics(ctx)), nil)
	for _, topic := range []string{"cells", "cells.replies", "cells_shards"} {
		is(t, ann.Ask(ctx, "Get", nil, nil), dlog.ErrNotFound)
		is(t, client.Admin().CreateTopic(ctx, topic, dlog.TopicConfig{Partitions: 3}), nil)
	}
	for _, key := range []string{"", "\x00", "\xff", strings.Repeat("k", 1025)} {
		is(t, errorOf(client.Actor("cells", key).Tell(ctx, "Get", nil)), dlog.ErrUsage)
	}
	mailbox := puller(t, must(client.NewConsumer(ctx, dlog.ConsumerConfig{Topics: []string{"cells"}})).Records(ctx))
	equal(t, must(ann.Tell(ctx, "Get", nil)).Partition, dlog.PartitionFor([]byte("ann"), 3))
	equal(t, string(must(mailbox()).Value), `{"Get":{}}`)

	reply := func(request *dlog.Record, value string, abort error) {
		is(t, client.Transact(ctx, func(tx *dlog.Tx) error {
			return errors.Join(tx.Send(replyTo(request, value)), tx.Flush(), abort)
		}), abort)
	}
	results := make([]map[string]int, 4)
	var group sync.WaitGroup
	for number := range results {
		group.Go(func() { ann.Ask(ctx, "Echo", number, &results[number]) })
	}
	for range results {
		request := must(mailbox())
		reply(request, `{"ok":{"Echo":-1}}`, errors.New("aborted"))
		copied := *request
		copied.Offset += 100
		reply(&copied, `{"ok":{"Echo":-2}}`, nil)
		reply(request, fmt.Sprintf(`{"ok":%s}`, request.Value), nil)
	}
	group.Wait()
	equal(t, results, []map[string]int{{"Echo": 0}, {"Echo": 1}, {"Echo": 2}, {"Echo": 3}})

	outcome := make(chan error)
	ask := func(ctx context.Context) *dlog.Record {
		go func() { outcome <- ann.Ask(ctx, "Get", nil, new(int)) }()
		return must(mailbox())
	}
	for value, kind := range map[string]error{
		`{"ok":null}`: nil, `{"ok":"text"}`: dlog.ErrUsage, `{}`: dlog.ErrOutcomeUnknown, `[`: dlog.ErrOutcomeUnknown,
	} {
		reply(ask(ctx), value, nil)
		is(t, <-outcome, kind)
	}
	reply(ask(ctx), `{"error":{"code":"failed","message":"division by zero"}}`, nil)
	failure := (<-outcome).(*dlog.Error)
	equal(t, []any{failure.Kind, failure.Code}, []any{dlog.ErrRejected, "failed"})

	impatient, cancel := context.WithCancel(ctx)
	ask(impatient)
	cancel()
	is(t, <-outcome, dlog.ErrOutcomeUnknown)
	ask(ctx)
	client.Close()
	is(t, <-outcome, dlog.ErrOutcomeUnknown)
	is(t, ann.Ask(ctx, "Get", nil, nil), dlog.ErrUsage)
}

func TestAHandleRecoversAfterItsTypeIsRecreated(t *testing.T) {
	if testing.Short() {
		t.Skip("franz-go takes seconds to give up on a deleted topic")
	}
	node := start(t, nil)
	client, ctx := node.Connect(), t.Context()
	ann := client.Actor("cells", "ann")
	for range 2 {
		host := node.Connect()
		topics := []string{"cells", "cells.replies", "cells_shards"}
		for _, topic := range topics {
			is(t, host.Admin().CreateTopic(ctx, topic, dlog.TopicConfig{}), nil)
		}
		requests := must(host.NewConsumer(ctx, dlog.ConsumerConfig{Topics: topics[:1]})).Records(ctx)
		go func() {
			for request, err := range requests {
				if err == nil {
					host.Produce(ctx, replyTo(request, `{"ok":1}`))
				}
			}
		}()
		for deadline := time.Now().Add(patience); ; {
			attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
			err := ann.Ask(attempt, "Get", nil, nil)
			if cancel(); err == nil || time.Now().After(deadline) {
				is(t, err, nil)
				break
			}
			t.Log(err)
		}
		host.Close()
		for _, topic := range topics {
			is(t, client.Admin().DeleteTopic(ctx, topic), nil)
		}
	}
}
