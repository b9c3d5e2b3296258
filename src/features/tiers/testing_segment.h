/// For tests: builds a remote segment and its objects from batches.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "record/builder.h"
#include "record/end_marker.h"
#include "tiers/segment_builder.h"

namespace dlog::tiers::testing {

/// A record's timestamp is 1000 plus its offset.
struct TestSegment {
    explicit TestSegment(Offset start, std::size_t chunk_bytes = 250)
        : builder(
              {.owner = {.cluster_id = "cluster", .topic_id = {1, 2}, .partition = PartitionId(3)},
               .start = start,
               .claim = ClaimId(4),
               .created = {5},
               .random = 6},
              chunk_bytes),
          end(start) {}

    /// The batch is transactional if it has a producer.
    [[nodiscard]] Buffer next_batch(int records, ProducerId producer = kNoProducer) const {
        record::BatchBuilder batch({.base_offset = end,
                                    .leader_epoch = epoch,
                                    .producer_id = producer,
                                    .is_transactional = producer != kNoProducer});
        for (int i = 0; i < records; ++i) {
            batch.append({1000 + end.value + i}, std::nullopt, as_bytes("a value"));
        }
        return batch.build().value();
    }
    void add(const Buffer& batch) {
        builder.add(batch.view()).value();
        log += as_text(batch.view());
        end = builder.end();
    }
    void add_records(int records, ProducerId producer = kNoProducer) {
        add(next_batch(records, producer));
    }
    void add_marker(ProducerId producer, bool is_commit) {
        Buffer marker = record::build_end_marker(
            {.producer_id = producer, .producer_epoch = {}, .is_commit = is_commit},
            {1000 + end.value});
        record::set_base_offset(marker.mutable_view(), end);
        record::set_leader_epoch(marker.mutable_view(), epoch);
        add(marker);
    }
    void finish(std::vector<storage::AbortedTransaction> aborted = {}) {
        BuiltSegment built = std::move(builder).finish(end, std::move(aborted), {7}).value();
        entry = std::move(built.segment);
        for (const Buffer& part : built.meta) meta += as_text(part.view());
    }

    SegmentBuilder builder;
    Offset end;
    LeaderEpoch epoch{1};
    RemoteSegment entry;
    std::string log;
    std::string meta;
};

}  // namespace dlog::tiers::testing
