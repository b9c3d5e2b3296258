#include "merkle/leaf.h"

#include <climits>
#include <cstring>
#include <string>
#include <string_view>

#include "base/assert.h"

namespace dlog::merkle {

namespace {

/// An encoding starts with a tag that gives the record kind and the format version.
constexpr std::string_view kDataTag = "DLR1";
constexpr std::string_view kControlTag = "DLC1";
constexpr std::size_t kLeafFixedBytes = 32;
constexpr std::size_t kHeaderFixedBytes = 8;
constexpr std::uint32_t kNull = UINT32_MAX;
/// Longer encodings are hashed in place, without being copied.
constexpr std::size_t kCopiedBytesMax = kBlockBytes * kBlocksMax;

std::uint32_t size_field(const std::optional<ByteView>& bytes) {
    if (!bytes) return kNull;
    DLOG_ASSERT(bytes->size() <= INT32_MAX, bytes->size());
    return static_cast<std::uint32_t>(bytes->size());
}

std::size_t size_of(const std::optional<ByteView>& bytes) {
    return bytes ? bytes->size() : 0;
}

/// Returns the size of the encoding before the value.
std::size_t head_bytes_of(const RecordFields& record) {
    std::size_t bytes = kLeafFixedBytes + size_of(record.key);
    for (const HeaderFields& header : record.headers) {
        bytes += kHeaderFixedBytes + header.key.size() + size_of(header.value);
    }
    return bytes;
}

std::uint8_t* put(std::uint8_t* at, ByteView bytes) {
    if (!bytes.empty()) std::memcpy(at, bytes.data(), bytes.size());
    return at + bytes.size();
}

/// Writes the encoding up to the value, and returns the position after it.
std::uint8_t* put_head(std::uint8_t* at, const RecordFields& record) {
    DLOG_ASSERT(record.headers.size() <= INT32_MAX, record.headers.size());
    put(at, as_bytes(record.is_control ? kControlTag : kDataTag));
    store_little_endian(at + 4, static_cast<std::uint32_t>(record.headers.size()));
    store_little_endian(at + 8, record.offset.value);
    store_little_endian(at + 16, record.timestamp.ms);
    store_little_endian(at + 24, size_field(record.key));
    store_little_endian(at + 28, size_field(record.value));
    at = put(at + kLeafFixedBytes, record.key.value_or(ByteView()));
    for (const HeaderFields& header : record.headers) {
        store_little_endian(at, size_field(header.key));
        store_little_endian(at + 4, size_field(header.value));
        at = put(at + kHeaderFixedBytes, header.key);
        at = put(at, header.value.value_or(ByteView()));
    }
    return at;
}

std::size_t padded(std::size_t bytes) {
    return (bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
}

/// Hashes incrementally an encoding that is too large to copy.
Hash leaf_in_pieces(const RecordFields& record, std::size_t head_bytes) {
    std::vector<std::uint8_t> head(head_bytes);
    put_head(head.data(), record);
    Blake3 hasher;
    hasher.update(head);
    hasher.update(record.value.value_or(ByteView()));
    const std::size_t bytes = head_bytes + size_of(record.value);
    const std::array<std::uint8_t, kBlockBytes> zeros{};
    hasher.update(ByteView(zeros).first(padded(bytes) - bytes));
    return hasher.finish();
}

/// Writes the whole encoding with its zero padding into `room`, which must have exactly that size.
void put_whole(MutableBytes room, const RecordFields& record) {
    std::uint8_t* const end = put(put_head(room.data(), record), record.value.value_or(ByteView()));
    const std::size_t written = static_cast<std::size_t>(end - room.data());
    DLOG_ASSERT(written <= room.size() && padded(written) == room.size(), written, room.size());
    std::memset(end, 0, room.size() - written);
}

}  // namespace

Hash leaf_of(const RecordFields& record) {
    const std::size_t head = head_bytes_of(record);
    const std::size_t bytes = padded(head + size_of(record.value));
    if (bytes > kCopiedBytesMax) return leaf_in_pieces(record, head);
    std::uint8_t encoding[kCopiedBytesMax];
    put_whole({encoding, bytes}, record);
    return blake3({encoding, bytes});
}

void LeafHasher::add(const RecordFields& record) {
    if (is_finished_) leaves_.clear();
    is_finished_ = false;
    const std::size_t place = leaves_.size();
    const std::size_t head = head_bytes_of(record);
    const std::size_t bytes = padded(head + size_of(record.value));
    if (bytes > kCopiedBytesMax) {
        leaves_.push_back(leaf_in_pieces(record, head));
        return;
    }
    leaves_.emplace_back();
    const std::size_t blocks = bytes / kBlockBytes;
    Group& group = groups_[blocks];
    if (group.bytes.empty()) group.bytes.resize(kParallelHashes * bytes);
    put_whole({group.bytes.data() + group.count * bytes, bytes}, record);
    group.places[group.count++] = place;
    if (group.count == kParallelHashes) hash_group(blocks);
}

void LeafHasher::hash_group(std::size_t blocks) {
    Group& group = groups_[blocks];
    std::array<Hash, kParallelHashes> hashes;
    blake3_many(ByteView(group.bytes).first(group.count * blocks * kBlockBytes), blocks,
                /*key=*/nullptr, std::span(hashes).first(group.count));
    for (std::size_t i = 0; i < group.count; ++i) leaves_[group.places[i]] = hashes[i];
    group.count = 0;
}

std::span<const Hash> LeafHasher::finish() {
    if (is_finished_) leaves_.clear();
    for (std::size_t blocks = 1; blocks <= kBlocksMax; ++blocks) {
        if (groups_[blocks].count > 0) hash_group(blocks);
    }
    is_finished_ = true;
    return leaves_;
}

std::vector<std::uint8_t> encode_leaf(const RecordFields& record, bool with_value) {
    const std::size_t head = head_bytes_of(record);
    std::vector<std::uint8_t> encoding(head + (with_value ? size_of(record.value) : 0));
    std::uint8_t* const value = put_head(encoding.data(), record);
    DLOG_ASSERT(value == encoding.data() + head);
    if (with_value) put(value, record.value.value_or(ByteView()));
    return encoding;
}

namespace {

/// Takes bytes from the front of an encoding.
struct Reader {
    ByteView rest;

