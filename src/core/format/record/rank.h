/// The compaction rank of a decoded record, which decides among records with the same key.
#pragma once

#include <vector>

#include "base/rank.h"
#include "record/reader.h"

namespace dlog::record {

[[nodiscard]] inline std::vector<RankHeader> rank_headers(RecordHeaders headers) {
    std::vector<RankHeader> all;
    while (headers.count() > 0) {
        const RecordHeader header = headers.next();
        all.push_back({as_text(header.key),
                       header.value ? std::optional(as_text(*header.value)) : std::nullopt});
    }
    return all;
}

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
    std::vector<RankHeader> headers;
    if (strategy.kind == CompactionStrategy::Kind::kRule) headers = rank_headers(record.headers);
    input.headers = headers;
    return dlog::rank_of(strategy, input);
}

}  // namespace dlog::record
