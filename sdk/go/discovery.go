package dlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A refresh delays the report of a failure, which must stay prompt while the whole cluster is down.
const refreshTimeout = 2 * time.Second

// A listener is named after its field in Config.
type listener string

const postgresListener, httpListener listener = "Postgres", "HTTP"

func (c *Client) givenAddresses(kind listener) []address {
	if kind == postgresListener {
		return c.config.postgres
	}
	return c.config.http
}

// discover gets the listeners of all nodes through a Kafka listener (decision 0049).
func (c *Client) discover(ctx context.Context) (map[string]string, error) {
	found, err := c.Admin().Settings(ctx, "dlog:listeners")
	if errors.Is(err, ErrRejected) || errors.Is(err, ErrNotFound) || errors.Is(err, ErrPermissionDenied) {
		return nil, newError(ErrUsage, "%s is not a DLog node, and does not report its listeners; "+
			"set Config.Postgres and Config.HTTP", c.config.Address)
	}
	if err == nil {
		c.discovered.Store(&found)
	}
	return found, err
}

// addresses returns the given addresses of a listener, or else the discovered ones.
func (c *Client) addresses(ctx context.Context, kind listener) (_ []address, err error) {
	if given := c.givenAddresses(kind); given != nil {
		return given, nil
	}
	service := "postgres"
	if kind == httpListener { // Only the client decides whether to use TLS.
		if service = "http"; c.config.TLS != nil {
			service = "https"
		}
	}
	var found map[string]string
	if known := c.discovered.Load(); known != nil && (*known)[service] != "" {
		found = *known
	} else if found, err = c.discover(ctx); err != nil {
		return nil, err
	}
	if found[service] == "" {
		return nil, newError(ErrUsage, "cannot discover a listener: %s; change that, or set Config.%s",
			found[service+".error"], kind)
	}
	return parseAddresses(found[service], false)
}

// checkCluster rejects another server, to which a node's port may lead behind a tunnel or an unknown port mapping.
func (c *Client) checkCluster(kind listener, at fmt.Stringer, clusterID string) error {
	if c.givenAddresses(kind) != nil || clusterID == c.clusterID {
		return nil
	}
	return newError(ErrUnavailable, "the discovered listener %v does not belong to the cluster %s; set --%s-advertise "+
		"on the node, or connect again if the cluster was replaced", at, c.clusterID, strings.ToLower(string(kind)))
}

// using repeats a failed attempt once if the cluster now has other addresses.
func using[T any](ctx context.Context, c *Client, kind listener, attempt func([]address) (T, error)) (T, error) {
	known, err := c.addresses(ctx, kind)
	if err != nil {
		return *new(T), err
	}
	value, failure := attempt(known)
	// A new node may have the only replica.
	if c.givenAddresses(kind) != nil || !errors.Is(failure, ErrUnavailable) && !errors.Is(failure, ErrNotFound) {
		return value, failure
	}
	ctx, cancel := context.WithTimeout(ctx, min(c.config.Timeout, refreshTimeout))
	defer cancel()
	if _, err := c.discover(ctx); err == nil {
		current, _ := c.addresses(ctx, kind)
		if slices.ContainsFunc(current, func(each address) bool { return !slices.Contains(known, each) }) {
			return attempt(current)
		}
	}
	return value, failure
}

// timeoutPerAddress leaves time for the next addresses, but also for a handshake in a large cluster.
func (r *resolved) timeoutPerAddress(count int) time.Duration {
	return r.Timeout / time.Duration(min(count, 4))
}
