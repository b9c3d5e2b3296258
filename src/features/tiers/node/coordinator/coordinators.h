/// The coordinators of `__tiers` on one core, and the routing of requests to any coordinator.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/system_topics.h"
#include "coordination/runtime/core_shards.h"
#include "port/stop_signal.h"
#include "record/reader.h"
#include "tiers/list_machine.h"

namespace dlog::tiercoordinator {

/// An encoded list, or the reason for a rejection.
using ListResponse = std::expected<Buffer, tiers::ListFault>;

/// Adapts the list machine to CoordinatorShard. It holds the lists of one partition of `__tiers`.
class ListCoordinator {
  public:
    struct Call {
        coordination::Ticket ticket = 0;
        const tiers::ListRequest* request = nullptr;
    };
    using Input = std::variant<Call>;
    struct Reply {
        coordination::Ticket ticket = 0;
        ListResponse response;
    };
    struct Effects {
        std::vector<coordination::LogRecord> records = {};
        std::vector<Reply> replies = {};
        Instant wake_at = kNever;
    };
    struct Counts {};
    struct Stored {
        Buffer list;  ///< Encoded, which takes about half the memory. Empty if it is unreadable.
        std::optional<Timestamp> next_collection;
        bool is_deleted = false;  ///< Also set for an unreadable list, which is never collected.
    };
    static constexpr std::string_view kTopicName = kTiersTopicName;
    /// Without one of its records, a list could lack entries whose objects would then be deleted.
    static constexpr bool kSkipsUnreadable = false;

    ListCoordinator(node::Core& core, const partition::PartitionPtr& /*log*/,
                    const coordinators::LedPartition& /*led*/)
        : core_(core) {}

    [[nodiscard]] std::expected<void, std::string> replay(const record::BatchHeader& batch,
                                                          const record::Record& one);
    [[nodiscard]] Effects step(const Input& input);
    [[nodiscard]] Effects begin() { return {}; }
    [[nodiscard]] Effects tick() { return {}; }
    /// Does nothing, because `Coordinators::due` also finds deletions that it did not witness.
    [[nodiscard]] Effects topics_changed(const std::vector<coordination::DeletedTopic>& /*gone*/) {
        return {};
    }
    [[nodiscard]] Counts counts() const { return {}; }
    [[nodiscard]] const std::map<tiers::PartitionKey, Stored>& lists() const { return lists_; }

  private:
    void store(const tiers::SegmentList& list, Buffer encoded);

    node::Core& core_;
    std::map<tiers::PartitionKey, Stored> lists_;
};

class Coordinators : public coordinators::CoreShards<ListCoordinator> {
  public:
    struct Due {
        tiers::PartitionKey key;
        bool lacks_topic = false;  ///< The metadata, which may be stale, does not have the topic.
    };
    using CoreShards::CoreShards;

    /// Returns the lists that have objects to delete, sorted by key. This is only a hint, because
    /// it includes uncommitted changes.
    [[nodiscard]] std::vector<Due> due(const node::Core& core) const;
};

/// Sends the request to the list's coordinator, and creates `__tiers` first if necessary. Retries
/// until a coordinator responds, `stopping` is raised, or a few seconds have passed.
[[nodiscard]] port::Task<ListResponse> call_coordinator(node::Core* home,
                                                        tiers::ListRequest request,
                                                        port::StopSignal* stopping);
/// The handler of kTierListCall. Returns nullopt unless this node is the list's coordinator.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_list_call(node::Core& core, Buffer body);

}  // namespace dlog::tiercoordinator
