package dlog_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dlog"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestConsumersStartWhereTheyAreTold(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	base := time.Now().Add(-time.Hour)
	for index, value := range []string{"a", "b", "c"} {
		must(client.Produce(ctx, &dlog.Record{Topic: "t", Value: []byte(value),
			Timestamp: base.Add(time.Duration(index) * time.Second)}))
	}
	for want, from := range map[string]dlog.Start{
		"a b c": dlog.Beginning(), "b c": dlog.AtTime(base.Add(time.Second)), "c": dlog.AtOffsets(map[int32]int64{0: 2}),
		"": dlog.AtTime(time.Now()),
	} {
		equal(t, join(must(collect(client.Consume(ctx, "t", from)))), want)
	}
	consumer := must(client.NewConsumer(ctx, dlog.ConsumerConfig{Topics: []string{"t"}, Start: dlog.End()}))
	short, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
	defer cancel()
	is(t, errorOf(consumer.Poll(short)), context.DeadlineExceeded)
	must(client.Produce(ctx, record("t", "d")))
	equal(t, join(must(consumer.Poll(ctx))), "d")
	go consumer.Close()
	is(t, errorOf(consumer.Poll(ctx)), dlog.ErrUsage)

	is(t, errorOf(collect(client.Consume(ctx, "missing", dlog.Beginning()))), dlog.ErrNotFound)
	is(t, errorOf(collect(client.Consume(ctx, "t", dlog.AtOffsets(map[int32]int64{1: 0})))), dlog.ErrNotFound)
	beyond := dlog.ConsumerConfig{Topics: []string{"t"}, Start: dlog.AtOffsets(map[int32]int64{0: 99})}
	is(t, errorOf(must(client.NewConsumer(ctx, beyond)).Poll(ctx)), dlog.ErrNotFound)
}

func TestAGroupResumesAfterItsCommit(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	for _, value := range []string{"a", "b", "c"} {
		must(client.Produce(ctx, record("t", value)))
	}
	config := dlog.ConsumerConfig{Topics: []string{"t"}, Group: "g"}
	consumer := must(client.NewConsumer(ctx, config))
	first := must(puller(t, consumer.Records(ctx))())
	equal(t, string(must(puller(t, consumer.Records(ctx))()).Value), "b")
	is(t, consumer.Commit(ctx, first), nil)
	is(t, consumer.Close(), nil)
	equal(t, must(client.Admin().GroupOffsets(ctx, "g")), []dlog.Position{{Topic: "t", Offset: 1}})
	consumer = must(client.NewConsumer(ctx, config))
	equal(t, string(must(consumer.Poll(ctx))[0].Value), "b")
	equal(t, must(client.Admin().Groups(ctx)), []string{"g"})
	is(t, consumer.Close(), nil)
	is(t, client.Admin().DeleteGroup(ctx, "g"), nil)
	is(t, client.Admin().DeleteGroup(ctx, "g"), dlog.ErrNotFound)
}

func TestFlushReportsFailuresAndCloseFlushes(t *testing.T) {
	ctx, node := t.Context(), start(t, nil)
	client := node.Connect()
	producer := must(client.NewProducer())
	is(t, producer.Send(ctx, record("t", strings.Repeat("x", 8<<20))), nil)
	is(t, producer.Flush(ctx), dlog.ErrRejected)
	is(t, producer.Send(ctx, record("t", "last")), nil)
	is(t, client.Close(), nil)
	is(t, producer.Send(ctx, record("t", "late")), dlog.ErrUsage)
	is(t, errorOf(client.Produce(ctx, record("t", "late"))), dlog.ErrUsage)
	is(t, errorOf(client.Exec(ctx, "SELECT 1")), dlog.ErrUsage)
	equal(t, values(t, node.Connect(), "t"), "last")
}

type onBuffered func()

func (hook onBuffered) OnProduceRecordBuffered(*dlog.Record) { hook() }

func TestASendThatOverlapsWithCloseFails(t *testing.T) {
	var producer *dlog.Producer
	producer = must(connect(t).NewProducer(kgo.WithHooks(onBuffered(func() { producer.Close() }))))
	is(t, producer.Send(t.Context(), record("t", "x")), dlog.ErrOutcomeUnknown)
}

