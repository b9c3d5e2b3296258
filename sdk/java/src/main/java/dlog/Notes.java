package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;

import dlog.DLogException.Verification;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.Signature;
import java.security.spec.X509EncodedKeySpec;
import java.util.*;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.DigestUtils;

/** Signed notes (c2sp.org/signed-note), their keys, and key rotations. See docs/formats/receipt.md. */
final class Notes {
    static final int LOG = 1, WITNESS = 4;
    private static final int NOTE_BYTES_MAX = 1 << 20, SIGNATURES_MAX = 100;
    private static final String NAME = "([^\\p{Z}\\x85+\\x00-\\x20\\x7f]+)";
    private static final HexFormat HEX = HexFormat.of();
    /** The DER prefix of an Ed25519 public key (RFC 8410 §4). */
    private static final String ED25519_PREFIX = "302a300506032b6570032100";

    private Notes() {}

    static void require(boolean condition, String problem) {
        if (!condition) throw new Verification(problem);
    }

    static Matcher fields(String pattern, String text, String what) {
        Matcher match = Pattern.compile(pattern, Pattern.UNIX_LINES).matcher(text);
        require(match.matches(), "malformed " + what);
        return match;
    }

    /** A negative size accepts any. */
    static byte[] base64(String text, int size) {
        try {
            byte[] data = Base64.getDecoder().decode(text);
            require(Base64.getEncoder().encodeToString(data).equals(text), "non-canonical base64");
            require(size < 0 || data.length == size, "a hash or key has " + data.length + " bytes instead of " + size);
            return data;
        } catch (IllegalArgumentException error) {
            throw new Verification("malformed base64");
        }
    }

    static long number(String text) {
        require(text.matches("0|[1-9][0-9]{0,18}") && Long.parseUnsignedLong(text) >= 0, "malformed number");
        return Long.parseLong(text);
    }

    static String utf8(byte[] data) {
        try {
            return UTF_8.newDecoder().decode(ByteBuffer.wrap(data)).toString();
        } catch (CharacterCodingException error) {
            throw new Verification("the receipt is not valid UTF-8");
        }
    }

    static byte[] concat(byte[] first, byte[] second) {
        return ByteBuffer.allocate(first.length + second.length).put(first).put(second).array();
    }

    /** {@code raw} is hexadecimal, so that equal keys are equal records. */
    record Key(String name, int kind, String raw) {
        static Key parse(String text) {
            Matcher match = fields(NAME + "\\+[0-9a-f]{8}\\+(.+)", text, "key: expected NAME+ID+KEY");
            byte[] data = base64(match.group(2), 33);
            var key = new Key(match.group(1), data[0], HEX.formatHex(data, 1, 33));
            require((key.kind == LOG || key.kind == WITNESS) && key.toString().equals(text),
                    "key '" + key.name + "' has a wrong type or ID");
            return key;
        }

        private byte[] encoded() { return concat(new byte[] {(byte) kind}, HEX.parseHex(raw)); }

        byte[] id() { return Arrays.copyOf(DigestUtils.sha256(concat((name + "\n").getBytes(UTF_8), encoded())), 4); }

        /** A cluster's key signs for each log below its name. */
        boolean covers(String origin) { return (origin + "/").startsWith(name + "/"); }

        Key named(String other) { return new Key(other, kind, raw); }

        boolean verifies(String message, byte[] signature) {
            try {
                var verifier = Signature.getInstance("Ed25519");
                verifier.initVerify(KeyFactory.getInstance("Ed25519")
                        .generatePublic(new X509EncodedKeySpec(HEX.parseHex(ED25519_PREFIX + raw))));
                verifier.update(message.getBytes(UTF_8));
                return signature.length == 64 && verifier.verify(signature);
            } catch (GeneralSecurityException error) {
                return false;
            }
        }

        @Override
        public String toString() {
            return name + "+" + HEX.formatHex(id()) + "+" + Base64.getEncoder().encodeToString(encoded());
        }
    }

