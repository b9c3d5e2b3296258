package dlog;

import static dlog.Notes.*;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.*;
import java.util.regex.Matcher;
import org.apache.commons.codec.digest.Blake3;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;

/**
 * A verified receipt and the record that it proves. See docs/formats/receipt.md. Verification needs no node:
 *
 * <ol>
 *   <li>A trusted key has signed the checkpoint, which names the size and root of a Merkle tree.
 *   <li>The record in the receipt hashes to a leaf.
 *   <li>The inclusion proof leads from that leaf to the root.
 * </ol>
 */
public final class Receipt {
    static final int BYTES_MAX = 16 << 20;
    private static final int KEYS_MAX = 32, CLOCK_SKEW_MS = 60_000, NULL_SIZE = -1;
    private static final byte[] NODE_KEY = "dlog merkle tree node, version 1".getBytes(UTF_8);

    private final String text;
    private final boolean trusted;
    private final List<Header> headers = new ArrayList<>();
    private final Map<String, String> witnesses = new LinkedHashMap<>();
    private String log, signer;
    private long offset, timestampMs, treeSize, signedAtMs = -1;
    private byte[] key, value, root;
    private boolean control;

    /**
     * Verifies a receipt.
     *
     * @param keys the trusted log keys, key chains and witness keys; more than half of those witnesses must have signed
     * @param content what the record must prove, or null
     * @throws DLogException.Verification if the receipt is malformed, forged or for other content
     * @throws DLogException.Usage if there are no keys, so that a missing setting cannot disable the check
     */
    public static Receipt verify(String text, List<String> keys, Content content) {
        return new Receipt(text, keys == null ? List.of() : keys, content);
    }

    /** Is like {@link #verify}, but accepts the receipt's own key. It shows only that the receipt is consistent. */
    public static Receipt verifyUntrusted(String text, Content content) { return new Receipt(text, null, content); }

    Receipt(String text, List<String> keys, Content content) {
        this.text = text;
        var trust = new Trust(keys);
        trusted = !trust.logs.isEmpty();
        int quorum = trust.witnesses.isEmpty() ? 0 : trust.witnesses.size() / 2 + 1;
        require(text.length() <= BYTES_MAX && UTF_8.newEncoder().canEncode(text),
                "the receipt is too long or not Unicode");
        Matcher parts = fields("c2sp\\.org/tlog-proof@v1\nextra (.+)\nindex (.+)\n((?:.+\n){0,64})\n((?s:.*))", text,
                "receipt: expected the format c2sp.org/tlog-proof@v1");
        byte[] leaf = parseExtra(base64(parts.group(1), -1), trust);
        var note = Note.parse(parts.group(4));
        parseCheckpoint(note.text());
        findSigner(note, trust);
        // One key under two names is one witness.
        trust.witnesses.stream().filter(note::isSignedBy).forEach(each -> witnesses.put(each.raw(), each.toString()));
        require(witnesses.size() >= quorum,
                witnesses.size() + " trusted witnesses have signed, of " + quorum + " required");
        checkInclusion(parseLeaf(leaf, content), number(parts.group(2)), parts.group(3));
        require(content == null || value != null
                && (Arrays.equals(content.hash(), value) || Arrays.equals(content.hash(), Blake3.hash(value))),
                "the receipt is for other content");
    }

    /** Follows the receipt's key rotations, adopts its keys if no log key is trusted, and returns its leaf. */
    private byte[] parseExtra(byte[] extra, Trust trust) {
        int end = 0;
        while (end + 1 < extra.length && (extra[end] != '\n' || extra[end + 1] != '\n')) end++;
        var lines = new ArrayDeque<>(List.of(utf8(Arrays.copyOf(extra, end)).split("\n", -1)));
        String version = lines.remove();
        require(end + 1 < extra.length && version.matches("dlog receipt [12]"), "unknown receipt version");
        if (version.endsWith("2")) {
            String chain = fields("chain (.+)", Objects.toString(lines.poll(), ""), "key chain").group(1);
            var rotations = Chain.parse(utf8(base64(chain, -1)), KEYS_MAX).rotations();
            require(!rotations.isEmpty(), "the key chain is empty");
            trust.follow(rotations);
        }
        require(lines.size() <= KEYS_MAX, "the receipt has too many keys");
        boolean adoptsWitnesses = trust.witnesses.isEmpty();
        for (String line : lines) {
            Key own = Key.parse(line);
            if (!trusted && own.kind() == LOG) trust.logs.add(own);
            if (!trusted && own.kind() == WITNESS && adoptsWitnesses) trust.witnesses.add(own);
        }
        return Arrays.copyOfRange(extra, end + 2, extra.length);
    }

    private void parseCheckpoint(String checkpoint) {
        String[] lines = checkpoint.substring(0, checkpoint.length() - 1).split("\n", -1);
        require(lines.length >= 3 && !List.of(lines).contains(""), "malformed checkpoint");
        log = lines[0];
        treeSize = number(lines[1]);
        root = base64(lines[2], 32);
        var known = new HashMap<String, String>();
        for (String line : List.of(lines).subList(3, lines.length)) {
            String[] parts = line.split(" ", 2);
            if (parts.length == 2 && Set.of("tree", "epoch", "time", "first", "start").contains(parts[0])) {
                require(known.put(parts[0], parts[1]) == null, "the checkpoint repeats " + parts[0]);
            }
        }
        require("blake3".equals(known.remove("tree")), "the checkpoint does not belong to a log of records");
        known.values().forEach(Notes::number);
        if (known.containsKey("time")) signedAtMs = number(known.get("time"));
    }