func TestATransactionCommitsOrAbortsAsAWhole(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	producer := must(client.NewTransactionalProducer(ctx, "id"))
	failure := errors.New("the caller's own error")
	is(t, producer.Transact(ctx, func(tx *dlog.Tx) error {
		return errors.Join(tx.Send(record("t", "aborted")), tx.Flush(), failure)
	}), failure)
	is(t, producer.Transact(ctx, func(tx *dlog.Tx) error {
		return errors.Join(tx.Send(record("t", "aborted")), tx.Send(record("t", strings.Repeat("x", 8<<20))))
	}), dlog.ErrRejected)
	is(t, producer.Transact(ctx, func(tx *dlog.Tx) error { return tx.Send(record("t", "a")) }), nil)
	is(t, producer.Transact(ctx, func(tx *dlog.Tx) error {
		is(t, errors.Join(tx.Send(record("t", "fenced")), tx.Flush()), nil)
		return errorOf(client.NewTransactionalProducer(ctx, "id"))
	}), dlog.ErrFenced)
	is(t, producer.Transact(ctx, nil), dlog.ErrUsage)
	is(t, client.Transact(ctx, func(tx *dlog.Tx) error { return tx.Send(record("t", "b")) }), nil)
	next := puller(t, must(client.NewConsumer(ctx, dlog.ConsumerConfig{Topics: []string{"t"}})).Records(ctx))
	equal(t, join([]*dlog.Record{must(next()), must(next())}), "a b")
}

func TestARecordCanBeSentAgain(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	same := record("t", "x")
	for range 2 {
		is(t, client.Transact(ctx, func(tx *dlog.Tx) error { return tx.Send(same) }), nil)
	}
	producer := must(client.NewProducer())
	is(t, errors.Join(producer.Send(ctx, same), producer.Close()), nil)
}

func TestConsumeEndsAfterAnAbortedRecordWhoseMarkerIsNotYetReadable(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Produce(ctx, record("t", "a")))
	open := must(client.NewTransactionalProducer(ctx, "open")).Kafka()
	abort := errors.New("abort")
	is(t, client.Transact(ctx, func(tx *dlog.Tx) error {
		is(t, errors.Join(tx.Send(record("t", "aborted")), tx.Flush(), open.BeginTransaction()), nil)
		is(t, open.ProduceSync(ctx, record("t", "open")).FirstErr(), nil)
		return abort
	}), abort)
	equal(t, values(t, client, "t"), "a")
}

func TestAProcessorGetsItsRecordsAgainAfterAnAbort(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	processor := must(client.NewProcessor(ctx, "id", dlog.ConsumerConfig{Topics: []string{"in"}, Group: "g"}))
	for _, value := range []string{"a", "b"} {
		must(client.Produce(ctx, record("in", value)))
		for _, outcome := range []error{errors.New("abort"), nil} {
			is(t, processor.Process(ctx, func(tx *dlog.Tx, records []*dlog.Record) error {
				equal(t, join(records), value)
				return errors.Join(tx.Send(record("out", value)), tx.Flush(), outcome)
			}), outcome)
		}
	}
	equal(t, must(client.Admin().GroupOffsets(ctx, "g")), []dlog.Position{{Topic: "in", Offset: 2}})
	next := puller(t, must(client.NewConsumer(ctx, dlog.ConsumerConfig{Topics: []string{"out"}})).Records(ctx))
	equal(t, join([]*dlog.Record{must(next()), must(next())}), "a b")
}

