/// The coordinator of all groups stored in one partition of __consumer_offsets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "coordination/group/input.h"
#include "coordination/group/offsets.h"
#include "coordination/group/settings.h"
#include "coordination/memory_accounts.h"

namespace dlog::coordination {

/// Counters for metrics.
struct GroupCounts {
    std::uint64_t groups = 0;
    std::uint64_t members = 0;
    std::uint64_t offsets = 0;
    std::uint64_t rebalances = 0;  ///< Completed since the coordinator started.
};

/// A summary of a group. It points into the coordinator's state and is valid until the next step.
struct GroupOverview {
    std::string_view id;
    std::string_view state;  ///< as reported by ListGroups
    std::size_t members = 0;
    const Offsets::Topics* offsets = nullptr;  ///< null if the group has committed none
};

/// A state machine without I/O that applies each decision immediately. If a step's records cannot
/// be written, the driver discards this object and its pending requests and replays the log.
class Coordinator {
  public:
    /// `seed` seeds the generator of member ids.
    Coordinator(GroupSettings settings, std::uint64_t seed);
    Coordinator(const Coordinator&) = delete;
    Coordinator& operator=(const Coordinator&) = delete;
    ~Coordinator();

    /// Replays one record, in log order. If it is unreadable, returns an error message and changes
    /// nothing, so replay can continue. `producer` is set if the record is transactional.
    [[nodiscard]] std::expected<void, std::string> replay(
        ByteView key, bool is_tombstone, ByteView value,
        std::optional<ProducerId> producer = std::nullopt);
    /// Replays a producer's transaction marker.
    void replay_end(ProducerId producer, bool is_commit);
    /// Finishes replay and restarts all session timeouts. Call it once, before the first step.
    [[nodiscard]] Effects begin(const Now& now);

    [[nodiscard]] Effects step(const Now& now, const Input& input);

    void set_settings(const GroupSettings& settings);
    [[nodiscard]] GroupCounts counts() const;
    /// Returns all groups, in unspecified order.
    [[nodiscard]] std::vector<GroupOverview> outlines() const;
    void measure_memory(const MemoryAccounts& accounts) const;

  private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace dlog::coordination
