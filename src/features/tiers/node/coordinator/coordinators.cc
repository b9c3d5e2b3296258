#include "tiers/node/coordinator/coordinators.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "coordination/runtime/coordinator_shard_impl.h"
#include "coordination/runtime/core_shards_impl.h"
#include "coordination/runtime/state_topic.h"
#include "coordination/runtime/transaction_calls.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "tiers/node/coordinator/segment_lists.h"

template class dlog::coordinators::CoordinatorShard<dlog::tiercoordinator::ListCoordinator>;
template class dlog::coordinators::CoreShards<dlog::tiercoordinator::ListCoordinator>;

namespace dlog::tiercoordinator {
namespace {

constexpr std::int32_t kTiersPartitions = 4;
constexpr std::int32_t kTiersSegmentBytes = 8 << 20;
/// Covers an election and the replay of the log.
constexpr Duration kCoordinatorTimeout = seconds(3);
constexpr RetryPolicy kCoordinatorRetry{milliseconds(10), kCoordinatorTimeout};

Buffer record_key(tiers::PartitionKey key) {
    Buffer bytes = Buffer::allocate(20);
    store_big_endian(bytes.mutable_data(), key.topic.high);
    store_big_endian(bytes.mutable_data() + 8, key.topic.low);
    store_big_endian(bytes.mutable_data() + 16, key.partition.value);
    return bytes;
}

Buffer encoded_list(const tiers::SegmentList& list) {
    std::string out;
    tiers::put_list(out, list);
    return Buffer::copy_of(as_bytes(out));
}

storage::Result<tiers::SegmentList> decoded_list(ByteView bytes) {
    auto list = tiers::take_list(bytes);
    if (list && !bytes.empty()) return unexpected(storage::Error::kBadLength);
    return list;
}

/// All lists of a topic have the same coordinator.
PartitionId coordinator_partition(const node::TopicView& tiers, TopicId topic) {
    const auto count = static_cast<std::uint64_t>(tiers.partition_count());
    return PartitionId(static_cast<std::int32_t>((topic.high ^ topic.low) % count));
}

/// Returns nullopt if this node is not the coordinator, or is still loading.
port::Task<std::optional<ListResponse>> call_on_node(node::Core* home, tiers::ListRequest request) {
    const node::TopicView* const tiers = home->view->find(ListCoordinator::kTopicName);
    if (tiers == nullptr) co_return std::nullopt;
    const PartitionId partition = coordinator_partition(*tiers, request.key.topic);
    auto reply = co_await node::on(home, &home->other(tiers->owner(partition.value)),
                                   [&](node::Core& there) {
                                       return there.part<SegmentLists>().coordinators().ask(
                                           partition, ListCoordinator::Call{.request = &request});
                                   });
    if (!reply) co_return std::nullopt;
    co_return std::move(reply->response);
}

port::Task<std::optional<ListResponse>> call_once(node::Core* home, tiers::ListRequest request,
                                                  Instant deadline) {
    const node::TopicView* const tiers = home->view->find(ListCoordinator::kTopicName);
    if (tiers == nullptr) co_return std::nullopt;
    std::vector<coordinators::LogPlace> places{
        {tiers->topic->id, coordinator_partition(*tiers, request.key.topic)}};
    const auto leaders = co_await coordinators::find_leaders(home, std::move(places));
    if (!leaders.at(0)) co_return std::nullopt;
    if (*leaders[0] == home->config.node_id) {
        co_return co_await call_on_node(home, std::move(request));
    }
    const auto body =
        co_await home->shared.cluster->at(home->id())
            .links()
            .call(*leaders[0], replicas::kTierListCall,
                  Buffer::copy_of(as_bytes(tiers::encode_request(request))), deadline);
    if (!body || body->empty()) co_return std::nullopt;
    const std::uint8_t fault = body->data()[0];
    if (fault == 0) co_return body->slice(1, body->size() - 1);
    if (fault >= std::to_underlying(tiers::ListFault::kUnavailable)) co_return std::nullopt;
    co_return ListResponse(std::unexpect, static_cast<tiers::ListFault>(fault));
}

}  // namespace

void ListCoordinator::store(const tiers::SegmentList& list, Buffer encoded) {
    if (list.sequence == 0) {
        lists_.erase(list.key);
        return;
    }
    lists_[list.key] = {.list = std::move(encoded),
                        .next_collection = tiers::next_collection(list),
                        .is_deleted = list.state == tiers::ListState::kDeleted};
}

std::expected<void, std::string> ListCoordinator::replay(const record::BatchHeader& batch,
                                                         const record::Record& one) {
    if (batch.is_control()) return {};
    const ByteView bytes = one.key.value_or(ByteView{});
    if (bytes.size() != 20) return unexpected("its key is not that of a remote segment list");
    const tiers::PartitionKey key{{load_big_endian<std::uint64_t>(bytes.data()),
                                   load_big_endian<std::uint64_t>(bytes.data() + 8)},
                                  PartitionId(load_big_endian<std::int32_t>(bytes.data() + 16))};
    if (!one.value) {
        lists_.erase(key);
        return {};
    }
    const auto list = decoded_list(*one.value);
    if (!list || list->key != key) {
        // Each record has a whole list, so the other lists are intact, and a later record heals it.
        core_.ports.log.error("a record of __tiers is unreadable, so its list is unavailable",
                              {{"prefix", tiers::object_prefix({"", key.topic, key.partition})},
                               {"offset", one.offset}});
        lists_[key] = {.list = {}, .next_collection = {}, .is_deleted = true};
        return {};
    }
    store(*list, Buffer::copy_of(*one.value));
    return {};
}

ListCoordinator::Effects ListCoordinator::step(const Input& input) {
    const auto& [ticket, request] = std::get<Call>(input);
    const auto found = lists_.find(request->key);
    if (found != lists_.end() && found->second.list.empty()) {
        return {.replies = {{ticket, unexpected(tiers::ListFault::kUnavailable)}}};
    }
    const Buffer before =
        found == lists_.end() ? encoded_list({.key = request->key}) : found->second.list;
    if (request->operation == tiers::ListOperation::kGet) return {.replies = {{ticket, before}}};
    const auto& settings = core_.config.tier;
    const auto list = tiers::apply(
        decoded_list(before.view()).value(), *request,
        {.cluster_id = core_.view->state().cluster_id(),
         .now = core_.shard.wall_now(),
         .delete_delay = settings ? settings->delete_delay : node::TierSettings().delete_delay,
         .metadata_recoveries = core_.shared.dir.meta.rescue.count});
    if (!list) return {.replies = {{ticket, unexpected(list.error())}}};
    const Buffer after = encoded_list(*list);
    // A record that fails validation would make every later replay fail.
    if (!decoded_list(after.view())) {
        return {.replies = {{ticket, unexpected(tiers::ListFault::kConflict)}}};
    }
    Effects effects{.replies = {{ticket, after}}};
    if (as_text(after.view()) == as_text(before.view())) return effects;
    const bool is_removed = list->sequence == 0;
    effects.records.push_back({record_key(list->key), is_removed ? Buffer() : after, is_removed});
    store(*list, after);
    return effects;
}

std::vector<Coordinators::Due> Coordinators::due(const node::Core& core) const {
    const Timestamp now = core.shard.expiry_now();
    std::vector<Due> all_due;
    for (const auto& [partition, shard] : all()) {
        if (shard->serving() == nullptr) continue;
        for (const auto& [key, stored] : shard->serving()->lists()) {
            const bool lacks_topic = !stored.is_deleted && core.view->find(key.topic) == nullptr;
            if (lacks_topic || (stored.next_collection && *stored.next_collection <= now)) {
                all_due.push_back({key, lacks_topic});
            }
        }
    }
    std::ranges::sort(all_due, {}, &Due::key);
    return all_due;
}

port::Task<ListResponse> call_coordinator(node::Core* home, tiers::ListRequest request,
                                          port::StopSignal* stopping) {
    const auto unavailable = unexpected(tiers::ListFault::kUnavailable);
    if (stopping->is_raised()) co_return unavailable;
    if (home->view->find(ListCoordinator::kTopicName) == nullptr) {
        const protocol::ErrorCode code = co_await coordinators::ensure_state_topic(
            *home, {.name = ListCoordinator::kTopicName,
                    .partitions = kTiersPartitions,
                    .replication_factor = home->config.offsets_topic_replication_factor,
                    .segment_bytes = kTiersSegmentBytes,
                    .compression = "uncompressed"});
        if (code != protocol::ErrorCode::kNone) co_return unavailable;
    }
    port::Clock& clock = home->ports.clock;
    const Instant deadline = clock.now() + kCoordinatorTimeout;
    for (port::Retry retry(clock, *stopping, kCoordinatorRetry);;) {
        if (auto response = co_await call_once(home, request, deadline)) co_return *response;
        if (!co_await retry.pause_within(deadline)) co_return unavailable;
    }
}

port::Task<std::optional<Buffer>> serve_list_call(node::Core& core, Buffer body) {
    auto request = tiers::decode_request(body.view());
    if (!request || core.view == nullptr) co_return std::nullopt;
    const auto response = co_await call_on_node(&core, *std::move(request));
    if (!response) co_return std::nullopt;
    const ByteView list = *response ? (*response)->view() : ByteView{};
    Buffer bytes = Buffer::allocate(1 + list.size());
    bytes.mutable_data()[0] = *response ? 0 : std::to_underlying(response->error());
    std::ranges::copy(list, bytes.mutable_data() + 1);
    co_return bytes;
}

}  // namespace dlog::tiercoordinator
