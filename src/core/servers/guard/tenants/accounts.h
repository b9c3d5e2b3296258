/// The usage of each tenant at run time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "guard/tenants/messages/usage_calls.h"
#include "node/core.h"
#include "node/part.h"

namespace dlog::tenants {

using Usage = UsageReport::Usage;

/// Counts as one connection of the tenant that it names. Any core may destroy it.
using ConnectionSlot = std::shared_ptr<const std::string>;

/// The work of the node for which Kafka has no quota.
enum class Work : std::uint8_t { kGroupWrites, kSessionStarts, kFunctions, kAccessChanges };

/// Each record of a coordinator repeats the group id or transactional id.
inline constexpr std::size_t kCoordinatedIdBytesMax = 512;

/// Only the instance of core 0 is used. Its own methods are thread-safe.
///
/// 1. Each second, a node measures the partitions that it leads. A partition counts with all its
///    replicas, so a dead node changes nothing.
/// 2. It requests the same figures from the other nodes.
/// 3. Until the next measurement, it adds the batches that it admits. A tenant can therefore exceed
///    `disk.bytes` by what the other nodes admit in one second.
class Accounts final : public node::Part {
  public:
    explicit Accounts(node::Core& core) : core_(core) {}
    [[nodiscard]] static Accounts& of(const node::Core& core) {
        return core.other(node::kControllerCore).part<Accounts>();
    }

    /// Returns null if the tenant has `connections.max` connections to this node.
    [[nodiscard]] ConnectionSlot admit_connection(const metadata::State& state,
                                                  std::string_view tenant);
    /// Charges an append to a tenant's topic. Returns false if `disk.bytes` is already reached.
    [[nodiscard]] bool admit_write(const metadata::State& state, const node::TopicView& topic,
                                   std::size_t size_bytes);
    /// Charges a producer that is new to a partition. Returns false at `producers.max`.
    [[nodiscard]] bool admit_producer(const metadata::State& state, std::string_view tenant);
    /// Charges a request that can enlarge a group or a transactional id. Returns false if the id is
    /// a tenant's, and is too long or `groups.bytes` is reached.
    [[nodiscard]] static bool admit_coordination(const node::Core& core, std::string_view id,
                                                 std::size_t request_bytes);
    /// Charges work that takes `cost` at its allowed rate. Returns the delay after which the tenant
    /// is at most a second ahead of that rate. It is zero for an empty `tenant`.
    static Duration charge(const node::Core& core, std::string_view tenant, Work work,
                           Duration cost);
    /// Waits until the delay is zero. It precedes work whose cost is known only afterward.
    [[nodiscard]] static port::Task<void> await_credit(node::Core* core, std::string_view tenant,
                                                       Work work);
    /// Charges the work, and waits for the delay.
    [[nodiscard]] static port::Task<void> throttle(node::Core* core, std::string_view tenant,
                                                   Work work, Duration cost,
                                                   port::StopSignal* stopping);
    void add_cpu_time(std::string_view tenant, Duration time);

    [[nodiscard]] Usage node_usage(std::string_view tenant);
    /// Adds the latest reports of the nodes that are up.
    [[nodiscard]] Usage cluster_usage(std::string_view tenant);

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    [[nodiscard]] std::vector<node::Call> calls() override;

  private:
    struct Account {
        Usage own;
        /// The part of `own.disk_bytes` that was admitted after the latest measurement began.
        std::int64_t unmeasured_bytes = 0;
        std::map<NodeId, Usage> others;
        ConnectionSlot slot;
        std::map<Work, Instant> paid_at;

        /// Adds to the figure, unless its sum over all nodes has reached the limit.
        [[nodiscard]] bool admit(std::int64_t Usage::* figure, std::int64_t amount,
                                 std::int64_t limit);
    };

    /// Requires the lock.
    [[nodiscard]] Account& account_of(std::string_view tenant);
    /// Requires the lock. The new leaders count the partitions of a node that is down.
    void drop_reports_of_dead_nodes();
    [[nodiscard]] port::Task<void> run();
    [[nodiscard]] port::Task<void> measure_node();
    [[nodiscard]] port::Task<void> request_report(NodeId node);

    node::Core& core_;
    bool has_started_ = false;
    bool is_running_ = false;
    std::set<NodeId> requested_;

    std::mutex mutex_;
    std::map<std::string, Account, std::less<>> accounts_;
};

}  // namespace dlog::tenants
