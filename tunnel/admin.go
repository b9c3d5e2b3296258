package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"text/tabwriter"

	"dlog/tunnel/conf"
	"dlog/tunnel/members"
	"dlog/tunnel/store"
	"github.com/skip2/go-qrcode"
)

func defineInit(flags *flag.FlagSet) action {
	return defineCluster(flags).with(func(ctx context.Context, topic *store.Store, _ []string) error {
		if err := topic.Init(ctx); err != nil {
			return err
		}
		fmt.Printf("the topic %s exists, and only super users can access it\n", store.Topic)
		fmt.Println("its deny ACL applies to all users, so ACLs for all topics no longer cover _schemas and __mirror.*; " +
			"grant those by name to the users of backups and mirrors")
		return nil
	})
}

func defineAdd(flags *flag.FlagSet) action {
	var peer members.Member
	flags.BoolVar(&peer.Hybrid, "hybrid", false, "require ML-KEM-1024, which stock WireGuard does not support")
	flags.Func("public-key", "the peer's own public `KEY`, so that its private key stays with it",
		func(text string) error { return peer.PublicKey.UnmarshalText([]byte(text)) })
	asQR := flags.Bool("qr", false, "print a QR code for WireGuard's mobile apps")
	output := flags.String("output", "", "write to this new `FILE`, which only you can read")
	return defineCluster(flags).with(func(ctx context.Context, topic *store.Store, operands []string) (err error) {
		if *asQR && (peer.Hybrid || peer.PublicKey != conf.Key{}) {
			return usagef("--qr excludes --hybrid and --public-key, because the apps cannot use such a configuration")
		}
		var private conf.Key
		if peer.Name = operands[0]; peer.PublicKey == (conf.Key{}) {
			private = conf.NewKey()
			peer.PublicKey = private.Public()
		}
		file := os.Stdout
		if *output != "" { // The file is created first, so that a bad path adds no peer.
			if file, err = createSecret(*output); err != nil {
				return err
			}
			defer func() {
				if err = errors.Join(err, file.Close()); err != nil {
					os.Remove(*output)
				}
			}()
		}
		config, err := addPeer(ctx, topic, peer, private)
		if err != nil {
			return err
		}
		text := config.Format()
		if *asQR {
			text, err = qrText(text)
		}
		if err == nil {
			_, err = file.WriteString(text)
		}
		if err != nil {
			return fmt.Errorf("%s was added, but its configuration is lost; remove it: %w", peer.Name, err)
		}
		fmt.Fprintf(os.Stderr, "added %s with the address %v\n", peer.Name, config.Address.Addr())
		return nil
	})
}

func addPeer(ctx context.Context, topic *store.Store, peer members.Member, private conf.Key) (conf.Config, error) {
	current, err := topic.Read(ctx)
	for isAdded := false; err == nil && !isAdded; {
		if peer, err = current.Place(peer); err == nil {
			current, isAdded, err = topic.Put(ctx, peer)
		}
	}
	return current.ConfigOf(peer, private), err
}

// qrText sets the colours, because a scanner needs dark modules on a light background in any terminal.
func qrText(text string) (string, error) {
	code, err := qrcode.New(text, qrcode.Low)
	if err != nil {
		return "", err
	}
	return "\x1b[97;40m" + code.ToSmallString(false) + "\x1b[0m", nil
}

func defineList(flags *flag.FlagSet) action {
	asJSON := flags.Bool("json", false, "print JSON")
	return defineCluster(flags).with(func(ctx context.Context, topic *store.Store, _ []string) error {
		current, err := topic.Read(ctx)
		if err != nil {
			return err
		}
		for _, reason := range current.Ignored {
			fmt.Fprintln(os.Stderr, "dlog-tunnel:", reason)
		}
		if *asJSON {
			return json.NewEncoder(os.Stdout).Encode(append([]members.Member{}, current.Members...))
		}
		table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "  name\taddress\thybrid\tendpoint\tpublic key")
		for _, each := range current.Members {
			fmt.Fprintf(table, "  %s\t%v\t%v\t%s\t%v\n", each.Name, each.Address, each.Hybrid,
				cmp.Or(each.Endpoint, "-"), each.PublicKey)
		}
		return table.Flush()
	})
}

func defineRemove(flags *flag.FlagSet) action {
	return defineCluster(flags).with(func(ctx context.Context, topic *store.Store, operands []string) error {
		// An interrupted `add` can leave a second record with the name, which takes effect when the first is removed.
		for isRemoved := false; ; isRemoved = true {
			current, err := topic.Read(ctx)
			if err != nil {
				return err
			}
			member, found := current.Find(operands[0])
			if !found && isRemoved {
				fmt.Println("removed", operands[0])
				return nil
			} else if !found {
				return fmt.Errorf("no peer or gateway has the name %q; see `dlog-tunnel list`", operands[0])
			}
			if err := topic.Delete(ctx, member); err != nil {
				return err
			}
		}
	})
}

func defineOptions(flags *flag.FlagSet) *conf.Options {
	options := &conf.Options{}
	flags.BoolVar(&options.IsHybrid, "hybrid", false, "renew pre-shared keys with ML-KEM-1024, on one more UDP port")
	flags.BoolVar(&options.IsObfuscated, "obfuscate", false, "use AmneziaWG's obfuscation, and pad packets")
	flags.IntVar(&options.HopPorts, "hop-ports", 0, "hop between `N` consecutive UDP ports")
	return options
}

func defineMesh(flags *flag.FlagSet) action {
	directory := flags.String("output-dir", ".", "the `DIRECTORY` for the files NAME.conf")
	networkText := flags.String("network", "10.78.0.0/24", "the `NETWORK` from which members get addresses, in order")
	options := defineOptions(flags)
	return func(_ context.Context, operands []string) error {
		network, err := conf.ParsePrefix(*networkText)
		sites := make([]conf.Site, len(operands))
		for i := 0; i < len(sites) && err == nil; i++ {
			sites[i], err = conf.ParseSite(operands[i])
		}
		if err != nil {
			return usageError{err}
		}
		configs, err := conf.Mesh(sites, network, *options, conf.NewKey)
		if err != nil {
			return usageError{err}
		}
		if err := os.MkdirAll(*directory, 0o700); err != nil {
			return err
		}
		path := func(site conf.Site) string { return filepath.Join(*directory, site.Name+".conf") }
		for _, site := range sites {
			if _, err := os.Lstat(path(site)); err == nil {
				return fmt.Errorf("%s exists; all files of a mesh are written together, so use an empty directory", path(site))
			}
		}
		for i, site := range sites {
			if err := writeSecret(path(site), configs[i].Format()); err != nil {
				return err
			}
			fmt.Printf("wrote %s for the address %v\n", path(site), configs[i].Address.Addr())
		}
		return nil
	}
}
