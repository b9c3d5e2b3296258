package conf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	// DefaultPadding divides DefaultMTU, so data packets have five sizes.
	DefaultPadding = 256
	// HopPortsMax bounds memory, because wireguard-go reserves 16 MiB of receive buffers for each port.
	HopPortsMax = 16
	// junkBytesMax keeps junk packets and padded handshakes below the MTU of the path.
	junkBytesMax = 1024
)

// ObfuscationNames are the supported parameters of AmneziaWG: the count and sizes of junk packets, the lengths of the
// handshake messages' random prefixes, and the ranges that replace the four message types. S4 is not supported, because
// amneziawg-go 0.2.16 drops its own keepalives with it.
var ObfuscationNames = [...]string{"Jc", "Jmin", "Jmax", "S1", "S2", "S3", "H1", "H2", "H3", "H4"}

// Obfuscation has a value for each of ObfuscationNames. The zero value means stock WireGuard.
type Obfuscation [len(ObfuscationNames)]string

// Obfuscate selects parameters from a random seed, and enables padding. A zero seed changes nothing.
func (i *Interface) Obfuscate(seed Key) {
	if seed == (Key{}) {
		return
	}
	// A receiver classifies a message by its size first. Data packets have even sizes, so these are odd and distinct.
	odd := func(random, low, width byte) string { return fmt.Sprint(low + random%width | 1) }
	header := func(kind uint32) string {
		low := (kind+uint32(seed[4]))%4<<30 + 1<<24 + uint32(binary.BigEndian.Uint16(seed[6+2*kind:]))<<12
		return fmt.Sprint(low, "-", low+1<<29)
	}
	i.Padding = DefaultPadding
	i.Obfuscation = Obfuscation{fmt.Sprint(4 + seed[0]%4), "40", "500", odd(seed[1], 128, 128), odd(seed[2], 32, 128),
		odd(seed[3], 16, 32), header(0), header(1), header(2), header(3)}
}

// set reports whether the name is a parameter.
func (o *Obfuscation) set(name, value string) (isKnown bool, err error) {
	index := slices.IndexFunc(ObfuscationNames[:], func(each string) bool { return strings.ToLower(each) == name })
	if index < 0 {
		return false, nil
	}
	if o[index] = value; name[0] != 'h' {
		_, err = number(value, 1, junkBytesMax)
		return true, err
	}
	for _, bound := range strings.SplitN(value, "-", 2) {
		if _, err := strconv.ParseUint(bound, 10, 32); err != nil {
			return true, errors.New("expected a 32-bit number, or a range LOW-HIGH")
		}
	}
	return true, nil
}

// validate prevents a panic in amneziawg-go, which checks the other constraints itself.
func (o Obfuscation) validate() error {
	low, _ := strconv.Atoi(o[1])
	if high, _ := strconv.Atoi(o[2]); low > high {
		return errors.New("Jmin must not exceed Jmax")
	}
	return nil
}

// ExchangePort returns the UDP port of the ML-KEM exchange, which follows the ports for data.
func ExchangePort(first uint16, hopPorts int) uint16 { return first + uint16(max(1, hopPorts)) }

// CheckHopPorts verifies that the range of ports, and the port after it, exist. 0 and 1 disable port hopping.
func CheckHopPorts(first uint16, hopPorts int) error {
	if hopPorts < 0 || hopPorts > HopPortsMax || hopPorts > 1 && (first == 0 || int(first)+hopPorts > 65535) {
		return fmt.Errorf("cannot hop between %d ports from UDP port %d: use at most %d ports, from 1 to 65534",
			hopPorts, first, HopPortsMax)
	}
	return nil
}
