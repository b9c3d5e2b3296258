package link

import (
	"net/netip"
	"sync/atomic"
	"testing"

	"dlog/tunnel/conf"
	"gvisor.dev/gvisor/pkg/tcpip/header"
)

var gateway = netip.MustParseAddrPort("10.0.0.1:7")

// connected returns two clients of a gateway, with the addresses 10.0.0.2 and 10.0.0.3. The first receives only the
// packets that pass.
func connected(t *testing.T, accept Acceptor, passes func(header.TCP) bool) (hostile, other, server *Stack) {
	var stacks [3]*Stack
	for i := range stacks {
		var err error
		stacks[i], err = NewStack(netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + i)}), conf.DefaultMTU, accept)
		must(t, err)
		t.Cleanup(func() { stacks[i].Close() })
	}
	for _, from := range stacks {
		go func() {
			for buffers, sizes := [][]byte{make([]byte, conf.DefaultMTU)}, []int{0}; ; {
				if _, err := from.Read(buffers, sizes, 0); err != nil {
					return
				}
				packet := header.IPv4(buffers[0][:sizes[0]])
				if to := packet.DestinationAddress().As4()[3] - 1; to != 1 || passes(packet.Payload()) {
					stacks[to].Write([][]byte{packet}, 0)
				}
			}
		}()
	}
	return stacks[1], stacks[2], stacks[0]
}

func TestHalfOpenConnectionsCountTowardsTheirPeersLimit(t *testing.T) {
	var accepted, resets atomic.Int32
	hostile, other, _ := connected(t, func(netip.Addr, uint16) func(*Conn) {
		accepted.Add(1)
		return func(c *Conn) { c.Close() }
	}, func(segment header.TCP) bool {
		if segment.Flags().Contains(header.TCPFlagRst) {
			resets.Add(1)
		}
		return false
	})
	for range 2 * connectionsPerPeerMax {
		go hostile.Dial(t.Context(), gateway)
	}
	eventually(t, "the limit is reached", func() bool {
		return resets.Load() >= connectionsPerPeerMax || accepted.Load() > connectionsPerPeerMax
	})
	if count := accepted.Load(); count > connectionsPerPeerMax {
		t.Fatal("half-open connections of one peer:", count)
	}
	_, err := other.Dial(t.Context(), gateway)
	must(t, err)
}

func TestAClosedConnectionCountsUntilItsDataIsDelivered(t *testing.T) {
	closed := make(chan struct{}, 2*connectionsPerPeerMax)
	hostile, _, _ := connected(t, func(netip.Addr, uint16) func(*Conn) {
		return func(c *Conn) {
			c.Write(make([]byte, 100))
			c.Close()
			closed <- struct{}{}
		}
	}, func(segment header.TCP) bool { return len(segment.Payload()) == 0 })
	var first *Conn
	for range connectionsPerPeerMax {
		stream, err := hostile.Dial(t.Context(), gateway)
		must(t, err)
		if <-closed; first == nil {
			first = stream
		}
	}
	if _, err := hostile.Dial(t.Context(), gateway); err == nil {
		t.Fatal("a peer can make the gateway keep unlimited data")
	}
	first.Abort()
	eventually(t, "the reset connection no longer counts", func() bool {
		_, err := hostile.Dial(t.Context(), gateway)
		return err == nil
	})
}
