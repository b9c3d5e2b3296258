#include "integrity/leaves/batch_leaves.h"

#include <algorithm>
#include <span>

#include "integrity/leaves/record_fields.h"
#include "merkle/tiles.h"

namespace dlog::leaves {

namespace {

std::unexpected<std::string> corrupt(record::Error error) {
    return std::unexpected(std::string(record::error_text(error)));
}

struct Walked {
    Offset next;     ///< The offset after the last visited record.
    Offset gap_end;  ///< See `BatchLeaves::gap_end`.
};

/// Calls `take(record, is_control)` for each record of complete batches, from offset `first` up to
/// the first missing offset.
template <class Take>
std::expected<Walked, std::string> walk(ByteView batches, Offset first,
                                        record::ReaderScratch& scratch, Take take) {
    record::BatchSplitter splitter(batches);
    Walked walked{.next = first, .gap_end = kNoOffset};
    while (walked.gap_end == kNoOffset) {
        const auto batch = splitter.next();
        if (!batch || !*batch) break;  // The last batch may be truncated.
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        if (!reader) return corrupt(reader.error());
        const Offset end = reader->header().next_offset();
        record::Record record;
        while (walked.next < end) {
            const auto has_record = reader->next(record);
            if (!has_record) return corrupt(has_record.error());
            const Offset reached = *has_record ? record.offset : end;
            if (reached < walked.next) continue;
            if (reached > walked.next) {
                walked.gap_end = reached;
                break;
            }
            take(record, reader->header().is_control());
            ++walked.next;
        }
    }
    return walked;
}

ByteView entry_of(const record::Record& record) {
    const ByteView value = record.value.value_or(ByteView());
    return value.first(std::min(value.size(), merkle::kEntryBytesMax));
}

}  // namespace

std::expected<BatchLeaves, std::string> hash_batches(ByteView batches, Offset first,
                                                     merkle::LeafHasher& hasher,
                                                     record::ReaderScratch& scratch) {
    (void)hasher.finish();  // Discard any state left by an earlier error.
    const auto walked =
        walk(batches, first, scratch, [&](const record::Record& record, bool is_control) {
            const auto headers = header_fields(record.headers);
            hasher.add(fields_of(record, is_control, headers));
        });
    if (!walked) return std::unexpected(walked.error());
    const std::span<const merkle::Hash> leaves = hasher.finish();
    return BatchLeaves{.leaves = {leaves.begin(), leaves.end()}, .gap_end = walked->gap_end};
}

std::expected<std::vector<RecordLeaf>, std::string> hash_batch(ByteView batch,
                                                               merkle::LeafHasher& hasher,
                                                               record::ReaderScratch& scratch) {
    (void)hasher.finish();  // Discard any state left by an earlier error.
    auto reader = record::BatchReader::open(batch, scratch);
    if (!reader) return corrupt(reader.error());
    std::vector<RecordLeaf> found;
    record::Record record;
    while (true) {
        const auto has_record = reader->next(record);
        if (!has_record) return corrupt(has_record.error());
        if (!*has_record) break;
        const auto headers = header_fields(record.headers);
        hasher.add(fields_of(record, reader->header().is_control(), headers));
        found.push_back({.offset = record.offset});
    }
    const std::span<const merkle::Hash> hashes = hasher.finish();
    for (std::size_t i = 0; i < found.size(); ++i) found[i].leaf = hashes[i];
    return found;
}

std::expected<BatchLeaves, std::string> hash_entries(ByteView batches, Offset first,
                                                     record::ReaderScratch& scratch) {
    BatchLeaves found;
    const auto walked =
        walk(batches, first, scratch, [&](const record::Record& record, bool /*is_control*/) {
            found.leaves.push_back(merkle::sha256_leaf(entry_of(record)));
        });
    if (!walked) return std::unexpected(walked.error());
    found.gap_end = walked->gap_end;
    return found;
}

std::expected<BatchLeaves, std::string> hash_records(merkle::Hashing hashing, ByteView batches,
                                                     Offset first, merkle::LeafHasher& hasher,
                                                     record::ReaderScratch& scratch) {
    if (hashing == merkle::Hashing::kSha256) return hash_entries(batches, first, scratch);
    return hash_batches(batches, first, hasher, scratch);
}

std::expected<Offset, std::string> append_entries(ByteView batches, OffsetRange range,
                                                  record::ReaderScratch& scratch,
                                                  std::vector<std::uint8_t>& bundle) {
    const auto walked =
        walk(batches, range.first, scratch, [&](const record::Record& record, bool /*is_control*/) {
            if (record.offset < range.end) merkle::append_entry(bundle, entry_of(record));
        });
    if (!walked) return std::unexpected(walked.error());
    return std::min(walked->next, range.end);
}

}  // namespace dlog::leaves
