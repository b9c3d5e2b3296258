package link

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"strconv"
	"testing"
	"time"

	"dlog/tunnel/conf"
	"dlog/tunnel/hybrid"
	"golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/tun/tuntest"
	"gvisor.dev/gvisor/pkg/tcpip/header"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
)

const patience = 4 * time.Minute

func setting(from wireGuard, name string) string {
	state, _ := from.IpcGet()
	if match := regexp.MustCompile(name + `=(\w+)`).FindStringSubmatch(state); match != nil {
		return match[1]
	}
	return ""
}

func eventually(t *testing.T, what string, holds func() bool) {
	for end := time.Now().Add(patience); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timed out: ", what)
		}
	}
}

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func TestAConnectionSurvivesANewKeyAndAHandshakeWithIt(t *testing.T) {
	var selves [2]conf.Interface
	var stacks [2]*Stack
	var links [2]*Link
	for i := range links {
		// Only the initiator's lifetime sets the interval, so the responder's cannot expire on a busy machine.
		address := netip.MustParsePrefix(fmt.Sprintf("10.0.0.%d/32", i+1))
		selves[i] = conf.Interface{PrivateKey: conf.NewKey(), Address: address,
			MTU: conf.DefaultMTU, KeyLifetime: []time.Duration{30 * time.Second, time.Hour}[i]}
		var err error
		stacks[i], err = NewStack(selves[i].Address.Addr(), conf.DefaultMTU, func(netip.Addr, uint16) func(*Conn) {
			return func(c *Conn) { io.Copy(c, c) }
		})
		must(t, err)
		links[i], err = Open(conf.Config{Interface: selves[i]}, stacks[i], true)
		must(t, err)
		defer links[i].Close()
	}
	port, _ := strconv.Atoi(setting(links[1].control, "listen_port"))
	must(t, links[1].data.IpcSet(fmt.Sprintf("listen_port=%d\n", port-1)))
	peer := func(i int, exchange conf.Exchange, endpoint string) []conf.Peer {
		return []conf.Peer{{PublicKey: selves[i].PrivateKey.Public(), AllowedIPs: []netip.Prefix{selves[i].Address},
			Exchange: exchange, Endpoint: endpoint}}
	}
	must(t, links[1].SetPeers(peer(0, conf.Responder, "")))
	if setting(links[1].data, "public_key") != "" || links[1].Session(selves[0].Address.Addr()) != nil {
		t.Fatal("the data device has the peer before the first exchange")
	}
	must(t, links[0].SetPeers(peer(1, conf.Initiator, fmt.Sprint("127.0.0.1:", port-1))))
	must(t, links[0].Check(context.Background(), stacks[0], selves[1].Address.Addr(), patience))
	stream, err := stacks[0].Dial(context.Background(), netip.AddrPortFrom(selves[1].Address.Addr(), 7))
	must(t, err)

	first, handshake := setting(links[0].data, "preshared_key"), setting(links[0].data, "last_handshake_time_nsec")
	if first == fmt.Sprintf("%064x", 0) {
		t.Fatal("the tunnel has no pre-shared key")
	}
	eventually(t, "both ends have a new key", func() bool {
		key := setting(links[0].data, "preshared_key")
		return key != first && key == setting(links[1].data, "preshared_key")
	})
	stock := links[0].data.(*device.Device)
	stock.LookupPeer(device.NoisePublicKey(selves[1].PrivateKey.Public())).ExpireCurrentKeypairs()
	stream.SetDeadline(time.Now().Add(patience))
	stream.Write([]byte{1})
	_, err = stream.Read(make([]byte, 1))
	if must(t, err); setting(links[0].data, "last_handshake_time_nsec") == handshake {
		t.Fatal("there was no new handshake")
	}

	// A slow machine can only lengthen this time.
	start, exchanges := time.Now(), 0
	eventually(t, "an initiator that never pauses has ten keys", func() bool {
		stream, err := links[0].controlStack.Dial(t.Context(), netip.AddrPortFrom(selves[1].Address.Addr(), exchangePort))
		if err == nil {
			defer stream.Close()
			if _, err := hybrid.Initiate(stream, hybrid.Ends{}); err == nil {
				exchanges++
			}
		}
		return exchanges == 10
	})
	if time.Since(start) < 9*exchangeGap {
		t.Fatal("the responder does not limit the rate of exchanges")
	}
}

func TestAChangedPeerLosesItsSessionAndItsUnsentData(t *testing.T) {
	accepted := make(chan *Conn)
	client, _, server := connected(t, func(netip.Addr, uint16) func(*Conn) {
		return func(c *Conn) {
			c.Write([]byte("for ann"))
			c.Close()
			accepted <- c
		}
	}, func(segment header.TCP) bool { return len(segment.Payload()) == 0 })
	unused, _ := NewStack(gateway.Addr(), conf.DefaultMTU, nil)
	l, err := Open(conf.Config{Interface: conf.Interface{PrivateKey: conf.NewKey()}}, unused, false)
	must(t, err)
	defer l.Close()
	l.stack = server
	peer := conf.Peer{User: "ann", PublicKey: conf.NewKey().Public(),
		AllowedIPs: []netip.Prefix{netip.MustParsePrefix("10.0.0.2/32")}}
	must(t, l.SetPeers([]conf.Peer{peer}))
	_, err = client.Dial(t.Context(), gateway)
	must(t, err)
	closed, first := <-accepted, l.Session(peer.Address())
	peer.User = "bob"
	must(t, l.SetPeers([]conf.Peer{peer}))
	if first.Err() == nil || first.User != "ann" || l.Session(peer.Address()).User != "bob" {
		t.Fatal("the session has outlived its user")
	}
	if state := tcp.EndpointState(closed.endpoint.State()); state != tcp.StateError && state != tcp.StateClose {
		t.Fatal("the connection still retransmits:", state)
	}
}

func TestPaddingIsZerosAndEndsAtTheMTU(t *testing.T) {
	source := tuntest.NewChannelTUN()
	for size, padded := range map[int]int{1: 256, 256: 256, 257: 512, 1030: 1100, 1200: 1200} {
		go func() { source.Outbound <- bytes.Repeat([]byte{1}, size) }()
		buffer, sizes := bytes.Repeat([]byte{2}, 2000), []int{0}
		paddedPackets{source.TUN(), 256, 1100}.Read([][]byte{buffer}, sizes, 16)
		if sizes[0] != padded || bytes.Count(buffer[16:16+padded], []byte{0}) != padded-size {
			t.Error(size, sizes)
		}
	}
}
