// Package link runs wireguard-go for a changing set of peers, and renews their pre-shared keys.
//
// A peer with a key exchange is configured in the data device only while it has a fresh key. No session without such a
// key can therefore exist, and removing the peer from the device closes its tunnel. ML-KEM runs in a second device on
// another UDP port, which carries nothing else. Decision 0059 gives the reasons.
package link

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"net"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dlog/tunnel/conf"
	"golang.org/x/time/rate"
	"golang.zx2c4.com/wireguard/conn"
	"golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/tun"
)

// resetGrace lets the resets of closed connections leave before the keys are erased.
const resetGrace = 100 * time.Millisecond

// Link is safe for concurrent use.
type Link struct {
	self          conf.Interface
	data, control wireGuard
	hopping       *hoppingBind // It is nil without port hopping.
	stack         *Stack       // It is nil for a TUN device.
	controlStack  *Stack
	warnings      rate.Sometimes
	diagnosed     sync.Map // the *peer for each endpoint that Check has tested

	mutex               sync.Mutex
	peers               map[netip.Addr]*peer
	exchanges, expiries int64
}

// Session is the time in which one key has an address. Its context ends when the tunnel closes or the peer changes.
type Session struct {
	context.Context
	User string
}

type peer struct {
	conf.Peer
	endpoint netip.AddrPort
	life     context.Context // It ends when the peer is removed.
	remove   context.CancelFunc
	session  *Session // It is nil while the peer is not in the data device.
	end      context.CancelFunc
	expiry   *time.Timer
	// exchanging serializes a responder's exchanges.
	exchanging     sync.Mutex
	hasBadResponse atomic.Bool
}

func (p *peer) String() string { return cmp.Or(p.Name, p.Address().String()) }

// Open binds the UDP ports on all interfaces, and owns the packet device. It does not start config.Peers, but prepares
// for their key exchange and port hopping. offersMLKEM prepares for peers that are not yet known.
func Open(config conf.Config, packets tun.Device, offersMLKEM bool) (l *Link, err error) {
	self, hops := config.Interface, config.HopPorts > 1
	for _, each := range config.Peers {
		offersMLKEM, hops = offersMLKEM || each.Exchange.IsMLKEM(), hops || each.HopPorts > 1
	}
	l = &Link{self: self, peers: map[netip.Addr]*peer{}, warnings: rate.Sometimes{Interval: time.Second}}
	l.stack, _ = packets.(*Stack)
	bind := conn.NewDefaultBind()
	if hops {
		l.hopping = newHoppingBind(self.HopPorts)
		bind = l.hopping
	}
	if l.data, err = l.newDevice(packets, bind, self.ListenPort); err != nil || !offersMLKEM {
		return l, err
	}
	port := self.ListenPort
	if port != 0 {
		port = conf.ExchangePort(port, self.HopPorts)
	}
	// The smallest MTU keeps a wrong setting from being reported as a failed key exchange.
	if l.controlStack, err = NewStack(self.Address.Addr(), conf.MTUMin, l.acceptExchange); err == nil {
		l.control, err = l.newDevice(l.controlStack, conn.NewDefaultBind(), port)
	}
	if err != nil {
		l.data.Close()
	}
	return l, err
}

func (l *Link) newDevice(packets tun.Device, bind conn.Bind, port uint16) (wireGuard, error) {
	logger := &device.Logger{Verbosef: l.observe, Errorf: func(format string, arguments ...any) {
		// A gateway cannot start a handshake with a peer that it has not heard from, which is normal.
		if text := fmt.Sprintf(format, arguments...); !strings.HasSuffix(text, "no known endpoint for peer") {
			l.warnings.Do(func() { log.Print("warning: WireGuard: ", text) })
		}
	}}
	if l.stack != nil {
		// wireguard-go watches routes if it recognizes its own type of bind. That needs netlink, which a sandbox may forbid.
		bind = struct{ conn.Bind }{bind}
	}
	created, err := newWireGuard(l.self, packets, bind, logger)
	if err != nil {
		created.Close()
		return nil, fmt.Errorf("invalid obfuscation parameters: %w", err)
	}
	err = created.IpcSet(fmt.Sprintf("private_key=%x\nlisten_port=%d\n", l.self.PrivateKey[:], port))
	if err == nil {
		err = created.Up()
	}
	if err != nil {
		created.Close()
		return nil, fmt.Errorf("cannot listen on UDP port %d: %w", port, err)
	}
	return created, nil
}

// Close ends all sessions, and releases the ports.
func (l *Link) Close() {
	l.SetPeers(nil)
	l.data.Close()
	if l.control != nil {
		l.control.Close()
	}
}

