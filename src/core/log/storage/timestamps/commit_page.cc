#include "storage/timestamps/commit_page.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "codec/varint.h"
#include "storage/file_crc.h"

namespace dlog::storage {
namespace {

constexpr std::uint32_t kCommitBlockMagic = 0x49'43'4c'44;  // "DLCI"
constexpr std::size_t kCommitBlockHeaderSize = 12;
/// Each entry and each transaction takes at least this many bytes.
constexpr std::size_t kCommitItemBytesMin = 3;

void put_distance(std::string& out, std::int64_t distance) {
    DLOG_ASSERT(distance >= 0, distance);
    put_number(out, static_cast<std::uint64_t>(distance));
}

Result<std::int64_t> take_item_count(ByteView& in) {
    return take_number(in, static_cast<std::int64_t>(in.size() / kCommitItemBytesMin));
}

Result<CommitEntry> take_commit_entry(ByteView& in, const CommitEntry& previous) {
    DLOG_TRY_ASSIGN(const auto offsets, take_number(in, INT64_MAX - previous.end.value));
    DLOG_TRY_ASSIGN(const auto step, take_number(in, kHybridTimeMax.since(previous.latest) - 1));
    std::uint64_t width = 0;
    const auto* after = codec::read_unsigned_varlong(in.data(), in.data() + in.size(), width);
    if (after == nullptr) return unexpected(Error::kBadLength);
    in = in.subspan(static_cast<std::size_t>(after - in.data()));
    const HybridTime latest = previous.latest + step;
    const auto gap = static_cast<std::int64_t>(width >> 1U);
    if (offsets == 0 || gap > latest.since(previous.earliest)) {
        return unexpected(Error::kBadContent);
    }
    return CommitEntry{.end = previous.end + offsets,
                       .earliest = latest - gap,
                       .latest = latest,
                       .is_copy = (width & 1U) != 0};
}

/// The marker must be in [from, end).
Result<CommitTransaction> take_commit_transaction(ByteView& in, Offset from, Offset end) {
    DLOG_TRY_ASSIGN(const auto producer, take_number(in));
    DLOG_TRY_ASSIGN(const auto step, take_number(in, end.since(from) - 1));
    const Offset marker = from + step;
    DLOG_TRY_ASSIGN(const auto length, take_number(in, marker.value));
    DLOG_TRY_ASSIGN(const auto time, take_number(in, kHybridTimeMax.value - 1));
    return CommitTransaction{.producer_id = ProducerId(producer),
                             .first_offset = marker - length,
                             .marker_offset = marker,
                             .commit_time = HybridTime(time)};
}

}  // namespace

void CommitPage::add(CommitEntry entry) {
    DLOG_ASSERT(entry.end > end() && entry.earliest <= entry.latest, entry.end, end());
    for (auto at = entries.rbegin(); at != entries.rend() && at->latest > entry.latest; ++at) {
        at->latest = entry.latest;
        at->earliest = std::min(at->earliest, entry.latest);
    }
    if (entries.empty()) return entries.push_back(entry);
    CommitEntry& last = entries.back();
    entry.earliest = std::max(entry.earliest, last.earliest);
    if (last.latest == entry.latest && last.earliest == entry.earliest &&
        last.is_copy == entry.is_copy) {
        last.end = entry.end;
    } else {
        entries.push_back(entry);
    }
}

std::vector<CommitEntry>::const_iterator CommitPage::find(Offset offset) const {
    // Replication almost always needs the last entry.
    const std::size_t count = entries.size();
    if (count >= 2 && entries[count - 2].end <= offset && offset < end()) return entries.end() - 1;
    return std::ranges::upper_bound(entries, offset, {}, &CommitEntry::end);
}

CommitPage CommitPage::slice(Offset from, Offset to, std::size_t entries_max) const {
    DLOG_ASSERT(from >= start, from, start);
    CommitPage part{.start = from};
    for (auto at = find(from); at != entries.end() && part.end() < to; ++at) {
        if (part.entries.size() == entries_max) break;
        part.entries.push_back(*at);
        part.entries.back().end = std::min(at->end, to);
    }
    return part;
}

void CommitPage::truncate_end(Offset offset) {
    while (!transactions.empty() && transactions.back().marker_offset >= offset) {
        first_open = std::min(first_open, transactions.back().first_offset);
        transactions.pop_back();
    }
    if (offset >= end()) return;
    if (offset <= start) {
        entries.clear();
        start = offset;
        return;
    }
    entries.erase(find(offset - 1) + 1, entries.end());
    entries.back().end = offset;
}

void CommitPage::truncate_start(Offset offset) {
    if (offset <= start) return;
    DLOG_ASSERT(offset <= end(), offset, end());
    entries.erase(entries.begin(), find(offset));
    transactions.erase(
        transactions.begin(),
        std::ranges::lower_bound(transactions, offset, {}, &CommitTransaction::marker_offset));
    start = offset;
}

void put_number(std::string& out, std::uint64_t value) {
    std::uint8_t bytes[codec::kVarlongBytesMax];
    const std::uint8_t* const end = codec::write_unsigned_varlong(bytes, value);
    out += as_text(ByteView(bytes, end));
}

Result<std::int64_t> take_number(ByteView& in, std::int64_t max) {
    std::uint64_t value = 0;
    const auto* after = codec::read_unsigned_varlong(in.data(), in.data() + in.size(), value);
    if (after == nullptr) return unexpected(Error::kBadLength);
    if (max < 0 || value > static_cast<std::uint64_t>(max)) return unexpected(Error::kBadContent);
    in = in.subspan(static_cast<std::size_t>(after - in.data()));
    return static_cast<std::int64_t>(value);
}

void put_page(std::string& out, const CommitPage& page) {
    put_distance(out, page.start.value);
    put_number(out, page.entries.size());
    CommitEntry previous{.end = page.start, .earliest = {}, .latest = {}};
    for (const CommitEntry& entry : page.entries) {
        put_distance(out, entry.end.since(previous.end));
        put_distance(out, entry.latest.since(previous.latest));
        const auto gap = static_cast<std::uint64_t>(entry.latest.since(entry.earliest));
        put_number(out, gap << 1U | (entry.is_copy ? 1U : 0U));
        previous = entry;
    }
    put_number(out, page.transactions.size());
    Offset from = page.start;
    for (const CommitTransaction& transaction : page.transactions) {
        put_distance(out, transaction.producer_id.value);
        put_distance(out, transaction.marker_offset.since(from));
        put_distance(out, transaction.marker_offset.since(transaction.first_offset));
        put_distance(out, transaction.commit_time.value);
        from = transaction.marker_offset + 1;
    }
    put_distance(out, page.first_open.value);
}

Result<CommitPage> take_page(ByteView& in) {
    DLOG_TRY_ASSIGN(const auto start, take_number(in));
    CommitPage page{.start = Offset(start)};
    DLOG_TRY_ASSIGN(const auto entry_count, take_item_count(in));
    page.entries.reserve(static_cast<std::size_t>(entry_count));
    CommitEntry previous{.end = page.start, .earliest = {}, .latest = {}};
    for (std::int64_t i = 0; i < entry_count; ++i) {
        DLOG_TRY_ASSIGN(previous, take_commit_entry(in, previous));
        page.entries.push_back(previous);
    }
    DLOG_TRY_ASSIGN(const auto transaction_count, take_item_count(in));
    Offset from = page.start;
    for (std::int64_t i = 0; i < transaction_count; ++i) {
        DLOG_TRY_ASSIGN(const auto transaction, take_commit_transaction(in, from, page.end()));
        page.transactions.push_back(transaction);
        from = transaction.marker_offset + 1;
    }
    DLOG_TRY_ASSIGN(page.first_open.value, take_number(in));
    return page;
}

Buffer encode_commit_block(const CommitPage& page) {
    std::string text(kCommitBlockHeaderSize, '\0');
    put_page(text, page);
    Buffer block = Buffer::copy_of(as_bytes(text));
    store_little_endian(block.mutable_data(), kCommitBlockMagic);
    store_little_endian(block.mutable_data() + 4, static_cast<std::uint32_t>(block.size()));
    store_little_endian(block.mutable_data() + kCrcAt, file_crc(block.view()));
    return block;
}

Result<CommitPage> decode_commit_file(ByteView file) {
    CommitPage whole;
    for (bool is_first = true; is_first || !file.empty(); is_first = false) {
        if (file.size() < kCommitBlockHeaderSize) return unexpected(Error::kBadLength);
        if (load_little_endian<std::uint32_t>(file.data()) != kCommitBlockMagic) {
            return unexpected(Error::kBadMagic);
        }
        const auto size = load_little_endian<std::uint32_t>(file.data() + 4);
        if (size < kCommitBlockHeaderSize || size > file.size()) {
            return unexpected(Error::kBadLength);
        }
        if (load_little_endian<std::uint32_t>(file.data() + kCrcAt) != file_crc(file.first(size))) {
            return unexpected(Error::kBadChecksum);
        }
        ByteView body = file.first(size).subspan(kCommitBlockHeaderSize);
        file = file.subspan(size);
        DLOG_TRY_ASSIGN(const CommitPage page, take_page(body));
        if (is_first) whole.start = page.start;
        if (!body.empty() || page.start != whole.end()) return unexpected(Error::kBadContent);
        for (const CommitEntry& entry : page.entries) whole.add(entry);
        whole.transactions.insert(whole.transactions.end(), page.transactions.begin(),
                                  page.transactions.end());
        whole.first_open = page.first_open;
    }
    return whole;
}

std::string commit_file_name(Offset start) {
    constexpr std::size_t kNameDigits = 20;
    return zero_padded(start.value, kNameDigits) + std::string(kCommitFileSuffix);
}

}  // namespace dlog::storage
