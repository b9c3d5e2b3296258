// Package dlogtest starts a disposable DLog node for a test:
//
//	client := dlogtest.Connect(t)
//
// It runs the program in the environment variable DLOG_PROGRAM, or else dlog from the PATH.
package dlogtest

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dlog"
)

const startTimeout = 5 * time.Minute

// processAttributes ties the node's life to that of the test, where the system can do so.
var processAttributes *syscall.SysProcAttr

// Node is a running node on free loopback ports. It is killed, and its data is deleted, when the test ends.
type Node struct {
	// Config has the node's Kafka address, and ignores DLOG_PROFILE. Connect uses it, so a test may change it.
	Config dlog.Config
	// DataDir is the node's data directory.
	DataDir string
	// Process is the node's process.
	Process *os.Process
	test    testing.TB
	logPath string
	exited  chan struct{}
}

// Connect starts an empty node and returns a client for it.
func Connect(t testing.TB) *dlog.Client {
	t.Helper()
	return Start(t, nil).Connect()
}

// Start starts an empty node, or fails the test. settings are node settings, such as {"num.partitions": "3"}.
func Start(t testing.TB, settings map[string]string) *Node {
	t.Helper()
	// The path of t.TempDir can be too long for the node's Unix socket.
	directory, err := os.MkdirTemp("", "dlog-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(directory) })
	n := &Node{DataDir: filepath.Join(directory, "data"), test: t, logPath: filepath.Join(directory, "node.log"),
		exited: make(chan struct{})}
	options := map[string]string{
		"listen": "127.0.0.1:0", "postgres": "127.0.0.1:0", "http": "127.0.0.1:0", "cores": "1",
		"group-initial-rebalance-delay-ms": "0", "offsets-topic-num-partitions": "1",
		"transaction-state-log-num-partitions": "1",
	}
	for name, value := range settings {
		options[strings.ReplaceAll(name, ".", "-")] = value
	}
	maps.Copy(options, map[string]string{"data-dir": n.DataDir, "log-format": "json", "log-level": "info"})
	command := exec.Command(cmp.Or(os.Getenv("DLOG_PROGRAM"), "dlog"), "serve")
	for name, value := range options {
		command.Args = append(command.Args, "--"+name+"="+value)
	}
	command.Env = slices.DeleteFunc(os.Environ(), func(each string) bool { return strings.HasPrefix(each, "DLOG_") })
	log, err := os.Create(n.logPath)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	command.Stdout, command.Stderr, command.SysProcAttr = log, log, processAttributes
	if err := command.Start(); err != nil {
		t.Fatalf("cannot start a node: %v; add dlog to the PATH or set DLOG_PROGRAM", err)
	}
	n.Process = command.Process
	go func() { command.Wait(); close(n.exited) }()
	t.Cleanup(n.Kill)
	for deadline := time.After(startTimeout); !n.readAddress(); {
		select {
		case <-time.After(2 * time.Millisecond):
		case <-n.exited:
			t.Fatalf("the test node did not start:\n%s", n.Log())
		case <-deadline:
			t.Fatalf("the test node did not start within %v:\n%s", startTimeout, n.Log())
		}
	}
	return n
}

func (n *Node) readAddress() bool {
	for line := range strings.Lines(n.Log()) {
		var event struct{ Message, Listen string }
		if json.Unmarshal([]byte(line), &event) != nil || event.Message != "ready" {
			continue
		}
		listener, _, _ := strings.Cut(event.Listen, ",")
		n.Config = dlog.Config{Address: listener[strings.LastIndex(listener, "/")+1:], NoProfile: true}
		return true
	}
	return false
}

// Connect returns a new client, or fails the test. The client is closed when the test ends.
func (n *Node) Connect() *dlog.Client {
	n.test.Helper()
	client, err := dlog.Connect(n.test.Context(), n.Config)
	if err != nil {
		n.test.Fatal(err)
	}
	n.test.Cleanup(func() { client.Close() })
	return client
}

// Log returns the node's log so far, with one JSON object per line.
func (n *Node) Log() string {
	text, _ := os.ReadFile(n.logPath)
	return string(text)
}

// Kill simulates a crash, and waits until the process has exited.
func (n *Node) Kill() {
	n.Process.Kill()
	<-n.exited
}
