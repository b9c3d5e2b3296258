package dlog

// Offline verification of receipts. See docs/formats/receipt.md and docs/formats/record-leaf.md.
//
//  1. A trusted key has signed the checkpoint, which names the size and root of a Merkle tree.
//  2. The record in the receipt hashes to a leaf.
//  3. The inclusion proof leads from that leaf to the root.

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/zeebo/blake3"
)

const (
	receiptBytesMax = 16 << 20
	receiptKeysMax  = 32
	clockSkewMs     = 60_000
	nullSize        = math.MaxUint32
	treeNodeKey     = "dlog merkle tree node, version 1"
)

var (
	receiptPattern    = regexp.MustCompile(`^c2sp\.org/tlog-proof@v1\nextra (.+)\nindex (.+)\n((?:.+\n)*)\n((?s:.*))$`)
	checkpointPattern = regexp.MustCompile(`^(.+)\n(.+)\n(.+)\n((?:.+\n)*)$`)
)

// Receipt is a verified receipt and the record that it proves.
type Receipt struct {
	// Text is the receipt itself. Store it to verify it again later.
	Text string
	// Log names the partition, as CLUSTER/TOPIC/PARTITION/TOPIC_ID.
	Log    string
	Offset int64
	// Key and Value are nil if the record has none.
	Key, Value []byte
	Headers    []Header
	// Timestamp is the record's timestamp, which its producer chose.
	Timestamp time.Time
	// IsControl marks a transaction marker.
	IsControl bool
	// Trusted is false if no log key was given. The signer is then the receipt's own key, which anyone can generate.
	Trusted bool
	// SignedAt is the time of the checkpoint, or zero if it has none.
	SignedAt time.Time
	// Signer and Witnesses are the keys that have signed the checkpoint.
	Signer    string
	Witnesses []string
}

// Content is what a receipt is expected to prove: the record's value must be the content or its BLAKE3 hash.
type Content struct {
	hash [32]byte
	data []byte // It is nil if the content was streamed.
}

// ContentOf returns content that is in memory. It can also supply a value that a receipt omits.
func ContentOf(data []byte) *Content { return &Content{blake3.Sum256(data), data} }

// ReadContent hashes a stream, such as a file, in constant memory. It returns the reader's error unchanged.
func ReadContent(reader io.Reader) (*Content, error) {
	hasher := blake3.New()
	if _, err := io.Copy(hasher, reader); err != nil {
		return nil, err
	}
	return &Content{hash: [32]byte(hasher.Sum(nil))}, nil
}

// Hash returns the content's BLAKE3 hash.
func (c *Content) Hash() [32]byte { return c.hash }

// Verify verifies a receipt without a node, or fails with [ErrVerification]. keys are the trusted log keys, key chains
// and witness keys; more than half of those witnesses must have signed. No keys at all is [ErrUsage], so that a missing
// setting cannot disable the check. content may be nil.
func Verify(receipt string, keys []string, content *Content) (*Receipt, error) {
	return verify(receipt, append([]string{}, keys...), content)
}

// VerifyUntrusted is like [Verify], but accepts the receipt's own key. It shows only that the receipt is consistent.
func VerifyUntrusted(receipt string, content *Content) (*Receipt, error) {
	return verify(receipt, nil, content)
}

func verify(text string, keys []string, content *Content) (*Receipt, error) {
	trust, err := parseTrust(keys)
	if err != nil {
		return nil, err
	}
	r := &Receipt{Text: text, Trusted: len(trust.logs) > 0}
	if err := catchViolation(func() { r.check(trust, content) }); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *Receipt) check(trust *trust, content *Content) {
	require(len(r.Text) <= receiptBytesMax, "the receipt exceeds 16 MiB")
	parts := fields(receiptPattern, r.Text, "receipt: expected the format c2sp.org/tlog-proof@v1")
	rotations, own, leaf := parseExtra(parseBase64(parts[0], -1))
	signed := parseNote(parts[3])
	quorum := 0
	if len(trust.witnesses) > 0 {
		quorum = len(trust.witnesses)/2 + 1
	}
	trust.follow(rotations)
	if !r.Trusted {
		if trust.logs = own.logs; quorum == 0 {
			trust.witnesses = own.witnesses
		}
	}
	head := parseCheckpoint(signed.text)
	if r.Log, r.Signer = head.origin, findSigner(signed, head, trust); head.timeMs >= 0 {
		r.SignedAt = time.UnixMilli(head.timeMs)
	}
	seen := map[[32]byte]bool{} // One key under two names is one witness.
	for _, key := range trust.witnesses {
		if signed.isSignedBy(key) && !seen[key.raw] {
			seen[key.raw], r.Witnesses = true, append(r.Witnesses, key.String())
		}
	}
	require(len(seen) >= quorum, "%d trusted witnesses have signed, but %d are required", len(seen), quorum)
	checkInclusion(r.parseLeaf(leaf, content), parseNumber(parts[1]), parts[2], head)
	if content != nil {
		require(r.Value != nil && (bytes.Equal(r.Value, content.hash[:]) || blake3.Sum256(r.Value) == content.hash),
			"the receipt is for other content")
	}
}

