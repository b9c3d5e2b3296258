/// The compaction rank of a decoded record, which decides among records with the same key.
#pragma once

#include "base/rank.h"
#include "record/reader.h"

namespace dlog::record {

[[nodiscard]] inline Rank rank_of(const CompactionStrategy& strategy, const Record& record) {
    if (!strategy.is_ranked() || !record.value) return kLowestRank;
    RankInput input{.offset = record.offset.value,
                    .timestamp_ms = record.timestamp.ms,
                    .value = as_text(*record.value)};
    if (strategy.kind == CompactionStrategy::Kind::kHeader) {
        for (RecordHeaders headers = record.headers; headers.count() > 0;) {
            const RecordHeader header = headers.next();
            if (as_text(header.key) != strategy.source) continue;
            input.header = as_text(header.value.value_or(ByteView()));
        }
    }
    return dlog::rank_of(strategy, input);
}

}  // namespace dlog::record
