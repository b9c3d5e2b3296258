/// The share sessions and the share partitions of one core (KIP-932).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordination/delivery/share_session.h"
#include "kafka/request.h"
#include "kafka/share/share_leader.h"
#include "node/part.h"

namespace dlog::kafka {

/// One ShareFetch or ShareAcknowledge request, as its session sees it.
struct ShareSessionRequest {
    ShareSessionKey key;
    std::int32_t epoch = 0;
    std::vector<delivery::TopicPartition> added = {};
    std::vector<delivery::TopicPartition> forgotten = {};
    std::size_t size_max = 0;
};

struct ShareSessionPlan {
    /// The partitions to fetch, in order.
    std::vector<delivery::TopicPartition> partitions = {};
    /// The partitions that the session did not fetch before.
    std::set<delivery::TopicPartition> new_partitions = {};
    std::uint64_t serial = 0;
};

/// A client may use two connections for one session, so a session belongs to the core that
/// `core_of_session` returns. It ends with the connection that opened it, which bounds the number
/// of sessions.
class ShareService final : public node::Part {
  public:
    explicit ShareService(node::Core& core) : core_(core) {}

    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& /*deleted*/) override;
    void leadership_changed(TopicId topic) override;
    void measure(node::MetricSums& sums) const override;

    /// Opens, continues or closes a session, depending on the request's epoch.
    [[nodiscard]] std::expected<ShareSessionPlan, protocol::ErrorCode> use_session(
        const ShareSessionRequest& request);
    [[nodiscard]] bool is_open(const ShareSessionKey& key) const;
    /// Closes the session unless a later one has replaced it. Returns true if it was open.
    bool close_session(const ShareSessionKey& key);
    /// Releases the member's locks on this core, also in partitions that its session has forgotten.
    void release_locks(const ShareSessionKey& key);

    /// Returns null if the group has no leader in this partition that is still running.
    [[nodiscard]] std::shared_ptr<ShareLeader> find_leader(std::string_view group_id,
                                                           delivery::TopicPartition place) const;
    /// `log` must be led by this node. Returns null during shutdown.
    [[nodiscard]] std::shared_ptr<ShareLeader> start_leader(const std::string& group_id,
                                                            partition::PartitionPtr log,
                                                            const access::Caller& opener);

  private:
    using LeaderKey = std::pair<delivery::TopicPartition, std::string>;
    struct Session {
        std::uint64_t serial = 0;
        delivery::ShareSession state = {};
    };

    static port::Task<void> run_leader(ShareService* self, LeaderKey key,
                                       std::shared_ptr<ShareLeader> leader, access::Caller opener);
    /// Returns a copy, because a leader that stops leaves the map.
    [[nodiscard]] std::vector<std::shared_ptr<ShareLeader>> leaders_of(
        std::optional<TopicId> topic) const;

    node::Core& core_;
    /// By group id and member id.
    std::map<std::pair<std::string, std::string>, Session> sessions_;
    std::map<LeaderKey, std::shared_ptr<ShareLeader>> leaders_;
    ShareCounters counters_;
    port::Gate work_;
    bool is_stopping_ = false;
};

[[nodiscard]] node::Core& core_of_session(const node::Core& home, const ShareSessionKey& key);

/// Releases a member's locks on all cores.
[[nodiscard]] port::Task<void> release_share_locks(node::Core* home, ShareSessionKey key);
/// Closes the sessions of a connection that has ended, and releases their locks.
[[nodiscard]] port::Task<void> close_share_sessions(node::Core* home,
                                                    std::vector<ShareSessionKey> keys);

}  // namespace dlog::kafka