// Failed is closed if the packet device fails, for example because it was deleted.
func (l *Link) Failed() <-chan struct{} { return l.data.Wait() }

// Session returns nil if the tunnel to this address is closed. WireGuard drops packets with another peer's source
// address, so the address identifies the peer.
func (l *Link) Session(address netip.Addr) *Session {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if p := l.peers[address]; p != nil {
		return p.session
	}
	return nil
}

// SetPeers replaces the peers, which must have distinct keys and addresses. Unchanged peers keep their sessions.
func (l *Link) SetPeers(peers []conf.Peer) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	wanted := map[netip.Addr]conf.Peer{}
	for _, each := range peers {
		wanted[each.Address()] = each
	}
	var removed []*peer
	for address, p := range l.peers {
		if !reflect.DeepEqual(wanted[address], p.Peer) {
			p.remove()
			delete(l.peers, address)
			removed = append(removed, p)
		}
	}
	if len(removed) > 0 {
		l.resetConnections(removed)
		time.Sleep(resetGrace)
	}
	for _, p := range removed {
		if l.closeTunnel(p); p.Exchange.IsMLKEM() {
			removePeer(l.control, p.PublicKey)
		}
	}
	for _, each := range peers {
		if l.peers[each.Address()] == nil {
			if err := l.add(&peer{Peer: each}); err != nil {
				return err
			}
		}
	}
	return nil
}

// resetConnections also reaches closed connections with unsent data, which the address's next peer would receive.
func (l *Link) resetConnections(peers []*peer) {
	addresses := map[netip.Addr]bool{}
	for _, p := range peers {
		addresses[p.Address()] = true
	}
	for _, each := range []*Stack{l.stack, l.controlStack} {
		if each != nil {
			each.reset(addresses)
		}
	}
}

func (l *Link) add(p *peer) error {
	if p.Endpoint != "" {
		resolved, err := net.ResolveUDPAddr("udp", p.Endpoint)
		if err != nil {
			return fmt.Errorf("cannot resolve the Endpoint %s: %w", p.Endpoint, err)
		}
		p.endpoint = netip.AddrPortFrom(resolved.AddrPort().Addr().Unmap(), uint16(resolved.Port))
	}
	if p.HopPorts > 1 {
		if err := l.hopping.addRange(p.dataEndpoints()); err != nil {
			return err
		}
	}
	p.life, p.remove = context.WithCancel(context.Background())
	l.peers[p.Address()] = p
	switch p.Exchange {
	case "":
		return l.openTunnel(p, p.PresharedKey)
	case conf.Rosenpass:
		go l.followKeyFile(p)
		return nil
	}
	control := conf.Peer{PublicKey: p.PublicKey, AllowedIPs: p.AllowedIPs[:1]}
	err := l.control.IpcSet(settings(control, p.controlEndpoint(), p.PresharedKey))
	if err == nil && p.Exchange == conf.Initiator {
		go l.initiate(p)
	}
	return err
}

func (p *peer) controlEndpoint() netip.AddrPort {
	return netip.AddrPortFrom(p.endpoint.Addr(), conf.ExchangePort(p.endpoint.Port(), p.HopPorts))
}

// settings returns a request in WireGuard's cross-platform configuration protocol. The pre-shared key comes before the
// addresses, because the device applies each line at once and must not route packets without it.
func settings(p conf.Peer, endpoint netip.AddrPort, key conf.Key) string {
	text := fmt.Sprintf("public_key=%x\npreshared_key=%x\n", p.PublicKey[:], key[:])
	if endpoint.IsValid() {
		text += fmt.Sprintf("endpoint=%v\npersistent_keepalive_interval=%d\n", endpoint, p.Keepalive)
	}
	for _, prefix := range p.AllowedIPs {
		text += fmt.Sprintf("allowed_ip=%v\n", prefix)
	}
	return text
}

func (l *Link) openTunnel(p *peer, key conf.Key) error {
	if p.session != nil { // The endpoint is left alone, because the peer may have roamed.
		return l.data.IpcSet(settings(conf.Peer{PublicKey: p.PublicKey}, netip.AddrPort{}, key))
	}
	p.session = &Session{User: p.User}
	p.session.Context, p.end = context.WithCancel(p.life)
	return l.data.IpcSet(settings(p.Peer, p.endpoint, key))
}

func (l *Link) closeTunnel(p *peer) {
	if p.session != nil {
		p.end()
		p.session = nil
		removePeer(l.data, p.PublicKey)
	}
}
