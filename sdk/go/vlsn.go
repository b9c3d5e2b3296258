package dlog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const vlsnHeader = "dlog-vlsn"

// VLSNWriter gives its records virtual log sequence numbers, from which a [VLSNReader] restores their order across
// partitions. It is not safe for concurrent use.
type VLSNWriter struct {
	// Next is the number of the next record. Set it only to continue the numbers of an earlier writer exactly.
	Next        int64
	producer    *Producer
	topic, name string
	partitions  int
}

// NewVLSNWriter returns a writer for an existing topic. name must be new to the topic, because readers drop a number
// that they have seen.
func (c *Client) NewVLSNWriter(ctx context.Context, topic, name string) (*VLSNWriter, error) {
	partitions, err := c.Admin().Partitions(ctx, topic)
	if err != nil {
		return nil, err
	}
	producer, err := c.NewProducer(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	return &VLSNWriter{producer: producer, topic: topic, name: name, partitions: len(partitions)}, nil
}

// Send queues a record, and returns its number. A key selects the partition as usual; without one it is the number
// modulo the partition count. It has the errors of [Producer.Send].
func (w *VLSNWriter) Send(ctx context.Context, key, value []byte, headers ...Header) (int64, error) {
	record := &Record{Topic: w.topic, Key: key, Value: value, Partition: int32(w.Next % int64(w.partitions))}
	if key != nil {
		record.Partition = PartitionFor(key, w.partitions)
	}
	vlsn := Header{Key: vlsnHeader, Value: fmt.Appendf(nil, "%d:%s", w.Next, w.name)}
	record.Headers = append(slices.Clip(headers), vlsn)
	if err := w.producer.Send(ctx, record); err != nil {
		return 0, err
	}
	w.Next++
	return w.Next - 1, nil
}

// Flush is [Producer.Flush].
func (w *VLSNWriter) Flush(ctx context.Context) error { return w.producer.Flush(ctx) }

// Close is [Producer.Close].
func (w *VLSNWriter) Close() error { return w.producer.Close() }

// VLSNReader restores each writer's order from the records of all partitions of one topic. The zero value is ready. It
// is not safe for concurrent use.
type VLSNReader struct {
	// PendingMax limits the records that are held back, and the writers. The default is 100,000.
	PendingMax int
	pending    int
	writers    map[string]*vlsnStream
}

type vlsnStream struct {
	next int64
	held map[int64]*Record
}

// Resume sets a writer's next number, for a reader that does not start at the beginning. Call it before Add.
func (r *VLSNReader) Resume(writer string, number int64) {
	if r.writers == nil {
		r.writers = map[string]*vlsnStream{}
	}
	r.writers[writer] = &vlsnStream{number, map[int64]*Record{}}
}

// Add returns the records that are now in order. One without a VLSN is returned at once, and a duplicate is dropped.
// It fails with [ErrRejected] for a malformed header, and with the Code 54000 at PendingMax.
func (r *VLSNReader) Add(record *Record) (ready []*Record, err error) {
	var header *Header
	for index := range record.Headers {
		if record.Headers[index].Key == vlsnHeader {
			header = &record.Headers[index]
		}
	}
	if header == nil {
		return []*Record{record}, nil
	}
	digits, name, found := strings.Cut(string(header.Value), ":")
	unsigned, err := strconv.ParseUint(digits, 10, 63)
	if !found || err != nil {
		return nil, codedError(ErrRejected, "22023", "the header %s is not NUMBER:WRITER", vlsnHeader)
	}
	number, limit := int64(unsigned), cmp.Or(r.PendingMax, 100_000)
	if r.writers[name] == nil {
		if len(r.writers) >= limit {
			return nil, codedError(ErrRejected, "54000", "there are too many VLSN writers")
		}
		r.Resume(name, 0)
	}
	stream := r.writers[name]
	if number < stream.next || stream.held[number] != nil {
		return nil, nil
	}
	if number > stream.next && r.pending >= limit {
		return nil, codedError(ErrRejected, "54000", "too many records wait, such as for VLSN %d:%s", stream.next, name)
	}
	for stream.held[number] = record; stream.held[stream.next] != nil; stream.next++ {
		ready = append(ready, stream.held[stream.next])
		delete(stream.held, stream.next)
	}
	r.pending += 1 - len(ready)
	return ready, nil
}

// SkipGaps gives up on the missing records, and returns those that were held back.
func (r *VLSNReader) SkipGaps() (ready []*Record) {
	for _, stream := range r.writers {
		for _, number := range slices.Sorted(maps.Keys(stream.held)) {
			ready, stream.next = append(ready, stream.held[number]), number+1
		}
		clear(stream.held)
	}
	r.pending = 0
	return ready
}

// Pending returns the number of records that are held back. Commit offsets only while it is 0.
func (r *VLSNReader) Pending() int { return r.pending }
