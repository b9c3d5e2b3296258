// Package members decides who belongs to a cluster's tunnel, from the records of a compacted topic. It does no I/O.
//
// Commands may append conflicting records concurrently. Every reader resolves a conflict identically, in favour of the
// lower offset, so a writer reads the topic again to learn whether its record is in effect.
package members

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dlog/tunnel/conf"
)

const (
	version      = 2
	userBytesMax = 255
	// Gateways have the addresses A.B.0.1 to A.B.0.254 of a /16 network, and peers A.B.1.1 to A.B.254.254.
	hostsPerBlock = 254
	peersMax      = hostsPerBlock * hostsPerBlock
)

var namePattern = regexp.MustCompile(`^[a-zA-Z0-9][\w.@-]{0,63}$`)

var gatewayPattern = regexp.MustCompile(`^node-\d+$`)

// GatewayName returns the name of a node's gateway.
func GatewayName(node int32) string { return fmt.Sprint("node-", node) }

// Member is a gateway if it has an Endpoint, and otherwise a peer. It contains no private key.
type Member struct {
	Name      string     `json:"name"`
	PublicKey conf.Key   `json:"public_key"`
	Address   netip.Addr `json:"address"`
	User      string     `json:"user,omitempty"`
	// Hybrid means that a peer must use ML-KEM, or that a gateway offers it.
	Hybrid   bool           `json:"hybrid,omitempty"`
	Endpoint string         `json:"endpoint,omitempty"`
	Services []conf.Service `json:"services,omitempty"`
	// A gateway publishes the options that its peers must match. Obfuscation is the seed of the parameters.
	Obfuscation        conf.Key `json:"obfuscation,omitzero"`
	HopPorts           int      `json:"hop_ports,omitempty"`
	KeyLifetimeSeconds int      `json:"key_lifetime_s,omitempty"`
}

type stored struct {
	Version int `json:"version"`
	Member
}

func (m Member) IsGateway() bool { return m.Endpoint != "" }

// RecordKey identifies a gateway by its node, so that a new key replaces the old one. It identifies a peer by its key,
// so that concurrent commands cannot replace each other's peers.
func (m Member) RecordKey() string {
	if m.IsGateway() {
		return m.Name
	}
	return m.PublicKey.String()
}

// Encode returns the value of the member's record.
func (m Member) Encode() []byte {
	value, err := json.Marshal(stored{version, m})
	if err != nil {
		panic(err) // No field can fail to encode.
	}
	return value
}

// Validate checks everything that does not depend on other members.
func (m Member) Validate() error {
	if !namePattern.MatchString(m.Name) {
		return fmt.Errorf("invalid name %q: use up to 64 letters, digits, '.', '@', '-' and '_'", m.Name)
	}
	if gatewayPattern.MatchString(m.Name) != m.IsGateway() {
		return fmt.Errorf("invalid name %q: gateways, and only gateways, are named node-ID", m.Name)
	}
	if !m.Address.Is4() || !m.Address.IsGlobalUnicast() || m.IsGateway() != (m.Address.As4()[2] == 0) ||
		m.Address.As4()[3] == 0 || m.Address.As4()[3] > hostsPerBlock {
		return fmt.Errorf("invalid address %v: gateways, and only gateways, have A.B.0.1 to A.B.0.254, "+
			"such as 10.77.0.1", m.Address)
	}
	for _, service := range m.Services {
		if conf.DefaultPorts[service.Protocol] == 0 || service.Address.Addr() != m.Address {
			return fmt.Errorf("invalid service %q at %v", service.Protocol, service.Address)
		}
	}
	if !m.IsGateway() {
		return validateUser(m.User)
	}
	_, port, err := conf.SplitEndpoint(m.Endpoint)
	return cmp.Or(err, conf.CheckHopPorts(port, m.HopPorts))
}

