package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dlog/tunnel/conf"
	"dlog/tunnel/forward"
	"dlog/tunnel/link"
	"dlog/tunnel/local"
	"dlog/tunnel/members"
	"dlog/tunnel/store"
	"golang.org/x/time/rate"
)

const (
	// checkInterval is the longest time between two checks of the topic's id and setting. New records arrive at once.
	checkInterval = 2 * time.Second
	startTimeout  = 30 * time.Second
)

type gateway struct {
	self       members.Member
	settings   conf.Interface
	options    *conf.Options
	directory  string
	staleAfter time.Duration
	stack      *link.Stack
	link       *link.Link
	warnings   rate.Sometimes // Peers can cause warnings, so their rate is limited.
}

func defineServe(flags *flag.FlagSet) action {
	g := &gateway{warnings: rate.Sometimes{Interval: time.Second}, options: defineOptions(flags)}
	flags.StringVar(&g.directory, "data-dir", "", "the node's data `DIRECTORY`")
	id := flags.Int("node-id", 1, "the node's `ID`")
	flags.StringVar(&g.self.Endpoint, "endpoint", "", "the UDP `HOST:PORT` at which peers reach this gateway")
	port := flags.Uint("listen-port", 0, "the UDP `PORT`, if it is not that of --endpoint")
	address := flags.String("address", "", "this gateway's `ADDRESS` in the tunnel")
	services := flags.String("services", "kafka", "a `LIST` of kafka, postgres and http")
	flags.DurationVar(&g.settings.KeyLifetime, "key-lifetime", conf.DefaultKeyLifetime,
		"close a hybrid tunnel whose key is not renewed for this `DURATION`")
	flags.DurationVar(&g.staleAfter, "stale-after", 2*time.Minute,
		"disconnect all peers if their list cannot be read for this `DURATION`")
	return func(ctx context.Context, _ []string) error {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		node, err := attachSupervisor(stop)
		if err != nil {
			return err
		}
		g.self.Name = members.GatewayName(int32(*id))
		if err = g.configure(*address, *services, *port); err == nil {
			err = g.run(ctx, node)
		}
		if err != nil && ctx.Err() == nil {
			node.send("error", err.Error())
			os.Exit(1) // The standard error is the node's log too, so the error is not printed again.
		}
		return nil
	}
}

func (g *gateway) configure(address, services string, port uint) (err error) {
	if g.self.Address, err = netip.ParseAddr(address); err != nil {
		return fmt.Errorf("invalid wireguard.address: %w", err)
	}
	for name := range strings.SplitSeq(services, ",") {
		inside := netip.AddrPortFrom(g.self.Address, conf.DefaultPorts[conf.Protocol(name)])
		g.self.Services = append(g.self.Services, conf.Service{Protocol: conf.Protocol(name), Address: inside})
	}
	if port > 65534 || g.settings.KeyLifetime < time.Second || g.staleAfter < time.Second {
		return errors.New("wireguard.listen.port must be below 65535, and wireguard.key.lifetime.ms and " +
			"wireguard.stale.ms at least 1000")
	}
	if g.self.Hybrid = g.options.IsHybrid; g.self.Hybrid {
		g.self.KeyLifetimeSeconds = min(int(g.settings.KeyLifetime.Seconds()), conf.KeyLifetimeSecondsMax)
	}
	g.self.HopPorts, g.settings.HopPorts = g.options.HopPorts, g.options.HopPorts
	_, endpointPort, _ := conf.SplitEndpoint(g.self.Endpoint)
	g.settings.ListenPort, g.settings.Address = cmp.Or(uint16(port), endpointPort), netip.PrefixFrom(g.self.Address, 32)
	if err := cmp.Or(g.self.Validate(), conf.CheckHopPorts(g.settings.ListenPort, g.settings.HopPorts)); err != nil {
		return fmt.Errorf("check the node's wireguard settings: %w", err)
	}
	g.settings.PrivateKey, err = loadKey(filepath.Join(g.directory, "tunnel.key"))
	g.self.PublicKey = g.settings.PrivateKey.Public()
	return err
}

// loadKey creates a missing key. A crash during that cannot leave a partial file.
func loadKey(path string) (conf.Key, error) {
	text, err := local.ReadSecret(path)
	if draft := path + ".new"; errors.Is(err, fs.ErrNotExist) {
		os.Remove(draft)
		text = conf.NewKey().String() + "\n"
		if err = local.WriteSecret(draft, text); err == nil {
			err = local.Rename(draft, path)
		}
	}
	if err != nil {
		return conf.Key{}, err
	}
	key, err := conf.ParseKey(text)
	if err != nil {
		return key, fmt.Errorf("%s: %w; restore the file, or delete it to get a new key", path, err)
	}
	return key, nil
}

