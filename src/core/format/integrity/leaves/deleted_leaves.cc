#include "integrity/leaves/deleted_leaves.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "record/batch.h"

namespace dlog::leaves {

namespace {

constexpr std::size_t kHashBytes = sizeof(merkle::Hash);

}  // namespace

std::expected<DeletedLeaves, std::string> DeletedLeaves::parse(Buffer bytes) {
    if (bytes.size() > kBytesMax) return std::unexpected("the encoded hashes exceed 4 MiB");
    DeletedLeaves parsed;
    for (std::size_t at = 0; at < bytes.size();) {
        if (bytes.size() - at < kRunHeadBytes)
            return std::unexpected("a range of hashes is truncated");
        const Offset first(load_big_endian<std::int64_t>(bytes.data() + at));
        const std::int64_t count = load_big_endian<std::uint32_t>(bytes.data() + at + 8);
        at += kRunHeadBytes;
        if (std::cmp_greater(count, (bytes.size() - at) / kHashBytes)) {
            return std::unexpected("a range of hashes is truncated");
        }
        if (count == 0 || first < parsed.end() || first.value > INT64_MAX - count) {
            return std::unexpected("a range of hashes is empty or out of order");
        }
        parsed.runs_.push_back({.first = first, .end = first + count, .position = at});
        at += static_cast<std::size_t>(count) * kHashBytes;
    }
    parsed.bytes_ = std::move(bytes);
    return parsed;
}

void DeletedLeaves::append_run(std::vector<std::uint8_t>& bytes, Offset first, ByteView hashes) {
    DLOG_ASSERT(!hashes.empty() && hashes.size() % kHashBytes == 0, hashes.size());
    const std::size_t at = bytes.size();
    bytes.resize(at + kRunHeadBytes);
    store_big_endian(bytes.data() + at, first.value);
    store_big_endian(bytes.data() + at + 8, static_cast<std::uint32_t>(hashes.size() / kHashBytes));
    bytes.insert(bytes.end(), hashes.begin(), hashes.end());
}

const DeletedLeaves::Run* DeletedLeaves::find(Offset offset) const {
    const auto run = std::ranges::upper_bound(runs_, offset, {}, &Run::end);
    return run != runs_.end() && run->first <= offset ? &*run : nullptr;
}

Offset DeletedLeaves::copy_to(std::vector<merkle::Hash>& leaves, Offset first, Offset end) const {
    while (first < end) {
        const Run* const run = find(first);
        if (run == nullptr) break;
        const Offset next = std::min(end, run->end);
        const auto skipped = static_cast<std::size_t>(first.since(run->first));
        const auto count = static_cast<std::size_t>(next.since(first));
        const std::vector<merkle::Hash> found = merkle::hashes_in(
            bytes_.view().subspan(run->position + skipped * kHashBytes, count * kHashBytes));
        leaves.insert(leaves.end(), found.begin(), found.end());
        first = next;
    }
    return first;
}

std::expected<BatchLeaves, std::string> hash_with_deleted(ByteView batches, Offset first,
                                                          const DeletedLeaves& deleted,
                                                          merkle::LeafHasher& hasher,
                                                          record::ReaderScratch& scratch) {
    BatchLeaves found;
    Offset next = first;
    // Returns false if a leaf before `end` is missing.
    const auto fill_up_to = [&](Offset end) {
        if (next < end) next = deleted.copy_to(found.leaves, next, end);
        if (next < end) found.gap_end = end;
        return next >= end;
    };
    for (record::BatchSplitter splitter(batches);;) {
        const auto batch = splitter.next();
        if (!batch || !*batch) return found;  // The last batch may be truncated.
        const Offset end = (*batch)->header.next_offset();
        if (end <= next) continue;
        DLOG_TRY_ASSIGN(const auto records, hash_batch((*batch)->bytes, hasher, scratch));
        for (const RecordLeaf& record : records) {
            if (record.offset < next || record.offset >= end) continue;
            if (!fill_up_to(record.offset)) return found;
            found.leaves.push_back(record.leaf);
            ++next;
        }
        if (!fill_up_to(end)) return found;
    }
}

}  // namespace dlog::leaves
