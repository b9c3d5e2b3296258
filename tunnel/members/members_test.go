package members

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"dlog/tunnel/conf"
)

func member(name, address string) Member {
	return Member{Name: name, User: "ann", PublicKey: conf.NewKey().Public(), Address: netip.MustParseAddr(address)}
}

func gateway(address string) Member {
	created := member("node-"+strings.Split(address, ".")[3], address)
	created.Endpoint = "a.example:51820"
	return created
}

func put(m Member) Record       { return Record{Key: []byte(m.RecordKey()), Value: m.Encode()} }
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
	if named := table.Named("a"); len(named) != 2 || !table.Has(named[1]) || len(table.Named("b")) != 1 {
		t.Fatal("a shadowed member cannot be removed:", table)
	}
	if table = fold(put(first), tombstone(first)); len(table.Members)+len(table.Ignored) != 0 {
		t.Fatal(table)
	}
}

func TestAnInvalidRecordAdmitsNobodyAndReplacesTheEarlierOne(t *testing.T) {
	peer := member("a", "10.77.1.1")
	for old, new := range map[string]string{`"version":2`: `"version":1`, "10.77.1.1": "10.77.0.1", "10.77": "127.0",
		peer.PublicKey.String(): conf.NewKey().String(), `"a"`: `"a\nPostUp"`, "{": "[",
		`"ann"`: `""`, `ann"`: `ANONYMOUS"`, `:"ann`: `:"\u0000`, `:"a"`: `:"node-1"`} {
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
		peer, err := fold(records...).Place(Member{Name: "a", User: "a", PublicKey: conf.NewKey()})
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
		"this name":        {Name: "a", PublicKey: conf.NewKey()},
		"public key":       {Name: "b", PublicKey: own.PublicKey},
		"invalid user":     {Name: "b", PublicKey: conf.NewKey(), User: "\xff"},
		"wireguard.hybrid": {Name: "b", PublicKey: conf.NewKey(), Hybrid: true},
	} {
		if _, err := table.Place(candidate); err == nil || !strings.Contains(err.Error(), reason) {
			t.Error(reason, err)
		}
	}
}

func TestAGatewayReplacesItsOwnRecordAndThoseOfStoppedNodes(t *testing.T) {
	old, rekeyed := gateway("10.77.0.1"), gateway("10.77.0.1")
	table := fold(put(old), put(rekeyed))
	if obsolete, err := table.Displaced(old, []int32{1}); !table.Has(rekeyed) || obsolete != nil || err != nil {
		t.Fatal(table, obsolete, err)
	}
	old.Name = "node-7"
	if obsolete, err := table.Displaced(old, []int32{7}); len(obsolete) != 1 || err != nil {
		t.Fatal(obsolete, err)
	}
	if _, err := table.Displaced(old, []int32{1, 7}); err == nil {
		t.Fatal("a gateway takes the address of a running node")
	}
}

func TestAPeerNeedsOneObfuscationForAllGateways(t *testing.T) {
	first, second := gateway("10.77.0.1"), gateway("10.77.0.2")
	if first.Obfuscation = conf.NewKey(); fold(put(first), put(second)).CheckGateways(Member{}) == nil {
		t.Fatal("the peer would not reach one gateway")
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
