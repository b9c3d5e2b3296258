package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"

	"dlog/tunnel/advertise"
	"dlog/tunnel/conf"
	"dlog/tunnel/forward"
	"dlog/tunnel/link"
	"dlog/tunnel/local"
)

const (
	localHost = "127.0.0.1"
	// unreachableHost never resolves (RFC 6761). A broker's own address could lead to another cluster from here.
	unreachableHost = "not-in-the-tunnel.invalid"
	// tlsHandshake starts a TLS connection. As the start of a Kafka request, it would be a size of 369 MB.
	tlsHandshake = 0x16
)

type client struct {
	stack     *link.Stack
	link      *link.Link
	timeout   time.Duration
	allowsAll bool
	ports     map[string]int32 // the local port for each address in the tunnel
	reported  sync.Map
}

type localPort struct {
	conf.Service
	net.Listener
}

func defineConnect(flags *flag.FlagSet) action {
	c, firstPorts := &client{ports: map[string]int32{}}, map[conf.Protocol]*uint{}
	for protocol, port := range conf.DefaultPorts {
		firstPorts[protocol] = flags.Uint(string(protocol)+"-port", uint(port),
			"the local `PORT` for the first node; the other nodes follow it, and 0 selects free ports")
	}
	flags.DurationVar(&c.timeout, "timeout", 15*time.Second, "the `DURATION` to wait for a gateway")
	flags.BoolVar(&c.allowsAll, "all-users", false, "let every user of this machine connect with the peer's identity")
	return func(ctx context.Context, operands []string) error {
		if runtime.GOOS != "linux" && !c.allowsAll {
			return usagef("on this system, `connect` cannot identify local users, so all of them would get the peer's " +
				"privileges; pass --all-users to accept that")
		}
		config, err := readConfig(operands[0])
		if err != nil {
			return err
		}
		ports, err := c.listen(config, firstPorts)
		if err != nil {
			return err
		}
		if c.stack, err = link.NewStack(config.Address.Addr(), config.MTU, nil); err != nil {
			return err
		}
		if c.link, err = link.Open(config, c.stack, false); err != nil {
			return err
		}
		defer c.link.Close()
		if err := c.awaitGateway(ctx, c.start(config.Peers)); err != nil || ctx.Err() != nil {
			return err
		}
		for _, port := range ports {
			fmt.Printf("%-8s  %v -> %v\n", port.Protocol, port.Addr(), port.Address)
			go c.serve(port)
		}
		fmt.Println("connected; press Ctrl-C to disconnect")
		<-ctx.Done()
		return nil
	}
}

func (c *client) listen(config conf.Config, next map[conf.Protocol]*uint) (ports []localPort, err error) {
	for _, peer := range config.Peers {
		isElsewhere := func(service conf.Service) bool { return service.Address.Addr() != peer.Address() }
		if peer.Endpoint == "" || len(peer.Services) == 0 || slices.ContainsFunc(peer.Services, isElsewhere) {
			return nil, fmt.Errorf("the [Peer] %v needs an Endpoint, and lines such as `# DLog-Service = kafka %[1]v:9092` "+
				"with its address, as `dlog tunnel add` writes them", peer.Address())
		}
		for _, service := range peer.Services {
			port := next[service.Protocol]
			listener, err := net.Listen("tcp", fmt.Sprint(localHost, ":", *port))
			if err != nil {
				return nil, fmt.Errorf("%w; choose another port with --%s-port", err, service.Protocol)
			}
			if *port != 0 {
				*port++
			}
			ports = append(ports, localPort{service, listener})
			c.ports[service.Address.String()] = int32(listener.Addr().(*net.TCPAddr).Port)
		}
	}
	return ports, nil
}

// start skips a gateway whose name does not resolve, because the others may work.
func (c *client) start(gateways []conf.Peer) (started []conf.Peer) {
	for _, gateway := range gateways {
		if err := c.link.SetPeers(append(started, gateway)); err != nil {
			log.Print("warning: ", err)
		} else {
			started = append(started, gateway)
		}
	}
	return started
}

