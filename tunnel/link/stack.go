package link

import (
	"context"
	"errors"
	"log"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"golang.zx2c4.com/wireguard/tun"
	"gvisor.dev/gvisor/pkg/buffer"
	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/adapters/gonet"
	"gvisor.dev/gvisor/pkg/tcpip/header"
	"gvisor.dev/gvisor/pkg/tcpip/link/channel"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/icmp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/waiter"
)

const (
	nic           = 1
	queuedPackets = 4096
	batchPackets  = 32
	// Each connection has one buffer of this size for each direction. That allows 10 MB/s at a round trip of 50 ms.
	bufferBytes = 512 << 10
	// These limits include connections that are half open or still closing, because those hold memory too.
	connectionsPerPeerMax, connectionsMax = 256, 8192
)

// Stack is a TCP/IP stack in this process with one IPv4 address. It does not route. It replaces wireguard-go's
// netstack package, which offers neither TCP keepalives nor resets: a vanished peer would keep its SQL session and its
// locks for ever.
type Stack struct {
	stack    *stack.Stack
	packets  *channel.Endpoint
	events   chan tun.Event
	life     context.Context
	stop     context.CancelFunc
	accept   Acceptor
	warnings rate.Sometimes
	// Rejected counts the connections that were not served. A handler adds its own.
	Rejected, receivedBytes, sentBytes atomic.Int64

	mutex       sync.Mutex
	connections map[netip.Addr]int
	total       int
}

// Conn is a TCP connection in a Stack.
type Conn struct {
	*gonet.TCPConn
	endpoint tcpip.Endpoint
}

// Abort resets the connection, and discards unsent data.
func (c *Conn) Abort() { c.endpoint.Abort() }

// Acceptor returns the handler for a new connection, or nil to refuse it. The handler must close the connection.
type Acceptor func(peer netip.Addr, port uint16) func(*Conn)

// NewStack returns a stack that refuses all connections if accept is nil.
func NewStack(address netip.Addr, mtu int, accept Acceptor) (*Stack, error) {
	s := &Stack{packets: channel.New(queuedPackets, uint32(mtu), ""), events: make(chan tun.Event), accept: accept,
		warnings: rate.Sometimes{Interval: time.Second}, connections: map[netip.Addr]int{}}
	s.life, s.stop = context.WithCancel(context.Background())
	s.stack = stack.New(stack.Options{
		NetworkProtocols:   []stack.NetworkProtocolFactory{ipv4.NewProtocol},
		TransportProtocols: []stack.TransportProtocolFactory{tcp.NewProtocol, icmp.NewProtocol4},
	})
	if accept != nil {
		forwarder := tcp.NewForwarder(s.stack, bufferBytes, 2*connectionsMax, s.serve)
		s.stack.SetTransportProtocolHandler(tcp.ProtocolNumber, forwarder.HandlePacket)
	}
	sack := tcpip.TCPSACKEnabled(true)
	sending := tcpip.TCPSendBufferSizeRangeOption{Min: tcp.MinBufferSize, Default: bufferBytes, Max: bufferBytes}
	receiving := tcpip.TCPReceiveBufferSizeRangeOption(sending)
	own := tcpip.ProtocolAddress{Protocol: ipv4.ProtocolNumber, AddressWithPrefix: full(address, 0).Addr.WithPrefix()}
	err := errors.Join(asError(s.stack.SetTransportProtocolOption(tcp.ProtocolNumber, &sack)),
		asError(s.stack.SetTransportProtocolOption(tcp.ProtocolNumber, &sending)),
		asError(s.stack.SetTransportProtocolOption(tcp.ProtocolNumber, &receiving)),
		asError(s.stack.CreateNIC(nic, s.packets)),
		asError(s.stack.AddProtocolAddress(nic, own, stack.AddressProperties{})))
	s.stack.AddRoute(tcpip.Route{Destination: header.IPv4EmptySubnet, NIC: nic})
	return s, err
}

func asError(err tcpip.Error) error {
	if err == nil {
		return nil
	}
	return errors.New(err.String())
}

func full(address netip.Addr, port uint16) tcpip.FullAddress {
	return tcpip.FullAddress{NIC: nic, Addr: tcpip.AddrFrom4(address.As4()), Port: port}
}

// count adds to a peer's connections, and reports whether they are within the limits.
func (s *Stack) count(peer netip.Addr, change int) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.total += change
	if s.connections[peer] += change; s.connections[peer] == 0 {
		delete(s.connections, peer)
	}
	return s.total <= connectionsMax && s.connections[peer] <= connectionsPerPeerMax
}

