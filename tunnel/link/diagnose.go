package link

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"dlog/tunnel/conf"
)

const ipHeaderBytes, icmpEchoRequest = 20, 8

// observe reads wireguard-go's debug log, which is its only report of a rejected handshake response.
func (l *Link) observe(format string, arguments ...any) {
	// Anyone can provoke this message, so only a client records it, and only while it diagnoses that endpoint.
	if format == "Received invalid response message from %s" {
		if p, found := l.diagnosed.Load(arguments[0]); found {
			p.(*peer).hasBadResponse.Store(true)
		}
	}
}

// symptoms are the observations about a peer that does not respond.
type symptoms struct {
	endpoint                                          netip.AddrPort
	lacksKey, hasHandshake, hasBadResponse, isRefused bool
}

func (s symptoms) explain(self conf.Interface) error {
	switch {
	case s.hasHandshake && s.lacksKey:
		return fmt.Errorf("the handshake with %v succeeded, but the key exchange did not: check that Address is the "+
			"one in `dlog tunnel list`", s.endpoint)
	case s.hasHandshake:
		return fmt.Errorf("the handshake with %v succeeded, but no packet returns: check that Address and AllowedIPs "+
			"are those in `dlog tunnel list`; this end has %v", s.endpoint, self.Address.Addr())
	case s.hasBadResponse:
		return fmt.Errorf("%v knows this peer, but has another pre-shared key: check PresharedKey and KeyExchange, and "+
			"that no other machine uses this configuration", s.endpoint)
	case s.isRefused:
		return fmt.Errorf("nothing listens on UDP %v: check Endpoint, and that the gateway is running", s.endpoint)
	}
	return fmt.Errorf("no handshake with UDP %v. WireGuard does not respond to a wrong key, so check that "+
		"`dlog tunnel list` has this peer's public key %v; that this file matches `dlog tunnel show`, because a "+
		"gateway's key or options may have changed; and that no firewall drops UDP",
		s.endpoint, self.PrivateKey.Public())
}

// Check waits until packets of the full MTU reach the peer and return. Its error says what to check. The stack must be
// the link's packet device. It takes up to about three times the timeout.
func (l *Link) Check(ctx context.Context, stack *Stack, address netip.Addr, timeout time.Duration) error {
	l.mutex.Lock()
	p := l.peers[address]
	l.mutex.Unlock()
	for _, endpoint := range append(p.dataEndpoints(), p.controlEndpoint().String()) {
		l.diagnosed.Store(endpoint, p)
	}
	socket, err := stack.pinger(address)
	if err != nil {
		return err
	}
	defer socket.Close()
	// A ping before the first key exchange would be dropped, and its retry would delay the start.
	for end := time.Now().Add(retryInterval); l.Session(address) == nil && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	if echo(ctx, socket, timeout, 64) == 0 {
		return l.examine(p).explain(l.self)
	}
	if echo(ctx, socket, timeout, l.self.MTU) != 0 {
		return nil
	}
	sizes := []int{conf.MTUMin}
	for size := 640; size < min(l.self.MTU, 1500); size += 64 {
		sizes = append(sizes, size)
	}
	return fmt.Errorf("small packets reach %v, but those of %d bytes do not: set MTU = %d in [Interface]",
		p.endpoint, l.self.MTU, max(conf.MTUMin, echo(ctx, socket, min(timeout, 2*time.Second), sizes...)))
}

// echo repeats pings of these ascending packet sizes until the last one returns. It returns the largest that did, or 0.
func echo(ctx context.Context, socket net.Conn, timeout time.Duration, sizes ...int) (largest int) {
	wanted, reply := sizes[len(sizes)-1], make([]byte, conf.MTUMax)
	for end := time.Now().Add(timeout); largest < wanted && time.Now().Before(end) && ctx.Err() == nil; {
		for _, size := range sizes {
			request := make([]byte, size-ipHeaderBytes)
			request[0] = icmpEchoRequest
			socket.Write(request) // A failure is handled like a lost packet.
		}
		socket.SetReadDeadline(time.Now().Add(retryInterval))
		for largest < wanted {
			count, err := socket.Read(reply)
			if err != nil {
				break
			}
			if size := count + ipHeaderBytes; size >= sizes[0] { // A smaller one belongs to an earlier call.
				largest = max(largest, size)
			}
		}
	}
	return largest
}

// ReportHandshake logs the first handshake with a peer, and warns once if it is overdue.
func (l *Link) ReportHandshake(ctx context.Context, remote conf.Peer) {
	warning := time.AfterFunc(conf.KeepaliveSeconds*time.Second, func() {
		log.Printf("warning: no handshake with %v yet; check that it runs with a matching configuration, and that no "+
			"firewall drops UDP to %s", remote.Address(), remote.Endpoint)
	})
	defer warning.Stop()
	for ; ctx.Err() == nil; pause(ctx, time.Second) {
		if hasHandshake(l.data, remote.PublicKey) {
			log.Printf("the first handshake with %v has succeeded", remote.Address())
			return
		}
	}
}

func (l *Link) examine(p *peer) symptoms {
	s, examined := symptoms{endpoint: p.endpoint, lacksKey: l.Session(p.Address()) == nil}, l.data
	if s.lacksKey && p.Exchange.IsMLKEM() {
		s.endpoint, examined = p.controlEndpoint(), l.control
	}
	s.hasBadResponse, s.hasHandshake = p.hasBadResponse.Load(), hasHandshake(examined, p.PublicKey)
	s.isRefused = !s.hasHandshake && isRefused(s.endpoint)
	return s
}

func hasHandshake(examined wireGuard, key conf.Key) bool {
	state, _ := examined.IpcGet()
	_, own, _ := strings.Cut(state, fmt.Sprintf("public_key=%x\n", key[:]))
	_, seconds, found := strings.Cut(own, "last_handshake_time_sec=")
	return found && !strings.HasPrefix(seconds, "0\n")
}

// isRefused uses a connected socket, because WireGuard's own does not see ICMP errors.
func isRefused(endpoint netip.AddrPort) bool {
	socket, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(endpoint))
	if err != nil {
		return false
	}
	defer socket.Close()
	socket.SetDeadline(time.Now().Add(time.Second))
	if _, err = socket.Write([]byte{0}); err == nil {
		_, err = socket.Read(make([]byte, 1))
	}
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
