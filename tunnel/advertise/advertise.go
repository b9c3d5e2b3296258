// Package advertise replaces the broker addresses in Kafka responses, so that a client that connects to a local port
// reaches the other brokers through local ports too. It opens no connection.
package advertise

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	responseBytesMax = 1 << 30
	// A Produce request with acks=0 has no response, so the oldest entries must be dropped.
	pendingMax = 1 << 14
	// The size, API key, API version and correlation id.
	requestPrefixBytes = 12
	// After DLog's StartSql request and its response, a connection carries PostgreSQL's protocol.
	startSQL kmsg.Key = 120
)

// firstVersions has each API that can return broker addresses, with the first version that does (KIP-951).
var firstVersions = map[kmsg.Key]int16{kmsg.Metadata: 0, kmsg.FindCoordinator: 0, kmsg.DescribeCluster: 0,
	kmsg.Produce: 10, kmsg.Fetch: 16, kmsg.ShareFetch: 0, kmsg.ShareAcknowledge: 0, kmsg.DescribeConfigs: 0}

type request struct {
	key         kmsg.Key
	version     int16
	correlation uint32
}

// Rewriter handles one connection. Requests and Responses run concurrently, each until its reader fails or ends.
type Rewriter struct {
	// Map returns the local address for an advertised one.
	Map     func(host string, port int32) (string, int32)
	mutex   sync.Mutex
	pending []request
	isSQL   bool // Only Responses uses it.
}

// Requests copies requests unchanged, and records those whose responses may have addresses.
func (r *Rewriter) Requests(to io.Writer, from io.Reader) error {
	prefix, buffer := make([]byte, requestPrefixBytes), make([]byte, 32<<10)
	for {
		if _, err := io.ReadFull(from, prefix[:4]); err != nil {
			return err
		}
		// After SaslHandshake v0, a frame is a bare SASL token, which can be shorter than a header.
		size := int64(binary.BigEndian.Uint32(prefix))
		head := prefix[:min(4+size, requestPrefixBytes)]
		if _, err := io.ReadFull(from, head[4:]); err != nil {
			return err
		}
		var sent request
		if len(head) == requestPrefixBytes {
			sent = request{kmsg.Key(binary.BigEndian.Uint16(head[4:])), int16(binary.BigEndian.Uint16(head[6:])),
				binary.BigEndian.Uint32(head[8:])}
			r.expect(sent)
		}
		if _, err := to.Write(head); err != nil {
			return err
		}
		if sent.key == startSQL {
			_, err := io.Copy(to, from)
			return err
		}
		if _, err := io.CopyBuffer(to, io.LimitReader(from, 4+size-int64(len(head))), buffer); err != nil {
			return err
		}
	}
}

func (r *Rewriter) expect(sent request) {
	if first, found := firstVersions[sent.key]; found && sent.version >= first || sent.key == startSQL {
		r.mutex.Lock()
		defer r.mutex.Unlock()
		r.pending = append(r.pending[max(0, len(r.pending)+1-pendingMax):], sent)
	}
}

// take also drops earlier requests: responses come in order, so those have none.
func (r *Rewriter) take(correlation uint32) (request, bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	index := slices.IndexFunc(r.pending, func(each request) bool { return each.correlation == correlation })
	if index < 0 {
		return request{}, false
	}
	found := r.pending[index]
	r.pending = r.pending[index+1:]
	return found, true
}

// FormatError means that a response cannot be decoded, so it may contain addresses that were not replaced.
type FormatError struct{ error }

// Responses copies responses, and replaces their addresses.
func (r *Rewriter) Responses(to io.Writer, from io.Reader) error {
	for !r.isSQL {
		// The buffer grows as bytes arrive, because the size field is not trusted.
		var buffer bytes.Buffer
		if _, err := io.CopyN(&buffer, from, 4); err != nil {
			return err
		}
		size := int64(binary.BigEndian.Uint32(buffer.Bytes()))
		if size > responseBytesMax {
			return FormatError{fmt.Errorf("a Kafka response has %d bytes, and the limit is 1 GiB", size)}
		}
		if _, err := io.CopyN(&buffer, from, size); err != nil {
			return err
		}
		frame, err := r.rewrite(buffer.Bytes())
		if err != nil {
			return FormatError{err}
		}
		if _, err := to.Write(frame); err != nil {
			return err
		}
	}
	_, err := io.Copy(to, from)
	return err
}

