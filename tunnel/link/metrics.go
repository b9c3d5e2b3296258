package link

import (
	"strconv"
	"strings"
	"time"

	"golang.zx2c4.com/wireguard/device"
)

// Metrics returns the values that a node exports as dlog_tunnel_NAME. The link's packet device must be a Stack.
func (l *Link) Metrics() map[string]int64 {
	metrics := map[string]int64{"active_peers": l.activePeers(),
		"received_bytes_total": l.stack.receivedBytes.Load(), "sent_bytes_total": l.stack.sentBytes.Load(),
		"rejected_connections_total": l.stack.Rejected.Load()}
	l.stack.mutex.Lock()
	metrics["connections"] = int64(l.stack.total)
	l.stack.mutex.Unlock()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	metrics["peers"] = int64(len(l.peers))
	metrics["key_exchanges_total"], metrics["expired_keys_total"] = l.exchanges, l.expiries
	return metrics
}

// activePeers counts the peers whose session keys are still valid.
func (l *Link) activePeers() (count int64) {
	state, _ := l.data.IpcGet()
	for line := range strings.SplitSeq(state, "\n") {
		if text, found := strings.CutPrefix(line, "last_handshake_time_sec="); found {
			if seconds, _ := strconv.ParseInt(text, 10, 64); time.Since(time.Unix(seconds, 0)) < device.RejectAfterTime {
				count++
			}
		}
	}
	return count
}
