package conf

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// A site's name becomes a network interface's, which Linux limits to 15 bytes.
var sitePattern = regexp.MustCompile(`^[a-zA-Z0-9][\w-]{0,14}$`)

// Site is a member of a mesh: a node, or a router with the networks behind it.
type Site struct {
	Name, Endpoint string
	Routes         []netip.Prefix
}

// ParseSite reads NAME=HOST:PORT[,NETWORK...].
func ParseSite(text string) (Site, error) {
	name, rest, _ := strings.Cut(text, "=")
	if !sitePattern.MatchString(name) || rest == "" {
		return Site{}, fmt.Errorf("invalid member %q: expected NAME=HOST:PORT[,NETWORK...], with a name of at most "+
			"15 letters, digits, '-' and '_'", text)
	}
	parts := strings.Split(rest, ",")
	site := Site{Name: name, Endpoint: parts[0]}
	endpoint, _ := netip.ParseAddrPort(site.Endpoint)
	for _, part := range parts[1:] {
		route, err := ParsePrefix(part)
		if err != nil {
			return Site{}, err
		}
		if route.Contains(endpoint.Addr()) {
			return Site{}, fmt.Errorf("the network %v contains the endpoint of %s, so the tunnel's own packets would "+
				"be routed into it", route, name)
		}
		site.Routes = append(site.Routes, route.Masked())
	}
	_, _, err := SplitEndpoint(site.Endpoint)
	return site, err
}

// Options are the additions to stock WireGuard that all members use.
type Options struct {
	IsHybrid, IsObfuscated bool
	HopPorts               int
}

func (o Options) sharePorts(a, b Site) bool {
	count := max(1, o.HopPorts)
	if o.IsHybrid {
		count++
	}
	hostA, portA, _ := SplitEndpoint(a.Endpoint)
	hostB, portB, _ := SplitEndpoint(b.Endpoint)
	return hostA == hostB && int(max(portA, portB)-min(portA, portB)) < count
}

// Mesh returns a configuration for each site, in which all others are peers. The sites get the network's addresses in
// order, and each pair gets its own pre-shared key.
func Mesh(sites []Site, network netip.Prefix, options Options, newKey func() Key) ([]Config, error) {
	if len(sites) < 2 {
		return nil, errors.New("a mesh needs at least two members")
	}
	configs, peers := make([]Config, len(sites)), make([]Peer, len(sites))
	address, taken := network.Masked().Addr(), []netip.Prefix{network}
	var seed Key
	if options.IsObfuscated {
		seed = newKey()
	}
	for i, site := range sites {
		if address = address.Next(); !network.Contains(address.Next()) {
			return nil, fmt.Errorf("the network %v is too small for %d members", network, len(sites))
		}
		if slices.ContainsFunc(sites[:i], func(other Site) bool { return other.Name == site.Name }) {
			return nil, fmt.Errorf("two members have the name %s", site.Name)
		}
		for _, route := range site.Routes {
			if slices.ContainsFunc(taken, route.Overlaps) {
				return nil, fmt.Errorf("the network %v of %s overlaps another network", route, site.Name)
			}
			taken = append(taken, route)
		}
		_, port, _ := SplitEndpoint(site.Endpoint)
		if err := CheckHopPorts(port, options.HopPorts); err != nil {
			return nil, err
		}
		own := netip.PrefixFrom(address, 32)
		configs[i].Interface = Interface{PrivateKey: newKey(), Address: own, ListenPort: port, MTU: DefaultMTU,
			HopPorts: options.HopPorts}
		configs[i].Obfuscate(seed)
		peers[i] = Peer{Name: site.Name, PublicKey: configs[i].PrivateKey.Public(), Endpoint: site.Endpoint,
			AllowedIPs: append([]netip.Prefix{own}, site.Routes...), HopPorts: options.HopPorts}
	}
	for i := range sites {
		for j := range i {
			if options.sharePorts(sites[j], sites[i]) {
				return nil, fmt.Errorf("the UDP ports of %s and %s overlap", sites[j].Name, sites[i].Name)
			}
			earlier, later, shared := peers[j], peers[i], newKey()
			earlier.PresharedKey, later.PresharedKey = shared, shared
			// Only one end sends keepalives, because handshakes that cross each other cost a retry.
			earlier.Keepalive = KeepaliveSeconds
			if options.IsHybrid {
				earlier.Exchange, later.Exchange = Initiator, Responder
			}
			configs[i].Peers, configs[j].Peers = append(configs[i].Peers, earlier), append(configs[j].Peers, later)
		}
	}
	return configs, nil
}
