package link

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"golang.zx2c4.com/wireguard/conn"
)

// hopInterval is the mean time on one port.
const hopInterval = 3 * time.Second

// hoppingBind listens on consecutive UDP ports, and changes the destination port for peers that do. All ports are
// always open, so the ends need no common clock. A response leaves from the port of the peer's latest authenticated
// packet, so it passes NAT.
type hoppingBind struct {
	sockets []conn.Bind
	ranges  sync.Map // The keys are the endpoints of each *portRange, as text.
}

type hopEndpoint struct {
	conn.Endpoint
	socket conn.Bind
}

// portRange has the endpoints of one peer.
type portRange struct {
	endpoints []conn.Endpoint
	mutex     sync.Mutex
	current   int
	until     time.Time
}

func (r *portRange) at(now time.Time) conn.Endpoint {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if now.After(r.until) {
		r.current = (r.current + 1 + rand.N(len(r.endpoints)-1)) % len(r.endpoints)
		r.until = now.Add(hopInterval/2 + rand.N(hopInterval))
	}
	return r.endpoints[r.current]
}

func newHoppingBind(ports int) *hoppingBind {
	b := &hoppingBind{}
	for range max(1, ports) {
		b.sockets = append(b.sockets, conn.NewDefaultBind())
	}
	return b
}

// dataEndpoints returns a peer's endpoints for data, of which there is one without port hopping.
func (p *peer) dataEndpoints() (all []string) {
	for i := range uint16(max(1, p.HopPorts)) {
		all = append(all, netip.AddrPortFrom(p.endpoint.Addr(), p.endpoint.Port()+i).String())
	}
	return all
}

// addRange needs at least two endpoints.
func (b *hoppingBind) addRange(endpoints []string) error {
	added := &portRange{}
	for _, text := range endpoints {
		endpoint, err := b.sockets[0].ParseEndpoint(text)
		if err != nil {
			return err
		}
		added.endpoints = append(added.endpoints, endpoint)
	}
	for _, endpoint := range added.endpoints {
		b.ranges.Store(endpoint.DstToString(), added)
	}
	return nil
}

// The remaining methods implement conn.Bind.

func (b *hoppingBind) Open(first uint16) (all []conn.ReceiveFunc, _ uint16, _ error) {
	for i, socket := range b.sockets {
		receivers, actual, err := socket.Open(first + uint16(i))
		if err != nil {
			return nil, 0, errors.Join(err, b.Close())
		}
		first = actual - uint16(i)
		for _, receive := range receivers {
			all = append(all, func(packets [][]byte, sizes []int, senders []conn.Endpoint) (int, error) {
				count, err := receive(packets, sizes, senders)
				for j := range count {
					if sizes[j] > 0 { // Otherwise the entry is left from an earlier call.
						senders[j] = hopEndpoint{senders[j], socket}
					}
				}
				return count, err
			})
		}
	}
	return all, first, nil
}

func (b *hoppingBind) Send(packets [][]byte, to conn.Endpoint) error {
	target := to.(hopEndpoint)
	if found, hops := b.ranges.Load(to.DstToString()); hops {
		target.Endpoint = found.(*portRange).at(time.Now())
	}
	return target.socket.Send(packets, target.Endpoint)
}

func (b *hoppingBind) ParseEndpoint(text string) (conn.Endpoint, error) {
	endpoint, err := b.sockets[0].ParseEndpoint(text)
	return hopEndpoint{endpoint, b.sockets[0]}, err
}

func (b *hoppingBind) Close() (err error) {
	for _, socket := range b.sockets {
		err = errors.Join(err, socket.Close())
	}
	return err
}

func (b *hoppingBind) SetMark(uint32) error { return errors.ErrUnsupported }
func (b *hoppingBind) BatchSize() int       { return b.sockets[0].BatchSize() }