func (g *gateway) run(ctx context.Context, node supervisor) error {
	starting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	topic, err := store.Open(starting, store.Config{Bootstrap: "unix:" + filepath.Join(g.directory, store.AdminSocket)})
	if err != nil {
		return err
	}
	defer topic.Close()
	current, err := topic.ReadOrCreate(starting)
	if err != nil {
		return err
	}
	if g.options.IsObfuscated { // A peer has one set of parameters, so all gateways must select the same seed.
		g.self.Obfuscation = sha256.Sum256(current.TopicID[:])
		g.settings.Obfuscate(g.self.Obfuscation)
	}
	if g.stack, err = link.NewStack(g.self.Address, conf.DefaultMTU, g.accept); err != nil {
		return err
	}
	// The port is bound before the registration, so that peers are not sent to a gateway that cannot start.
	if g.link, err = link.Open(conf.Config{Interface: g.settings}, g.stack, g.self.Hybrid); err != nil {
		return err
	}
	defer g.link.Close()
	if current, err = g.register(starting, topic, current); err == nil {
		err = g.apply(current.Table)
	}
	if err != nil {
		return err
	}
	log.Printf("%s listens on UDP port %d with the public key %v", g.self.Name, g.settings.ListenPort, g.self.PublicKey)
	node.send("ready", "")
	go node.reportMetrics(ctx, g.link)
	return g.follow(ctx, topic, current)
}

// register replaces this node's earlier record, and those of stopped nodes that had its address or key.
func (g *gateway) register(ctx context.Context, topic *store.Store, current store.Snapshot) (store.Snapshot, error) {
	earlier, hasEarlier := current.Find(g.self.Name)
	if hasEarlier && !current.Has(g.self) {
		log.Printf("warning: the key or the options of %s have changed; print each peer's configuration again with "+
			"`dlog tunnel show`", g.self.Name)
	}
	for !current.Has(g.self) {
		running, err := topic.Nodes(ctx)
		if err != nil {
			return current, err
		}
		obsolete, conflict := current.Displaced(g.self, running)
		if conflict != nil && hasEarlier { // Otherwise two nodes that swap addresses would wait for each other.
			obsolete = []members.Member{earlier}
		}
		for _, each := range obsolete {
			if err := topic.Delete(ctx, each); err != nil {
				return current, err
			}
		}
		if conflict != nil {
			return current, conflict
		}
		if current, _, err = topic.Put(ctx, g.self); err != nil {
			return current, err
		}
	}
	return current, nil
}

// follow applies each change of the topic. Without the topic, the gateway cannot know that a peer was removed. After an
// error the node restarts the gateway, which then creates the topic and its record again.
func (g *gateway) follow(ctx context.Context, topic *store.Store, known store.Snapshot) error {
	for confirmed, isServing := time.Now(), true; ; {
		deadline := confirmed.Add(g.staleAfter)
		if !isServing {
			deadline = time.Now().Add(startTimeout)
		}
		reading, cancel := context.WithDeadline(ctx, deadline)
		next, err := topic.Next(reading, known, min(checkInterval, g.staleAfter/4))
		cancel()
		switch {
		case ctx.Err() != nil:
			return nil
		case store.IsFinal(err) || err != nil && !isServing:
			return err
		case err != nil:
			log.Printf("warning: disconnecting all peers, because their list is older than %v: %v", g.staleAfter, err)
			isServing, err = false, g.apply(members.Table{End: known.End})
		case next.TopicID != known.TopicID || !next.Has(g.self):
			return fmt.Errorf("%s was removed or replaced in the topic %s, and registers again", g.self.Name, store.Topic)
		case next.End != known.End || !isServing:
			known, isServing, err = next, true, g.apply(next.Table)
		}
		if confirmed = time.Now(); err != nil {
			return err
		}
	}
}

func (g *gateway) apply(table members.Table) error {
	if len(table.Ignored) > 0 {
		log.Printf("warning: %v; `dlog tunnel list` shows all %d ignored records", table.Ignored[0], len(table.Ignored))
	}
	peers := table.PeersOf(g.self)
	if err := g.link.SetPeers(peers); err != nil {
		return err
	}
	log.Printf("peers: %d, as of offset %d", len(peers), table.End)
	return nil
}

// accept selects the session and its user together, before the TCP handshake. Only the key that has the address then
// can complete the handshake, and any later change of the peer ends the session.
func (g *gateway) accept(peer netip.Addr, port uint16) func(*link.Conn) {
	session := g.link.Session(peer)
	index := slices.IndexFunc(g.self.Services, func(each conf.Service) bool { return each.Address.Port() == port })
	if session == nil || index < 0 {
		return nil
	}
	return func(client *link.Conn) {
		if err := g.forward(session, client, g.self.Services[index]); err != nil {
			g.stack.Rejected.Add(1)
			g.warnings.Do(func() { log.Printf("warning: rejected a connection from %v: %v", peer, err) })
			client.Abort()
			client.Close()
		}
	}
}

func (g *gateway) forward(session *link.Session, client *link.Conn, service conf.Service) error {
	source, isConnected := client.RemoteAddr().(*net.TCPAddr)
	if !isConnected || session.Err() != nil {
		return net.ErrClosed
	}
	server, err := local.Dial(session, filepath.Join(g.directory, "tunnel-"+string(service.Protocol)+".sock"))
	if err != nil {
		return err
	}
	defer server.Close()
	if _, err = server.Write(forward.ProxyHeader(source.AddrPort(), service.Address, session.User)); err == nil {
		forward.Splice(session, client, server, forward.Copy, forward.Copy)
	}
	return err
}
