package members

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"dlog/tunnel/conf"
)

func member(name, address string) Member {
	return Member{Name: name, PublicKey: conf.NewKey().Public(), Address: netip.MustParseAddr(address)}
}

func gateway(address string) Member {
	created := member("gateway-"+address, address)
	created.Endpoint = "a.example:51820"
	return created
}

func put(m Member) Record       { return Record{Key: []byte(m.PublicKey.String()), Value: m.Encode()} }
func tombstone(m Member) Record { return Record{Key: put(m).Key} }

func fold(records ...Record) Table {
	for i := range records {
		records[i].Offset = int64(i)
	}
	return Fold(records, int64(len(records)))
}

func TestTheEarlierRecordWinsAConflict(t *testing.T) {
	first, sameName, sameAddress := member("a", "10.77.1.1"), member("a", "10.77.1.2"), member("b", "10.77.1.1")
	table := fold(put(first), put(sameName), put(sameAddress))
	if !table.Has(first) || table.Has(sameName) || len(table.Members) != 1 || len(table.Ignored) != 2 {
		t.Fatal(table)
	}
	if table = fold(put(first), tombstone(first)); len(table.Members)+len(table.Ignored) != 0 {
		t.Fatal(table)
	}
}

func TestAnInvalidRecordAdmitsNobodyAndReplacesTheEarlierOne(t *testing.T) {
	peer := member("a", "10.77.1.1")
	for old, new := range map[string]string{`"version":1`: `"version":2`, "10.77.1.1": "10.77.0.1", "10.77": "127.0",
		peer.PublicKey.String(): conf.NewKey().String(), `"a"`: `"a\nPostUp"`, "{": "["} {
		damaged := put(peer)
		damaged.Value = bytes.Replace(damaged.Value, []byte(old), []byte(new), 1)
		if table := fold(put(peer), damaged); len(table.Members) != 0 || len(table.Ignored) != 1 {
			t.Error(new, table)
		}
	}
}

func TestANewPeerGetsNeitherAUsedNorAJustRemovedAddress(t *testing.T) {
	records := []Record{put(gateway("10.9.0.1")), put(member("fixed", "10.9.1.3"))}
	seen := map[netip.Addr]bool{netip.MustParseAddr("10.9.1.3"): true}
	for range 200 {
		peer, err := fold(records...).Place(Member{Name: "a", PublicKey: conf.NewKey()})
		if err != nil || seen[peer.Address] {
			t.Fatal(err, peer)
		}
		seen[peer.Address], records = true, append(records, put(peer), tombstone(peer))
	}
}

func TestAConflictingMemberIsRejected(t *testing.T) {
	own, peer := gateway("10.77.0.1"), member("a", "10.77.1.1")
	table := fold(put(own), put(peer))
	for reason, candidate := range map[string]Member{
		"this name":       {Name: "a", PublicKey: conf.NewKey()},
		"this public key": {Name: "b", PublicKey: own.PublicKey},
		"--hybrid":        {Name: "b", PublicKey: conf.NewKey(), Hybrid: true},
	} {
		if _, err := table.Place(candidate); err == nil || !strings.Contains(err.Error(), reason) {
			t.Error(reason, err)
		}
	}
	own.Endpoint = "b.example:1"
	if table.Admit(own) != nil || table.Admit(gateway("10.77.0.1")) == nil || table.Admit(gateway("10.78.0.2")) == nil {
		t.Error("only a gateway with the same key may replace a record, and only within the network")
	}
}

func TestAHybridPeerIsNeverServedWithoutTheExchange(t *testing.T) {
	own, peer := gateway("10.77.0.1"), member("a", "10.77.1.1")
	peer.Hybrid = true
	table := fold(put(own), put(peer))
	if peers := table.PeersOf(own); len(peers) != 0 {
		t.Fatal(peers)
	}
	own.Hybrid = true
	if table.PeersOf(own)[0].Exchange != conf.Responder ||
		table.ConfigOf(peer, conf.NewKey()).Peers[0].Exchange != conf.Initiator {
		t.Fatal(table)
	}
}
