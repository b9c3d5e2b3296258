package dlog_test

import (
	"slices"
	"testing"
	"time"

	"dlog"
)

func TestCountersIDsAndLocks(t *testing.T) {
	client, ctx := connect(t), t.Context()
	equal(t, must(client.Counter("Tickets").Next(ctx)), 1)
	equal(t, must(client.Counter("Tickets").Take(ctx, 2)), []int64{2, 3})
	is(t, errorOf(client.SnowflakeIDs(ctx, 0)), dlog.ErrRejected)
	ids := append(must(client.SnowflakeIDs(ctx, 5000)), must(client.SnowflakeIDs(ctx, 1))...)
	equal(t, len(slices.Compact(ids)) == 5001 && slices.IsSorted(ids) && ids[4999]>>12&1023 == ids[0]>>12&1023, true)
	times := must(client.Timestamps(ctx, 2, 0))
	equal(t, must(client.Timestamps(ctx, 1, times[1]))[0] > times[1], true)

	leases := client.Leases("dlog_leases")
	is(t, errorOf(leases.Describe(ctx, "job")), dlog.ErrNotFound)
	expiring := must(leases.Acquire(ctx, "job", dlog.LeaseConfig{TTL: 100 * time.Millisecond}))
	lock := must(leases.Lock(ctx, "job", dlog.LeaseConfig{TTL: patience, Value: "host"}))
	equal(t, lock.Held() && lock.Token > expiring.Token, true)
	equal(t, must(leases.Describe(ctx, "job")), lock.Lease)
	is(t, leases.Renew(ctx, expiring), dlog.ErrFenced)
	is(t, errorOf(leases.Acquire(ctx, "job", dlog.LeaseConfig{})), dlog.ErrConflict)
	is(t, lock.Release(ctx), nil)
	equal(t, lock.Held(), false)
	is(t, errorOf(leases.Describe(ctx, "job")), dlog.ErrNotFound)
}

func TestVLSNsRestoreTheOrder(t *testing.T) {
	client, ctx := connect(t), t.Context()
	is(t, client.Admin().CreateTopic(ctx, "spread", dlog.TopicConfig{Partitions: 3}), nil)
	writer := must(client.NewVLSNWriter(ctx, "spread", "w"))
	for _, value := range []string{"a", "b", "c", "d", "e", "g"} {
		if value == "g" {
			writer.Next++
		}
		must(writer.Send(ctx, nil, []byte(value)))
	}
	is(t, writer.Close(), nil)
	records := must(collect(client.Consume(ctx, "spread", dlog.Beginning())))
	slices.SortStableFunc(records, func(x, y *dlog.Record) int { return int(y.Partition - x.Partition) })
	equal(t, join(records), "c b e a d g")
	var reader dlog.VLSNReader
	var ordered []*dlog.Record
	for _, each := range slices.Concat(records, records) {
		ordered = append(ordered, must(reader.Add(each))...)
	}
	equal(t, join(ordered), "a b c d e")
	equal(t, join(reader.SkipGaps()), "g")
}
