package dlog

// Signed notes (c2sp.org/signed-note), their keys, and key rotations. See docs/formats/receipt.md.

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	logKey, witnessKey = 1, 4
	noteBytesMax       = 1 << 20
	signaturesMax      = 100
	namePattern        = `[^\pZ\x{85}+\x00-\x20\x7f]+`
)

var (
	keyPattern       = regexp.MustCompile(`^(` + namePattern + `)\+([0-9a-f]{8})\+(.+)$`)
	signaturePattern = regexp.MustCompile(`^— (` + namePattern + `) (.+)$`)
	rotationPattern  = regexp.MustCompile(`^dlog key rotation 1\ntime (.+)\nold (.+)\nnew (.+)\n$`)
	controlPattern   = regexp.MustCompile(`[\x00-\x09\x0b-\x1f]`)
)

// A violation unwinds the verifier up to catchViolation, as in encoding/json. No failed check can then be ignored.
type violation struct{ err *Error }

func require(condition bool, format string, arguments ...any) {
	if !condition {
		panic(violation{newError(ErrVerification, format, arguments...)})
	}
}

func catchViolation(run func()) (err error) {
	defer func() {
		switch caught := recover().(type) {
		case nil:
		case violation:
			err = caught.err
		default:
			panic(caught)
		}
	}()
	run()
	return nil
}

func fields(pattern *regexp.Regexp, text, what string) []string {
	match := pattern.FindStringSubmatch(text)
	require(match != nil && utf8.ValidString(text), "malformed %s", what)
	return match[1:]
}

// parseBase64 accepts any size if size is negative.
func parseBase64(text string, size int) []byte {
	data, err := base64.StdEncoding.DecodeString(text)
	require(err == nil && base64.StdEncoding.EncodeToString(data) == text, "malformed or non-canonical base64")
	require(size < 0 || len(data) == size, "a hash or key has %d bytes instead of %d", len(data), size)
	return data
}

func parseNumber(text string) int64 {
	number, err := strconv.ParseInt(text, 10, 64)
	require(err == nil && number >= 0 && strconv.FormatInt(number, 10) == text, "malformed number %.30q", text)
	return number
}

type publicKey struct {
	name string
	kind byte
	raw  [ed25519.PublicKeySize]byte
}

func parseKey(text string) publicKey {
	parts := fields(keyPattern, text, "key: expected NAME+ID+KEY")
	data := parseBase64(parts[2], 1+ed25519.PublicKeySize)
	key := publicKey{parts[0], data[0], [ed25519.PublicKeySize]byte(data[1:])}
	require((key.kind == logKey || key.kind == witnessKey) && key.String() == text,
		"key %q has a wrong type or ID", key.name)
	return key
}

func (k publicKey) encoded() []byte { return append([]byte{k.kind}, k.raw[:]...) }

func (k publicKey) id() []byte {
	hash := sha256.Sum256(append([]byte(k.name+"\n"), k.encoded()...))
	return hash[:4]
}

func (k publicKey) String() string {
	return fmt.Sprintf("%s+%x+%s", k.name, k.id(), base64.StdEncoding.EncodeToString(k.encoded()))
}

// covers reports whether the key signs for a log. A cluster's key signs for each log below its name.
func (k publicKey) covers(origin string) bool { return strings.HasPrefix(origin+"/", k.name+"/") }

func (k publicKey) named(name string) publicKey { k.name = name; return k }

type signature struct {
	name string
	data []byte
}

type note struct {
	text       string
	signatures []signature
}

func parseNote(text string) note {
	require(len(text) <= noteBytesMax, "a signed note exceeds 1 MiB")
	require(!controlPattern.MatchString(text), "a signed note contains control characters")
	split := strings.LastIndex(text, "\n\n")
	require(split >= 0 && strings.HasSuffix(text[split+2:], "\n"), "a note is unsigned or truncated")
	lines := strings.Split(text[split+2:len(text)-1], "\n")
	require(len(lines) <= signaturesMax, "a note has too many signatures")
	parsed := note{text: text[:split+1]}
	for _, line := range lines {
		parts := fields(signaturePattern, line, "signature line")
		data := parseBase64(parts[1], -1)
		require(len(data) > 4, "a signature is truncated")
		parsed.signatures = append(parsed.signatures, signature{parts[0], data})
	}
	return parsed
}

// isSignedBy returns false if the key has not signed. An invalid signature in its name is a violation.
func (n note) isSignedBy(key publicKey) (found bool) {
	for _, each := range n.signatures {
		data, matches := bytes.CutPrefix(each.data, key.id())
		if each.name != key.name || !matches {
			continue
		}
		message := n.text
		if key.kind == witnessKey { // c2sp.org/tlog-cosignature
			require(len(data) > 8, "a signature is truncated")
			message, data = fmt.Sprintf("cosignature/v1\ntime %d\n%s", binary.BigEndian.Uint64(data), n.text), data[8:]
		}
		require(ed25519.Verify(key.raw[:], []byte(message), data), "the signature of %q is invalid", key.name)
		found = true
	}
	return found
}

type rotation struct {
	old, next publicKey
	timeMs    int64
}

// parseChain returns a log's first key and its rotations, each of which both keys have signed.
func parseChain(text string, rotationsMax int) (first publicKey, rotations []rotation) {
	text, complete := strings.CutSuffix(text, "\n")
	blocks := strings.Split(text, "\n\n")
	require(complete && len(blocks)%2 == 1, "the key chain is truncated")
	require(len(blocks)/2 <= rotationsMax, "the key chain is too long")
	first = parseKey(blocks[0])
	newest := first
	for index := 1; index < len(blocks); index += 2 {
		signed := parseNote(blocks[index] + "\n\n" + blocks[index+1] + "\n")
		parts := fields(rotationPattern, signed.text, "key rotation")
		old, next := parseKey(parts[1]), parseKey(parts[2])
		require(old == newest && old != next && old.name == next.name && old.kind == logKey && next.kind == logKey,
			"the key chain is broken")
		require(signed.isSignedBy(old) && signed.isSignedBy(next), "a key rotation is not signed by both keys")
		rotations, newest = append(rotations, rotation{old, next, parseNumber(parts[0])}), next
	}
	return first, rotations
}

// trust holds the keys that a verifier accepts.
type trust struct {
	logs, witnesses []publicKey
	retired         []rotation
}

func parseTrust(keys []string) (*trust, error) {
	t := &trust{}
	if keys != nil && len(keys) == 0 {
		return nil, newError(ErrUsage, "the list of trusted keys is empty")
	}
	if err := catchViolation(func() {
		for _, text := range keys {
			first, rotations := parseChain(strings.TrimSpace(text)+"\n", 256)
			t.add(first)
			t.follow(rotations)
		}
	}); err != nil {
		return nil, reclassify(err, ErrUsage, "invalid trusted key")
	}
	return t, nil
}

func (t *trust) add(key publicKey) {
	if key.kind == logKey {
		t.logs = append(t.logs, key)
	} else {
		t.witnesses = append(t.witnesses, key)
	}
}

// follow passes trust from a key to its successors, never to its predecessors.
func (t *trust) follow(rotations []rotation) {
	for _, each := range rotations {
		for index, key := range t.logs {
			if key.raw == each.old.raw && (key.covers(each.old.name) || each.old.covers(key.name)) {
				t.retired = append(t.retired, rotation{old: key, timeMs: each.timeMs})
				if t.logs[index] = each.next; each.next.covers(key.name) {
					t.logs[index] = each.next.named(key.name)
				}
			}
		}
	}
}
