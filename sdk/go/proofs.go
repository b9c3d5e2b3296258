package dlog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// newHTTPClient returns a client that follows no redirects and uses no proxy.
func newHTTPClient(config *resolved) *http.Client {
	transport := &http.Transport{IdleConnTimeout: 30 * time.Second}
	dialer := &net.Dialer{Timeout: config.Timeout}
	transport.DialTLSContext = (&tls.Dialer{NetDialer: dialer, Config: config.TLS}).DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		connection, err := dialer.DialContext(ctx, network, address)
		if err == nil && config.User != "" && !connection.RemoteAddr().(*net.TCPAddr).IP.IsLoopback() {
			connection.Close()
			return nil, newError(ErrUsage, "HTTP would send the password to %s in clear text; use TLS", address)
		}
		return connection, err
	}
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (c *Client) get(ctx context.Context, from address, path string, timeout time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if from.scheme == "" {
		if from.scheme = "http"; c.config.TLS != nil {
			from.scheme = "https"
		}
	}
	action := fmt.Sprintf("get %s from %v", path, from)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from.scheme+"://"+from.String()+path, nil)
	if err != nil {
		return "", newError(ErrUsage, "cannot %s: %v", action, err)
	}
	if c.config.User != "" {
		request.SetBasicAuth(c.config.User, c.config.Password)
	}
	response, err := c.http.Do(request)
	if err != nil {
		return "", translate(err, action, reads)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK || response.StatusCode == http.StatusNotFound {
		if err := c.checkCluster(httpListener, from, response.Header.Get("DLog-Cluster-Id")); err != nil {
			return "", err
		}
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, receiptBytesMax+1))
	if err != nil || response.StatusCode == http.StatusOK {
		return string(body), translate(err, action, reads)
	}
	kind := map[int]error{401: ErrAuthentication, 403: ErrPermissionDenied, 404: ErrNotFound}[response.StatusCode]
	if response.StatusCode >= 500 {
		kind = ErrUnavailable
	}
	failure := newError(cmp.Or(kind, ErrRejected), "cannot %s: %.500s", action, bytes.TrimSpace(body))
	failure.Code = strconv.Itoa(response.StatusCode)
	return "", failure
}

func (c *Client) getProof(ctx context.Context, topic string, partition int32, resource string) (string, error) {
	if err := c.check(ctx); err != nil {
		return "", err
	}
	path := fmt.Sprintf("/v1/proofs/%s/%d/%s", url.PathEscape(topic), partition, resource)
	return using(ctx, c, httpListener, func(hosts []address) (string, error) { return c.getFromAny(ctx, hosts, path) })
}

// getFromAny tries each node in turn, because a node may be down, lag behind, or hold no replica.
func (c *Client) getFromAny(ctx context.Context, hosts []address, path string) (string, error) {
	ctx, cancel := c.bound(ctx, c.config.Timeout)
	defer cancel()
	var failure error
	for _, each := range hosts {
		body, err := c.get(ctx, each, path, c.config.timeoutPerAddress(len(hosts)))
		if !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrNotFound) {
			return body, err
		}
		if !errors.Is(failure, ErrNotFound) {
			failure = err
		}
	}
	return "", failure
}

// LogKeys returns a partition's key chain as the node reports it. Store it, and pass it to [Verify] as one key.
func (c *Client) LogKeys(ctx context.Context, topic string, partition int32) (string, error) {
	return c.getProof(ctx, topic, partition, "keys")
}

// Prove fetches the receipt of a record, and verifies it with [Config.LogKeys]. content may be nil.
func (c *Client) Prove(ctx context.Context, at Position, content *Content) (*Receipt, error) {
	text, err := c.getProof(ctx, at.Topic, at.Partition, fmt.Sprint("receipt/", at.Offset))
	if err != nil {
		return nil, err
	}
	receipt, err := verify(text, c.config.LogKeys, content)
	if err != nil {
		return nil, err
	}
	_, log, _ := strings.Cut(receipt.Log+"/", "/")
	if receipt.Offset != at.Offset || !strings.HasPrefix(log, fmt.Sprintf("%s/%d/", at.Topic, at.Partition)) {
		return nil, newError(ErrVerification, "requested a receipt for %v, but got %s@%d", at, receipt.Log, receipt.Offset)
	}
	return receipt, nil
}

// WriteWithProof writes a record to a topic with verification=true, and verifies that the receipt proves this record.
// It has the errors of [Client.Produce], [ErrVerification] and [ErrReceiptUnavailable].
func (c *Client) WriteWithProof(ctx context.Context, record *Record) (*Receipt, error) {
	if err := c.requireProvable(ctx, record.Topic); err != nil {
		return nil, err
	}
	position, err := c.Produce(ctx, record)
	if err != nil {
		return nil, err
	}
	var content *Content
	if record.Value != nil {
		content = ContentOf(record.Value)
	}
	receipt, err := c.awaitReceipt(ctx, position, content)
	if err != nil {
		return nil, err
	}
	same := func(x, y []byte) bool { return bytes.Equal(x, y) && (x == nil) == (y == nil) }
	sameHeader := func(x, y Header) bool { return x.Key == y.Key && same(x.Value, y.Value) }
	if receipt.IsControl || !same(receipt.Key, record.Key) || !same(receipt.Value, record.Value) ||
		!slices.EqualFunc(receipt.Headers, record.Headers, sameHeader) {
		return nil, newError(ErrVerification, "%v differs from the record that was written", position)
	}
	return receipt, nil
}

// requireProvable fails before the write if its receipt is known to be unobtainable.
func (c *Client) requireProvable(ctx context.Context, topic string) error {
	if _, err := c.addresses(ctx, httpListener); err != nil {
		return err
	}
	switch settings, err := c.Admin().Settings(ctx, topic); {
	case errors.Is(err, ErrPermissionDenied):
	case err != nil:
		return err
	case settings["verification"] != "true":
		return newError(ErrUsage, "%q has no receipts; create the topic with verification=true", topic)
	case settings["encryption"] == "per-key":
		return newError(ErrUsage, "receipts of %q prove only ciphertext; use Produce and Prove", topic)
	}
	return nil
}

func (c *Client) awaitReceipt(ctx context.Context, position Position, content *Content) (*Receipt, error) {
	ctx, cancel := c.bound(ctx, c.config.Timeout)
	defer cancel()
	for {
		receipt, err := c.Prove(ctx, position, content)
		if err == nil || errors.Is(err, ErrVerification) {
			return receipt, err
		}
		// A follower learns of the commit a moment after the producer does.
		if !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrUnavailable) || !pause(ctx) {
			failure := reclassify(err, ErrReceiptUnavailable, "wrote "+position.String())
			failure.Position = position
			return nil, failure
		}
	}
}

// Notarize proves that content exists now. Only its BLAKE3 hash leaves this process. It creates the topic if necessary;
// the CLI and the other clients use "notary". It has the errors of [Client.WriteWithProof].
func (c *Client) Notarize(ctx context.Context, topic string, content *Content) (*Receipt, error) {
	settings := map[string]string{"verification": "true", "retention.ms": "-1"}
	err := c.Admin().CreateTopic(ctx, topic, TopicConfig{Partitions: 1, Settings: settings})
	// Writing to an existing topic may be allowed although creating one is not.
	if err != nil && !errors.Is(err, ErrAlreadyExists) && !errors.Is(err, ErrPermissionDenied) {
		return nil, err
	}
	return c.WriteWithProof(ctx, &Record{Topic: topic, Value: content.hash[:]})
}
