package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"dlog/tunnel/conf"
	"dlog/tunnel/link"
	"golang.zx2c4.com/wireguard/tun"
)

func defineUp(flags *flag.FlagSet) action {
	chosen := flags.String("interface", "", "the interface's `NAME`, if it is not the file's name without .conf")
	return func(ctx context.Context, operands []string) error {
		if runtime.GOOS != "linux" {
			return errors.New("`up` needs Linux; use `connect`, or WireGuard's own app")
		}
		config, err := readConfig(operands[0])
		if err != nil {
			return err
		}
		name := cmp.Or(*chosen, strings.TrimSuffix(filepath.Base(operands[0]), ".conf"))
		if _, err := net.InterfaceByName(name); err == nil {
			return fmt.Errorf("the interface %s exists; choose another name with --interface", name)
		}
		device, err := tun.CreateTUN(name, config.MTU)
		if err != nil {
			return fmt.Errorf("cannot create the interface %s: %w; it needs CAP_NET_ADMIN, /dev/net/tun and a name of at "+
				"most 15 bytes, but `connect` needs none of these", name, err)
		}
		tunnel, err := link.Open(config, device, false)
		if err != nil {
			return err
		}
		defer tunnel.Close()
		// The routes stay while a tunnel is closed, so that its packets are dropped and do not take the default route.
		for _, words := range interfaceCommands(name, config) {
			if output, err := exec.CommandContext(ctx, "ip", words...).CombinedOutput(); err != nil {
				return fmt.Errorf("`ip %s` failed: %w: %s", strings.Join(words, " "), err, strings.TrimSpace(string(output)))
			}
		}
		if err := tunnel.SetPeers(config.Peers); err != nil {
			return err
		}
		log.Printf("the interface %s is up with the address %v", name, config.Address.Addr())
		for _, peer := range config.Peers {
			go tunnel.ReportHandshake(ctx, peer)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tunnel.Failed():
			return fmt.Errorf("the interface %s has failed or was deleted", name)
		}
	}
}

// interfaceCommands returns the arguments for ip(8). Closing the device undoes them.
func interfaceCommands(name string, config conf.Config) [][]string {
	commands := [][]string{{"address", "add", config.Address.String(), "dev", name}, {"link", "set", "dev", name, "up"}}
	for _, peer := range config.Peers {
		for _, prefix := range peer.AllowedIPs {
			if prefix != config.Address.Masked() { // The kernel adds that route with the address.
				commands = append(commands, []string{"route", "add", prefix.String(), "dev", name})
			}
		}
	}
	return commands
}
