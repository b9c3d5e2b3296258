package dlog_test

import (
	"cmp"
	"errors"
	"iter"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"

	"dlog"
	"dlog/dlogtest"
)

// Only a failing test waits this long.
const patience = 4 * time.Minute

func start(t *testing.T, settings map[string]string) *dlogtest.Node {
	node := dlogtest.Start(t, settings)
	node.Config.Timeout = patience
	return node
}

func connect(t *testing.T) *dlog.Client { return start(t, nil).Connect() }

// must panics, because Go cannot pass a *testing.T together with a function's results.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func is(t *testing.T, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("got the error %v, want %v", err, kind)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

func collect[T any](items iter.Seq2[T, error]) (all []T, err error) {
	for item, err := range items {
		if err != nil {
			return all, err
		}
		all = append(all, item)
	}
	return all, nil
}

// puller returns a function that reads the next item.
func puller[T any](t *testing.T, items iter.Seq2[T, error]) func() (T, error) {
	next, stop := iter.Pull2(items)
	t.Cleanup(stop)
	return func() (T, error) {
		item, err, ok := next()
		if !ok {
			return item, errors.New("the iterator has ended")
		}
		return item, err
	}
}

func record(topic, value string) *dlog.Record {
	return &dlog.Record{Topic: topic, Value: []byte(value)}
}

func join(records []*dlog.Record) string {
	var texts []string
	for _, each := range records {
		texts = append(texts, string(each.Value))
	}
	return strings.Join(texts, " ")
}

func values(t *testing.T, client *dlog.Client, topic string) string {
	return join(must(collect(client.Consume(t.Context(), topic, dlog.Beginning()))))
}

func scalar(t *testing.T, client *dlog.Client, query string, arguments ...any) (value any) {
	for _, value = range must(collect(must(client.QuerySQL(t.Context(), query, arguments...)).All()))[0] {
	}
	return value
}

func run(t *testing.T, program string, arguments ...string) {
	t.Helper()
	if program == "dlog" {
		program = cmp.Or(os.Getenv("DLOG_PROGRAM"), program)
	}
	if output, err := exec.Command(program, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("%s failed: %v\n%s", program, err, output)
	}
}
