// dlog-tunnel connects clients, nodes and sites to a DLog cluster through WireGuard.
// The manual is docs/guides/cluster/wireguard-tunnel.md.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"dlog/tunnel/conf"
	"dlog/tunnel/local"
	"dlog/tunnel/store"
)

type action func(ctx context.Context, operands []string) error

type command struct {
	name, operands, summary, example string
	// define declares the flags, and returns the action that reads them.
	define func(flags *flag.FlagSet) action
}

var commands = []command{
	{"add", "NAME", "Add a peer, and print its WireGuard configuration",
		"laptop --user ann --output laptop.conf", defineAdd},
	{"show", "NAME", "Print a peer's configuration again, with the current gateways",
		"laptop --key-from laptop.conf --output new.conf", defineShow},
	{"list", "", "List the gateways and peers", "--json", defineList},
	{"remove", "NAME", "Remove a peer and end its connections, or remove a retired gateway", "laptop", defineRemove},
	{"connect", "FILE", "Offer the cluster on local ports, without root", "laptop.conf", defineConnect},
	{"mesh", "NAME=HOST:PORT[,NETWORK...]...", "Write configurations for tunnels between nodes or sites",
		"--output-dir mesh paris=a.example.org:51830,10.1.0.0/16 rome=b.example.org:51830", defineMesh},
	{"up", "FILE", "Run a configuration on a TUN device (Linux, CAP_NET_ADMIN)", "mesh/paris.conf", defineUp},
	{"serve", "", "Run a node's gateway (internal: `dlog serve --wireguard` starts it)",
		"--data-dir data --node-id 1 --endpoint a.example.org:51820 --address 10.77.0.1", defineServe},
}

// program is the command as the user has typed it.
var program = cmp.Or(os.Getenv("DLOG_TUNNEL_COMMAND"), "dlog-tunnel")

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
		fmt.Fprintln(os.Stderr, program+":", err)
		if errors.As(err, new(usageError)) {
			os.Exit(2)
		} else if errors.Is(err, store.ErrUnreachable) {
			os.Exit(3)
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
		fmt.Printf("\n`%s COMMAND --help` shows the options and an example.\n", program)
		return nil
	}
	for _, each := range commands {
		if each.name == words[0] {
			return each.run(ctx, words[1:])
		}
	}
	return usagef("unknown command %q; see `%s --help`", words[0], program)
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
			return usagef("%v; see `%s %s --help`", err, program, c.name)
		}
		if flags.NArg() == 0 {
			break
		}
	}
	if len(operands) != len(strings.Fields(c.operands)) && !strings.HasSuffix(c.operands, "...") {
		return usagef("usage: %s %s [OPTIONS] %s", program, c.name, c.operands)
	}
	return act(ctx, operands)
}

func (c command) printHelp(flags *flag.FlagSet) {
	fmt.Printf("Usage: %s %s [OPTIONS] %s\n\n%s.\n\nOptions:\n", program, c.name, c.operands, c.summary)
	flags.VisitAll(func(each *flag.Flag) {
		value, text := flag.UnquoteUsage(each)
		if each.DefValue != "" && each.DefValue != "false" && each.DefValue != "0" {
			text += " (default: " + each.DefValue + ")"
		}
		fmt.Printf("  %-24s %s\n", "--"[:min(2, len(each.Name))]+each.Name+" "+value, text)
	})
	fmt.Printf("\nExample:\n  %s %s %s\n", program, c.name, c.example)
}

func readConfig(path string) (conf.Config, error) {
	text, err := local.ReadSecret(path)
	if err != nil {
		return conf.Config{}, err
	}
	config, err := conf.Parse(text)
	if err != nil {
		return config, fmt.Errorf("%s: %w", path, err)
	}
	return config, nil
}
