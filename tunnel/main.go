// dlog-tunnel connects clients, nodes and sites to a DLog cluster through WireGuard. The manual is docs/tunnel.md.
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"dlog/tunnel/conf"
	"dlog/tunnel/store"
)

type action func(ctx context.Context, operands []string) error

type command struct {
	name, operands, summary, example string
	// define declares the flags, and returns the action that reads them.
	define func(flags *flag.FlagSet) action
}

var commands = []command{
	{"init", "", "Create the topic of peers, and the ACL that protects it", "--bootstrap unix:data/dlog.sock", defineInit},
	{"serve", "", "Run a gateway, which forwards peers to a node's listeners",
		"--bootstrap unix:data/dlog.sock --key-file gateway.key \\\n      --endpoint a.example.org:51820 " +
			"--forward kafka=127.0.0.1:9093 --forward postgres=127.0.0.1:5432", defineServe},
	{"add", "NAME", "Add a peer, and print its WireGuard configuration", "laptop --output laptop.conf", defineAdd},
	{"list", "", "List the gateways and peers", "--json", defineList},
	{"remove", "NAME", "Remove a peer or a gateway, and end its connections", "laptop", defineRemove},
	{"connect", "FILE", "Offer the cluster on local ports, without root", "laptop.conf", defineConnect},
	{"mesh", "NAME=HOST:PORT[,NETWORK...]...", "Write configurations for tunnels between nodes or sites",
		"--output-dir mesh paris=a.example.org:51830,10.1.0.0/16 rome=b.example.org:51830", defineMesh},
	{"up", "FILE", "Run a configuration on a TUN device (Linux, CAP_NET_ADMIN)", "mesh/paris.conf", defineUp},
}

// usageError exits with the status 2.
type usageError struct{ error }

func usagef(format string, arguments ...any) error {
	return usageError{fmt.Errorf(format, arguments...)}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log.SetFlags(log.LstdFlags | log.LUTC)
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "dlog-tunnel:", err)
		if errors.As(err, new(usageError)) {
			os.Exit(2)
		}
		os.Exit(1)
	}
}

func run(ctx context.Context, words []string) error {
	if len(words) == 0 || words[0] == "help" || words[0] == "--help" || words[0] == "-h" {
		fmt.Print("Connects clients, nodes and sites to a DLog cluster through WireGuard.\n\nCommands:\n")
		for _, each := range commands {
			fmt.Printf("  %-8s %s\n", each.name, each.summary)
		}
		fmt.Println("\n`dlog-tunnel COMMAND --help` shows the options and an example.")
		return nil
	}
	for _, each := range commands {
		if each.name == words[0] {
			return each.run(ctx, words[1:])
		}
	}
	return usagef("unknown command %q; see `dlog-tunnel --help`", words[0])
}