func (s *Stack) serve(request *tcp.ForwarderRequest) {
	id := request.ID()
	peer := netip.AddrFrom4(id.RemoteAddress.As4())
	defer s.count(peer, -1)
	var handle func(*Conn)
	if s.count(peer, +1) {
		handle = s.accept(peer, id.LocalPort)
	} else {
		s.warnings.Do(func() {
			log.Printf("warning: rejected a connection from %v: the limits are %d connections a peer, and %d in total",
				peer, connectionsPerPeerMax, connectionsMax)
		})
	}
	if handle == nil {
		s.Rejected.Add(1)
		request.Complete(true)
		return
	}
	var queue waiter.Queue
	endpoint, err := request.CreateEndpoint(&queue)
	if request.Complete(err != nil); err != nil {
		return
	}
	handle(newConn(&queue, endpoint))
	// A closed connection keeps its unsent data for as long as the peer acknowledges window probes.
	for ; s.life.Err() == nil; pause(s.life, retryInterval) {
		switch tcp.EndpointState(endpoint.State()) {
		case tcp.StateTimeWait, tcp.StateClose, tcp.StateError:
			return
		}
	}
}

// reset aborts all connections with these peers, in any state.
func (s *Stack) reset(peers map[netip.Addr]bool) {
	for _, each := range s.stack.RegisteredEndpoints() {
		if endpoint, isTCP := each.(*tcp.Endpoint); isTCP {
			remote := endpoint.Info().(*stack.TransportEndpointInfo).ID.RemoteAddress
			if address, _ := netip.AddrFromSlice(remote.AsSlice()); peers[address] {
				endpoint.Abort()
			}
		}
	}
}

// newConn makes the connection fail about a minute after the other end has vanished.
func newConn(queue *waiter.Queue, endpoint tcpip.Endpoint) *Conn {
	idle, interval := tcpip.KeepaliveIdleOption(30*time.Second), tcpip.KeepaliveIntervalOption(5*time.Second)
	endpoint.SetSockOpt(&idle)
	endpoint.SetSockOpt(&interval)
	endpoint.SocketOptions().SetKeepAlive(true)
	return &Conn{gonet.NewTCPConn(queue, endpoint), endpoint}
}

// Dial opens a TCP connection. The context limits only the handshake.
func (s *Stack) Dial(ctx context.Context, to netip.AddrPort) (*Conn, error) {
	var queue waiter.Queue
	endpoint, err := s.stack.NewEndpoint(tcp.ProtocolNumber, ipv4.ProtocolNumber, &queue)
	if err != nil {
		return nil, asError(err)
	}
	entry, writable := waiter.NewChannelEntry(waiter.WritableEvents)
	queue.EventRegister(&entry)
	defer queue.EventUnregister(&entry)
	err = endpoint.Connect(full(to.Addr(), to.Port()))
	if _, isStarted := err.(*tcpip.ErrConnectStarted); isStarted {
		select {
		case <-writable:
			err = endpoint.LastError()
		case <-ctx.Done():
			err = &tcpip.ErrTimeout{}
		}
	}
	if err != nil {
		endpoint.Close()
		return nil, asError(err)
	}
	return newConn(&queue, endpoint), nil
}

// pinger returns a socket for ICMP echo messages, which start with the ICMP header.
func (s *Stack) pinger(to netip.Addr) (net.Conn, error) {
	var queue waiter.Queue
	endpoint, err := s.stack.NewEndpoint(icmp.ProtocolNumber4, ipv4.ProtocolNumber, &queue)
	if err != nil {
		return nil, asError(err)
	}
	if err := endpoint.Connect(full(to, 0)); err != nil {
		endpoint.Close()
		return nil, asError(err)
	}
	return gonet.NewUDPConn(&queue, endpoint), nil
}

// The remaining methods implement tun.Device.

func (s *Stack) Read(buffers [][]byte, sizes []int, offset int) (count int, err error) {
	packet := s.packets.ReadContext(s.life)
	if packet == nil {
		return 0, os.ErrClosed
	}
	for ; packet != nil; packet = s.packets.Read() {
		sizes[count] = 0
		for _, part := range packet.AsSlices() {
			sizes[count] += copy(buffers[count][offset+sizes[count]:], part)
		}
		packet.DecRef()
		s.sentBytes.Add(int64(sizes[count]))
		if count++; count == len(buffers) {
			break
		}
	}
	return count, nil
}

func (s *Stack) Write(buffers [][]byte, offset int) (int, error) {
	for _, each := range buffers {
		packet := stack.NewPacketBuffer(stack.PacketBufferOptions{Payload: buffer.MakeWithData(each[offset:])})
		s.receivedBytes.Add(int64(len(each) - offset))
		s.packets.InjectInbound(ipv4.ProtocolNumber, packet)
		packet.DecRef()
	}
	return len(buffers), nil
}

func (s *Stack) Close() error {
	s.stop()
	s.stack.Close()
	close(s.events)
	return nil
}

func (s *Stack) File() *os.File           { return nil }
func (s *Stack) MTU() (int, error)        { return int(s.packets.MTU()), nil }
func (s *Stack) Name() (string, error)    { return "netstack", nil }
func (s *Stack) Events() <-chan tun.Event { return s.events }
func (s *Stack) BatchSize() int           { return batchPackets }
