package forward

import (
	"encoding/binary"
	"net/netip"
	"slices"
)

const (
	// The signature, version 2 with the command PROXY, and TCP over IPv4 (HAProxy's proxy-protocol.txt, §2.2).
	proxyStart = "\r\n\r\n\x00\r\nQUIT\n" + "\x21" + "\x11"
	// userType is the first type that the protocol reserves for applications.
	userType = 0xE0
)

// ProxyHeader tells the node who connects. The addresses are IPv4, and the user name has at most 255 bytes.
func ProxyHeader(source, destination netip.AddrPort, user string) []byte {
	short := func(value int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(value)) }
	from, to := source.Addr().As4(), destination.Addr().As4()
	body := slices.Concat(from[:], to[:], short(int(source.Port())), short(int(destination.Port())),
		[]byte{userType}, short(len(user)), []byte(user))
	return slices.Concat([]byte(proxyStart), short(len(body)), body)
}
