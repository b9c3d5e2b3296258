package conf

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
)

func newMesh(t testing.TB, isHybrid bool, members ...string) ([]Config, error) {
	var sites []Site
	for _, text := range members {
		site, err := ParseSite(text)
		if err != nil {
			return nil, err
		}
		sites = append(sites, site)
	}
	return Mesh(sites, netip.MustParsePrefix("10.78.0.0/29"), Options{isHybrid, true, 4}, NewKey)
}

func TestThePublicKeyIsThatOfRFC7748(t *testing.T) {
	private, _ := hex.DecodeString("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a")
	public := Key(private).Public()
	if hex.EncodeToString(public[:]) != "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a" {
		t.Fatal(public)
	}
}

func TestEachPairOfAMeshAgreesAndItsFilesAreReadBack(t *testing.T) {
	configs, err := newMesh(t, true, "a=a.example:1", "b=[::1]:3,10.2.0.0/16", "c=10.0.0.3:5")
	if err != nil {
		t.Fatal(err)
	}
	ends := map[Key][]Exchange{}
	for _, config := range configs {
		config.Peers[0].Services = []Service{{Kafka, netip.MustParseAddrPort("10.78.0.1:9092")}}
		parsed, err := Parse(strings.ReplaceAll(config.Format(), "\n", "\r\n"))
		config.KeyLifetime = DefaultKeyLifetime
		for i, peer := range config.Peers {
			config.Peers[i].Name = ""
			ends[peer.PresharedKey] = append(ends[peer.PresharedKey], peer.Exchange)
		}
		if err != nil || !reflect.DeepEqual(parsed, config) {
			t.Errorf("%v\n%+v\n%+v", err, parsed, config)
		}
	}
	for _, pair := range ends {
		if len(ends) != 3 || !reflect.DeepEqual(pair, []Exchange{Responder, Initiator}) {
			t.Fatal(ends)
		}
	}
}

func TestAnInvalidMeshIsRejected(t *testing.T) {
	for members, reason := range map[string]string{
		"a=h:1": "at least two", "a=h:1 a=h:2": "two members", "../a=h:1 b=h:2": "invalid member",
		"a=h:1 b=h:4":     "UDP ports",
		"a=h:65533 b=h:2": "cannot hop", "a=h b=h:2": "invalid endpoint", "a=h:1,10.0.0.0/8 b=h:2": "overlaps",
		"a=10.1.0.5:1,10.1.0.0/16 b=h:2":            "contains the endpoint",
		"a=h:1 b=h:1 c=h:1 d=h:1 e=h:1 f=h:1 g=h:1": "too small",
	} {
		if _, err := newMesh(t, false, strings.Fields(members)...); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v", members, err)
		}
	}
}

func TestAnInvalidFileIsRejectedWithoutShowingItsKeys(t *testing.T) {
	private := NewKey()
	valid := "[Interface]\nPrivateKey = " + private.String() + "\nAddress = 10.77.1.1/32 # own\n[Peer]\nPublicKey = " +
		NewKey().String() + "\nAllowedIPs = 10.77.0.1\n"
	if _, err := Parse(valid); err != nil {
		t.Fatal(err)
	}
	for added, reason := range map[string]string{
		"[Interface]\nPostUp = true":               "line 8: [Interface] supports only",
		"[Interface]\nMTU = 100":                   "from 576",
		"PresharedKey = " + private.String()[1:]:   "44 base64",
		private.String():                           "supports only",
		"PublicKey = " + private.Public().String(): "own key",
		"[Interface]\nJmin = 9":                    "exceed Jmax",
		"[Interface]\nH1 = 1-2-3":                  "LOW-HIGH",
		"[Interface]\nHopPorts = 2":                "cannot hop",
		"# DLog-HopPorts = 2":                      "cannot hop",
		"KeyExchange = kyber":                      "KeyExchange must",
		"KeyExchange = rosenpass":                  "KeyExchange must",
		"KeyExchange = ml-kem-1024-initiator":      "needs an Endpoint",
		"KeyExchange = ml-kem-1024-responder":      "needs a ListenPort",
		"AllowedIPs = ::/0":                        "IPv4",
		"# DLog-Service = ssh 10.77.0.1:22":        "expected kafka",
		"[Peer]":                                   "number 2: PublicKey and AllowedIPs",
		"[Peer]\nAllowedIPs = 10.0.0.0/8\nPublicKey = " + NewKey().String(): "overlaps",
	} {
		_, err := Parse(valid + added)
		if err == nil || !strings.Contains(err.Error(), reason) ||
			strings.Contains(strings.ToLower(err.Error()), strings.ToLower(private.String()[1:20])) {
			t.Errorf("%s: %v", added, err)
		}
	}
}

func TestObfuscatedMessagesCannotBeMistakenForEachOther(t *testing.T) {
	for range 1000 {
		var self Interface
		self.Obfuscate(NewKey())
		sizes, quarters := map[int]bool{}, map[int64]bool{}
		for i, size := range []int{148, 92, 64} {
			if prefix, _ := number(self.Obfuscation[3+i], 1, junkBytesMax); prefix%2 == 1 {
				sizes[size+prefix] = true
			}
		}
		for _, header := range self.Obfuscation[6:] {
			var low, high int64
			if fmt.Sscanf(header, "%d-%d", &low, &high); low > 4 && low < high && low>>30 == high>>30 {
				quarters[low>>30] = true
			}
		}
		if len(sizes) != 3 || len(quarters) != 4 {
			t.Fatal(self.Obfuscation)
		}
	}
}

func FuzzParse(f *testing.F) {
	configs, _ := newMesh(f, true, "a=h:1", "b=h:6,10.2.0.0/16")
	f.Add(configs[0].Format())
	f.Fuzz(func(t *testing.T, text string) {
		if config, err := Parse(text); err == nil {
			if again, err := Parse(config.Format()); err != nil || !reflect.DeepEqual(again, config) {
				t.Fatal(err, again, config)
			}
		}
	})
}