func (r *Rewriter) rewrite(frame []byte) ([]byte, error) {
	header := 8
	if len(frame) < header {
		return frame, nil
	}
	sent, found := r.take(binary.BigEndian.Uint32(frame[4:]))
	if r.isSQL = sent.key == startSQL; !found || r.isSQL {
		return frame, nil
	}
	response := sent.key.Response()
	if response.SetVersion(sent.version); response.IsFlexible() {
		header++ // The protocol defines no tagged fields for the response header.
	}
	if sent.version > response.MaxVersion() || len(frame) < header || response.IsFlexible() && frame[8] != 0 ||
		response.ReadFrom(frame[header:]) != nil {
		return nil, fmt.Errorf("cannot decode a %s response of version %d; upgrade dlog-tunnel",
			sent.key.Name(), sent.version)
	}
	if !r.replace(response) {
		return frame, nil
	}
	frame = response.AppendTo(slices.Clone(frame[:header]))
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame, nil
}

func (r *Rewriter) replace(response kmsg.Response) (isChanged bool) {
	visit := func(host *string, port *int32) {
		if *host != "" { // A failed FindCoordinator has no address.
			*host, *port = r.Map(*host, *port)
			isChanged = true
		}
	}
	switch typed := response.(type) {
	case *kmsg.MetadataResponse:
		for i := range typed.Brokers {
			visit(&typed.Brokers[i].Host, &typed.Brokers[i].Port)
		}
	case *kmsg.FindCoordinatorResponse:
		visit(&typed.Host, &typed.Port)
		for i := range typed.Coordinators {
			visit(&typed.Coordinators[i].Host, &typed.Coordinators[i].Port)
		}
	case *kmsg.DescribeClusterResponse:
		for i := range typed.Brokers {
			visit(&typed.Brokers[i].Host, &typed.Brokers[i].Port)
		}
	case *kmsg.DescribeConfigsResponse:
		for _, resource := range typed.Resources {
			if resource.ResourceName == "dlog:listeners" {
				visitListeners(resource.Configs, visit)
			}
		}
	case *kmsg.ProduceResponse:
		for i := range typed.Brokers {
			visit(&typed.Brokers[i].Host, &typed.Brokers[i].Port)
		}
	case *kmsg.FetchResponse:
		for i := range typed.Brokers {
			visit(&typed.Brokers[i].Host, &typed.Brokers[i].Port)
		}
	case *kmsg.ShareFetchResponse:
		for i := range typed.NodeEndpoints {
			visit(&typed.NodeEndpoints[i].Host, &typed.NodeEndpoints[i].Port)
		}
	case *kmsg.ShareAcknowledgeResponse:
		for i := range typed.NodeEndpoints {
			visit(&typed.NodeEndpoints[i].Host, &typed.NodeEndpoints[i].Port)
		}
	}
	return isChanged
}

// visitListeners visits the lists of HOST:PORT in a response of listener discovery (decision 0049).
func visitListeners(settings []kmsg.DescribeConfigsResponseResourceConfig, visit func(host *string, port *int32)) {
	for _, setting := range settings {
		if setting.Value == nil || !slices.Contains([]string{"postgres", "http", "https"}, setting.Name) {
			continue
		}
		addresses := strings.Split(*setting.Value, ",")
		for i, address := range addresses {
			if host, text, err := net.SplitHostPort(address); err == nil {
				number, _ := strconv.ParseUint(text, 10, 16)
				port := int32(number)
				visit(&host, &port)
				addresses[i] = net.JoinHostPort(host, fmt.Sprint(port))
			}
		}
		*setting.Value = strings.Join(addresses, ",")
	}
}