// awaitGateway returns when one gateway works, or none does. It logs a diagnosis for each one that fails.
func (c *client) awaitGateway(ctx context.Context, gateways []conf.Peer) error {
	works := make(chan bool, len(gateways))
	for _, gateway := range gateways {
		go func() {
			err := c.link.Check(ctx, c.stack, gateway.Address(), c.timeout)
			if err != nil && ctx.Err() == nil {
				log.Print("warning: ", err)
			}
			works <- err == nil
		}()
	}
	for range gateways {
		if <-works || ctx.Err() != nil {
			return nil
		}
	}
	return errors.New("cannot connect to any gateway")
}

func (c *client) serve(port localPort) {
	for {
		accepted, err := port.Accept()
		if err != nil { // The usual cause is a lack of file descriptors, which passes.
			log.Print("warning: ", err)
			time.Sleep(time.Second)
			continue
		}
		go func() {
			defer accepted.Close()
			if err := c.forward(accepted.(*net.TCPConn), port.Service); err != nil {
				log.Printf("warning: %s at %v: %v", port.Protocol, port.Address, err)
			}
		}()
	}
}

// checkUser keeps other users of this machine from acting with the peer's identity.
func (c *client) checkUser(accepted *net.TCPConn) error {
	if c.allowsAll {
		return nil
	}
	uid, err := local.Owner(accepted)
	if err == nil && uid != os.Geteuid() {
		err = fmt.Errorf("it belongs to the user id %d", uid)
	}
	return err
}

func (c *client) forward(accepted *net.TCPConn, service conf.Service) error {
	if err := c.checkUser(accepted); err != nil {
		if err != net.ErrClosed {
			c.warnOnce(fmt.Sprintf("rejected a local connection: %v; --all-users disables this check", err))
		}
		return nil
	}
	session := c.link.Session(service.Address.Addr())
	if session == nil {
		return errors.New("the tunnel is closed, because its key exchange has failed or its Endpoint did not resolve")
	}
	dialing, cancel := context.WithTimeout(session, c.timeout)
	defer cancel()
	remote, err := c.stack.Dial(dialing, service.Address)
	if err != nil {
		return fmt.Errorf("%w; check that the gateway runs, and that the peer was not removed", err)
	}
	requests, responses := forward.Copier(forward.Copy), forward.Copier(forward.Copy)
	if service.Protocol == conf.Kafka {
		rewriter := &advertise.Rewriter{Map: c.localAddress}
		requests, responses = c.unlessTLS(rewriter.Requests), rewriter.Responses
	}
	if err := forward.Splice(session, accepted, remote, requests, responses); errors.As(err, new(advertise.FormatError)) {
		return err
	}
	return nil
}

// unlessTLS rejects Kafka over TLS with a message, because the node's listener has no TLS.
func (c *client) unlessTLS(copier forward.Copier) forward.Copier {
	return func(to io.Writer, from io.Reader) error {
		buffered := bufio.NewReaderSize(from, 32<<10)
		if first, _ := buffered.Peek(1); len(first) == 1 && first[0] == tlsHandshake {
			c.warnOnce("a Kafka client uses TLS, but the tunnel already encrypts and authenticates; use PLAINTEXT")
			return errors.ErrUnsupported
		}
		return copier(to, buffered)
	}
}

func (c *client) localAddress(host string, port int32) (string, int32) {
	advertised := net.JoinHostPort(host, strconv.Itoa(int(port)))
	if mapped, found := c.ports[advertised]; found {
		return localHost, mapped
	}
	c.warnOnce("a node advertises " + advertised + ", which is not in this configuration; print it again with " +
		"`dlog tunnel show`, and check that the node has a gateway")
	return unreachableHost, port
}

func (c *client) warnOnce(text string) {
	if _, isReported := c.reported.LoadOrStore(text, true); !isReported {
		log.Print("warning: ", text)
	}
}
