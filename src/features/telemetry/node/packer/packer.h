/// The background job that packs `dlog_metrics` (docs/decisions/0071-packed-samples.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/error.h"
#include "node/core.h"
#include "node/metadata_snapshot.h"
#include "node/metric_sums.h"
#include "port/task.h"
#include "telemetry/promql/packs/pack.h"

namespace dlog::packer {

class PackBuilder;

/// Runs on the core `home`, and works only while this node leads the pack topic. Constructed before
/// the node starts, and destroyed after it stops.
class Packer {
  public:
    explicit Packer(node::Core& home);

    /// Call once the node is serving.
    void start();

  private:
    class Part;
    using Done = port::Task<client::Result<void>>;

    /// The two topics in one metadata snapshot, which keeps them alive. Either may be null.
    struct Topics {
        node::MetadataPtr view;
        const node::TopicView* source = nullptr;
        const node::TopicView* packs = nullptr;
    };
    /// The packer's state since this node became responsible for the two topics.
    struct Term {
        TopicId source;
        TopicId packs;
        std::optional<Duration> age;
        /// By partition: the last stable offsets at the previous round, and the offsets of the
        /// latest TRUNCATE that has a pack.
        std::vector<Offset> seen_ends = {};
        std::vector<Offset> truncated_ends = {};
        /// The offsets of the latest TRUNCATE whose packs are deleted.
        std::vector<Offset> erased_ends = {};
        Instant next_round = {};
    };

    void look();
    [[nodiscard]] Topics topics() const;
    [[nodiscard]] bool has_work() const;
    [[nodiscard]] bool leads(const Topics& topics) const;
    [[nodiscard]] port::Task<void> run(port::Gate::Hold hold);
    [[nodiscard]] port::Task<void> visit();
    /// Marks the source as packed, alters or deletes the pack topic, and applies each TRUNCATE to
    /// it.
    [[nodiscard]] Done maintain(client::Cluster* cluster, Topics topics);
    [[nodiscard]] Done pack_all(client::Cluster* cluster, Topics topics, Duration age);
    /// Packs and deletes the partition's records from `first` on, up to at most `end`. Returns the
    /// new log start offset.
    [[nodiscard]] port::Task<client::Result<Offset>> pack(client::Cluster* cluster, Topics topics,
                                                          std::int32_t partition, Offset first,
                                                          Offset end);
    /// Returns the offset up to which the builder has the records.
    [[nodiscard]] port::Task<client::Result<Offset>> fill(client::Cluster* cluster,
                                                          std::string address,
                                                          std::int32_t partition, Offset first,
                                                          Offset end, PackBuilder* builder);
    /// Whether the decision to pack, which was made for `before`, still holds.
    [[nodiscard]] bool may_delete(const Topics& before) const;
    void set_obstacle(std::string obstacle);
    void measure(node::MetricSums& sums) const;

    node::Core& home_;
    bool is_serving_ = false;
    bool is_running_ = false;
    std::optional<Term> term_;
    /// `maintain` has succeeded for this metadata version.
    std::optional<std::uint64_t> maintained_;
    /// Why packing is on but makes no progress.
    std::string obstacle_;
    /// Lowered if a pack is too large.
    std::size_t records_max_;
    std::uint64_t packed_records_ = 0;
    std::uint64_t packed_bytes_ = 0;
};

}  // namespace dlog::packer
