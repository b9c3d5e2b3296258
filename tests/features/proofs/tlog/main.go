// Runs programs of others for transparency logs over SHA-256. They know nothing of DLog.
//
//	tlog check URL VKEY            Tessera's fsck: reads a whole log and hashes all of it again
//	tlog read URL VKEY INDEX       Go's sumdb: proves one entry by the log's tiles, and prints it
//	tlog key NAME                  makes a witness's private and public key
//	tlog witness ADDRESS KEY VKEY  transparency.dev's witness for one log
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	f_note "github.com/transparency-dev/formats/note"
	"github.com/transparency-dev/merkle/rfc6962"
	"github.com/transparency-dev/tessera/api"
	"github.com/transparency-dev/tessera/client"
	"github.com/transparency-dev/tessera/fsck"
	"github.com/transparency-dev/witness/persistence/inmemory"
	"github.com/transparency-dev/witness/witness"
	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return value
}

func get(path string) []byte {
	answer := must(http.Get(path))
	defer answer.Body.Close()
	body := must(io.ReadAll(answer.Body))
	if answer.StatusCode != http.StatusOK {
		must(0, fmt.Errorf("%s: %s", path, answer.Status))
	}
	return body
}

func hashEntries(bundle []byte) ([][]byte, error) {
	entries := &api.EntryBundle{}
	if err := entries.UnmarshalText(bundle); err != nil {
		return nil, err
	}
	var hashes [][]byte
	for _, entry := range entries.Entries {
		hashes = append(hashes, rfc6962.DefaultHasher.HashLeaf(entry))
	}
	return hashes, nil
}

func check(address, key string) {
	verifier := must(note.NewVerifier(key))
	root := must(url.Parse(address + "/"))
	fetcher := must(client.NewHTTPFetcher(root, nil))
	checker := fsck.New(verifier.Name(), verifier, fetcher, hashEntries, fsck.Opts{N: 2})
	must(0, checker.Check(context.Background()))
}

type tiles struct{ address string }

func (t tiles) Height() int { return 8 }

func (t tiles) ReadTiles(wanted []tlog.Tile) ([][]byte, error) {
	var found [][]byte
	for _, tile := range wanted {
		// c2sp.org/tlog-tiles has paths without the height, which is always 8.
		found = append(found, get(t.address+"/"+strings.Replace(tile.Path(), "tile/8/", "tile/", 1)))
	}
	return found, nil
}

func (t tiles) SaveTiles([]tlog.Tile, [][]byte) {}

func read(address, key string, index int64) {
	verifier := must(note.NewVerifier(key))
	signed := must(note.Open(get(address+"/checkpoint"), note.VerifierList(verifier)))
	lines := strings.Split(signed.Text, "\n")
	size := must(strconv.ParseInt(lines[1], 10, 64))
	tree := tlog.Tree{N: size, Hash: must(tlog.ParseHash(lines[2]))}
	reader := tlog.TileHashReader(tree, tiles{address})
	proof := must(tlog.ProveRecord(tree.N, index, reader))
	bundle := tlog.Tile{H: 8, L: -1, N: index / 256, W: int(min(256, size-index/256*256))}
	path := strings.Replace(bundle.Path(), "tile/8/data/", "tile/entries/", 1)
	entries := &api.EntryBundle{}
	must(0, entries.UnmarshalText(get(address+"/"+path)))
	entry := entries.Entries[index%256]
	must(0, tlog.CheckRecord(proof, tree.N, tree.Hash, index, tlog.RecordHash(entry)))
	fmt.Print(string(entry))
}

func serve(address, secret, key string) {
	signer := must(f_note.NewSignerForCosignatureV1(secret))
	log := must(note.NewVerifier(key))
	one := must(witness.New(context.Background(), witness.Opts{
		Persistence: inmemory.New(),
		Signers:     []note.Signer{signer},
		VerifierForLog: func(_ context.Context, origin string) (note.Verifier, bool, error) {
			return log, origin == log.Name(), nil
		},
	}))
	http.HandleFunc("POST /add-checkpoint", witness.NewHTTPHandler(one).AddCheckpoint)
	listener := must(net.Listen("tcp", address))
	fmt.Println("ready")
	must(0, http.Serve(listener, nil))
}

func main() {
	switch os.Args[1] {
	case "check":
		check(os.Args[2], os.Args[3])
	case "read":
		read(os.Args[2], os.Args[3], must(strconv.ParseInt(os.Args[4], 10, 64)))
	case "key":
		secret, public, err := note.GenerateKey(nil, os.Args[2])
		must(0, err)
		fmt.Println(secret)
		fmt.Println(must(f_note.VKeyToCosignatureV1(public)))
	case "witness":
		serve(os.Args[2], os.Args[3], os.Args[4])
	}
}
