package advertise

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"reflect"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func frame(body []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

func requestFrame(key kmsg.Key, version int16, correlation byte) []byte {
	return frame([]byte{0, byte(key), 0, byte(version), 0, 0, 0, correlation, 255, 255})
}

// responseFrame sets every Host and Port that the response's type has, at the top level and in its lists.
func responseFrame(key kmsg.Key, version int16, host string, port int32) []byte {
	response := key.Response()
	response.SetVersion(version)
	set := func(value reflect.Value) {
		if field := value.FieldByName("Host"); field.IsValid() {
			field.SetString(host)
			value.FieldByName("Port").SetInt(int64(port))
		}
	}
	value := reflect.ValueOf(response).Elem()
	set(value)
	for _, name := range []string{"Brokers", "Coordinators", "NodeEndpoints"} {
		if list := value.FieldByName(name); list.IsValid() {
			list.Set(reflect.MakeSlice(list.Type(), 2, 2))
			set(list.Index(0))
			set(list.Index(1))
		}
	}
	header := []byte{0, 0, 0, 7}
	if response.IsFlexible() {
		header = append(header, 0)
	}
	return frame(response.AppendTo(header))
}

func pass(t *testing.T, requests, responses []byte) ([]byte, error) {
	rewriter := Rewriter{Map: func(_ string, port int32) (string, int32) { return "localhost.example", port + 1 }}
	var sent, received bytes.Buffer
	if err := rewriter.Requests(&sent, iotest.OneByteReader(bytes.NewReader(requests))); err != io.EOF ||
		!bytes.Equal(sent.Bytes(), requests) {
		t.Fatal("the requests have changed:", err)
	}
	err := rewriter.Responses(&received, bytes.NewReader(responses))
	return received.Bytes(), err
}

func TestEveryVersionOfEveryResponseWithBrokersIsRewritten(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.Fetch, kmsg.Metadata, kmsg.FindCoordinator, kmsg.DescribeCluster,
		kmsg.ShareFetch, kmsg.ShareAcknowledge} {
		first := map[kmsg.Key]int16{kmsg.Produce: 10, kmsg.Fetch: 16}[key] // KIP-951
		for version := first; version <= key.Response().MaxVersion(); version++ {
			got, err := pass(t, requestFrame(key, version, 7), responseFrame(key, version, "10.77.0.1", 9092))
			if err != io.EOF || !bytes.Equal(got, responseFrame(key, version, "localhost.example", 9093)) {
				t.Error(key.Name(), version, err, got)
			}
		}
	}
}

func TestDiscoveredListenersAreRewrittenButOtherSettingsAreNot(t *testing.T) {
	response := func(discovered string) []byte {
		type settings = []kmsg.DescribeConfigsResponseResourceConfig
		return frame((&kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{
			{ResourceName: "dlog:listeners", Configs: settings{{Name: "http", Value: &discovered}, {Name: "https"}}},
			{ResourceName: "fruit", Configs: settings{{Name: "http", Value: kmsg.StringPtr("a:1")}}},
		}}).AppendTo([]byte{0, 0, 0, 7}))
	}
	got, _ := pass(t, requestFrame(kmsg.DescribeConfigs, 0, 7), response("a:1,b:5"))
	if !bytes.Equal(got, response("localhost.example:2,localhost.example:6")) {
		t.Fatalf("%q", got)
	}
}

func TestBareTokensAndRequestsWithoutAResponseDoNotDisturbIt(t *testing.T) {
	tokens := slices.Concat(frame([]byte("n,,n=ann,r=nonce")), frame(nil), frame([]byte("a")))
	unanswered := bytes.Repeat(requestFrame(kmsg.Produce, 11, 1), pendingMax+5)
	got, _ := pass(t, slices.Concat(tokens, unanswered, requestFrame(kmsg.Metadata, 12, 7)),
		slices.Concat(tokens, responseFrame(kmsg.Metadata, 12, "a", 1)))
	if !bytes.Equal(got, slices.Concat(tokens, responseFrame(kmsg.Metadata, 12, "localhost.example", 2))) {
		t.Fatal(got)
	}
}

func TestAResponseThatCannotBeDecodedIsNotPassedOn(t *testing.T) {
	valid := responseFrame(kmsg.Metadata, 12, "a", 1)
	for version, response := range map[int16][]byte{99: valid, 12: frame(valid[4:20]), 11: frame(valid[4:8]),
		10: {127, 0, 0, 0}} {
		if got, err := pass(t, requestFrame(kmsg.Metadata, version, 7), response); len(got) > 0 ||
			!errors.As(err, new(FormatError)) {
			t.Error(version, err, got)
		}
	}
}
