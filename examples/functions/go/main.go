// A transform that replaces each digit of a value. Tombstones go to the topic named by DELETIONS.
package main

import (
	"fmt"
	"os"
	"regexp"

	"github.com/redpanda-data/redpanda/src/transform-sdk/go/transform"
)

var digit = regexp.MustCompile("[0-9]")

func main() {
	deletions := os.Getenv("DELETIONS")
	if deletions == "" {
		panic("set DELETIONS to an output topic")
	}
	transform.OnRecordWritten(func(event transform.WriteEvent, writer transform.RecordWriter) error {
		record := event.Record()
		if record.Value == nil {
			fmt.Println("a key was deleted")
			return writer.Write(record, transform.ToTopic(deletions))
		}
		record.Value = digit.ReplaceAll(record.Value, []byte("#"))
		return writer.Write(record)
	})
}
