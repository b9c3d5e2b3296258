/// The transactional ids that this process uses for SQL.
#pragma once

#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "coordination/transaction/owner.h"

namespace dlog::node {
struct NodeShared;
}

namespace dlog::supervisor {

/// Each id is held by one writer at a time. It names this process, so coordinators abort its
/// transaction if the node fails or restarts (coordination/transaction/coordinator.h). Thread-safe.
class TransactionNames {
  public:
    /// The prefix of the ids of all nodes.
    static constexpr std::string_view kPrefix = coordination::transaction::kSqlIdPrefix;
    using Preference = std::function<bool(std::string_view name)>;

    /// `node` must outlive this object, and must have started before the first `take`.
    explicit TransactionNames(const node::NodeShared& node) : node_(node) {}

    /// Returns the first free id that `is_preferred` accepts, or else the first free id. The order
    /// is fixed so that ids are reused: coordinators retain each for a week.
    [[nodiscard]] std::string take(const Preference& is_preferred = {});
    void give_back(std::string_view name);

  private:
    const node::NodeShared& node_;
    std::mutex mutex_;
    std::set<std::string, std::less<>> held_;
};

}  // namespace dlog::supervisor