    private void findSigner(Note note, Trust trust) {
        var keys = new ArrayList<>(trust.logs);
        for (Rotation each : trust.retired) {
            if (signedAtMs >= 0 && signedAtMs - CLOCK_SKEW_MS <= each.timeMs()) keys.add(each.old());
        }
        var signers = keys.stream().filter(each -> each.covers(log)).map(each -> each.named(log))
                .filter(note::isSignedBy).toList();
        require(!signers.isEmpty(), "no trusted key has signed the checkpoint of '" + log + "'");
        signer = signers.get(0).toString();
    }

    private static byte[] take(ByteBuffer buffer, int size) {
        require(size >= 0 && size <= buffer.remaining(), "the receipt's record is truncated");
        byte[] data = new byte[size];
        buffer.get(data);
        return data;
    }

    /** Fills in the record's fields and returns its leaf hash. */
    private byte[] parseLeaf(byte[] leaf, Content content) {
        require(leaf.length >= 32, "the receipt's record is truncated");
        var buffer = ByteBuffer.wrap(leaf).order(ByteOrder.LITTLE_ENDIAN);
        String tag = new String(take(buffer, 4), UTF_8);
        require(tag.matches("DL[RC]1"), "unknown record encoding");
        control = tag.equals("DLC1");
        long headerCount = Integer.toUnsignedLong(buffer.getInt());
        offset = buffer.getLong();
        timestampMs = buffer.getLong();
        int keySize = buffer.getInt(), valueSize = buffer.getInt();
        key = keySize == NULL_SIZE ? null : take(buffer, keySize);
        for (long index = 0; index < headerCount; index++) {
            require(buffer.remaining() >= 8, "the receipt's record is truncated");
            int nameSize = buffer.getInt(), size = buffer.getInt();
            headers.add(new RecordHeader(new String(take(buffer, nameSize), UTF_8),
                    size == NULL_SIZE ? null : take(buffer, size)));
        }
        byte[] rest = take(buffer, buffer.remaining());
        if (rest.length == 0 && valueSize != 0 && valueSize != NULL_SIZE) {
            require(content != null && content.data != null, "the receipt omits the value; pass it with Content.of");
            rest = content.data;
            leaf = concat(leaf, rest);
        }
        require(rest.length == (valueSize == NULL_SIZE ? 0 : valueSize), "the record's value has the wrong size");
        value = valueSize == NULL_SIZE ? null : rest;
        return Blake3.hash(Arrays.copyOf(leaf, leaf.length + (-leaf.length & 63)));
    }

    /** Follows RFC 9162 §2.1.3.2. */
    private void checkInclusion(byte[] node, long index, String path) {
        long last = treeSize - 1;
        require(index <= last, "the record's index is outside the signed tree");
        for (String line : path.isEmpty() ? new String[0] : path.split("\n")) {
            require(last > 0, "the inclusion proof is too long");
            byte[] sibling = base64(line, 32);
            boolean isRight = index % 2 == 1 || index == last;
            node = Blake3.keyedHash(NODE_KEY, isRight ? concat(sibling, node) : concat(node, sibling));
            int levels = 1 + (isRight && index != 0 ? Long.numberOfTrailingZeros(index) : 0);
            index >>= levels;
            last >>= levels;
        }
        require(last == 0 && Arrays.equals(node, root), "the record is not in the signed tree");
    }

    /** Returns the receipt itself. Store it to verify it again later. */
    public String text() { return text; }

    /** Returns the partition's name, as CLUSTER/TOPIC/PARTITION/TOPIC_ID. */
    public String log() { return log; }

    /** Returns the record's offset. */
    public long offset() { return offset; }

    /** Returns the record's key, or null. */
    public byte[] key() { return key; }

    /** Returns the record's value, or null for a tombstone. */
    public byte[] value() { return value; }

    /** Returns the record's headers in order. */
    public List<Header> headers() { return List.copyOf(headers); }

    /** Returns the record's timestamp, which its producer chose. */
    public Instant timestamp() { return Instant.ofEpochMilli(timestampMs); }

    /** Returns whether the record is a transaction marker. */
    public boolean isControl() { return control; }

    /** Returns false if no log key was given. The signer is then the receipt's own key, which anyone can generate. */
    public boolean isTrusted() { return trusted; }

    /** Returns the time of the checkpoint, if it has one. */
    public Optional<Instant> signedAt() {
        return Optional.of(signedAtMs).filter(ms -> ms >= 0).map(Instant::ofEpochMilli);
    }

    /** Returns the log key that has signed the checkpoint. */
    public String signer() { return signer; }

    /** Returns the witness keys that have signed the checkpoint. */
    public List<String> witnesses() { return List.copyOf(witnesses.values()); }
}
