package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"dlog/tunnel/link"
)

const (
	supervisorDescriptor = 3
	textBytesMax         = 4000
	metricsInterval      = 2 * time.Second
)

// supervisor is the socket to the node that has started this gateway. docs/formats/tunnel.md specifies its lines.
type supervisor struct{ socket *os.File }

// attachSupervisor sends the log to the node, and calls stop when the node closes the socket.
func attachSupervisor(stop func()) (supervisor, error) {
	s := supervisor{os.NewFile(supervisorDescriptor, "the node's socket")}
	if info, err := s.socket.Stat(); err != nil || info.Mode()&os.ModeSocket == 0 {
		return s, usagef("only a node starts a gateway; run `dlog serve --wireguard HOST:PORT`")
	}
	log.SetFlags(0)
	log.SetOutput(s)
	go func() {
		io.Copy(io.Discard, s.socket)
		// The gateway resets its connections first, so that clients fail over without waiting for a timeout.
		stop()
		time.Sleep(500 * time.Millisecond)
		os.Exit(0)
	}()
	return s, nil
}

func (s supervisor) send(kind, text string) {
	line := strings.Join(strings.Fields(kind+" "+text), " ")
	s.socket.WriteString(strings.ToValidUTF8(line[:min(len(line), textBytesMax)], "?") + "\n")
}

// Write takes one message of package log.
func (s supervisor) Write(message []byte) (int, error) {
	if text, isWarning := strings.CutPrefix(string(message), "warning: "); isWarning {
		s.send("warn", text)
	} else {
		s.send("info", text)
	}
	return len(message), nil
}

func (s supervisor) reportMetrics(ctx context.Context, tunnel *link.Link) {
	for ; ctx.Err() == nil; time.Sleep(metricsInterval) {
		for name, value := range tunnel.Metrics() {
			s.send("metric", fmt.Sprint(name, " ", value))
		}
	}
}
