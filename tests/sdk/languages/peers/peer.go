// The Go side of languages_test.py, which describes the commands.
package main

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"os"
	"strconv"
	"strings"
	"time"

	"dlog"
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

func main() {
	ctx := context.Background()
	client := must(dlog.Connect(ctx, dlog.Config{Timeout: 4 * time.Minute}))
	table, producer := must(client.Table(ctx, "shared")), must(client.NewProducer())
	watch, _ := iter.Pull2(table.Watch(ctx, dlog.Key{"python", 1}))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		switch words[0] {
		case "send":
			for number := must(strconv.Atoi(words[1])); number < must(strconv.Atoi(words[2])); number++ {
				check(producer.Send(ctx, &dlog.Record{Topic: "events", Key: []byte("go"), Value: fmt.Append(nil, number)}))
			}
		case "flush":
			check(producer.Flush(ctx))
		case "write":
			key, number := dlog.Key{"go", 1}, must(strconv.Atoi(words[1]))
			must(table.CompareAndSet(ctx, key, must(table.Get(ctx, key)).Version, map[string]int{"n": number}))
			check(client.Facts("facts").Transact(ctx, dlog.SetFact("languages", "go", float64(number)*1e21)))
			receipt := must(client.Notarize(ctx, "notary", dlog.ContentOf([]byte("go"))))
			check(os.WriteFile("go.receipt", []byte(receipt.Text), 0o600))
		case "watch":
			entry, err, _ := watch()
			fmt.Print(must(entry, err).Version)
		case "read":
			var row struct{ N int }
			check(must(table.Get(ctx, dlog.Key{words[1], 1})).Decode(&row))
			keys, receipt := []string{must(client.LogKeys(ctx, "notary", 0))}, must(os.ReadFile(words[1]+".receipt"))
			must(dlog.Verify(string(receipt), keys, dlog.ContentOf([]byte(words[1]))))
			for _, fact := range must(client.Facts("facts").Entity(ctx, "languages")) {
				if fact.Attribute == words[1] && fact.Value == float64(row.N)*1e21 {
					fmt.Print(row.N)
				}
			}
			for record, err := range client.Consume(ctx, "events", dlog.Beginning()) {
				if string(must(record, err).Key) == words[1] {
					fmt.Print(" ", string(record.Value))
				}
			}
		}
		fmt.Println()
	}
	check(client.Close())
}
