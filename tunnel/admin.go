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
	"strings"
	"text/tabwriter"

	"dlog/tunnel/conf"
	"dlog/tunnel/local"
	"dlog/tunnel/members"
	"dlog/tunnel/store"
	"github.com/skip2/go-qrcode"
)

// printer has the options of the commands that print a peer's configuration.
type printer struct {
	asQR   bool
	output string
}

func definePrinter(flags *flag.FlagSet) *printer {
	p := &printer{}
	flags.BoolVar(&p.asQR, "qr", false, "print a QR code for WireGuard's mobile apps")
	flags.StringVar(&p.output, "output", "", "write to this new `FILE`, which only you can read")
	return p
}

// print calls configure only after it has checked the options and created the file, so that a mistake adds no peer.
func (p *printer) print(peer members.Member, private conf.Key, configure func() (conf.Config, error)) (err error) {
	if p.asQR && (peer.Hybrid || private == conf.Key{}) {
		return usagef("--qr needs the private key, and a peer that is not hybrid; the apps cannot use other configurations")
	}
	file := os.Stdout
	if p.output != "" {
		if file, err = local.CreateSecret(p.output); err != nil {
			return err
		}
		defer func() {
			if err = errors.Join(err, file.Close()); err != nil {
				os.Remove(p.output)
			}
		}()
	} else if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() == 0 {
		file.Chmod(0o600) // The shell has created the file, usually for all users to read.
	}
	config, err := configure()
	if err != nil {
		return err
	}
	if config.Obfuscation != (conf.Obfuscation{}) {
		fmt.Fprintln(os.Stderr, "warning: the gateways use obfuscation, so stock WireGuard and its apps cannot connect")
	}
	text := config.Format()
	if p.asQR {
		text, err = qrText(text)
	}
	if err == nil {
		_, err = file.WriteString(text)
	}
	if err != nil {
		return fmt.Errorf("cannot print the configuration of %s; remove the peer if its key is lost: %w", peer.Name, err)
	}
	return nil
}

func defineAdd(flags *flag.FlagSet) action {
	peer, printer := members.Member{}, definePrinter(flags)
	flags.StringVar(&peer.User, "user", "", "the `USER` as whom the peer's key authenticates (default: NAME)")
	flags.BoolVar(&peer.Hybrid, "hybrid", false, "require ML-KEM-1024, which stock WireGuard does not support")
	flags.Func("public-key", "the peer's own public `KEY`, so that its private key stays with it",
		func(text string) error { return peer.PublicKey.UnmarshalText([]byte(text)) })
	return defineCluster(flags).with(func(ctx context.Context, topic *store.Store, operands []string) error {
		peer.Name, peer.User = operands[0], strings.TrimPrefix(cmp.Or(peer.User, operands[0]), "User:")
		var private conf.Key
		if peer.PublicKey == (conf.Key{}) {
			private = conf.NewKey()
			peer.PublicKey = private.Public()
		}
		err := printer.print(peer, private, func() (conf.Config, error) { return addPeer(ctx, topic, peer, private) })
		if err == nil {
			fmt.Fprintf(os.Stderr, "added %s, whose key authenticates as User:%s\n", peer.Name, peer.User)
			if topic.LacksACLs(ctx) {
				fmt.Fprintln(os.Stderr, "warning: the cluster has no ACLs, so every peer is an administrator; see `dlog acl`")
			}
		}
		return err
	})
}

func defineShow(flags *flag.FlagSet) action {
	printer := definePrinter(flags)
	keyFile := flags.String("key-from", "", "copy the private key from this configuration `FILE`; the cluster has none")
	return defineCluster(flags).with(func(ctx context.Context, topic *store.Store, operands []string) error {
		current, err := topic.Read(ctx)
		if err != nil {
			return err
		}
		peer, found := current.Find(operands[0])
		if !found || peer.IsGateway() {
			return fmt.Errorf("no peer has the name %q; see `%s list`", operands[0], program)
		}
		var earlier conf.Config
		if *keyFile != "" {
			if earlier, err = readConfig(*keyFile); err != nil {
				return err
			} else if earlier.PrivateKey.Public() != peer.PublicKey {
				return fmt.Errorf("%s does not have the private key of %s", *keyFile, peer.Name)
			}
		}
		return printer.print(peer, earlier.PrivateKey, func() (conf.Config, error) {
			return current.ConfigOf(peer, earlier.PrivateKey), current.CheckGateways(peer)
		})
	})
}

func addPeer(ctx context.Context, topic *store.Store, peer members.Member, private conf.Key) (conf.Config, error) {
	current, err := topic.Read(ctx)
	for isAdded := false; err == nil && !isAdded; {
		if peer, err = current.Place(peer); err == nil {
			current, isAdded, err = topic.Put(ctx, peer)
		}
	}
	if err == nil && !peer.Hybrid && current.CheckGateways(members.Member{Hybrid: true}) == nil {
		fmt.Fprintln(os.Stderr, "warning: the gateways offer ML-KEM, but a peer uses it only if it is added with --hybrid")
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
			fmt.Fprintln(os.Stderr, program+":", reason)
		}
		if *asJSON {
			return json.NewEncoder(os.Stdout).Encode(append([]members.Member{}, current.Members...))
		}
		table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "  name\tuser\taddress\thybrid\tendpoint\tpublic key")
		for _, each := range current.Members {
			fmt.Fprintf(table, "  %s\t%s\t%v\t%v\t%s\t%v\n", each.Name, cmp.Or(each.User, "-"), each.Address, each.Hybrid,
				cmp.Or(each.Endpoint, "-"), each.PublicKey)
		}
		return table.Flush()
	})
}

func defineRemove(flags *flag.FlagSet) action {
	return defineCluster(flags).with(func(ctx context.Context, topic *store.Store, operands []string) error {
		current, err := topic.Read(ctx)
		if err != nil {
			return err
		}
		named := current.Named(operands[0])
		if len(named) == 0 {
			return fmt.Errorf("no peer or gateway has the name %q; see `%s list`", operands[0], program)
		}
		for _, member := range named {
			if err := topic.Delete(ctx, member); err != nil {
				return err
			}
		}
		fmt.Println("removed", operands[0])
		return nil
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
			if err := local.WriteSecret(path(site), configs[i].Format()); err != nil {
				return err
			}
			fmt.Printf("wrote %s for the address %v\n", path(site), configs[i].Address.Addr())
		}
		return nil
	}
}
