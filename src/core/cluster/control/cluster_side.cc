#include "control/cluster_side.h"

#include <utility>

#include "control/controller_calls.h"
#include "control/controller_recovery.h"
#include "node/core.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

void ClusterSide::leadership_changed(const std::shared_ptr<replicas::Replica>& replica) {
    if (core_.view != nullptr) {
        const TopicId topic = replica->partition()->key().topic_id;
        for (const auto& part : core_.parts.all()) part->leadership_changed(topic);
    }
    if (replica->partition()->leadership().is_here || replica->is_outdated())
        keeper_.leadership_changed(replica);
}

void ClusterSide::met_other_cluster(std::string_view cluster_id) {
    // Only the controller core exchanges heartbeats with every node.
    if (core_.id() == node::kControllerCore) detect_recovery(core_, cluster_id);
}

port::Task<std::expected<Buffer, peers::CallError>> ClusterSide::answer(NodeId /*from*/,
                                                                        std::uint16_t kind,
                                                                        Buffer body) {
    const node::Call* const call = core_.parts.find_call(kind);
    if (call != nullptr) return answer_by_part(call, std::move(body));
    return answer_node_call(core_, kind, std::move(body));
}

port::Task<std::expected<Buffer, peers::CallError>> ClusterSide::answer_by_part(
    const node::Call* call, Buffer question) {
    const port::Gate::Hold hold = core_.work.enter();
    if (core_.stopping.is_raised()) co_return std::unexpected(peers::CallError::kRefused);
    auto answer = co_await call->answer(core_, std::move(question));
    if (!answer) co_return std::unexpected(peers::CallError::kRefused);
    co_return *std::move(answer);
}

port::Task<std::optional<Buffer>> ClusterSide::ask(NodeId node, replicas::CallKind kind,
                                                   Buffer question, Instant deadline) {
    const port::Gate::Hold hold = core_.work.enter();
    peers::Links& links = core_.shared.cluster->at(core_.id()).links();
    const bool is_live = links.peers().of(node).is_supported;
    if (!is_live || core_.stopping.is_raised()) co_return std::nullopt;
    auto answer = co_await links.call(node, kind, std::move(question), deadline);
    if (!answer) co_return std::nullopt;
    co_return *std::move(answer);
}

}  // namespace dlog::control
