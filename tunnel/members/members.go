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

	"dlog/tunnel/conf"
)

const (
	version = 1
	// Gateways have the addresses A.B.0.1 to A.B.0.254 of a /16 network, and peers A.B.1.1 to A.B.254.254.
	hostsPerBlock = 254
	peersMax      = hostsPerBlock * hostsPerBlock
)

var namePattern = regexp.MustCompile(`^[a-zA-Z0-9][\w.@-]{0,63}$`)

// Member is a gateway if it has an Endpoint, and otherwise a peer. It contains no secret.
type Member struct {
	Name      string     `json:"name"`
	PublicKey conf.Key   `json:"public_key"`
	Address   netip.Addr `json:"address"`
	// Hybrid means that a peer must use ML-KEM, or that a gateway offers it.
	Hybrid   bool           `json:"hybrid,omitempty"`
	Endpoint string         `json:"endpoint,omitempty"`
	Services []conf.Service `json:"services,omitempty"`
}

type stored struct {
	Version int `json:"version"`
	Member
}

func (m Member) IsGateway() bool { return m.Endpoint != "" }

// Encode returns the value of the member's record, whose key is the public key in base64.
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
		return nil
	}
	_, _, err := conf.SplitEndpoint(m.Endpoint)
	return err
}

// Record is a record of the topic. A nil Value is a tombstone.
type Record struct {
	Offset     int64
	Key, Value []byte
}

// Table is the state of the topic up to the offset End.
type Table struct {
	Members []Member // in the order of their addresses
	Ignored []error  // one for each invalid or conflicting record
	End     int64
}

// Fold computes the table from records in offset order. The result does not depend on compaction.
func Fold(records []Record, end int64) Table {
	latest := map[string]Record{}
	for _, record := range records {
		if latest[string(record.Key)] = record; record.Value == nil {
			delete(latest, string(record.Key))
		}
	}
	table, names, addresses := Table{End: end}, map[string]bool{}, map[netip.Addr]bool{}
	byOffset := func(a, b Record) int { return cmp.Compare(a.Offset, b.Offset) }
	for _, record := range slices.SortedFunc(maps.Values(latest), byOffset) {
		member, err := decode(record)
		if err == nil && (names[member.Name] || addresses[member.Address]) {
			err = fmt.Errorf("an earlier record has the name %s or the address %v", member.Name, member.Address)
		}
		if err != nil {
			table.Ignored = append(table.Ignored, fmt.Errorf("the record at offset %d is ignored: %w", record.Offset, err))
			continue
		}
		names[member.Name], addresses[member.Address] = true, true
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
		return Member{}, fmt.Errorf("it has version %d; upgrade dlog-tunnel", value.Version)
	}
	if value.PublicKey == (conf.Key{}) || value.PublicKey.String() != string(record.Key) {
		return Member{}, errors.New("its key is not its public key")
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

// Has reports whether exactly this member is in effect.
func (t Table) Has(member Member) bool {
	found, exists := t.Find(member.Name)
	return exists && slices.Equal(found.Encode(), member.Encode())
}

func (t Table) gateways() []Member {
	return slices.DeleteFunc(slices.Clone(t.Members), func(each Member) bool { return !each.IsGateway() })
}

// Admit checks a new member against the others. Only a gateway may replace its own record.
func (t Table) Admit(member Member) error {
	if err := member.Validate(); err != nil {
		return err
	}
	for _, other := range t.Members {
		var shared string
		switch network, _ := other.Address.Prefix(16); {
		case other.PublicKey == member.PublicKey && other.IsGateway() && member.IsGateway():
			continue
		case !network.Contains(member.Address):
			return fmt.Errorf("%v is outside the tunnel's network, which is %v", member.Address, network)
		case other.Name == member.Name:
			shared = "name"
		case other.PublicKey == member.PublicKey:
			shared = "public key"
		case other.Address == member.Address:
			shared = "address"
		default:
			continue
		}
		return fmt.Errorf("%s already has this %s; use another, or run `dlog-tunnel remove %[1]s`", other.Name, shared)
	}
	return nil
}

// Place gives a new peer an address, and checks it. The search starts at the topic's end offset, so a removed peer's
// address is not reused while a gateway may still have connections from it.
func (t Table) Place(peer Member) (Member, error) {
	gateways := t.gateways()
	if len(gateways) == 0 {
		return peer, errors.New("the cluster has no gateway; start `dlog-tunnel serve` first")
	}
	for _, gateway := range gateways {
		if peer.Hybrid && !gateway.Hybrid {
			return peer, fmt.Errorf("%s does not offer ML-KEM; start it with --hybrid", gateway.Name)
		}
	}
	used := map[netip.Addr]bool{}
	for _, member := range t.Members {
		used[member.Address] = true
	}
	bytes := gateways[0].Address.As4()
	for step := range int64(peersMax) {
		slot := (t.End + step) % peersMax
		bytes[2], bytes[3] = byte(1+slot/hostsPerBlock), byte(1+slot%hostsPerBlock)
		if peer.Address = netip.AddrFrom4(bytes); !used[peer.Address] {
			return peer, t.Admit(peer)
		}
	}
	return peer, fmt.Errorf("the tunnel has %d peers, which is the limit", peersMax)
}

func (m Member) asPeer() conf.Peer {
	return conf.Peer{Name: m.Name, PublicKey: m.PublicKey, Endpoint: m.Endpoint, Services: m.Services,
		AllowedIPs: []netip.Prefix{netip.PrefixFrom(m.Address, 32)}}
}

// ConfigOf returns a peer's configuration, with all gateways. The private key may be zero.
func (t Table) ConfigOf(peer Member, private conf.Key) conf.Config {
	address := netip.PrefixFrom(peer.Address, 32)
	config := conf.Config{Interface: conf.Interface{PrivateKey: private, Address: address, MTU: conf.DefaultMTU}}
	for _, gateway := range t.gateways() {
		remote := gateway.asPeer()
		if remote.Keepalive = conf.KeepaliveSeconds; peer.Hybrid {
			remote.Exchange = conf.Initiator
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