func parseExtra(extra []byte) (rotations []rotation, own trust, leaf []byte) {
	head, leaf, found := bytes.Cut(extra, []byte("\n\n"))
	lines := strings.Split(string(head), "\n")
	version, lines := lines[0], lines[1:]
	require(found && (version == "dlog receipt 1" || version == "dlog receipt 2"), "unknown receipt version")
	if version == "dlog receipt 2" {
		require(len(lines) > 0 && strings.HasPrefix(lines[0], "chain "), "malformed key chain")
		chain := parseBase64(strings.TrimPrefix(lines[0], "chain "), -1)
		require(utf8.Valid(chain), "the key chain is not valid UTF-8")
		_, rotations = parseChain(string(chain), receiptKeysMax)
		require(len(rotations) > 0, "the key chain is empty")
		lines = lines[1:]
	}
	require(len(lines) <= receiptKeysMax, "the receipt has too many keys")
	for _, line := range lines {
		own.add(parseKey(line))
	}
	return rotations, own, leaf
}

type checkpoint struct {
	origin       string
	size, timeMs int64 // timeMs is -1 if the checkpoint has no time.
	root         []byte
}

func parseCheckpoint(text string) checkpoint {
	parts := fields(checkpointPattern, text, "checkpoint")
	head := checkpoint{parts[0], parseNumber(parts[1]), -1, parseBase64(parts[2], 32)}
	known := map[string]string{}
	for line := range strings.SplitSeq(parts[3], "\n") {
		name, value, found := strings.Cut(line, " ")
		if !found || !slices.Contains([]string{"tree", "epoch", "time", "first", "start"}, name) {
			continue
		}
		_, repeated := known[name]
		require(!repeated, "the checkpoint repeats %q", name)
		if known[name] = value; name == "time" {
			head.timeMs = parseNumber(value)
		} else if name != "tree" {
			parseNumber(value)
		}
	}
	require(known["tree"] == "blake3", "the checkpoint does not belong to a log of records")
	return head
}

func findSigner(signed note, head checkpoint, trust *trust) string {
	keys := slices.Clone(trust.logs)
	for _, each := range trust.retired {
		if head.timeMs >= 0 && head.timeMs-clockSkewMs <= each.timeMs {
			keys = append(keys, each.old)
		}
	}
	var signers []string
	for _, key := range keys {
		if scoped := key.named(head.origin); key.covers(head.origin) && signed.isSignedBy(scoped) {
			signers = append(signers, scoped.String())
		}
	}
	require(len(signers) > 0, "no trusted key has signed the checkpoint of %q", head.origin)
	return signers[0]
}

// parseLeaf fills in the record's fields and returns its leaf hash.
func (r *Receipt) parseLeaf(leaf []byte, content *Content) []byte {
	rest := leaf
	take := func(size uint32) (data []byte) {
		require(uint64(size) <= uint64(len(rest)), "the receipt's record is truncated")
		data, rest = rest[:size:size], rest[size:]
		return data
	}
	nullable := func(size uint32) []byte {
		if size == nullSize {
			return nil
		}
		return take(size)
	}
	next32 := func() uint32 { return binary.LittleEndian.Uint32(take(4)) }
	next64 := func() int64 { return int64(binary.LittleEndian.Uint64(take(8))) }
	tag, headerCount := string(take(4)), next32()
	require(tag == "DLR1" || tag == "DLC1", "unknown record encoding")
	r.IsControl, r.Offset, r.Timestamp = tag == "DLC1", next64(), time.UnixMilli(next64())
	keySize, valueSize := next32(), next32()
	r.Key = nullable(keySize)
	for range headerCount {
		nameSize, size := next32(), next32()
		r.Headers = append(r.Headers, Header{Key: string(take(nameSize)), Value: nullable(size)})
	}
	if len(rest) == 0 && valueSize != 0 && valueSize != nullSize {
		require(content != nil && content.data != nil,
			"the receipt omits the value of %d bytes; pass it with ContentOf", valueSize)
		rest, leaf = content.data, slices.Concat(leaf, content.data)
	}
	r.Value = nullable(valueSize)
	require(len(rest) == 0, "the record's value has the wrong size")
	hash := blake3.Sum256(slices.Concat(leaf, make([]byte, -len(leaf)&63)))
	return hash[:]
}

func parentHash(left, right []byte) []byte {
	hasher, _ := blake3.NewKeyed([]byte(treeNodeKey)) // The key has the required 32 bytes.
	hasher.Write(left)
	hasher.Write(right)
	return hasher.Sum(nil)
}

// checkInclusion follows RFC 9162 §2.1.3.2.
func checkInclusion(node []byte, index int64, path string, head checkpoint) {
	last := head.size - 1
	require(index <= last, "the record's index is outside the signed tree")
	for line := range strings.Lines(path) {
		require(last > 0, "the inclusion proof is too long")
		sibling := parseBase64(strings.TrimSuffix(line, "\n"), 32)
		if index%2 == 1 || index == last {
			node = parentHash(sibling, node)
			for index != 0 && index%2 == 0 {
				index, last = index>>1, last>>1
			}
		} else {
			node = parentHash(node, sibling)
		}
		index, last = index>>1, last>>1
	}
	require(last == 0 && bytes.Equal(node, head.root), "the record is not in the signed tree")
}