func (c command) run(ctx context.Context, words []string) error {
	flags := flag.NewFlagSet(c.name, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	act := c.define(flags)
	var operands []string
	// Package flag stops at the first operand, but options may follow it.
	for ; ; operands, words = append(operands, flags.Arg(0)), flags.Args()[1:] {
		if err := flags.Parse(words); err == flag.ErrHelp {
			c.printHelp(flags)
			return nil
		} else if err != nil {
			return usagef("%v; see `dlog-tunnel %s --help`", err, c.name)
		}
		if flags.NArg() == 0 {
			break
		}
	}
	if len(operands) != len(strings.Fields(c.operands)) && !strings.HasSuffix(c.operands, "...") {
		return usagef("usage: dlog-tunnel %s [OPTIONS] %s", c.name, c.operands)
	}
	return act(ctx, operands)
}

func (c command) printHelp(flags *flag.FlagSet) {
	fmt.Printf("Usage: dlog-tunnel %s [OPTIONS] %s\n\n%s.\n\nOptions:\n", c.name, c.operands, c.summary)
	flags.VisitAll(func(each *flag.Flag) {
		value, text := flag.UnquoteUsage(each)
		if each.DefValue != "" && each.DefValue != "false" {
			text += " (default: " + each.DefValue + ")"
		}
		fmt.Printf("  %-24s %s\n", "--"+each.Name+" "+value, text)
	})
	fmt.Printf("\nExample:\n  dlog-tunnel %s %s\n", c.name, c.example)
}

// cluster has the options of the commands that use the topic of peers.
type cluster struct {
	bootstrap, user, passwordFile, caFile string
	usesTLS                               bool
	timeout                               time.Duration
}

func defineCluster(flags *flag.FlagSet) *cluster {
	c := &cluster{}
	flags.StringVar(&c.bootstrap, "bootstrap", cmp.Or(os.Getenv("DLOG_BOOTSTRAP"), "127.0.0.1:9092"),
		"the Kafka listeners' `ADDRESSES`, or unix:DATA_DIR/dlog.sock; also DLOG_BOOTSTRAP")
	flags.StringVar(&c.user, "admin", "", "the super `USER` to authenticate as, with SCRAM-SHA-256")
	flags.StringVar(&c.passwordFile, "password-file", "", "a `FILE` with that user's password; otherwise DLOG_PASSWORD")
	flags.BoolVar(&c.usesTLS, "tls", false, "connect to the cluster with TLS")
	flags.StringVar(&c.caFile, "ca-file", "", "a PEM `FILE` with the trusted certificate authorities; implies --tls")
	flags.DurationVar(&c.timeout, "timeout", 30*time.Second, "the `DURATION` to wait for the cluster")
	return c
}

func (c *cluster) open(ctx context.Context) (*store.Store, error) {
	config := store.Config{Bootstrap: c.bootstrap, User: c.user, Password: os.Getenv("DLOG_PASSWORD")}
	if c.passwordFile != "" {
		text, err := readSecret(c.passwordFile)
		if err != nil {
			return nil, err
		}
		config.Password = strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r")
	}
	if c.user != "" && config.Password == "" {
		return nil, usagef("--admin needs --password-file or DLOG_PASSWORD")
	}
	if c.usesTLS || c.caFile != "" {
		config.TLS = &tls.Config{}
	}
	if c.caFile != "" {
		text, err := os.ReadFile(c.caFile)
		if config.TLS.RootCAs = x509.NewCertPool(); !config.TLS.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.Join(fmt.Errorf("cannot read a PEM certificate from %s", c.caFile), err)
		}
	}
	return store.Open(ctx, config)
}

// with returns an action that runs with a connection to the cluster, within the timeout.
func (c *cluster) with(act func(ctx context.Context, topic *store.Store, operands []string) error) action {
	return func(ctx context.Context, operands []string) error {
		ctx, cancel := context.WithTimeout(ctx, c.timeout)
		defer cancel()
		topic, err := c.open(ctx)
		if err != nil {
			return err
		}
		defer topic.Close()
		return act(ctx, topic, operands)
	}
}

func readSecret(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && runtime.GOOS != "windows" && info.Mode()&0o007 != 0 {
		return "", fmt.Errorf("other users can access %s, which has a secret; run `chmod 600` on it", path)
	}
	const bytesMax = 16 << 20
	text, err := io.ReadAll(io.LimitReader(file, bytesMax))
	if len(text) == bytesMax {
		err = fmt.Errorf("%s has 16 MiB or more", path)
	}
	return string(text), err
}

// createSecret never replaces a file, because it may have the only copy of a key.
func createSecret(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

func writeSecret(path, text string) error {
	file, err := createSecret(path)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Sync(), file.Close())
}

func readConfig(path string) (conf.Config, error) {
	text, err := readSecret(path)
	if err != nil {
		return conf.Config{}, err
	}
	config, err := conf.Parse(text)
	if err != nil {
		return config, fmt.Errorf("%s: %w", path, err)
	}
	return config, nil
}
