// Package conf reads and writes WireGuard configurations in the format of wg-quick(8). It does no I/O.
// docs/formats/tunnel.md describes the additions.
package conf

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// DefaultMTU leaves room for WireGuard's 80 bytes on nearly every path, including other tunnels.
	DefaultMTU     = 1280
	MTUMin, MTUMax = 576, 9000
	// DefaultKeyLifetime is Rosenpass's REJECT_AFTER_TIME, and WireGuard's.
	DefaultKeyLifetime    = 180 * time.Second
	KeyLifetimeSecondsMax = 3600
	// KeepaliveSeconds keeps a NAT mapping open, as recommended in wg(8).
	KeepaliveSeconds = 25
	// Stock tools can ignore the settings with this prefix, and still connect.
	commentPrefix = "# DLog-"
)

// Key is a private, public or pre-shared key. The zero value means no key.
type Key [32]byte

// NewKey returns a random private or pre-shared key.
func NewKey() (key Key) {
	rand.Read(key[:])
	return key
}

// ParseKey decodes base64. Its error does not contain the text, which may be a secret.
func ParseKey(text string) (Key, error) {
	bytes, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil || len(bytes) != len(Key{}) || Key(bytes) == (Key{}) {
		return Key{}, errors.New("expected a key of 44 base64 characters, as `wg genkey` and `wg pubkey` print")
	}
	return Key(bytes), nil
}

// Public returns the public key of a private key.
func (k Key) Public() Key {
	private, err := ecdh.X25519().NewPrivateKey(k[:])
	if err != nil {
		panic(err) // Every 32 bytes are an X25519 key.
	}
	return Key(private.PublicKey().Bytes())
}

func (k Key) String() string               { return base64.StdEncoding.EncodeToString(k[:]) }
func (k Key) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

func (k *Key) UnmarshalText(text []byte) (err error) {
	*k, err = ParseKey(string(text))
	return err
}

// Protocol is the application protocol of a forwarded port.
type Protocol string

const Kafka, Postgres, HTTP Protocol = "kafka", "postgres", "http"

// DefaultPorts has a node's default port for each valid protocol.
var DefaultPorts = map[Protocol]uint16{Kafka: 9092, Postgres: 5432, HTTP: 9644}

// Service is a TCP port inside the tunnel.
type Service struct {
	Protocol Protocol       `json:"protocol"`
	Address  netip.AddrPort `json:"address"`
}

// Exchange is the source of a peer's renewed pre-shared keys. It is empty for stock WireGuard.
type Exchange string

const Initiator, Responder, Rosenpass Exchange = "ml-kem-1024-initiator", "ml-kem-1024-responder", "rosenpass"

// IsMLKEM reports whether the exchange needs the second UDP port.
func (e Exchange) IsMLKEM() bool { return e == Initiator || e == Responder }

// Interface is the local end. A ListenPort of 0 selects a free port.
type Interface struct {
	PrivateKey  Key
	Address     netip.Prefix
	ListenPort  uint16
	MTU         int
	KeyLifetime time.Duration
	Obfuscation Obfuscation
	Padding     int // Packets are padded to a multiple of this size, up to the MTU.
	HopPorts    int // the number of consecutive ports from ListenPort
}

// Peer is a remote end. The first of AllowedIPs is its own address.
type Peer struct {
	Name                    string // It is written as a comment, and not read.
	User                    string // Only a gateway knows it.
	PublicKey, PresharedKey Key
	AllowedIPs              []netip.Prefix
	Endpoint                string
	HopPorts                int    // the number of consecutive ports from that of Endpoint
	Keepalive               uint16 // in seconds
	Exchange                Exchange
	KeyFile                 string // Rosenpass's key_out
	Services                []Service
}

// Address returns the peer's own address in the tunnel.
func (p Peer) Address() netip.Addr { return p.AllowedIPs[0].Addr() }

// Config is one configuration file.
type Config struct {
	Interface
	Peers []Peer
}

// SplitEndpoint validates HOST:PORT. It excludes port 65535, because the key exchange uses the next port.
func SplitEndpoint(endpoint string) (string, uint16, error) {
	host, text, err := net.SplitHostPort(endpoint)
	port, _ := strconv.ParseUint(text, 10, 16)
	isInvalid := func(c rune) bool { return c <= ' ' || c > '~' || c == '#' }
	if err != nil || host == "" || port == 0 || port == 65535 || strings.ContainsFunc(host, isInvalid) {
		return "", 0, fmt.Errorf("invalid endpoint %q: expected HOST:PORT, with a port from 1 to 65534", endpoint)
	}
	return host, uint16(port), nil
}

