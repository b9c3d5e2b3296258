#include "import/arrow_framing.h"

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "import/file_reader.h"

namespace dlog::duck {
namespace {

/// A product with the width of any Arrow type still fits in 64 bits.
constexpr std::uint64_t kArrowLengthMax = std::uint64_t{1} << 28;
constexpr std::size_t kArrowHeaderBytesMax = std::size_t{16} << 20;
/// Writers pad to at most this alignment.
constexpr std::size_t kArrowAlignment = 64;

[[noreturn]] void fail_arrow_framing(const UploadedFile& file) {
    file.fail("the file is truncated, is corrupt or is not an Arrow file",
              "Check that the file is complete, and that its writer was closed.");
}

std::uint32_t arrow_word_at(const UploadedFile& file, std::size_t at) {
    const std::string bytes = file.bytes_at(at, sizeof(std::uint32_t));
    if (bytes.size() != sizeof(std::uint32_t)) fail_arrow_framing(file);
    return load_little_endian<std::uint32_t>(as_bytes(bytes).data());
}

/// One FlatBuffer of Arrow's Message.fbs. Tables and vectors are positions, and 0 means absent.
class ArrowMessageHeader {
  public:
    ArrowMessageHeader(const UploadedFile& file, std::string bytes)
        : file_(file), bytes_(std::move(bytes)) {}

    /// Returns the size of the body, and adds the rows of a record batch to `row_count`.
    std::uint64_t check(std::uint64_t& row_count) {
        constexpr int kType = 1, kHeader = 2, kBodyLength = 3, kSchemaFields = 1, kData = 1;
        constexpr int kSchemaMessage = 1, kDictionaryBatch = 2, kRecordBatch = 3;
        const std::size_t message = load<std::uint32_t>(0);
        const std::size_t header = child(message, kHeader);
        const auto body_bytes = scalar<std::uint64_t>(message, kBodyLength);
        const int type = scalar<std::uint8_t>(message, kType);
        if (type == kSchemaMessage && body_bytes == 0)
            check_fields(child(header, kSchemaFields), 1);
        else if (type == kDictionaryBatch)
            check_batch(child(header, kData), body_bytes);
        else if (type == kRecordBatch)
            row_count += check_batch(header, body_bytes);
        else
            fail_arrow_framing(file_);
        return body_bytes;
    }

  private:
    /// Fields may share their children, so a small schema can expand exponentially.
    void check_fields(std::size_t fields, std::size_t depth) {
        constexpr int kChildren = 5;
        for (std::size_t i = 0; i < size_of(fields); ++i) {
            expect_modest_schema(file_, ++field_count_, depth, size_of(fields));
            const std::size_t entry = fields + 4 + 4 * i;
            check_fields(child(entry + load<std::uint32_t>(entry), kChildren), depth + 1);
        }
    }

    std::uint64_t check_batch(std::size_t batch, std::uint64_t body_bytes) const {
        constexpr int kLength = 0, kNodes = 1, kBuffers = 2;
        const auto expect_length = [&](std::uint64_t length) {
            if (length > kArrowLengthMax) fail_large_arrow_batch(file_);
            return length;
        };
        // Both vectors have pairs: a length and a null count, or an offset and a length.
        const std::size_t nodes = child(batch, kNodes);
        for (std::size_t i = 0; i < size_of(nodes); ++i)
            expect_length(load<std::uint64_t>(nodes + 4 + 16 * i));
        const std::size_t buffers = child(batch, kBuffers);
        for (std::size_t i = 0; i < size_of(buffers); ++i) {
            const auto offset = load<std::uint64_t>(buffers + 4 + 16 * i);
            const auto length = load<std::uint64_t>(buffers + 12 + 16 * i);
            if (length > 0 && (offset > body_bytes || length > body_bytes - offset))
                fail_arrow_framing(file_);
        }
        return expect_length(scalar<std::uint64_t>(batch, kLength));
    }

    template <class T>
    T load(std::size_t at) const {
        if (at > bytes_.size() || sizeof(T) > bytes_.size() - at) fail_arrow_framing(file_);
        return load_little_endian<T>(as_bytes(bytes_).data() + at);
    }

    std::size_t position_of(std::size_t table, int field) const {
        if (table == 0) fail_arrow_framing(file_);
        const std::size_t vtable = table - static_cast<std::size_t>(load<std::int32_t>(table));
        const std::size_t entry = 4 + 2 * static_cast<std::size_t>(field);
        if (entry + 2 > load<std::uint16_t>(vtable)) return 0;
        const std::size_t offset = load<std::uint16_t>(vtable + entry);
        return offset == 0 ? 0 : table + offset;
    }

    template <class T>
    T scalar(std::size_t table, int field) const {
        const std::size_t at = position_of(table, field);
        return at == 0 ? 0 : load<T>(at);
    }

    std::size_t child(std::size_t table, int field) const {
        const std::size_t at = position_of(table, field);
        return at == 0 ? 0 : at + load<std::uint32_t>(at);
    }

    std::size_t size_of(std::size_t vector) const {
        return vector == 0 ? 0 : load<std::uint32_t>(vector);
    }

    const UploadedFile& file_;
    const std::string bytes_;
    std::size_t field_count_ = 0;
};

}  // namespace

ArrowMessages check_arrow_framing(const UploadedFile& file) {
    constexpr std::string_view kMagic = "ARROW1";
    constexpr std::size_t kTrailerBytes = 4 + kMagic.size();
    constexpr std::uint32_t kContinuation = 0xFFFFFFFF;
    const bool has_footer = file.bytes_at(0, kMagic.size()) == kMagic;
    ArrowMessages messages;
    std::size_t limit = file.size;
    if (has_footer) {
        const std::size_t footer = arrow_word_at(file, file.size - kTrailerBytes) + kTrailerBytes;
        if (footer > file.size || file.bytes_at(file.size - kMagic.size(), kTrailerBytes) != kMagic)
            fail_arrow_framing(file);
        limit -= footer;
        for (messages.begin = 8;
             messages.begin < kArrowAlignment && arrow_word_at(file, messages.begin) == 0;)
            messages.begin += 8;
    }
    // Without its end marker, a stream that was cut between two batches would look complete.
    for (messages.end = messages.begin; !has_footer || messages.end != limit;) {
        file.source->check_cancel();
        // Arrow before 0.15 has no continuation marker.
        std::size_t at =
            messages.end + (arrow_word_at(file, messages.end) == kContinuation ? 8 : 4);
        const std::size_t header_bytes = arrow_word_at(file, at - 4);
        if (at > limit || header_bytes > std::min(limit - at, kArrowHeaderBytesMax))
            fail_arrow_framing(file);
        if (header_bytes == 0 && limit - at < kArrowAlignment) break;
        if (header_bytes == 0)
            file.fail("the file continues after the end of its Arrow stream",
                      "Name each file separately, instead of concatenating them.");
        const std::uint64_t body_bytes =
            ArrowMessageHeader(file, file.bytes_at(at, header_bytes)).check(messages.row_count);
        at += header_bytes;
        if (body_bytes > limit - at) fail_arrow_framing(file);
        messages.end = at + body_bytes;
    }
    return messages;
}

void fail_large_arrow_batch(const UploadedFile& file) {
    file.fail("the file is corrupt, or has a record batch of more than 256 MiB",
              "Write smaller batches, as with max_chunksize=65536 in pyarrow.");
}

}  // namespace dlog::duck
