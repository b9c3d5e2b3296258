package link

import (
	"fmt"
	"strings"

	"dlog/tunnel/conf"
	amneziaconn "github.com/amnezia-vpn/amneziawg-go/conn"
	amnezia "github.com/amnezia-vpn/amneziawg-go/device"
	amneziatun "github.com/amnezia-vpn/amneziawg-go/tun"
	"golang.zx2c4.com/wireguard/conn"
	"golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/tun"
)

// wireGuard is a device of wireguard-go, or of its fork amneziawg-go. The fork gets fixes later, so it runs only with
// obfuscation, and even then on wireguard-go's sockets and TUN driver.
type wireGuard interface {
	IpcSet(request string) error
	IpcGet() (string, error)
	Up() error
	Wait() chan struct{}
	Close()
}

// newWireGuard returns a device even with an error, so that the caller can close it.
func newWireGuard(self conf.Interface, packets tun.Device, bind conn.Bind, logger *device.Logger) (wireGuard, error) {
	if self.Padding > 0 {
		mtu, _ := packets.MTU()
		packets = paddedPackets{packets, self.Padding, mtu}
	}
	if self.Obfuscation == (conf.Obfuscation{}) {
		return device.NewDevice(packets, bind, logger), nil
	}
	events := make(chan amneziatun.Event)
	go func() {
		defer close(events)
		for event := range packets.Events() {
			events <- amneziatun.Event(event)
		}
	}()
	var request string
	for i, value := range self.Obfuscation {
		if value != "" {
			request += strings.ToLower(conf.ObfuscationNames[i]) + "=" + value + "\n"
		}
	}
	created := amnezia.NewDevice(amneziaPackets{packets, events}, amneziaBind{bind}, (*amnezia.Logger)(logger))
	return created, created.IpcSet(request)
}

func removePeer(from wireGuard, key conf.Key) {
	from.IpcSet(fmt.Sprintf("public_key=%x\nremove=true\n", key[:])) // This fails only for a closed device.
}

// paddedPackets appends zeros to each packet before it is encrypted. Every receiver removes them, because it truncates
// a packet to the length in its IP header (WireGuard paper, §5.4.6).
type paddedPackets struct {
	tun.Device
	multiple, mtu int
}

func (p paddedPackets) Read(buffers [][]byte, sizes []int, offset int) (int, error) {
	count, err := p.Device.Read(buffers, sizes, offset)
	for i, size := range sizes[:max(count, 0)] {
		sizes[i] = max(size, min((size+p.multiple-1)/p.multiple*p.multiple, p.mtu, len(buffers[i])-offset))
		clear(buffers[i][offset+size : offset+sizes[i]]) // The buffer may have another peer's plaintext.
	}
	return count, err
}

// The remaining types convert between the identical interfaces of the two modules.

type amneziaPackets struct {
	tun.Device
	events chan amneziatun.Event
}

func (p amneziaPackets) Events() <-chan amneziatun.Event { return p.events }

func (p amneziaPackets) Read(buffers [][]byte, sizes []int, offset int) (int, error) {
	count, err := p.Device.Read(buffers, sizes, offset)
	if err == tun.ErrTooManySegments { // Any other error closes the device.
		err = amneziatun.ErrTooManySegments
	}
	return count, err
}

type amneziaBind struct{ conn.Bind }

func (b amneziaBind) Open(port uint16) (converted []amneziaconn.ReceiveFunc, actual uint16, err error) {
	receivers, actual, err := b.Bind.Open(port)
	for _, receive := range receivers {
		own := make([]conn.Endpoint, b.BatchSize())
		converted = append(converted, func(packets [][]byte, sizes []int, senders []amneziaconn.Endpoint) (int, error) {
			count, err := receive(packets, sizes, own)
			for i := range count {
				senders[i] = own[i]
			}
			return count, err
		})
	}
	return converted, actual, err
}

func (b amneziaBind) Send(packets [][]byte, to amneziaconn.Endpoint) error {
	return b.Bind.Send(packets, to)
}

func (b amneziaBind) ParseEndpoint(text string) (amneziaconn.Endpoint, error) {
	return b.Bind.ParseEndpoint(text)
}