func validateUser(name string) error {
	if name == "" || len(name) > userBytesMax || name == "ANONYMOUS" || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, unicode.IsControl) {
		return fmt.Errorf("invalid user %.300q: use 1 to 255 bytes of UTF-8 without control characters, and not "+
			"ANONYMOUS", name)
	}
	return nil
}

// Record is a record of the topic. A nil Value is a tombstone.
type Record struct {
	Offset     int64
	Key, Value []byte
}

// Table is the state of the topic up to the offset End.
type Table struct {
	Members  []Member // in the order of their addresses
	Ignored  []error  // one for each invalid or conflicting record
	Shadowed []Member // the valid members that have lost a conflict, and take effect if the winner is removed
	End      int64
}

// Fold computes the table from records in offset order. The result does not depend on compaction.
func Fold(records []Record, end int64) Table {
	latest := map[string]Record{}
	for _, record := range records {
		if latest[string(record.Key)] = record; record.Value == nil {
			delete(latest, string(record.Key))
		}
	}
	table, taken := Table{End: end}, map[any]bool{}
	byOffset := func(a, b Record) int { return cmp.Compare(a.Offset, b.Offset) }
	for _, record := range slices.SortedFunc(maps.Values(latest), byOffset) {
		member, err := decode(record)
		if err == nil && (taken[member.Name] || taken[member.Address] || taken[member.PublicKey]) {
			table.Shadowed = append(table.Shadowed, member)
			err = fmt.Errorf("an earlier record has the name, address or public key of %s", member.Name)
		}
		if err != nil {
			table.Ignored = append(table.Ignored, fmt.Errorf("the record at offset %d is ignored: %w", record.Offset, err))
			continue
		}
		taken[member.Name], taken[member.Address], taken[member.PublicKey] = true, true, true
		table.Members = append(table.Members, member)
	}
	slices.SortFunc(table.Members, func(a, b Member) int { return a.Address.Compare(b.Address) })
	return table
}

func decode(record Record) (Member, error) {
	var value stored
	if err := json.Unmarshal(record.Value, &value); err != nil {
		return Member{}, err
	}
	// A later version may restrict the peer in a way that this one would not enforce.
	if value.Version != version {
		return Member{}, fmt.Errorf("it has version %d, and this program reads version %d", value.Version, version)
	}
	if value.PublicKey == (conf.Key{}) || value.RecordKey() != string(record.Key) {
		return Member{}, errors.New("its key does not match its value")
	}
	return value.Member, value.Validate()
}

// Find returns the member with this name.
func (t Table) Find(name string) (Member, bool) {
	index := slices.IndexFunc(t.Members, func(each Member) bool { return each.Name == name })
	if index < 0 {
		return Member{}, false
	}
	return t.Members[index], true
}

// Named returns all valid members with this name. The one in effect is last, so that removing them in order activates
// none of the others.
func (t Table) Named(name string) []Member {
	return slices.DeleteFunc(slices.Concat(t.Shadowed, t.Members), func(each Member) bool { return each.Name != name })
}

// Has reports whether exactly this member is in effect.
func (t Table) Has(member Member) bool {
	found, exists := t.Find(member.Name)
	return exists && slices.Equal(found.Encode(), member.Encode())
}

func (t Table) gateways() []Member {
	return slices.DeleteFunc(slices.Clone(t.Members), func(each Member) bool { return !each.IsGateway() })
}

// Displaced returns the gateways that must be removed before this one registers, because they have its address or key.
// It fails if such a member is a peer, or belongs to one of the running nodes.
func (t Table) Displaced(gateway Member, running []int32) (obsolete []Member, err error) {
	for _, other := range t.Members {
		if other.Name == gateway.Name || other.Address != gateway.Address && other.PublicKey != gateway.PublicKey {
			continue
		}
		if !other.IsGateway() || slices.ContainsFunc(running, func(id int32) bool { return GatewayName(id) == other.Name }) {
			return nil, fmt.Errorf("%s has the address or key of %s; give each node its own wireguard.address and "+
				"tunnel.key, or run `dlog tunnel remove %[1]s`", other.Name, gateway.Name)
		}
		obsolete = append(obsolete, other)
	}
	return obsolete, nil
}

