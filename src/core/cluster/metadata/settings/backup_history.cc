#include "metadata/settings/backup_history.h"

#include "base/lookup.h"
#include "metadata/state.h"

namespace dlog::metadata {

namespace {

constexpr NodeId kBackupHistoryNode{-3};
constexpr char kBackupHistoryName[] = "backup.history";

}  // namespace

std::string_view backup_history(const State& state) {
    return value_or_empty(state.broker_configs(kBackupHistoryNode), kBackupHistoryName);
}

Decision<Rejection> decide(const State& state, const StoreBackupHistory& request) {
    if (backup_history(state) != request.before)
        return rejection(protocol::ErrorCode::kInvalidRequest, "The history has changed.");
    Decision<Rejection> decision;
    decision.records.emplace_back(BrokerConfigRecord{
        .node_id = kBackupHistoryNode.value, .name = kBackupHistoryName, .value = request.after});
    return decision;
}

}  // namespace dlog::metadata
