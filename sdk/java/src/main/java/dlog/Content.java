package dlog;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.commons.codec.digest.Blake3;

/** What a receipt is expected to prove: the record's value must be the content or its BLAKE3 hash. */
public final class Content {
    private final byte[] hash;
    final byte[] data;

    private Content(byte[] hash, byte[] data) {
        this.hash = hash;
        this.data = data;
    }

    /** Returns content that is in memory. It can also supply a value that a receipt omits. */
    public static Content of(byte[] data) { return new Content(Blake3.hash(data), data); }

    /** Hashes a file in constant memory. */
    public static Content read(Path file) throws IOException {
        var hasher = Blake3.initHash();
        try (var input = Files.newInputStream(file)) {
            byte[] buffer = new byte[1 << 16];
            for (int size; (size = input.read(buffer)) >= 0; ) hasher.update(buffer, 0, size);
        }
        return new Content(hasher.doFinalize(32), null);
    }

    /** Returns the 32 bytes of the content's BLAKE3 hash. */
    public byte[] hash() { return hash.clone(); }
}