// CheckGateways verifies that one configuration lets the peer reach all gateways.
func (t Table) CheckGateways(peer Member) error {
	gateways := t.gateways()
	if len(gateways) == 0 {
		return errors.New("the cluster has no gateway; start a node with --wireguard HOST:PORT, and check its log")
	}
	const advice = "on all nodes, and run `dlog tunnel remove` for retired gateways"
	for _, gateway := range gateways {
		if peer.Hybrid && !gateway.Hybrid {
			return fmt.Errorf("%s does not offer ML-KEM; set wireguard.hybrid %s", gateway.Name, advice)
		}
		if gateway.Obfuscation != gateways[0].Obfuscation {
			return fmt.Errorf("the obfuscation of %s and %s differs; use the same wireguard.obfuscation %s",
				gateways[0].Name, gateway.Name, advice)
		}
	}
	return nil
}

// Place gives a new peer an address, and checks it. The search starts at the topic's end offset, so a removed peer's
// address is not reused while a gateway may still have connections from it.
func (t Table) Place(peer Member) (Member, error) {
	if err := t.CheckGateways(peer); err != nil {
		return peer, err
	}
	used := map[netip.Addr]bool{}
	for _, other := range t.Members {
		if used[other.Address] = true; other.Name == peer.Name || other.PublicKey == peer.PublicKey {
			return peer, fmt.Errorf("%s already has this name or public key; use another, or run `dlog tunnel remove %[1]s`",
				other.Name)
		}
	}
	bytes := t.gateways()[0].Address.As4()
	for step := range int64(peersMax) {
		slot := (t.End + step) % peersMax
		bytes[2], bytes[3] = byte(1+slot/hostsPerBlock), byte(1+slot%hostsPerBlock)
		if peer.Address = netip.AddrFrom4(bytes); !used[peer.Address] {
			return peer, peer.Validate()
		}
	}
	return peer, fmt.Errorf("the tunnel has %d peers, which is the limit", peersMax)
}

func (m Member) asPeer() conf.Peer {
	return conf.Peer{Name: m.Name, PublicKey: m.PublicKey, User: m.User,
		AllowedIPs: []netip.Prefix{netip.PrefixFrom(m.Address, 32)}}
}

// ConfigOf returns a peer's configuration, with all gateways. The private key may be zero.
func (t Table) ConfigOf(peer Member, private conf.Key) conf.Config {
	address := netip.PrefixFrom(peer.Address, 32)
	config := conf.Config{Interface: conf.Interface{PrivateKey: private, Address: address, MTU: conf.DefaultMTU}}
	for _, gateway := range t.gateways() {
		remote := gateway.asPeer()
		remote.Endpoint, remote.Services, remote.HopPorts = gateway.Endpoint, gateway.Services, gateway.HopPorts
		config.Obfuscate(gateway.Obfuscation)
		if remote.Keepalive = conf.KeepaliveSeconds; peer.Hybrid {
			remote.Exchange = conf.Initiator
			lifetime := time.Duration(gateway.KeyLifetimeSeconds) * time.Second
			config.KeyLifetime = min(lifetime, cmp.Or(config.KeyLifetime, lifetime))
		}
		config.Peers = append(config.Peers, remote)
	}
	return config
}

// PeersOf returns the peers that a gateway accepts. A gateway without ML-KEM accepts no peer that requires it.
func (t Table) PeersOf(gateway Member) (peers []conf.Peer) {
	for _, member := range t.Members {
		if member.IsGateway() || member.Hybrid && !gateway.Hybrid {
			continue
		}
		peer := member.asPeer()
		if member.Hybrid {
			peer.Exchange = conf.Responder
		}
		peers = append(peers, peer)
	}
	return peers
}
