package dlog

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

const actorKeyBytesMax = 1024

// Actor is a handle to a durable actor, whose records are specified in docs/formats/actors.md. It is safe for
// concurrent use. A client's handles of one actor type share a producer and a consumer of replies until it is closed.
type Actor struct {
	client         *Client
	actorType, key string
}

// Actor returns a handle without contacting a node. The key must be 1 to 1,024 bytes of UTF-8 without NUL.
func (c *Client) Actor(actorType, key string) Actor { return Actor{c, actorType, key} }

// String returns the actor's address, TYPE/KEY.
func (a Actor) String() string { return a.actorType + "/" + a.key }

// Tell returns when the message is in the mailbox, whether or not a host is running. body is encoded as JSON, and nil
// is an empty object. It fails with [ErrNotFound] if no host has created the actor type, and with [ErrOutcomeUnknown]
// if the message was not acknowledged.
func (a Actor) Tell(ctx context.Context, messageType string, body any) (Position, error) {
	ctx, cancel := a.client.bound(ctx, a.client.config.Timeout)
	defer cancel()
	record, err := a.encode(messageType, body)
	if err != nil {
		return Position{}, err
	}
	producer, _, err := a.connect(ctx, false)
	if err != nil {
		return Position{}, err
	}
	return a.send(ctx, producer, record)
}

// Ask sends a message like Tell, and waits for the committed reply. Unless result is nil, it decodes the reply into it
// like json.Unmarshal.
//
// With [ErrRejected], the actor's state is unchanged. [Error.Code] is then "rejected" if the handler rejected the
// message, or the code of its dead letter, such as "failed". If ctx ends after the message was sent, the error is
// [ErrOutcomeUnknown]: the message is not withdrawn, and the actor may still handle it.
func (a Actor) Ask(ctx context.Context, messageType string, body, result any) error {
	ctx, cancel := a.client.bound(ctx, a.client.config.Timeout)
	defer cancel()
	record, err := a.encode(messageType, body)
	if err != nil {
		return err
	}
	// The consumer has its offsets, and knows the request, before the message is sent. It cannot miss a fast reply.
	producer, replies, err := a.connect(ctx, true)
	if err != nil {
		return err
	}
	id, request := rand.Text(), &pendingRequest{early: map[string][]byte{}, reply: make(chan []byte, 1)}
	replies.waiting.Store(id, request)
	defer replies.waiting.Delete(id)
	record.Headers = []Header{{Key: "actor-request", Value: []byte(id)}}
	position, err := a.send(ctx, producer, record)
	if err != nil {
		return err
	}
	request.acknowledge(fmt.Sprintf("%d/%d", position.Partition, position.Offset))
	select {
	case value := <-request.reply:
		return a.decode(messageType, value, result)
	case <-replies.ended.Done():
		err = context.Cause(replies.ended)
	case <-ctx.Done():
		err = ctx.Err()
	}
	return reclassify(translate(err, "wait for the reply", reads), ErrOutcomeUnknown, fmt.Sprintf(
		"%v may still handle %s; check its hosts with `dlog actor describe %s`", a, messageType, a.actorType))
}

func (a Actor) encode(messageType string, body any) (*Record, error) {
	if a.key == "" || len(a.key) > actorKeyBytesMax || !utf8.ValidString(a.key) || strings.Contains(a.key, "\x00") {
		return nil, newError(ErrUsage, "an actor's key must be 1 to %d bytes of UTF-8 without NUL", actorKeyBytesMax)
	}
	if a.actorType == "" || messageType == "" {
		return nil, newError(ErrUsage, "the actor type or the message type is empty")
	}
	if body == nil {
		body = struct{}{}
	}
	value, err := encodeValue(map[string]any{messageType: body})
	return &Record{Topic: a.actorType, Key: []byte(a.key), Value: value}, err
}

func (a Actor) decode(messageType string, value []byte, result any) error {
	var reply struct {
		OK    json.RawMessage
		Error *struct{ Code, Message string }
	}
	if json.Unmarshal(value, &reply) != nil || (reply.OK == nil) == (reply.Error == nil) {
		return newError(ErrOutcomeUnknown, "the reply of %v to %s is malformed: %.100q", a, messageType, value)
	}
	if failure := reply.Error; failure != nil {
		err := newError(ErrRejected, "%v did not accept %s (%s): %s", a, messageType, failure.Code, failure.Message)
		err.Code = failure.Code
		return err
	}
	if result != nil {
		if err := json.Unmarshal(reply.OK, result); err != nil {
			return newError(ErrUsage, "%v has handled %s, but its reply does not fit the result: %v", a, messageType, err)
		}
	}
	return nil
}