// Format returns the file's text. Settings that the other end relies on, such as KeyExchange, are deliberately not
// comments, so that stock tools reject the file instead of running the tunnel without them.
func (c Config) Format() string {
	var text strings.Builder
	line := func(isSet bool, name string, value any) {
		if isSet {
			fmt.Fprintf(&text, "%s = %v\n", name, value)
		}
	}
	text.WriteString("[Interface]\n")
	line(c.PrivateKey != Key{}, "PrivateKey", c.PrivateKey)
	line(c.PrivateKey == Key{}, "# PrivateKey", "(insert the peer's private key, and remove the #)")
	line(true, "Address", c.Address)
	line(c.ListenPort != 0, "ListenPort", c.ListenPort)
	line(true, "MTU", c.MTU)
	line(c.KeyLifetime != 0 && c.KeyLifetime != DefaultKeyLifetime, "KeyLifetime", int(c.KeyLifetime.Seconds()))
	for i, value := range c.Obfuscation {
		line(value != "", ObfuscationNames[i], value)
	}
	line(c.Padding != 0, commentPrefix+"Padding", c.Padding)
	line(c.HopPorts != 0, "HopPorts", c.HopPorts)
	for _, peer := range c.Peers {
		var allowed []string
		for _, prefix := range peer.AllowedIPs {
			allowed = append(allowed, prefix.String())
		}
		text.WriteString("\n[Peer]\n")
		line(peer.Name != "", "# Name", peer.Name)
		line(true, "PublicKey", peer.PublicKey)
		line(peer.PresharedKey != Key{}, "PresharedKey", peer.PresharedKey)
		line(true, "AllowedIPs", strings.Join(allowed, ", "))
		line(peer.Endpoint != "", "Endpoint", peer.Endpoint)
		line(peer.HopPorts != 0, commentPrefix+"HopPorts", peer.HopPorts)
		line(peer.Keepalive != 0, "PersistentKeepalive", peer.Keepalive)
		line(peer.Exchange != "", "KeyExchange", strings.TrimSpace(string(peer.Exchange)+" "+peer.KeyFile))
		for _, service := range peer.Services {
			line(true, commentPrefix+"Service", fmt.Sprint(service.Protocol, " ", service.Address))
		}
	}
	return text.String()
}

// Parse reads and validates a configuration. It rejects settings that it does not implement, such as PostUp.
func Parse(text string) (Config, error) {
	config := Config{Interface: Interface{MTU: DefaultMTU, KeyLifetime: DefaultKeyLifetime}}
	var set func(name, value string) error
	for index, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, commentPrefix) {
			line, _, _ = strings.Cut(line, "#")
		}
		name, value, hasValue := strings.Cut(line, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		var err error
		switch {
		case name == "" && !hasValue:
		case name == "[interface]":
			set = config.Interface.set
		case name == "[peer]":
			config.Peers = append(config.Peers, Peer{})
			set = config.Peers[len(config.Peers)-1].set
		case set == nil || !hasValue:
			err = errors.New("expected [Interface], [Peer], or NAME = VALUE below one of them")
		default:
			err = set(name, strings.TrimSpace(value))
		}
		if err != nil {
			return Config{}, fmt.Errorf("line %d: %w", index+1, err)
		}
	}
	return config, config.validate()
}

func number(value string, low, high int) (int, error) {
	parsed, err := strconv.Atoi(value)
	if err != nil || parsed < low || parsed > high {
		return 0, fmt.Errorf("expected a number from %d to %d", low, high)
	}
	return parsed, nil
}

