// Package forward connects peers to a node's listeners, and never lets the node mistake a peer for a local client.
package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"dlog/tunnel/conf"
)

const timeout = 10 * time.Second

// Target is a node's listener, and its port in the tunnel.
type Target struct {
	Protocol conf.Protocol
	Port     uint16
	Address  string // HOST:PORT
	IsTLS    bool
}

func (t Target) String() string { return fmt.Sprintf("the %s listener %s", t.Protocol, t.Address) }

// ParseTarget reads PROTOCOL[:PORT]=[tls://]HOST:PORT.
func ParseTarget(text string) (Target, error) {
	inside, address, _ := strings.Cut(text, "=")
	protocol, port, hasPort := strings.Cut(inside, ":")
	target := Target{Protocol: conf.Protocol(protocol), Port: conf.DefaultPorts[conf.Protocol(protocol)]}
	isValid := target.Port != 0
	if hasPort {
		parsed, err := strconv.ParseUint(port, 10, 16)
		target.Port, isValid = uint16(parsed), isValid && err == nil && parsed != 0
	}
	target.Address, target.IsTLS = strings.CutPrefix(address, "tls://")
	host, port, _ := net.SplitHostPort(target.Address)
	if _, err := strconv.ParseUint(port, 10, 16); !isValid || err != nil || host == "" || strings.Contains(host, "/") {
		return Target{}, errors.New("expected PROTOCOL[:PORT]=[tls://]HOST:PORT, where PROTOCOL is kafka, postgres or http")
	}
	return target, nil
}

// Stream is a connection that can be half closed.
type Stream interface {
	net.Conn
	CloseWrite() error
}

// loopbackSource keeps ACLs for the host 127.0.0.1 from matching a peer, and gives each peer its own delay after failed
// logins and its own connection quota.
func loopbackSource(peer netip.Addr) netip.Addr {
	bytes := peer.As4()
	return netip.AddrFrom4([4]byte{127, 77, bytes[2], bytes[3]})
}

func dial(ctx context.Context, address string, peer netip.Addr) (Stream, error) {
	resolved, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, err
	}
	var dialer net.Dialer
	if ip := resolved.IP; ip.IsUnspecified() || ip.IsLoopback() && ip.To4() == nil {
		return nil, fmt.Errorf("%w: through %v, peers would match the ACLs of local clients; use 127.0.0.1", ErrUnsafe, ip)
	} else if ip.IsLoopback() {
		dialer.LocalAddr = &net.TCPAddr{IP: loopbackSource(peer).AsSlice()}
	}
	connection, err := dialer.DialContext(ctx, "tcp", resolved.String())
	if err != nil {
		return nil, err
	}
	return connection.(Stream), nil
}

// Open returns a connection for the peer with this address in the tunnel. It fails with ErrUnsafe if the listener does
// not demand authentication.
//
// It connects first and probes afterwards. If the node restarts with other settings in between, the first connection
// has died with it, so a connection that works always leads to a process that passed the probe.
func (t Target) Open(ctx context.Context, peer netip.Addr) (Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	stream, err := dial(ctx, t.Address, peer)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %v: %w", t, err)
	}
	second, err := dial(ctx, stream.RemoteAddr().String(), peer)
	if err == nil {
		second.SetDeadline(time.Now().Add(timeout))
		err = t.probe(second)
		second.Close()
	}
	if err != nil {
		stream.Close()
		return nil, fmt.Errorf("%v: %w", t, err)
	}
	return stream, nil
}

// A Copier copies one direction of a connection until its reader ends.
type Copier func(to io.Writer, from io.Reader) error

// Copy is the Copier that changes nothing.
func Copy(to io.Writer, from io.Reader) error {
	_, err := io.Copy(to, from)
	return err
}

// Splice copies in both directions, passes on half closes, and closes both streams. It ends early on the first error,
// which it returns, or with the context.
func Splice(ctx context.Context, client, server Stream, requests, responses Copier) error {
	abort := func() {
		for _, stream := range []Stream{client, server} {
			if resettable, ok := stream.(interface{ Abort() }); ok {
				resettable.Abort()
			}
			stream.Close()
		}
	}
	defer context.AfterFunc(ctx, abort)()
	results := make(chan error, 2)
	run := func(copier Copier, to, from Stream) {
		err := copier(to, from)
		if err == nil || err == io.EOF {
			to.CloseWrite()
			err = nil
		}
		results <- err
	}
	go run(requests, server, client)
	go run(responses, client, server)
	defer server.Close()
	defer client.Close()
	for range 2 {
		// A plain close still delivers what the server sent before it failed, such as an error response.
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}