func TestProduceFollowsARecreatedOrGrownTopic(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	admin, keyed := client.Admin(), &dlog.Record{Topic: "t", Key: []byte("7")}
	must(client.Produce(ctx, keyed))
	is(t, admin.DeleteTopic(ctx, "t"), nil)
	is(t, admin.DeleteTopic(ctx, "t"), dlog.ErrNotFound)
	is(t, admin.CreateTopic(ctx, "t", dlog.TopicConfig{Partitions: 8}), nil)
	is(t, admin.CreateTopic(ctx, "t", dlog.TopicConfig{}), dlog.ErrAlreadyExists)
	equal(t, must(client.Produce(ctx, keyed)).Partition, 3)
	is(t, admin.AddPartitions(ctx, "t", 13), nil)
	equal(t, must(client.Produce(ctx, keyed)).Partition, 8)
	equal(t, must(admin.Topics(ctx)), []string{"t"})
	is(t, admin.AlterSettings(ctx, "t", map[string]string{"retention.ms": "12345678"}), nil)
	equal(t, must(admin.Settings(ctx, "t"))["retention.ms"], "12345678")
	is(t, admin.AlterSettings(ctx, "t", nil, "retention.ms"), nil)
	equal(t, must(admin.Settings(ctx, "t"))["retention.ms"] == "12345678", false)
	is(t, admin.AlterSettings(ctx, "t", map[string]string{"no.such.setting": "1"}), dlog.ErrRejected)
}

func TestConcurrentCompareAndSetsLoseNoUpdate(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	compacted := dlog.TopicConfig{Partitions: 2, Settings: map[string]string{"cleanup.policy": "compact"}}
	is(t, client.Admin().CreateTopic(ctx, "t", compacted), nil)
	table := must(client.Table(ctx, "t"))
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for done := 0; done < 5; {
				entry := must(table.Get(ctx, "n"))
				count, _ := strconv.Atoi(string(entry.Value))
				if _, err := table.CompareAndSet(ctx, "n", entry.Version, count+1); err == nil {
					done++
				} else if !errors.Is(err, dlog.ErrConflict) {
					t.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	equal(t, string(must(table.Get(ctx, "n")).Value), "20")
	is(t, errorOf(table.Put(ctx, "n", []byte{0xff})), dlog.ErrUsage)
	is(t, errorOf(table.Put(ctx, "\xff", "")), dlog.ErrUsage)
	must(table.Put(ctx, "", ""))
	equal(t, must(table.Get(ctx, "")).Value, []byte{})
}

func TestATableAcceptsAnySpellingOfAKey(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, `CREATE TABLE p (a CHAR(3), b NUMERIC(5,2), n INT, PRIMARY KEY (a, b)) WITH (partitions = 3);
		CREATE TABLE c (id INT PRIMARY KEY, n INT) WITH (partitions = 3, "key.format" = '{"id":0}')`))
	plain, connected := must(client.Table(ctx, "p")), must(client.Table(ctx, "c"))
	watch := puller(t, plain.Watch(ctx, dlog.Key{"x", "5.0"}))
	equal(t, must(watch()).Key, `["x",5.00]`)
	version := must(plain.Put(ctx, dlog.Key{"x ", 5}, `{"n":1}`))
	equal(t, []int64{must(watch()).Version, must(plain.Get(ctx, dlog.Key{"x", 5})).Version}, []int64{version, version})
	version = must(connected.Put(ctx, "07", `{"n":2}`))
	equal(t, scalar(t, client, "SELECT n::BIGINT FROM c WHERE id = 7"), any(int64(2)))
	is(t, connected.CompareAndDelete(ctx, 7, version+1), dlog.ErrConflict)
	is(t, connected.CompareAndDelete(ctx, 7, version), nil)
	is(t, errorOf(puller(t, connected.Watch(ctx, 7))()), dlog.ErrUsage)
}

