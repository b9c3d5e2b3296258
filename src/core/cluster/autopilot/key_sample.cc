#include "autopilot/key_sample.h"

#include <algorithm>
#include <map>
#include <string>

#include "node/core.h"
#include "record/batch.h"
#include "record/reader.h"

namespace dlog::autopilot {

namespace {

constexpr std::int64_t kSampledRecordsMin = 20;
constexpr std::int64_t kSampledRecordsMax = 2000;
constexpr std::size_t kSampledBytesMax = 4 << 20;

std::optional<planner::HotKey> find_hot_key(ByteView batches) {
    record::ReaderScratch scratch{.decompressed_bytes_max = kSampledBytesMax};
    std::map<std::string, planner::HotKey, std::less<>> keys;
    std::size_t bytes = 0;
    std::int64_t count = 0;
    record::BatchSplitter splitter(batches);
    while (count < kSampledRecordsMax && bytes < kSampledBytesMax) {
        const auto batch = splitter.next();
        if (!batch || !*batch) break;
        if ((*batch)->header.is_control()) continue;
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        if (!reader) break;
        for (record::Record one; count < kSampledRecordsMax && reader->next(one).value_or(false);) {
            const std::size_t size =
                1 + one.key.value_or(ByteView()).size() + one.value.value_or(ByteView()).size();
            bytes += size;
            ++count;
            if (!one.key) continue;
            planner::HotKey& key = keys[std::string(as_text(*one.key))];
            key = {key.share + static_cast<double>(size), one.offset};
        }
    }
    if (count < kSampledRecordsMin && bytes < kSampledBytesMax / 2) return std::nullopt;
    if (keys.empty()) return planner::HotKey();
    const planner::HotKey hottest = std::ranges::max_element(keys, {}, [](const auto& key) {
                                        return key.second.share;
                                    })->second;
    return planner::HotKey{hottest.share / static_cast<double>(bytes), hottest.offset};
}

}  // namespace

port::Task<std::optional<planner::HotKey>> sample_keys(node::Core* owner,
                                                       partition::PartitionPtr log) {
    const Offset from =
        std::max(log->local_log_start_offset(), log->high_watermark() - kSampledRecordsMax);
    const auto batches = co_await log->read_records({.from = from, .max_bytes = kSampledBytesMax});
    std::optional<planner::HotKey> key;
    if (batches) co_await owner->ports.spawn.offload([&] { key = find_hot_key(batches->view()); });
    co_return key;
}

}  // namespace dlog::autopilot
