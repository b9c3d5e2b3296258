#include "proofs/node/ledger/replica_trees.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/joined.h"
#include "control/cluster_side.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/ledger/messages/tree_calls.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"

namespace dlog::ledger {

using merkle::Hash;
using port::Task;

namespace {

constexpr Duration kTreeCallTimeout = seconds(5);

/// Returns the id of the last unclean recovery that the local replica has adopted. Runs on the
/// partition's core.
std::int64_t rescue_of(const node::Core& core, TopicId topic, PartitionId partition) {
    if (core.shared.cluster == nullptr) return 0;
    const auto replica = core.shared.cluster->at(core.id()).replicas().find({topic, partition});
    return replica == nullptr ? 0 : replica->group().rescue().value;
}

/// Runs on the partition's core.
Task<std::optional<Buffer>> read_here(node::Core& core, TreeCall call) {
    const LedgerPtr ledger = core.part<Ledgers>().find(call.topic_id, PartitionId(call.partition));
    const auto first = static_cast<std::uint64_t>(call.first);
    const auto end = static_cast<std::uint64_t>(call.end);
    if (ledger == nullptr || ledger->has_diverged() || ledger->head().size < end) {
        co_return std::nullopt;
    }
    if (call.rescue != rescue_of(core, call.topic_id, PartitionId(call.partition))) {
        co_return std::nullopt;
    }
    const auto head = co_await ledger->head_at(end);
    if (!head) co_return std::nullopt;
    const auto leaves = co_await ledger->leaves({first, end});
    if (!leaves) co_return std::nullopt;
    Buffer answer = Buffer::allocate(sizeof(Hash) + leaves->size());
    std::memcpy(answer.mutable_data(), head->root.data(), sizeof(Hash));
    std::ranges::copy(leaves->view(), answer.mutable_data() + sizeof(Hash));
    co_return answer;
}

}  // namespace

Task<std::optional<TreePiece>> fetch_tree(node::Core& core, NodeId node,
                                          partition::PartitionKey partition,
                                          merkle::LeafRange leaves) {
    // The other node rejects larger requests.
    DLOG_ASSERT(leaves.begin <= leaves.end && leaves.end - leaves.begin <= kLeavesPerCall,
                leaves.begin, leaves.end);
    TreeCall call;
    call.topic_id = partition.topic_id;
    call.partition = partition.partition.value;
    call.first = static_cast<std::int64_t>(leaves.begin);
    call.end = static_cast<std::int64_t>(leaves.end);
    call.rescue = rescue_of(core, partition.topic_id, partition.partition);
    const auto answer = co_await core.cluster_side->ask(node, replicas::kTreeCall,
                                                        replicas::encode_body(std::move(call)),
                                                        core.ports.clock.now() + kTreeCallTimeout);
    const std::uint64_t count = leaves.end - leaves.begin;
    if (!answer || answer->size() != (count + 1) * sizeof(Hash)) co_return std::nullopt;
    TreePiece piece{.leaves = merkle::hashes_in(answer->view().subspan(sizeof(Hash)))};
    std::memcpy(piece.root.data(), answer->data(), sizeof(Hash));
    co_return piece;
}

Task<Comparison> compare_trees(node::Core& core, partition::PartitionPtr partition,
                               merkle::TreeHead head) {
    Comparison found;
    const std::vector<NodeId> others = peer_replicas(core, *partition);
    std::vector<NodeId> different;
    std::map<Hash, std::size_t> votes{{head.root, 1}};
    for (const NodeId node : others) {
        const auto piece =
            co_await fetch_tree(core, node, partition->key(), {head.size, head.size});
        if (!piece) found.is_complete = false;
        if (!piece) continue;
        ++votes[piece->root];
        if (piece->root != head.root) different.push_back(node);
    }
    found.different = joined(different);
    const std::size_t majority = (others.size() + 1) / 2 + 1;
    for (const auto& [root, count] : votes) {
        if (count >= majority) (root == head.root ? found.is_confirmed : found.is_outvoted) = true;
    }
    co_return found;
}

std::vector<NodeId> replicas_of(const node::Core& core, const partition::PartitionKey& partition) {
    if (core.cluster_side == nullptr) return {};
    if (partition.topic_id == replicas::kMetadataGroup.topic) {
        // The metadata log is not a topic; its voters are the cluster's controllers.
        const auto replica =
            core.shared.cluster->at(core.id()).replicas().find(replicas::kMetadataGroup);
        if (replica == nullptr) return {};
        return replica->group().history().configuration().nodes();
    }
    const node::TopicView* const topic = core.view->find(partition.topic_id);
    if (topic == nullptr || !topic->has(partition.partition.value)) return {};
    return topic->partition(partition.partition.value).replicas;
}

std::vector<NodeId> peer_replicas(const node::Core& core, const partition::Partition& partition) {
    std::vector<NodeId> nodes = replicas_of(core, partition.key());
    std::erase(nodes, core.config.node_id);
    const std::optional<NodeId> leader = partition.leadership().leader;
    std::ranges::sort(nodes, {}, [&](NodeId node) { return std::pair(node != leader, node); });
    return nodes;
}

Task<std::optional<Buffer>> answer_tree_call(node::Core& core, Buffer question) {
    const auto call = replicas::decode_body<TreeCall>(question.view());
    const bool is_valid = call && call->partition >= 0 && call->first >= 0 &&
                          call->first <= call->end &&
                          std::cmp_less_equal(call->end - call->first, kLeavesPerCall);
    if (!is_valid) co_return std::nullopt;
    const CoreId owner = replicas::owner_of(call->topic_id, PartitionId(call->partition),
                                            core.ports.spawn.core_count());
    co_return co_await node::on(&core, &core.other(owner),
                                [&](node::Core& there) { return read_here(there, *call); });
}

}  // namespace dlog::ledger
