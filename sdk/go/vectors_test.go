package dlog_test

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"dlog"
)

func vectors[T any](t *testing.T, name string) (cases []T) {
	is(t, json.Unmarshal(must(os.ReadFile("../vectors/"+name)), &cases), nil)
	equal(t, len(cases) > 0, true)
	return cases
}

func TestKeysGoToTheirPartitions(t *testing.T) {
	ctx, client := t.Context(), connect(t)
	is(t, client.Admin().CreateTopic(ctx, "t", dlog.TopicConfig{Partitions: 13}), nil)
	producer := must(client.NewProducer())
	for _, each := range vectors[struct {
		KeyHex     string `json:"key_hex"`
		Partitions map[int]int32
	}](t, "partitions.json") {
		key := append([]byte{}, must(hex.DecodeString(each.KeyHex))...)
		for count, partition := range each.Partitions {
			equal(t, dlog.PartitionFor(key, count), partition)
		}
		sent := &dlog.Record{Topic: "t", Key: key}
		equal(t, must(client.Produce(ctx, sent)).Partition, each.Partitions[13])
		is(t, producer.Send(ctx, sent), nil)
		is(t, producer.Flush(ctx), nil)
		equal(t, sent.Partition, each.Partitions[13])
	}
}

func TestPrimaryKeysHaveOneEncoding(t *testing.T) {
	for _, each := range vectors[struct {
		Types  []string
		Values []json.RawMessage
		Key    string
	}](t, "keys.json") {
		var key dlog.Key
		for index, kind := range each.Types {
			var part any
			is(t, dlog.Entry{Value: each.Values[index]}.Decode(&part), nil)
			if number, ok := part.(json.Number); ok {
				part = must(number.Int64())
			} else if kind == "UUID" {
				part = [16]byte(must(hex.DecodeString(strings.ReplaceAll(part.(string), "-", ""))))
			}
			key = append(key, part)
		}
		equal(t, must(dlog.EncodeKey(key)), each.Key)
	}
	for _, key := range []any{nil, 1.5, dlog.Key{}, dlog.Key{1, dlog.Key{2}}} {
		is(t, errorOf(dlog.EncodeKey(key)), dlog.ErrUsage)
	}
}

type receiptCase struct {
	Name, Receipt string
	Valid         bool
	Keys          []string
	Content       *string
	Offset        int64
	ValueHex      *string `json:"value_hex"`
}

func TestReceiptsAreAcceptedOrRejected(t *testing.T) {
	for _, each := range vectors[receiptCase](t, "receipts.json") {
		t.Run(each.Name, func(t *testing.T) {
			var content *dlog.Content
			if each.Content != nil {
				content = dlog.ContentOf([]byte(*each.Content))
			}
			receipt, err := dlog.Verify(each.Receipt, each.Keys, content)
			if each.Keys == nil {
				is(t, err, dlog.ErrUsage)
				receipt, err = dlog.VerifyUntrusted(each.Receipt, content)
			}
			if !each.Valid {
				is(t, err, dlog.ErrVerification)
				return
			}
			is(t, err, nil)
			equal(t, []any{receipt.Offset, receipt.Trusted, receipt.Value == nil},
				[]any{each.Offset, each.Keys != nil, each.ValueHex == nil})
			if each.ValueHex != nil {
				equal(t, fmt.Sprintf("%x", receipt.Value), *each.ValueHex)
			}
		})
	}
}

func TestEveryChangedByteAndEveryTruncationIsRejected(t *testing.T) {
	valid := vectors[receiptCase](t, "receipts.json")[2]
	mutate := func(data string, wrap func(string) string) {
		for index := range len(data) {
			changed := data[:index] + string([]byte{data[index] ^ 1<<(index%8)}) + data[index+1:]
			for _, forged := range []string{data[:index], changed} {
				is(t, errorOf(dlog.Verify(wrap(forged), valid.Keys, nil)), dlog.ErrVerification)
			}
		}
	}
	mutate(valid.Receipt, func(text string) string { return text })
	extra := strings.Fields(valid.Receipt)[2]
	mutate(string(must(base64.StdEncoding.DecodeString(extra))), func(inner string) string {
		return strings.Replace(valid.Receipt, extra, base64.StdEncoding.EncodeToString([]byte(inner)), 1)
	})
	for _, keys := range [][]string{{}, {""}, {"not a key"}} {
		is(t, errorOf(dlog.Verify(valid.Receipt, keys, nil)), dlog.ErrUsage)
	}
}