func (a Actor) send(ctx context.Context, producer *actorProducer, record *Record) (Position, error) {
	position, err := call(ctx, a.client, "send a message to "+a.String(), writes, func(context.Context) (Position, error) {
		// With the caller's context, its cancellation would also fail the other callers' records in the partition.
		if err := producer.kafka.ProduceSync(a.client.lifetime, record).FirstErr(); err != nil {
			return Position{}, err
		}
		return Position{record.Topic, record.Partition, record.Offset}, nil
	})
	if errors.Is(err, ErrNotFound) {
		producer.discard() // franz-go cannot write to a topic that has been recreated.
	}
	return position, err
}

// A caller holds the connections to one actor type. They are opened on first use, and again after they have ended.
type caller struct {
	lock     chan struct{} // Unlike a mutex, it can be awaited together with a context.
	producer *actorProducer
	replies  *replyConsumer
}

type actorProducer struct {
	kafka   *kgo.Client
	ended   context.Context
	discard context.CancelFunc
}

type replyConsumer struct {
	waiting sync.Map        // It maps request IDs to pending requests.
	ended   context.Context // Its cause is the consumer's error.
}

// A pendingRequest accepts only the reply that names its position in the mailbox, since any sender can copy its ID.
type pendingRequest struct {
	lock     sync.Mutex
	position string            // It is empty until the broker acknowledges the record.
	early    map[string][]byte // It holds the replies until then, by their positions.
	reply    chan []byte
}

func (r *pendingRequest) acknowledge(position string) {
	r.lock.Lock()
	defer r.lock.Unlock()
	if value, found := r.early[position]; found {
		r.reply <- value
	}
	r.position, r.early = position, nil
}

func (r *pendingRequest) offer(record *Record) {
	r.lock.Lock()
	defer r.lock.Unlock()
	for _, header := range record.Headers {
		if header.Key != "actor-position" {
			continue
		}
		if r.position == "" {
			r.early[string(header.Value)] = record.Value
		} else if r.position == string(header.Value) && len(r.reply) == 0 {
			r.reply <- record.Value
		}
	}
}

func (a Actor) connect(ctx context.Context, forReplies bool) (_ *actorProducer, _ *replyConsumer, err error) {
	if err := a.client.check(ctx); err != nil {
		return nil, nil, err
	}
	found, _ := a.client.callers.LoadOrStore(a.actorType, &caller{lock: make(chan struct{}, 1)})
	shared := found.(*caller)
	select {
	case shared.lock <- struct{}{}:
		defer func() { <-shared.lock }()
	case <-ctx.Done():
		return nil, nil, translate(ctx.Err(), "connect to "+a.String(), reads)
	}
	if shared.producer == nil || shared.producer.ended.Err() != nil {
		if shared.producer, err = a.newProducer(ctx); err != nil {
			return nil, nil, err
		}
	}
	if forReplies && (shared.replies == nil || shared.replies.ended.Err() != nil) {
		shared.replies, err = a.newReplyConsumer(ctx)
	}
	return shared.producer, shared.replies, err
}

func (a Actor) newProducer(ctx context.Context) (*actorProducer, error) {
	// The second topic distinguishes a mailbox from other topics. A caller needs no privilege on it.
	for _, topic := range []string{a.actorType, a.actorType + "_shards"} {
		if _, err := a.client.Admin().describe(ctx, topic); errors.Is(err, ErrNotFound) {
			return nil, reclassify(err, ErrNotFound, fmt.Sprintf("%q is not an actor type; start its host first", a.actorType))
		} else if err != nil && (topic == a.actorType || !errors.Is(err, ErrPermissionDenied)) {
			return nil, err
		}
	}
	kafka, err := a.client.newKafka(kgo.ProducerLinger(0), unknownTopicRetries,
		kgo.RecordDeliveryTimeout(a.client.config.Timeout), kgo.AllowIdempotentProduceCancellation())
	if err != nil {
		return nil, err
	}
	ended, discard := context.WithCancel(context.Background())
	context.AfterFunc(ended, func() { a.client.release(kafka) })
	return &actorProducer{kafka, ended, discard}, nil
}

func (a Actor) newReplyConsumer(ctx context.Context) (*replyConsumer, error) {
	consumer, err := a.client.NewConsumer(ctx, ConsumerConfig{Topics: []string{a.actorType + ".replies"}, Start: End()})
	if err != nil {
		return nil, err
	}
	ended, end := context.WithCancelCause(context.Background())
	replies := &replyConsumer{ended: ended}
	go func() {
		defer consumer.Close()
		for record, err := range consumer.Records(a.client.lifetime) {
			if err != nil {
				end(err)
			} else if request, found := replies.waiting.Load(string(record.Key)); found {
				request.(*pendingRequest).offer(record)
			}
		}
	}()
	return replies, nil
}
