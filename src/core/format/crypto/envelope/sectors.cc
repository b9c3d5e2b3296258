#include "crypto/envelope/sectors.h"

#include <algorithm>
#include <bit>

#include "base/assert.h"
#include "crypto/digest/stream_cipher.h"

namespace dlog::envelope {

namespace {

/// Creating an OpenSSL context costs more than encrypting a small batch.
digest::StreamCipher& sector_cipher() {
    thread_local digest::StreamCipher cipher;
    return cipher;
}

/// Tolerates a flipped bit, which could otherwise make a partition's log end unreadable.
const DataKey* find_sector_key(const DataKeys& keys, std::uint32_t id) {
    if (const DataKey* const exact = keys.find(id)) return exact;
    for (const DataKey& key : keys.all()) {
        if (std::has_single_bit(key.id ^ id)) return &key;
    }
    return nullptr;
}

}  // namespace

Rewrite Rewrite::of(std::uint64_t first, std::uint64_t end, std::uint64_t file_bytes) {
    DLOG_ASSERT(first <= end, first, end);
    const std::uint64_t sector_end = (end + kPayloadBytes - 1) / kPayloadBytes * kPayloadBytes;
    return {.first = std::min(first, file_bytes) / kPayloadBytes * kPayloadBytes,
            .end = std::clamp(file_bytes, end, sector_end)};
}

Buffer encrypt_sectors(const DataKeys& keys, const Header& header, std::uint64_t position,
                       std::span<const ByteView> parts) {
    std::uint64_t end = position;
    for (const ByteView part : parts) end += part.size();
    const std::size_t size = stored_size(end) - stored_size(position);
    // A kill can end a write at a page boundary of its source, which must not be inside a sector.
    Buffer stored = Buffer::allocate(size + kSectorBytes);
    stored = stored.slice(-reinterpret_cast<std::uintptr_t>(stored.data()) % kSectorBytes, size);
    const DataKey* const key = keys.find(header.key_id());
    DLOG_ASSERT(key != nullptr, header.key_id());
    digest::StreamCipher& cipher = sector_cipher();
    cipher.seek(key->secret, header.nonce(), position);
    std::uint8_t* to = stored.mutable_data();
    for (ByteView part : parts) {
        while (!part.empty()) {
            const std::size_t used = position % kPayloadBytes;
            if (used == 0) to = std::ranges::copy(header.bytes, to).out;
            const std::size_t count = std::min(part.size(), kPayloadBytes - used);
            cipher.apply(part.first(count), to);
            part = part.subspan(count);
            to += count;
            position += count;
        }
    }
    DLOG_ASSERT(to == stored.data() + size, size);
    return stored;
}

std::optional<std::size_t> decrypt_sectors(const DataKeys& keys, ByteView stored,
                                           std::uint64_t position, MutableBytes into) {
    digest::StreamCipher& cipher = sector_cipher();
    Header previous;
    std::size_t done = 0;
    for (std::size_t sector = 0; done < into.size(); sector += kSectorBytes) {
        const std::size_t first = sector + Header::kBytes + (position + done) % kPayloadBytes;
        if (first >= stored.size()) break;
        const std::size_t count =
            std::min(std::min(sector + kSectorBytes, stored.size()) - first, into.size() - done);
        const Header header = Header::at(&stored[sector]);
        if (header == Header()) {
            std::ranges::fill(into.subspan(done, count), std::uint8_t{0});
        } else {
            if (header != previous) {
                const DataKey* const key = find_sector_key(keys, header.key_id());
                if (key == nullptr) return std::nullopt;
                cipher.seek(key->secret, header.nonce(), position + done);
            }
            cipher.apply(stored.subspan(first, count), &into[done]);
        }
        previous = header;
        done += count;
    }
    return done;
}

}  // namespace dlog::envelope