    record Note(String text, List<Map.Entry<String, byte[]>> signatures) {
        static Note parse(String note) {
            require(note.getBytes(UTF_8).length <= NOTE_BYTES_MAX, "a signed note exceeds 1 MiB");
            require(note.chars().noneMatch(c -> c < ' ' && c != '\n'), "a signed note contains control characters");
            int split = note.lastIndexOf("\n\n");
            require(split >= 0 && note.substring(split + 2).endsWith("\n"), "a note is unsigned or truncated");
            String[] lines = note.substring(split + 2, note.length() - 1).split("\n", -1);
            require(lines.length <= SIGNATURES_MAX, "a note has too many signatures");
            return new Note(note.substring(0, split + 1), Arrays.stream(lines).map(line -> {
                Matcher match = fields("\u2014 " + NAME + " (.+)", line, "signature line");
                byte[] data = base64(match.group(2), -1);
                require(data.length > 4, "a signature is truncated");
                return Map.entry(match.group(1), data);
            }).toList());
        }

        /** Returns false if the key has not signed, and throws if a signature in its name is invalid. */
        boolean isSignedBy(Key key) {
            boolean found = false;
            for (var signature : signatures) {
                byte[] data = signature.getValue();
                if (!signature.getKey().equals(key.name) || !Arrays.equals(data, 0, 4, key.id(), 0, 4)) continue;
                int start = key.kind == WITNESS ? 12 : 4;
                require(data.length > start, "a signature is truncated");
                String message = key.kind != WITNESS ? text // Otherwise c2sp.org/tlog-cosignature applies.
                        : "cosignature/v1\ntime " + Long.toUnsignedString(ByteBuffer.wrap(data).getLong(4)) + "\n"
                                + text;
                require(key.verifies(message, Arrays.copyOfRange(data, start, data.length)),
                        "the signature of '" + key.name + "' is invalid");
                found = true;
            }
            return found;
        }
    }

    record Rotation(Key old, Key next, long timeMs) {}

    /** A log's first key and its rotations, each of which both keys have signed. */
    record Chain(Key first, List<Rotation> rotations) {
        static Chain parse(String text, int rotationsMax) {
            require(text.endsWith("\n"), "the key chain is truncated");
            String[] blocks = text.substring(0, text.length() - 1).split("\n\n", -1);
            require(blocks.length % 2 == 1 && blocks.length / 2 <= rotationsMax,
                    "the key chain is truncated or too long");
            var chain = new Chain(Key.parse(blocks[0]), new ArrayList<>());
            Key newest = chain.first;
            for (int index = 1; index < blocks.length; index += 2) {
                var note = Note.parse(blocks[index] + "\n\n" + blocks[index + 1] + "\n");
                Matcher match =
                        fields("dlog key rotation 1\ntime (.+)\nold (.+)\nnew (.+)\n", note.text, "key rotation");
                Key old = Key.parse(match.group(2)), next = Key.parse(match.group(3));
                require(old.equals(newest) && !old.equals(next) && old.name.equals(next.name) && old.kind == LOG
                        && next.kind == LOG, "the key chain is broken");
                require(note.isSignedBy(old) && note.isSignedBy(next), "a key rotation is not signed by both keys");
                chain.rotations.add(new Rotation(old, next, number(match.group(1))));
                newest = next;
            }
            return chain;
        }
    }

    /** The keys that a verifier accepts. */
    static final class Trust {
        final List<Key> logs = new ArrayList<>(), witnesses = new ArrayList<>();
        final List<Rotation> retired = new ArrayList<>();

        /** Null gives no keys. */
        Trust(List<String> keys) {
            Errors.check(keys == null || !keys.isEmpty(), "the list of trusted keys is empty");
            try {
                for (String text : keys == null ? List.<String>of() : keys) {
                    var chain = Chain.parse(text.strip() + "\n", 256);
                    (chain.first.kind == LOG ? logs : witnesses).add(chain.first);
                    follow(chain.rotations);
                }
            } catch (Verification error) {
                throw new DLogException.Usage("invalid trusted key: " + error.getMessage());
            }
        }

        /** Trust passes from a key to its successors, never to its predecessors. */
        void follow(List<Rotation> rotations) {
            for (Rotation each : rotations) {
                logs.replaceAll(key -> {
                    if (!key.raw.equals(each.old.raw) || !key.covers(each.old.name) && !each.old.covers(key.name)) {
                        return key;
                    }
                    retired.add(new Rotation(key, each.next, each.timeMs));
                    return each.next.covers(key.name) ? each.next.named(key.name) : each.next;
                });
            }
        }
    }
}