// ParsePrefix reads an IPv4 network, or a single address.
func ParsePrefix(text string) (netip.Prefix, error) {
	if text = strings.TrimSpace(text); !strings.Contains(text, "/") {
		text += "/32"
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil || !prefix.Addr().Is4() {
		return netip.Prefix{}, fmt.Errorf("invalid address %q: expected IPv4, such as 10.77.0.1/32", text)
	}
	return prefix, nil
}

func (i *Interface) set(name, value string) (err error) {
	if isKnown, err := i.Obfuscation.set(name, value); isKnown {
		return err
	}
	var parsed int
	switch name {
	case "privatekey":
		i.PrivateKey, err = ParseKey(value)
	case "address":
		if i.Address.IsValid() {
			return errors.New("only one Address is supported")
		}
		i.Address, err = ParsePrefix(value)
	case "listenport":
		parsed, err = number(value, 0, 65534)
		i.ListenPort = uint16(parsed)
	case "mtu":
		i.MTU, err = number(value, MTUMin, MTUMax)
	case "keylifetime":
		parsed, err = number(value, 1, KeyLifetimeSecondsMax)
		i.KeyLifetime = time.Duration(parsed) * time.Second
	case "hopports":
		i.HopPorts, err = number(value, 0, HopPortsMax)
	case "# dlog-padding":
		i.Padding, err = number(value, 0, MTUMax)
	default:
		err = errors.New("[Interface] supports only PrivateKey, Address, ListenPort, MTU, KeyLifetime, HopPorts, " +
			strings.Join(ObfuscationNames[:], ", "))
	}
	return err
}

func (p *Peer) set(name, value string) (err error) {
	first, rest, _ := strings.Cut(value, " ")
	switch rest = strings.TrimSpace(rest); name {
	case "publickey":
		p.PublicKey, err = ParseKey(value)
	case "presharedkey":
		p.PresharedKey, err = ParseKey(value)
	case "endpoint":
		p.Endpoint = value
		_, _, err = SplitEndpoint(value)
	case "# dlog-hopports":
		p.HopPorts, err = number(value, 0, HopPortsMax)
	case "persistentkeepalive":
		var seconds int
		seconds, err = number(strings.Replace(value, "off", "0", 1), 0, 65535)
		p.Keepalive = uint16(seconds)
	case "allowedips":
		for part := range strings.SplitSeq(value, ",") {
			prefix, err := ParsePrefix(part)
			if err != nil {
				return err
			}
			p.AllowedIPs = append(p.AllowedIPs, prefix.Masked())
		}
	case "keyexchange":
		p.Exchange, p.KeyFile = Exchange(first), rest
		if !(p.Exchange.IsMLKEM() && rest == "" || p.Exchange == Rosenpass && rest != "") {
			err = fmt.Errorf("KeyExchange must be %s, %s, or %s FILE", Initiator, Responder, Rosenpass)
		}
	case "# dlog-service":
		address, _ := netip.ParseAddrPort(rest)
		if DefaultPorts[Protocol(first)] == 0 || !address.Addr().Is4() {
			return errors.New("expected kafka, postgres or http, followed by ADDRESS:PORT")
		}
		p.Services = append(p.Services, Service{Protocol(first), address})
	default:
		err = errors.New("[Peer] supports only PublicKey, PresharedKey, AllowedIPs, Endpoint, PersistentKeepalive " +
			"and KeyExchange")
	}
	return err
}

func (c Config) validate() error {
	if c.PrivateKey == (Key{}) || !c.Address.IsValid() || len(c.Peers) == 0 {
		return errors.New("the configuration needs an [Interface] with PrivateKey and Address, and a [Peer]")
	}
	for index, peer := range c.Peers {
		if err := c.validatePeer(peer, c.Peers[:index]); err != nil {
			return fmt.Errorf("[Peer] number %d: %w", index+1, err)
		}
	}
	return errors.Join(c.Obfuscation.validate(), CheckHopPorts(c.ListenPort, c.HopPorts))
}

func (c Config) validatePeer(peer Peer, earlier []Peer) error {
	switch {
	case peer.PublicKey == Key{} || len(peer.AllowedIPs) == 0:
		return errors.New("PublicKey and AllowedIPs are required")
	case peer.PublicKey == c.PrivateKey.Public():
		return errors.New("PublicKey is this interface's own key, but must be the other end's")
	case peer.Exchange.IsMLKEM() && !peer.AllowedIPs[0].IsSingleIP():
		return errors.New("with ML-KEM, the first of AllowedIPs must be the peer's own address, with /32")
	case peer.Exchange == Initiator && peer.Endpoint == "":
		return errors.New("the initiator of a key exchange needs an Endpoint")
	case peer.Exchange == Responder && c.ListenPort == 0:
		return errors.New("the responder of a key exchange needs a ListenPort")
	}
	for _, other := range earlier {
		if other.PublicKey == peer.PublicKey {
			return errors.New("an earlier peer has this PublicKey")
		}
		// While a hybrid peer has no key, WireGuard would route its packets to the peer with the wider network.
		for _, prefix := range peer.AllowedIPs {
			if slices.ContainsFunc(other.AllowedIPs, prefix.Overlaps) {
				return fmt.Errorf("%v overlaps the AllowedIPs of an earlier peer", prefix)
			}
		}
	}
	_, port, _ := SplitEndpoint(peer.Endpoint)
	return CheckHopPorts(port, peer.HopPorts)
}
