#include "sqlnode/column_files.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "iceberg/columnar/file_name.h"
#include "node/engine_directories.h"

namespace dlog::sqlnode {

namespace {

struct Counted {
    protocol::ListRangesResponse::RangesPartitionResponse* answer = nullptr;
    /// The offsets of each file. Files of different engines may overlap.
    std::vector<columnar::OffsetSpan> stretches = {};
};

/// Counts the offsets of `log` that are in at least one of the given offset ranges.
std::int64_t count_covered(std::vector<columnar::OffsetSpan> stretches, columnar::OffsetSpan log) {
    std::ranges::sort(stretches, {}, &columnar::OffsetSpan::first);
    std::int64_t count = 0;
    for (const columnar::OffsetSpan stretch : stretches) {
        count += stretch.within(log).size();
        log.first = std::max(log.first, stretch.end);
    }
    return count;
}

}  // namespace

port::Task<void> count_column_files(node::Core* core, protocol::ListRangesResponse* response) {
    std::map<std::pair<std::string, std::int32_t>, Counted> partitions;
    for (auto& topic : response->topics) {
        for (auto& answer : topic.partitions) {
            if (answer.error_code != protocol::ErrorCode::kNone) continue;
            partitions[{node::id_text(answer.topic_id), answer.partition_index}].answer = &answer;
        }
    }
    if (partitions.empty()) co_return;
    port::Disk& disk = core->ports.disk;
    const auto dirs = co_await node::list_column_dirs(&disk, core->config.data_dir);
    for (const node::ColumnDirectory& dir : dirs) {
        for (const std::string& text : dir.names) {
            const auto name = columnar::parse_file_name(text);
            if (!name || name->series != 0) continue;
            const auto found = partitions.find({name->topic_id, name->partition});
            if (found == partitions.end()) continue;
            const auto file = co_await disk.stat_path(dir.path + "/" + text);
            if (!file) continue;
            ++found->second.answer->column_files;
            found->second.answer->column_bytes += static_cast<std::int64_t>(file->size_bytes);
            found->second.stretches.push_back(name->offsets);
        }
    }
    for (auto& [key, counted] : partitions) {
        counted.answer->column_offsets = count_covered(
            std::move(counted.stretches), {counted.answer->first, counted.answer->end});
    }
}

}  // namespace dlog::sqlnode
