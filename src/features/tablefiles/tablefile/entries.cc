#include "tablefiles/tablefile/entries.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "codec/crc32c.h"
#include "codec/varint.h"
#include "tablefiles/tablefile/atomic_words.h"

namespace dlog::tablefile {

namespace {

Result<Row> read_entry(ByteView entry) {
    const std::uint8_t* const end = entry.data() + entry.size();
    std::uint32_t key_size = 0;
    std::uint32_t value_size = 0;
    const std::uint8_t* at = codec::read_unsigned_varint(entry.data(), end, key_size);
    if (at != nullptr) at = codec::read_unsigned_varint(at, end, value_size);
    if (at == nullptr || std::int64_t{key_size} + value_size > end - at) {
        return unexpected(Error::kCorrupt);
    }
    return Row{.key = as_text({at, key_size}), .value = as_text({at + key_size, value_size})};
}

}  // namespace

std::size_t entry_bytes(const Row& row) {
    DLOG_ASSERT(row.value.has_value());
    return codec::unsigned_varlong_size(row.key.size()) + row.key.size() +
           codec::unsigned_varlong_size(row.value->size()) + row.value->size();
}

Entries::Entries(ByteView file, const Header& header)
    : file_(file), header_(header), layout_(header), is_checked_(layout_.sums / kBlockBytes) {
    DLOG_ASSERT(file.size() >= layout_.status, file.size(), layout_.status);
}

Result<Entries> Entries::open(ByteView file, const Header& header) {
    Entries entries(file, header);
    if (!entries.checked(0, entries.layout_.offsets)) return unexpected(Error::kCorrupt);
    entries.function_ =
        hashing::PerfectHash::view(file.subspan(entries.layout_.function, header.function_bytes),
                                   header.builder, header.key_count);
    if (!entries.function_) return unexpected(Error::kCorrupt);
    return entries;
}

inline std::optional<ByteView> Entries::checked(std::uint64_t at, std::uint64_t size) {
    for (std::uint64_t block = at / kBlockBytes; block * kBlockBytes < at + size; ++block) {
        if (!is_checked_[block] && !check_block(block)) [[unlikely]] {
            return std::nullopt;
        }
    }
    return file_.subspan(at, size);
}

[[gnu::noinline]] bool Entries::check_block(std::uint64_t block) {
    const auto sum =
        load_little_endian<std::uint32_t>(&file_[layout_.sums + block * sizeof(std::uint32_t)]);
    if (codec::crc32c(file_.subspan(block * kBlockBytes, kBlockBytes)) != sum) return false;
    is_checked_[block] = true;
    return true;
}

Result<Row> Entries::row_at(std::uint32_t index) {
    DLOG_ASSERT(index < header_.key_count, index, header_.key_count);
    std::uint64_t first = std::uint64_t{header_.stride} * index;
    std::uint64_t end = first + header_.stride;
    if (header_.stride == 0) {
        const auto offsets = checked(layout_.offsets + index * kWordBytes, 2 * kWordBytes);
        if (!offsets) return unexpected(Error::kCorrupt);
        first = load_little_endian<std::uint64_t>(offsets->data());
        end = load_little_endian<std::uint64_t>(offsets->data() + kWordBytes);
        if (first > end || end > header_.entry_bytes) return unexpected(Error::kCorrupt);
    }
    const auto entry = checked(layout_.entries + first, end - first);
    if (!entry) return unexpected(Error::kCorrupt);
    return read_entry(*entry);
}

Result<Origin> Entries::origin_at(std::uint32_t index) {
    DLOG_ASSERT(index < header_.key_count, index, header_.key_count);
    if (header_.partition_count == 1) return Origin{};
    const auto word = checked(layout_.origins + index * kWordBytes, kWordBytes);
    if (!word) return unexpected(Error::kCorrupt);
    return Origin{load_little_endian<std::uint64_t>(word->data())};
}

Result<Rank> Entries::rank_at(std::uint32_t index) {
    DLOG_ASSERT(index < header_.key_count, index, header_.key_count);
    if (!header_.has_ranks) return kLowestRank;
    const auto word = checked(layout_.ranks + index * kWordBytes, kWordBytes);
    if (!word) return unexpected(Error::kCorrupt);
    return load_little_endian<Rank>(word->data());
}

Result<Rows> Entries::checked_rows() {
    // The OS may have reread a block from disk since it was verified.
    is_checked_.assign(is_checked_.size(), false);
    const std::uint64_t sums_end = layout_.sums + is_checked_.size() * sizeof(std::uint32_t);
    const bool is_padded = std::ranges::all_of(file_.first(layout_.status).subspan(sums_end),
                                               [](std::uint8_t byte) { return byte == 0; });
    if (!is_padded || !checked(0, layout_.sums)) return unexpected(Error::kCorrupt);
    for (std::uint32_t index = 0; index < header_.key_count; ++index) DLOG_TRY(row_at(index));
    // All blocks are verified now, so reads do not modify this object.
    return Rows{header_.key_count, [this](std::size_t number) {
                    const auto index = static_cast<std::uint32_t>(number);
                    Row row = row_at(index).value_or(Row{});
                    row.origin = origin_at(index).value_or(Origin{});
                    row.rank = rank_at(index).value_or(kLowestRank);
                    return row;
                }};
}

}  // namespace dlog::tablefile