    [[nodiscard]] bool has(std::size_t bytes) const { return bytes <= rest.size(); }
    std::uint32_t take_size() {
        const auto size = load_little_endian<std::uint32_t>(rest.data());
        rest = rest.subspan(sizeof(size));
        return size;
    }
    /// Returns nothing if fewer than `bytes` bytes remain.
    std::optional<ByteView> take(std::uint32_t bytes) {
        if (!has(bytes)) return std::nullopt;
        const ByteView taken = rest.first(bytes);
        rest = rest.subspan(bytes);
        return taken;
    }
};

std::unexpected<Error> too_short(std::string_view what) {
    return malformed("the encoded record is truncated in its " + std::string(what));
}

Result<std::vector<HeaderFields>> take_headers(Reader& reader, std::uint32_t count) {
    std::vector<HeaderFields> headers;
    for (std::uint32_t i = 0; i < count; ++i) {
        if (!reader.has(kHeaderFixedBytes)) return too_short("headers");
        const std::uint32_t key_bytes = reader.take_size();
        const std::uint32_t value_bytes = reader.take_size();
        const auto key = reader.take(key_bytes);
        const auto value = reader.take(value_bytes == kNull ? 0 : value_bytes);
        if (!key || !value) return too_short("headers");
        headers.push_back({*key, value_bytes == kNull ? std::nullopt : value});
    }
    return headers;
}

}  // namespace

Result<LeafContent> decode_leaf(ByteView encoding) {
    if (encoding.size() < kLeafFixedBytes) return too_short("first 32 bytes");
    const std::string_view tag = as_text(encoding.first(kDataTag.size()));
    if (tag != kDataTag && tag != kControlTag) {
        return malformed("the encoded record starts with neither DLR1 nor DLC1");
    }
    LeafContent content;
    content.record.is_control = tag == kControlTag;
    content.record.offset = Offset(load_little_endian<std::int64_t>(encoding.data() + 8));
    content.record.timestamp = {load_little_endian<std::int64_t>(encoding.data() + 16)};
    Reader sizes{encoding.subspan(24)};
    const std::uint32_t key_bytes = sizes.take_size();
    const std::uint32_t value_bytes = sizes.take_size();
    Reader reader{encoding.subspan(kLeafFixedBytes)};
    const auto key = reader.take(key_bytes == kNull ? 0 : key_bytes);
    if (!key) return too_short("key");
    if (key_bytes != kNull) content.record.key = key;
    const auto header_count = load_little_endian<std::uint32_t>(encoding.data() + 4);
    DLOG_TRY_ASSIGN(content.header_fields, take_headers(reader, header_count));
    content.record.headers = content.header_fields;
    if (value_bytes == kNull) {
        if (!reader.rest.empty()) return malformed("the encoded record has trailing bytes");
        return content;
    }
    if (value_bytes > INT32_MAX) return malformed("the encoded record has an invalid value size");
    if (reader.rest.empty() && value_bytes > 0) {
        content.missing_value_bytes = value_bytes;
        return content;
    }
    if (reader.rest.size() != value_bytes) {
        return malformed("the encoded record declares a value of " + std::to_string(value_bytes) +
                         " bytes, but " + std::to_string(reader.rest.size()) + " are present");
    }
    content.record.value = reader.rest;
    return content;
}

}  // namespace dlog::merkle
