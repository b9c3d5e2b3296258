/// Writes and reads the field types of the formats in docs/formats/tiered-storage.md.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/time.h"
#include "merkle/blake3.h"
#include "storage/error.h"
#include "storage/timestamps/commit_page.h"
#include "tiers/segment_list.h"

namespace dlog::tiers {

class FieldWriter {
  public:
    explicit FieldWriter(std::string& out) : out_(out) {}

    /// An unsigned varint.
    void number(std::int64_t value) {
        DLOG_ASSERT(value >= 0, value);
        size(static_cast<std::uint64_t>(value));
    }
    void size(std::uint64_t value) { storage::put_number(out_, value); }
    /// Eight little-endian bytes.
    void word(std::uint64_t value) {
        std::uint8_t bytes[sizeof value];
        store_little_endian(bytes, value);
        out_ += as_text(bytes);
    }
    void timestamp(Timestamp time) { word(static_cast<std::uint64_t>(time.ms)); }
    void hash(const merkle::Hash& value) { out_ += as_text(value); }
    void key(PartitionKey value) {
        word(value.topic.high);
        word(value.topic.low);
        number(value.partition.value);
    }
    void term(LeaderTerm value) {
        number(std::int64_t{value.rescue_term.value} + 1);
        number(std::int64_t{value.epoch.value} + 1);
    }
    /// A length and that many bytes.
    void text(const std::string& value) {
        size(value.size());
        out_ += value;
    }

  private:
    std::string& out_;
};

/// Removes fields from the front of untrusted bytes. After the first error all fields read as zero,
/// so the caller checks `result` only once, at the end.
class FieldReader {
  public:
    explicit FieldReader(ByteView& in) : in_(in) {}

    std::int64_t number(std::int64_t max = INT64_MAX) {
        if (!result_) return 0;
        const storage::Result<std::int64_t> value = storage::take_number(in_, max);
        if (!value) result_ = unexpected(value.error());
        return value.value_or(0);
    }
    std::size_t size(std::size_t max) {
        return static_cast<std::size_t>(number(static_cast<std::int64_t>(max)));
    }
    /// The length of a list whose items each take at least `item_bytes`.
    std::size_t count(std::size_t item_bytes) { return size(in_.size() / item_bytes); }
    ByteView bytes(std::size_t length) {
        require(length <= in_.size(), storage::Error::kBadLength);
        if (!result_) return {};
        const ByteView taken = in_.first(length);
        in_ = in_.subspan(length);
        return taken;
    }
    std::uint64_t word() {
        const ByteView taken = bytes(sizeof(std::uint64_t));
        return taken.empty() ? 0 : load_little_endian<std::uint64_t>(taken.data());
    }
    Timestamp timestamp() { return {static_cast<std::int64_t>(word())}; }
    std::string text(std::size_t bytes_max) { return std::string(as_text(bytes(size(bytes_max)))); }
    merkle::Hash hash() {
        merkle::Hash value = {};
        std::ranges::copy(bytes(value.size()), value.begin());
        return value;
    }
    PartitionKey key() {
        return {{word(), word()}, PartitionId(static_cast<std::int32_t>(number(INT32_MAX)))};
    }
    LeaderTerm term() { return {epoch(), epoch()}; }

    void require(bool condition, storage::Error error = storage::Error::kBadContent) {
        if (result_ && !condition) result_ = unexpected(error);
    }
    [[nodiscard]] storage::Result<void> result() const { return result_; }

  private:
    LeaderEpoch epoch() {
        return LeaderEpoch(static_cast<std::int32_t>(number(INT32_MAX + 1LL) - 1));
    }

    ByteView& in_;
    storage::Result<void> result_;
};

}  // namespace dlog::tiers
