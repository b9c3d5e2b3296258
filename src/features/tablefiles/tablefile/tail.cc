#include "tablefiles/tablefile/tail.h"

#include <memory>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "tablefiles/tablefile/atomic_words.h"

namespace dlog::tablefile {

namespace {

/// A slot is 0 if free. Otherwise its high bits are the top bits of the key's hash, and its low
/// bits are the word position of the change, plus one.
constexpr unsigned kPlaceBits = 36;
constexpr unsigned kTagBits = 20;
static_assert(std::uint64_t{1} << (kPlaceBits + kTagBits) == kWordMax + 1);

std::uint64_t tag_of(std::uint64_t hash) {
    return hash >> (64 - kTagBits);
}

std::uint64_t position_in(std::uint64_t slot) {
    return (slot % (std::uint64_t{1} << kPlaceBits) - 1) * kWordBytes;
}

}  // namespace

Tail::Tail(ByteView file, const Header& header, Owner owner)
    : layout_(header),
      owner_(owner.number % kWordMax + 1),
      file_(file),
      partition_count_(header.partition_count) {
    DLOG_ASSERT(file.size() >= layout_.slots, file.size(), layout_.slots);
    DLOG_ASSERT(reinterpret_cast<std::uintptr_t>(file.data()) % kWordBytes == 0);
}

inline Result<std::uint64_t> Tail::word(std::size_t index) const {
    const auto number = load_word(status(), index);
    if (!number) return unexpected(Error::kCorrupt);
    return *number;
}

Result<bool> Tail::is_replaced() const {
    DLOG_TRY_ASSIGN(const std::uint64_t flag, word(kIsReplaced));
    return flag != 0;
}

Result<bool> Tail::is_foreign() const {
    DLOG_TRY_ASSIGN(const std::uint64_t owner, word(kOwner));
    return owner != 0 && owner != owner_;
}

Result<std::uint64_t> Tail::end() const {
    DLOG_TRY_ASSIGN(const std::uint64_t owner, word(kOwner));
    if (owner != owner_) return 0;
    DLOG_TRY_ASSIGN(const std::uint64_t bytes, word(kTailEnd));
    if (bytes % kWordBytes != 0 || layout_.changes + bytes > layout_.end) {
        return unexpected(Error::kCorrupt);
    }
    if (bytes > 0 && layout_.changes + bytes > file_.size()) return unexpected(Error::kCut);
    return bytes;
}

Result<std::uint64_t> Tail::file_bytes() const {
    DLOG_TRY_ASSIGN(const std::uint64_t bytes, end());
    return bytes == 0 ? layout_.slots : layout_.changes + bytes;
}

Result<Progress> Tail::progress() const {
    DLOG_TRY_ASSIGN(const std::uint64_t owner, word(kOwner));
    const bool is_own = owner == owner_;
    // Read the time first, because the writer stores it last.
    DLOG_TRY_ASSIGN(const std::uint64_t as_of, word(is_own ? kAsOf : kWrittenAsOf));
    Progress progress{.as_of = Timestamp{static_cast<std::int64_t>(as_of)}};
    const ByteView positions = is_own ? status().subspan(kStatusWords * kWordBytes)
                                      : section(layout_.positions, layout_.function);
    for (std::size_t partition = 0; partition < partition_count_; ++partition) {
        const auto position = load_position(positions, partition);
        if (!position) return unexpected(Error::kCorrupt);
        progress.partitions.push_back(*position);
    }
    return progress;
}

Result<std::optional<Row>> Tail::find(std::string_view key, std::uint64_t hash) const {
    DLOG_TRY_ASSIGN(const std::uint64_t bytes, end());
    if (bytes == 0) return std::nullopt;
    DLOG_TRY_ASSIGN(const Found found, search(key, hash));
    return found.row;
}

Result<Tail::Found> Tail::search(std::string_view key, std::uint64_t hash) const {
    const std::size_t count = slots().size() / kWordBytes;
    for (std::size_t step = 0; step < count; ++step) {
        const std::size_t index = (hash + step) & (count - 1);
        const auto slot = load_word(slots(), index);
        if (!slot) break;
        if (*slot == 0) return Found{.slot = index};
        if (*slot >> kPlaceBits != tag_of(hash)) continue;
        // Read the end after the slot, because the writer stores the end first.
        DLOG_TRY_ASSIGN(const std::uint64_t bytes, end());
        const std::uint64_t at = position_in(*slot);
        if (at >= bytes) break;
        const auto row =
            read_checked_change(section(layout_.changes + at, layout_.changes + bytes));
        if (!row) break;
        if (row->key == key) return Found{.slot = index, .row = row};
    }
    return unexpected(Error::kCorrupt);
}

Result<std::size_t> Tail::count_keys() const {
    DLOG_TRY_ASSIGN(const std::uint64_t bytes, end());
    std::size_t count = 0;
    for (std::size_t index = 0; bytes > 0 && index < slots().size() / kWordBytes; ++index) {
        const auto slot = load_word(slots(), index);
        if (!slot) return unexpected(Error::kCorrupt);
        count += *slot != 0 ? 1 : 0;
    }
    return count;
}

Result<Rows> Tail::checked_rows() const {
    for (std::size_t index = 0; index < status().size() / kWordBytes; ++index)
        DLOG_TRY(word(index));
    DLOG_TRY(count_keys());
    DLOG_TRY_ASSIGN(const std::uint64_t bytes, end());
    const ByteView changes =
        bytes == 0 ? ByteView() : section(layout_.changes, layout_.changes + bytes);
    const auto positions = std::make_shared<std::vector<std::uint64_t>>();
    for (std::uint64_t at = 0; at < bytes;) {
        const auto row = read_checked_change(changes.subspan(at));
        if (!row) return unexpected(Error::kCorrupt);
        positions->push_back(at);
        at += change_bytes(*row);
    }
    return Rows{positions->size(), [changes, positions](std::size_t i) {
                    return read_change(changes.subspan((*positions)[i])).value_or(Row{});
                }};
}

Result<TailWriter> TailWriter::open(MutableBytes file, const Header& header, Owner owner) {
    TailWriter writer(file, header, owner);
    DLOG_ASSERT(file.size() >= writer.layout_.end, file.size(), writer.layout_.end);
    DLOG_TRY_ASSIGN(const Progress progress, writer.progress());
    DLOG_TRY_ASSIGN(writer.end_, writer.end());
    DLOG_TRY_ASSIGN(writer.key_count_, writer.count_keys());
    for (std::size_t partition = 0; partition < progress.partitions.size(); ++partition) {
        writer.set_position(partition, progress.partitions[partition]);
    }
    writer.set_as_of(progress.as_of);
    store_word(file.subspan(writer.layout_.status), kTailEnd, writer.end_);
    store_word(file.subspan(writer.layout_.status), kOwner, writer.owner_);
    set_replaced(file, header, false);
    return writer;
}

std::optional<std::uint64_t> TailWriter::file_bytes_for(const Row& row) const {
    const std::uint64_t bytes = layout_.changes + end_ + change_bytes(row);
    // Above a load factor of one half, lookups of missing keys become slow.
    const bool has_slot = key_count_ < slots().size() / kWordBytes / 2;
    return has_slot && bytes <= layout_.end ? std::optional(bytes) : std::nullopt;
}

Result<void> TailWriter::append(const Row& row, std::uint64_t hash) {
    DLOG_ASSERT(file_bytes_for(row).has_value(), end_, key_count_);
    if (end_ == 0) clear_words(writable_.first(layout_.changes).subspan(layout_.slots));
    DLOG_TRY_ASSIGN(const Found found, search(row.key, hash));
    const std::uint64_t at = end_;
    write_change(row, writable_.subspan(layout_.changes + at, change_bytes(row)));
    end_ += change_bytes(row);
    store_word(writable_.subspan(layout_.status), kTailEnd, end_);
    store_word(writable_.subspan(layout_.slots), found.slot,
               tag_of(hash) << kPlaceBits | (at / kWordBytes + 1));
    if (!found.row) ++key_count_;
    return {};
}

void TailWriter::set_position(std::size_t partition, const Position& position) {
    store_position(
        writable_.first(layout_.slots).subspan(layout_.status + kStatusWords * kWordBytes),
        partition, position);
}

void TailWriter::set_as_of(Timestamp time) {
    store_time(writable_.subspan(layout_.status), kAsOf, time);
}

void set_replaced(MutableBytes file, const Header& header, bool is_replaced) {
    store_word(file.subspan(Layout(header).status), kIsReplaced, is_replaced ? 1 : 0);
}

}  // namespace dlog::tablefile
