package forward

import (
	"encoding/hex"
	"net/netip"
	"testing"
)

func TestTheHeaderHasBothAddressesAndTheUserInBytes(t *testing.T) {
	header := ProxyHeader(netip.MustParseAddrPort("10.77.1.2:258"), netip.MustParseAddrPort("10.77.0.1:9092"), "zoë")
	if hex.EncodeToString(header) != "0d0a0d0a000d0a515549540a"+"21110013"+"0a4d01020a4d000101022384"+"e000047a6fc3ab" {
		t.Fatalf("%x", header)
	}
}
