// Tests the schema registry with franz-go's client and serde. Each step uses the next node.
//
//	franz BOOTSTRAP URL...
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

var (
	ctx     = context.Background()
	clients []*sr.Client
	turn    int
)

func next() *sr.Client {
	turn++
	return clients[turn%len(clients)]
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func expect(got any, want string) {
	if fmt.Sprint(got) != want {
		log.Panicf("got %v, want %s", got, want)
	}
}

func code[T any](_ T, err error) int {
	var response *sr.ResponseError
	if !errors.As(err, &response) {
		log.Panicf("got %v, want an error response", err)
	}
	return response.ErrorCode
}

func record(fields string) sr.Schema {
	return sr.Schema{Schema: `{"type": "record", "name": "Count", "fields": [` + fields + `]}`}
}

const count = `{"name": "n", "type": "long"}`

func versions() int {
	const subject = "counts-value"
	expect(must(next().SupportedTypes(ctx)), "[AVRO PROTOBUF JSON]")
	first := must(next().CreateSchema(ctx, subject, record(count)))
	expect(must(next().LookupSchema(ctx, subject, record(count))).Version, "1")
	expect(must(next().SchemaTextByID(ctx, first.ID)), first.Schema.Schema)
	expect(must(next().SchemaByGUID(ctx, first.GUID)).Schema.Schema, first.Schema.Schema)

	wider := record(count + `, {"name": "unit", "type": "string"}`)
	checked := must(next().CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, wider))
	expect([]any{checked.Is, len(checked.Messages)}, "[false 1]")
	expect(code(next().CreateSchema(ctx, subject, wider)), "409")
	expect(next().SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatForward}, subject)[0].Err, "<nil>")
	expect(next().Compatibility(ctx, subject)[0].Level, "FORWARD")
	expect(must(next().CreateSchema(ctx, subject, wider)).Version, "2")
	expect(next().ResetCompatibility(ctx, subject)[0].Err, "<nil>")
	expect(len(must(next().Schemas(ctx, subject))), "2")

	expect(code(0, next().DeleteSchema(ctx, subject, 2, sr.HardDelete)), "40407")
	expect(next().DeleteSchema(ctx, subject, 2, sr.SoftDelete), "<nil>")
	expect(must(next().SubjectVersions(sr.WithParams(ctx, sr.ShowDeleted), subject)), "[1 2]")
	expect(next().DeleteSchema(ctx, subject, 2, sr.HardDelete), "<nil>")
	expect(code(next().SchemaByVersion(ctx, subject, 2)), "40402")
	return first.ID
}

func references() {
	const file = "shop/money.proto"
	money := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Money { int64 cents = 1; }`}
	bill := sr.Schema{
		Type:           sr.TypeProtobuf,
		Schema:         `syntax = "proto3"; import "shop/money.proto"; message Bill { Money total = 1; }`,
		References:     []sr.SchemaReference{{Name: file, Subject: file, Version: 1}},
		SchemaMetadata: &sr.SchemaMetadata{Properties: map[string]string{"owner": "billing"}},
	}
	must(next().CreateSchema(ctx, file, money))
	expect(must(next().CreateSchema(ctx, "bills-value", bill)).SchemaMetadata.Properties, "map[owner:billing]")
	expect(must(next().SchemaReferences(ctx, file, 1))[0].Subject, "bills-value")
	expect(code(next().DeleteSubject(ctx, file, sr.SoftDelete)), "42206")
	expect(must(next().DeleteSubject(ctx, "bills-value", sr.SoftDelete)), "[1]")
	expect(must(next().DeleteSubject(ctx, "bills-value", sr.HardDelete)), "[1]")
}

func imports() {
	schema := sr.Schema{Type: sr.TypeJSON, Schema: `{"type": "string"}`}
	expect(next().SetMode(ctx, sr.ModeImport, "old")[0].Err, "<nil>")
	expect(next().Mode(ctx, "old")[0].Mode, "IMPORT")
	imported := must(next().CreateSchemaWithIDAndVersion(ctx, "old", schema, 500, 7))
	expect([]int{imported.ID, imported.Version}, "[500 7]")
	expect(next().ResetMode(ctx, "old")[0].Err, "<nil>")
	expect(must(next().Subjects(ctx)), "[counts-value old shop/money.proto]")
	expect(len(must(next().AllSchemas(ctx))), "3")
}

// An Avro record with one long is a zigzag varint.
func records(bootstrap string, id int) {
	var serde sr.Serde
	serde.Register(id, int64(0),
		sr.EncodeFn(func(value any) ([]byte, error) { return binary.AppendVarint(nil, value.(int64)), nil }),
		sr.DecodeFn(func(bytes []byte, value any) error {
			*value.(*int64), _ = binary.Varint(bytes)
			return nil
		}))
	kafka := must(kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.AllowAutoTopicCreation(), kgo.ConsumeTopics("counts")))
	defer kafka.Close()
	must(kafka.ProduceSync(ctx, &kgo.Record{Topic: "counts", Value: serde.MustEncode(int64(-300))}).First())
	var value int64
	expect(serde.Decode(kafka.PollFetches(ctx).Records()[0].Value, &value), "<nil>")
	expect(value, "-300")
}

func main() {
	for _, url := range os.Args[2:] {
		clients = append(clients, must(sr.NewClient(sr.URLs(url))))
	}
	id := versions()
	references()
	imports()
	records(os.Args[1], id)
}
