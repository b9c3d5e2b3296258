#include "coordination/delivery/progress.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/bytes.h"
#include "coordination/delivery/messages/stored_progress.h"
#include "protocol/record_variant.h"
#include "protocol/writer.h"

namespace dlog::delivery {

std::int64_t Progress::lag(std::int64_t end_offset) const {
    std::int64_t sum = std::max<std::int64_t>(end_offset - next_offset, 0);
    for (const RecordRange& range : unfinished) sum += range.count();
    return sum;
}

std::string encode_progress(const Progress& progress) {
    StoredProgress stored{.next_offset = progress.next_offset,
                          .leader_epoch = progress.leader_epoch.value};
    for (const RecordRange& range : progress.unfinished) {
        DLOG_ASSERT(range.count() > 0 && range.count() <= kUnfinishedMax, range.first, range.last);
        stored.ranges.push_back({.first_offset = range.first,
                                 .count = static_cast<std::int32_t>(range.count()),
                                 .delivery_count = range.delivery_count,
                                 .state = std::to_underlying(range.state)});
    }
    protocol::Writer writer;
    const auto written =
        protocol::write_record(writer, std::variant<StoredProgress>(std::move(stored)));
    DLOG_ASSERT(written.has_value());
    return std::string(as_text(writer.take().view()));
}

std::optional<Progress> decode_progress(std::int64_t start_offset, std::string_view bytes) {
    if (start_offset < 0) return std::nullopt;
    if (bytes.empty()) return Progress{.next_offset = start_offset};
    const auto record = protocol::read_record<std::variant<StoredProgress>>(as_bytes(bytes));
    if (!record) return std::nullopt;
    const auto& stored = std::get<StoredProgress>(*record);
    Progress progress{.next_offset = stored.next_offset,
                      .leader_epoch = LeaderEpoch(stored.leader_epoch)};
    std::int64_t end = 0;
    std::int64_t total = 0;
    for (const auto& range : stored.ranges) {
        total += range.count;
        const bool is_valid =
            range.first_offset >= end && range.first_offset < stored.next_offset &&
            range.count > 0 && range.count <= stored.next_offset - range.first_offset &&
            total <= kUnfinishedMax && range.delivery_count > 0 && range.state >= 0 &&
            range.state <= std::to_underlying(RecordState::kExhausted);
        if (!is_valid) return std::nullopt;
        end = range.first_offset + range.count;
        progress.unfinished.push_back({.first = range.first_offset,
                                       .last = end - 1,
                                       .delivery_count = range.delivery_count,
                                       .state = static_cast<RecordState>(range.state)});
    }
    if (progress.start_offset() != start_offset) return std::nullopt;
    return progress;
}

}  // namespace dlog::delivery