func TestATableAgreesWithSQL(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, `CREATE TABLE t (a VARCHAR, b INT, n BIGINT NOT NULL, PRIMARY KEY (a, b))
		WITH (partitions = 3); INSERT INTO t VALUES ('x', 1, 9007199254740993)`))
	table, key := must(client.Table(ctx, "t")), dlog.Key{"x", 1}
	watch := puller(t, table.Watch(ctx, key))
	first := must(watch())
	equal(t, string(first.Value), `{"a":"x","b":1,"n":9007199254740993}`)
	version := must(table.CompareAndSet(ctx, key, first.Version, map[string]int{"n": 2}))
	must(table.CompareAndSet(ctx, dlog.Key{"y", 1}, dlog.Absent, `{"n":3}`))
	is(t, table.CompareAndDelete(ctx, key, first.Version), dlog.ErrConflict)
	equal(t, scalar(t, client, "SELECT sum(n)::BIGINT FROM t"), any(int64(5)))
	equal(t, len(must(collect(table.Scan(ctx, `["y"`)))), 1)
	is(t, table.CompareAndDelete(ctx, key, version), nil)
	equal(t, []int64{must(watch()).Version, must(watch()).Version}, []int64{version, dlog.Absent})
	entries := must(table.GetMany(ctx, key, dlog.Key{"y", 1}))
	equal(t, []bool{entries[0].Exists(), entries[1].Exists()}, []bool{false, true})
	earlier := table.At(time.Now().Add(-time.Hour))
	equal(t, must(earlier.Get(ctx, dlog.Key{"y", 1})).Exists(), false)
	is(t, earlier.Delete(ctx, key), dlog.ErrUsage)
	for _, value := range []any{nil, "text", map[string]any{"n": nil}} {
		is(t, errorOf(table.Put(ctx, key, value)), dlog.ErrUsage)
	}
}

func TestATableRejectsWritesThatItCannotMakeSafely(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	must(client.Exec(ctx, `CREATE TABLE parent (id INT PRIMARY KEY, n INT CHECK (n > 0));
		CREATE TABLE child (id INT PRIMARY KEY, parent INT REFERENCES parent (id))`))
	is(t, errorOf(must(client.Table(ctx, "child")).Put(ctx, 1, "{}")), dlog.ErrUsage)
	is(t, must(client.Table(ctx, "parent")).Delete(ctx, 1), dlog.ErrUsage)
	is(t, errorOf(client.Table(ctx, "missing")), dlog.ErrNotFound)

	settings := map[string]string{"cleanup.policy": "compact", "schema": "n INT", "schema.validation": "true"}
	is(t, client.Admin().CreateTopic(ctx, "valid", dlog.TopicConfig{Settings: settings}), nil)
	valid := must(client.Table(ctx, "valid"))
	is(t, errorOf(valid.CompareAndSet(ctx, 1, dlog.Absent, `{"n":"text"}`)), dlog.ErrRejected)
	is(t, errorOf(valid.CompareAndSet(ctx, 1, 5, `{"n":1}`)), dlog.ErrConflict)

	config := dlog.TopicConfig{Partitions: 8, Settings: map[string]string{"cleanup.policy": "compact"}}
	is(t, client.Admin().CreateTopic(ctx, "misplaced", config), nil)
	producer := must(client.NewProducer(kgo.RecordPartitioner(kgo.ManualPartitioner())))
	is(t, producer.Send(ctx, &dlog.Record{Topic: "misplaced", Key: []byte("7"), Value: []byte("v")}), nil)
	is(t, producer.Close(), nil)
	is(t, errorOf(must(client.Table(ctx, "misplaced")).Put(ctx, 7, "w")), dlog.ErrUsage)
}

func TestReceiptsProveWhatWasWritten(t *testing.T) {
	ctx, node := t.Context(), start(t, nil)
	client := node.Connect()
	notarized := must(client.Notarize(ctx, "notary", must(dlog.ReadContent(strings.NewReader("We agree.")))))
	keys := []string{must(client.LogKeys(ctx, "notary", 0))}
	equal(t, must(dlog.Verify(notarized.Text, keys, dlog.ContentOf([]byte("We agree.")))).Trusted, true)
	for _, value := range [][]byte{nil, {}, make([]byte, 500_000)} {
		sent := &dlog.Record{Topic: "notary", Value: value, Headers: []dlog.Header{{Key: "h"}}}
		equal(t, must(client.WriteWithProof(ctx, sent)).Value, value)
	}
	must(client.Produce(ctx, record("plain", "x")))
	is(t, errorOf(client.WriteWithProof(ctx, record("plain", "x"))), dlog.ErrUsage)
	is(t, errorOf(client.Prove(ctx, dlog.Position{Topic: "notary", Offset: 99}, nil)), dlog.ErrNotFound)
	node.Config.LogKeys = vectors[receiptCase](t, "receipts.json")[0].Keys
	is(t, errorOf(node.Connect().WriteWithProof(ctx, record("notary", "x"))), dlog.ErrVerification)
}
