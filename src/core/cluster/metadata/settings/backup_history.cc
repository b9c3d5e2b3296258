#include "metadata/settings/backup_history.h"

#include "metadata/state.h"

namespace dlog::metadata {

namespace {

constexpr NodeId kBackupHistoryNode{-3};
constexpr char kBackupHistoryName[] = "backup.history";

}  // namespace

std::string_view backup_history(const State& state) {
    const ConfigMap& stored = state.broker_configs(kBackupHistoryNode);
    const auto found = stored.find(kBackupHistoryName);
    return found == stored.end() ? std::string_view() : found->second;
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
