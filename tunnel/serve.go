package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"net/netip"
	"slices"
	"time"

	"dlog/tunnel/conf"
	"dlog/tunnel/forward"
	"dlog/tunnel/link"
	"dlog/tunnel/members"
	"dlog/tunnel/store"
	"golang.org/x/time/rate"
)

// checkInterval is the longest time between two checks of the topic's ACL. New records arrive at once.
const checkInterval = 2 * time.Second

type gateway struct {
	self       members.Member
	settings   conf.Interface
	targets    []forward.Target
	staleAfter time.Duration
	link       *link.Link
	warnings   rate.Sometimes // Peers can cause warnings, so their rate is limited.
}

func defineServe(flags *flag.FlagSet) action {
	g, cluster := &gateway{warnings: rate.Sometimes{Interval: time.Second}}, defineCluster(flags)
	keyFile := flags.String("key-file", "", "the `FILE` with the gateway's private key, which is created if it is missing")
	port := flags.Uint("listen-port", 0, "the UDP `PORT`, if it is not that of --endpoint")
	flags.Lookup("listen-port").DefValue = ""
	flags.StringVar(&g.self.Endpoint, "endpoint", "", "the UDP `HOST:PORT` at which peers reach this gateway")
	flags.TextVar(&g.self.Address, "address", netip.MustParseAddr("10.77.0.1"), "this gateway's `ADDRESS` in the tunnel")
	flags.BoolVar(&g.self.Hybrid, "hybrid", false, "also accept peers with ML-KEM-1024, which needs the next UDP port too")
	flags.DurationVar(&g.settings.KeyLifetime, "key-lifetime", conf.DefaultKeyLifetime,
		"close a hybrid tunnel whose key is not renewed for this `DURATION`")
	flags.DurationVar(&g.staleAfter, "stale-after", 2*time.Minute,
		"disconnect all peers if their list cannot be read for this `DURATION`")
	flags.Func("forward", "a `TARGET`, as kafka|postgres|http[:PORT]=[tls://]HOST:PORT; repeatable", g.addTarget)
	return func(ctx context.Context, _ []string) error {
		if *keyFile == "" || g.self.Endpoint == "" || len(g.targets) == 0 {
			return usagef("--key-file, --endpoint and --forward are required; see `dlog-tunnel serve --help`")
		}
		if *port > 65534 || g.settings.KeyLifetime < time.Second || g.staleAfter < 2*checkInterval {
			return usagef("--listen-port must be below 65535, --key-lifetime at least 1s, and --stale-after at least 4s")
		}
		if err := g.configure(*keyFile, uint16(*port)); err != nil {
			return err
		}
		return g.run(ctx, cluster)
	}
}

func (g *gateway) addTarget(text string) error {
	target, err := forward.ParseTarget(text)
	if err == nil && slices.ContainsFunc(g.targets, func(other forward.Target) bool { return other.Port == target.Port }) {
		err = fmt.Errorf("the tunnel's port %d is used twice; choose another with %s:PORT=", target.Port, target.Protocol)
	}
	g.targets = append(g.targets, target)
	return err
}

func (g *gateway) configure(keyFile string, port uint16) error {
	g.self.Name = "gateway-" + g.self.Address.String()
	for _, target := range g.targets {
		address := netip.AddrPortFrom(g.self.Address, target.Port)
		g.self.Services = append(g.self.Services, conf.Service{Protocol: target.Protocol, Address: address})
	}
	if err := g.self.Validate(); err != nil {
		return usageError{err}
	}
	text, err := readSecret(keyFile)
	if errors.Is(err, fs.ErrNotExist) {
		text = conf.NewKey().String() + "\n"
		err = writeSecret(keyFile, text)
	}
	if err != nil {
		return err
	}
	if g.settings.PrivateKey, err = conf.ParseKey(text); err != nil {
		return fmt.Errorf("%s: %w", keyFile, err)
	}
	_, endpointPort, _ := conf.SplitEndpoint(g.self.Endpoint)
	g.self.PublicKey, g.settings.ListenPort = g.settings.PrivateKey.Public(), cmp.Or(port, endpointPort)
	g.settings.Address = netip.PrefixFrom(g.self.Address, 32)
	return nil
}

