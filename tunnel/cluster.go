package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"dlog/tunnel/profile"
	"dlog/tunnel/store"
	"golang.org/x/term"
)

// cluster has the options with which all dlog commands find a cluster and authenticate to it.
type cluster struct {
	bootstrap, profile string
	overrides          []string
	timeoutMs          uint
}

func defineCluster(flags *flag.FlagSet) *cluster {
	c := &cluster{}
	flags.StringVar(&c.bootstrap, "bootstrap", "",
		"Kafka `ADDRESSES`, or unix:DATA_DIR/dlog.sock (default: the profile's, DLOG_BOOTSTRAP, or 127.0.0.1:9092)")
	flags.StringVar(&c.bootstrap, "b", "", "short for --bootstrap `ADDRESSES`")
	flags.StringVar(&c.profile, "profile", os.Getenv("DLOG_PROFILE"), "the `NAME` of a dlog profile; also DLOG_PROFILE")
	override := func(text string) error {
		c.overrides = append(c.overrides, text)
		return nil
	}
	flags.Func("setting", "a client setting as `NAME=VALUE`, such as sasl.username=ann", override)
	flags.Func("X", "short for --setting `NAME=VALUE`", override)
	flags.UintVar(&c.timeoutMs, "timeout-ms", 30_000, "wait `N` milliseconds for the cluster")
	return c
}

func (c *cluster) config(ctx context.Context) (config store.Config, err error) {
	settings, err := profile.Load(c.profile, c.overrides)
	config.Bootstrap = cmp.Or(c.bootstrap, settings["bootstrap.servers"], os.Getenv("DLOG_BOOTSTRAP"), "127.0.0.1:9092")
	if err == nil {
		config.TLS, err = settings.TLS()
	}
	if err == nil {
		config.SASL, err = settings.SASL(ctx, readPassword)
	}
	return config, err
}

func readPassword(ctx context.Context, user string) (string, error) {
	if password := os.Getenv("DLOG_PASSWORD"); password != "" {
		return password, nil
	}
	terminal := int(os.Stdin.Fd())
	state, err := term.GetState(terminal)
	if err != nil {
		return "", fmt.Errorf("%s needs a password: set DLOG_PASSWORD or -X sasl.password.file=FILE", user)
	}
	fmt.Fprintf(os.Stderr, "Password for %s: ", user)
	defer fmt.Fprintln(os.Stderr)
	// Ctrl-C does not interrupt the read.
	defer context.AfterFunc(ctx, func() {
		term.Restore(terminal, state)
		os.Exit(1)
	})()
	password, err := term.ReadPassword(terminal)
	return string(password), err
}

// with returns an action that runs with a connection to the cluster, within the timeout.
func (c *cluster) with(act func(ctx context.Context, topic *store.Store, operands []string) error) action {
	return func(ctx context.Context, operands []string) error {
		config, err := c.config(ctx)
		if err != nil {
			return usageError{err}
		}
		ctx, cancel := context.WithTimeout(ctx, time.Duration(c.timeoutMs)*time.Millisecond)
		defer cancel()
		topic, err := store.Open(ctx, config)
		if err != nil {
			return err
		}
		defer topic.Close()
		return act(ctx, topic, operands)
	}
}
