#include "supervisor/commits/transaction_names.h"

#include <cstdint>
#include <utility>

#include "base/assert.h"
#include "node/core.h"

namespace dlog::supervisor {

namespace {

/// The number of free ids that `take` tries. That is enough to reach each of the 50 partitions
/// that __transaction_state has by default.
constexpr int kNameCandidatesMax = 1000;

}  // namespace

std::string TransactionNames::take(const Preference& is_preferred) {
    const node::NodeMeta& meta = node_.dir.meta;
    const coordination::transaction::Owner self{
        .node = meta.node_id, .incarnation = static_cast<std::uint64_t>(meta.epoch.value)};
    const std::lock_guard lock(mutex_);
    std::string chosen;
    int candidates = 0;
    for (std::uint32_t number = 1; candidates < kNameCandidatesMax; ++number) {
        std::string name = coordination::transaction::sql_id(self, number);
        if (held_.contains(name)) continue;
        const bool is_accepted = !is_preferred || is_preferred(name);
        if (++candidates == 1 || is_accepted) chosen = std::move(name);
        if (is_accepted) break;
    }
    held_.insert(chosen);
    return chosen;
}

void TransactionNames::give_back(std::string_view name) {
    const std::lock_guard lock(mutex_);
    const auto found = held_.find(name);
    // Two writers with the same transactional id would fence each other.
    DLOG_ASSERT(found != held_.end(), name);
    held_.erase(found);
}

}  // namespace dlog::supervisor