func (g *gateway) run(ctx context.Context, cluster *cluster) error {
	for _, target := range g.targets {
		// A node that is down must not keep the gateway from serving the others. Each connection is verified again.
		if stream, err := target.Open(ctx, g.self.Address); err == nil {
			stream.Close()
		} else if errors.Is(err, forward.ErrUnsafe) {
			return err
		} else {
			log.Print("warning: ", err)
		}
	}
	starting, cancel := context.WithTimeout(ctx, cluster.timeout)
	defer cancel()
	topic, err := cluster.open(starting)
	if err != nil {
		return err
	}
	defer topic.Close()
	stack, err := link.NewStack(g.self.Address, conf.DefaultMTU, g.accept)
	if err != nil {
		return err
	}
	// The port is bound before the registration, so that peers are not sent to a gateway that cannot start.
	if g.link, err = link.Open(conf.Config{Interface: g.settings}, stack, g.self.Hybrid); err != nil {
		return err
	}
	defer g.link.Close()
	current, err := g.register(starting, topic)
	if err == nil {
		err = g.apply(current.Table)
	}
	if err != nil {
		return err
	}
	log.Printf("%s listens on UDP port %d with the public key %v", g.self.Name, g.settings.ListenPort, g.self.PublicKey)
	return g.follow(ctx, topic, current)
}

func (g *gateway) register(ctx context.Context, topic *store.Store) (store.Snapshot, error) {
	current, err := topic.Read(ctx)
	for err == nil && !current.Has(g.self) {
		if err = current.Admit(g.self); err == nil {
			current, _, err = topic.Put(ctx, g.self)
		}
	}
	return current, err
}

// follow applies each change of the topic. Without the topic, the gateway cannot know that a peer was removed.
func (g *gateway) follow(ctx context.Context, topic *store.Store, applied store.Snapshot) error {
	for confirmed := time.Now(); ; {
		isServing, deadline := applied.End > 0, confirmed.Add(g.staleAfter)
		if !isServing {
			deadline = time.Now().Add(g.staleAfter)
		}
		reading, cancel := context.WithDeadline(ctx, deadline)
		next, err := topic.Next(reading, applied, checkInterval)
		cancel()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, store.ErrUnsafe):
			return err
		case err != nil && isServing && !time.Now().Before(deadline):
			log.Printf("disconnecting all peers, because their list is older than %v: %v", g.staleAfter, err)
			applied, err = store.Snapshot{}, g.apply(members.Table{})
		case err != nil:
			g.warnings.Do(func() { log.Print("warning: cannot read the peers: ", err) })
			time.Sleep(checkInterval / 4)
			continue
		case !next.Has(g.self):
			return fmt.Errorf("%s was removed or replaced in the topic %s", g.self.Name, store.Topic)
		case next.End != applied.End || next.TopicID != applied.TopicID:
			applied, err = next, g.apply(next.Table)
		}
		if confirmed = time.Now(); err != nil {
			return err
		}
	}
}

func (g *gateway) apply(table members.Table) error {
	for _, reason := range table.Ignored {
		log.Print("warning: ", reason)
	}
	peers := table.PeersOf(g.self)
	if err := g.link.SetPeers(peers); err != nil {
		return err
	}
	log.Printf("peers: %d, as of offset %d", len(peers), table.End)
	return nil
}

func (g *gateway) accept(peer netip.Addr, port uint16) func(*link.Conn) {
	session := g.link.Session(peer)
	index := slices.IndexFunc(g.targets, func(each forward.Target) bool { return each.Port == port })
	if session == nil || index < 0 {
		return nil
	}
	return func(client *link.Conn) {
		server, err := g.targets[index].Open(session, peer)
		if err != nil {
			g.warnings.Do(func() { log.Printf("warning: rejected a connection from %v: %v", peer, err) })
			client.Abort()
			client.Close()
			return
		}
		forward.Splice(session, client, server, forward.Copy, forward.Copy)
	}
}
