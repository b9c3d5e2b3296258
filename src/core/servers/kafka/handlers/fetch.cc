/// Fetch: reads each partition on the core that owns it, waits until min_bytes are available, and
/// returns the batches as stored.
#include <algorithm>
#include <list>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "autopilot/meters.h"
#include "kafka/authorization.h"
#include "kafka/busy_time.h"
#include "kafka/capabilities.h"
#include "kafka/client_throttle.h"
#include "kafka/core_affinity.h"
#include "kafka/encrypted_values.h"
#include "kafka/fetch_session.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/isolation.h"
#include "kafka/handlers/leader_epoch_check.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "kafka/topic_traffic.h"
#include "node/core.h"
#include "node/errors.h"
#include "node/health.h"
#include "node/log_start.h"
#include "node/partition_watch.h"
#include "partition/tiered_log.h"
#include "port/entropy.h"
#include "port/time_slice.h"
#include "port/turn.h"
#include "protocol/copy_client.h"
#include "protocol/messages/fetch.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/messages/cluster_calls.h"
#include "snapshots/read_quorum.h"

namespace dlog::kafka {

namespace {

using partition::Isolation;
using partition::Partition;
using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr std::int16_t kFirstVersionWithFollowers = 11;
constexpr std::int16_t kFirstFetchVersionWithLeaderHint = 12;
constexpr std::int16_t kFirstVersionWithTopicIds = 13;
constexpr std::int16_t kFirstVersionWithEndpoints = 16;

/// Clients are not redirected to a replica whose node does not respond within this time.
constexpr Duration kAnswersWithin = milliseconds(100);

/// One partition of a fetch: the request and the result.
struct FetchPart {
    std::list<FetchItem>::iterator item;
    TopicId topic_id;
    CoreId owner;
    bool is_encrypted = false;
    /// The topic has a read quorum, which has not been requested to confirm this fetch yet.
    bool needs_quorum = false;
    ErrorCode quorum_error = ErrorCode::kNone;
    ErrorCode error = ErrorCode::kNone;
    partition::EpochEnd diverging;
    std::int64_t high_watermark = -1;
    std::int64_t last_stable_offset = -1;
    std::int64_t log_start_offset = -1;
    /// Aborted transactions that may have records in the response.
    std::vector<storage::AbortedTransaction> aborted;
    LeaderHint leader;
    /// There is nothing to read yet, because a new leader does not yet know what is committed.
    bool is_settling = false;
    /// The preferred read replica, if the client should fetch from another node.
    std::optional<NodeId> nearer;
    /// Set while the records are being read from tiered storage: see node::WatchedPartition.
    std::optional<std::uint64_t> downloads;
    std::vector<port::OutPart> records;
    std::size_t records_bytes = 0;

    [[nodiscard]] bool is_diverging() const { return diverging.epoch != kNoEpoch; }
    /// Whether this partition's result must be sent now, without waiting for min_bytes.
    [[nodiscard]] bool is_urgent() const {
        return error != ErrorCode::kNone || is_diverging() || nearer.has_value();
    }
    void drop_records() {
        records.clear();
        aborted.clear();
        records_bytes = 0;
    }
    /// Clears the result of an earlier pass.
    void restart_empty() {
        error = ErrorCode::kNone;
        diverging = {};
        nearer.reset();
        downloads.reset();
        is_settling = false;
        forget_offsets();
        drop_records();
    }
    void forget_offsets() {
        high_watermark = -1;
        last_stable_offset = -1;
        log_start_offset = -1;
    }
};

/// The state of one attempt to read all partitions of the fetch.
struct Pass {
    /// The bytes read so far: per core while the cores read, and for the whole response at the end.
    std::size_t bytes = 0;
    std::size_t bytes_max = 0;
    Isolation isolation = Isolation::kUncommitted;
    bool may_read_followers = false;
    std::string_view rack;  // the client's rack
    bool must_answer = false;
    const access::Caller* caller = nullptr;
    /// Measures the time spent working rather than waiting, for the request_percentage quota.
    BusyTime* busy = nullptr;
};

FetchSessionRequest session_request(FetchRequest& body, bool uses_topic_ids) {
    FetchSessionRequest request{.session_id = body.session_id,
                                .session_epoch = body.session_epoch,
                                .uses_topic_ids = uses_topic_ids};
    for (const FetchRequest::FetchTopic& topic : body.topics) {
        for (const FetchRequest::FetchPartition& asked : topic.partitions) {
            FetchItem item;
            item.key = {
                .topic_id = topic.topic_id, .topic = topic.topic, .partition = asked.partition};
            item.current_leader_epoch = asked.current_leader_epoch;
            item.fetch_offset = asked.fetch_offset;
            item.last_fetched_epoch = asked.last_fetched_epoch;
            item.max_bytes = asked.partition_max_bytes;
            request.items.push_back(std::move(item));
        }
    }
    for (const FetchRequest::ForgottenTopic& topic : body.forgotten_topics_data) {
        for (const std::int32_t partition : topic.partitions) {
            request.forgotten.push_back(
                {.topic_id = topic.topic_id, .topic = topic.topic, .partition = partition});
        }
    }
    return request;
}

/// Finds the core that owns each partition, and sets the error of unknown partitions.
std::vector<FetchPart> resolve(const Request& request, const node::MetadataSnapshot& view,
                               FetchSession& session, Isolation isolation) {
    const bool uses_topic_ids = request.version >= kFirstVersionWithTopicIds;
    std::vector<FetchPart> parts;
    parts.reserve(session.items().size());
    for (auto item = session.items().begin(); item != session.items().end(); ++item) {
        FetchPart part;
        part.item = item;
        const NamedTopic named = uses_topic_ids ? find_topic(request, view, item->key.topic_id)
                                                : find_topic(request, view, item->key.topic);
        part.owner = request.core->id();
        part.error = named.error_of(item->key.partition);
        if (part.error == ErrorCode::kNone && named.topic->is_hidden() &&
            isolation != Isolation::kCut && !is_copy_client(request)) {
            part.error = ErrorCode::kUnknownTopicOrPartition;
        }
        if (part.error == ErrorCode::kNone) {
            part.topic_id = named.topic->topic->id;
            part.owner = named.topic->owner(item->key.partition);
            // A cut was confirmed when it was taken.
            part.needs_quorum = named.topic->config.read_quorum && isolation != Isolation::kCut;
            part.is_encrypted =
                named.topic->config.encrypts_values && request.client_id != protocol::kCopyClientId;
        }
        parts.push_back(std::move(part));
    }
    return parts;
}

/// Checks the client's leader epoch, and detects where its log diverges from this one (KIP-320).
bool check_epochs(const Partition& partition, FetchPart& part) {
    const FetchItem& item = *part.item;
    part.error = check_known_epoch(item.current_leader_epoch, partition.leader_epoch());
    if (part.error != ErrorCode::kNone) return false;
    if (item.last_fetched_epoch < 0) return true;
    const LeaderEpoch fetched(item.last_fetched_epoch);
    const auto end = partition.end_of_epoch(fetched);
    if (!end) {
        part.error = node::error_code_of(end.error());
        return false;
    }
    const bool is_diverging = end->epoch < fetched || end->end_offset < Offset(item.fetch_offset);
    if (is_diverging) part.diverging = *end;
    return !is_diverging;
}

/// Whether the fetch offset can be read here. A follower (KIP-392) never returns
/// OFFSET_OUT_OF_RANGE, because the client would then reset its offset.
bool check_range(const Partition& partition, FetchPart& part, Offset start, Isolation isolation) {
    const Offset offset(part.item->fetch_offset);
    const partition::Leadership& leadership = partition.leadership();
    const bool is_beyond = offset > partition.log_end_offset();
    if (offset < start || (is_beyond && !leadership.is_here)) {
        part.error =
            leadership.is_here ? ErrorCode::kOffsetOutOfRange : ErrorCode::kNotLeaderOrFollower;
        return false;
    }
    if (offset < partition.readable_to(isolation)) return true;
    // A leader that may have been deposed cannot be sure that there are no new records. Neither can
    // a follower without a leader.
    const bool is_in_touch = leadership.is_here
                                 ? !leadership.knows_committed || partition.may_serve_reads()
                                 : leadership.leader.has_value();
    if (!is_in_touch) {
        part.error = ErrorCode::kNotLeaderOrFollower;
        return false;
    }
    // A newly elected leader may already have been replaced, and the client may have read later
    // offsets from its successor. So do not report OFFSET_OUT_OF_RANGE until this leader knows what
    // is committed; wait as at the log end.
    if (is_beyond && leadership.knows_committed) part.error = ErrorCode::kOffsetOutOfRange;
    return part.error == ErrorCode::kNone;
}

/// A cut relies on the abort markers before its end. Only a leader with a lease is sure to have
/// them all.
bool may_serve(const Partition& partition, const Pass& pass) {
    const partition::Leadership& leadership = partition.leadership();
    if (pass.isolation != Isolation::kCut) return leadership.is_here || pass.may_read_followers;
    return leadership.is_here && leadership.knows_committed && partition.may_serve_reads();
}

/// Replaces the stored values with the decrypted ones.
port::Task<void> decrypt(node::Core* owner, FetchPart* part, partition::PartitionPtr partition,
                         const Pass* pass) {
    pass->busy->pause(owner->ports.clock);
    auto opened = co_await open_values(owner, std::move(partition), std::move(part->records),
                                       guard::share_of(*pass->caller), pass->busy);
    pass->busy->resume(owner->ports.clock);
    part->records.clear();
    part->records_bytes = 0;
    if (!opened) {
        part->error = opened.error();
        part->forget_offsets();
        co_return;
    }
    part->records = *std::move(opened);
    for (const port::OutPart& piece : part->records) part->records_bytes += port::size_of(piece);
}

/// Runs on the partition's core. Reads as much as the pass's remaining byte limit allows.
port::Task<void> read_part(node::Core& owner, FetchPart& part, Pass& pass) {
    const partition::PartitionPtr partition =
        owner.shard.find(part.topic_id, PartitionId(part.item->key.partition));
    if (partition == nullptr) {
        const bool is_by_id = part.item->key.topic.empty();
        part.error =
            owner.missing_error(part.topic_id, is_by_id ? ErrorCode::kUnknownTopicId
                                                        : ErrorCode::kUnknownTopicOrPartition);
        co_return;
    }
    part.leader = hint_of(owner, *partition);
    if (!may_serve(*partition, pass)) {
        part.error = ErrorCode::kNotLeaderOrFollower;
        co_return;
    }
    part.error = part.quorum_error;
    if (part.error != ErrorCode::kNone || !check_epochs(*partition, part)) co_return;
    const Offset from(part.item->fetch_offset);
    const Offset start = node::fetch_start(owner, *partition, pass.isolation);
    if (!check_range(*partition, part, start, pass.isolation)) co_return;
    part.high_watermark = partition->high_watermark().value;
    part.last_stable_offset = partition->last_stable_offset().value;
    part.log_start_offset = start.value;
    part.nearer = nearer_replica(owner, *partition, pass.rack);
    if (part.nearer) co_return;
    const std::size_t left = pass.bytes_max - std::min(pass.bytes, pass.bytes_max);
    // A slow object store must not delay the other partitions, or the response beyond max.wait.ms.
    partition::ReadRequest request{
        .from = from, .isolation = pass.isolation, .waits_for_tier = false};
    request.max_bytes = std::min(left, static_cast<std::size_t>(std::max(0, part.item->max_bytes)));
    if (part.is_encrypted) request.max_bytes = std::min(request.max_bytes, kOpenedBytesMax);
    request.at_least_one = pass.bytes == 0;
    const bool is_at_end = from >= partition->readable_to(pass.isolation);
    if (is_at_end || (request.max_bytes == 0 && !request.at_least_one)) {
        const partition::Leadership& leadership = partition->leadership();
        part.is_settling = is_at_end && leadership.is_here && !leadership.knows_committed;
        co_return;
    }
    auto read = partition->read_now(request);
    if (!read) {
        pass.busy->pause(owner.ports.clock);
        read = co_await partition->read(request);
        pass.busy->resume(owner.ports.clock);
    }
    if (!*read) {
        part.error = node::error_code_of(read->error());
        part.forget_offsets();
        co_return;
    }
    part.high_watermark = (*read)->high_watermark.value;
    part.last_stable_offset = (*read)->last_stable_offset.value;
    part.log_start_offset = std::max(start, (*read)->log_start_offset).value;
    if ((*read)->is_pending) part.downloads = partition->tier().downloads();
    part.records_bytes = (*read)->size_bytes;
    part.records = std::move((*read)->parts);
    part.aborted = std::move((*read)->aborted);
    if (part.is_encrypted && part.records_bytes > 0) {
        co_await decrypt(&owner, &part, partition, &pass);
    }
    pass.bytes += part.records_bytes;
}

/// Returns the partitions in read order: those of `home` first, then grouped by core, so that a
/// pass visits every core once.
std::vector<FetchPart*> route_through(std::vector<FetchPart>& parts, const node::Core& home) {
    const std::uint32_t count = home.ports.spawn.core_count();
    std::vector<FetchPart*> route;
    route.reserve(parts.size());
    for (FetchPart& part : parts) route.push_back(&part);
    // Within a core the pointers keep the order of `parts`.
    std::ranges::sort(route, {}, [&home, count](FetchPart* part) {
        return std::pair((part->owner.value + count - home.id().value) % count, part);
    });
    return route;
}

/// One confirmation serves the whole long poll, because later passes only add committed records.
port::Task<void> confirm_parts(node::Core& home, std::span<FetchPart* const> route,
                               BusyTime* busy) {
    std::vector<snapshots::QuorumRead> reads;
    for (FetchPart* const part : route) {
        if (!std::exchange(part->needs_quorum, false)) continue;
        reads.push_back(
            {part->topic_id, PartitionId(part->item->key.partition), &part->quorum_error});
    }
    busy->pause(home.ports.clock);
    co_await snapshots::confirm_reads(&home, reads);
    busy->resume(home.ports.clock);
}

/// Reads every partition. Each core applies the full byte limit to its own partitions.
port::Task<Pass> read_all(node::Core& home, std::span<FetchPart* const> route, Pass pass) {
    if (std::ranges::any_of(route, &FetchPart::needs_quorum)) {
        co_await confirm_parts(home, route, pass.busy);
    }
    node::Core* here = &home;
    port::TimeSlice slice;
    for (FetchPart* const part : route) {
        if (part->topic_id.is_zero()) {  // unknown partition: keep its error
            pass.must_answer = true;
            continue;
        }
        part->restart_empty();
        pass.busy->pause(here->ports.clock);
        if (part->owner != here->id()) {
            node::Core* const owner = &home.other(part->owner);
            co_await port::hop(here->ports.spawn, part->owner);
            here = owner;
            pass.bytes = 0;
        }
        co_await slice.yield_if_due(here->ports);
        pass.busy->resume(here->ports.clock);
        co_await read_part(*here, *part, pass);
        if (part->is_urgent()) pass.must_answer = true;
    }
    pass.busy->pause(here->ports.clock);
    co_await port::hop(here->ports.spawn, home.id());
    pass.busy->resume(home.ports.clock);
    co_return pass;
}

/// Divides the response's byte limit among the partitions in request or session order (KIP-74),
/// regardless of their cores. The first partition that does not fit is read again with the
/// remaining bytes. Others that do not fit wait for the next fetch, where they precede the ones
/// served now.
port::Task<Pass> divide(node::Core& home, std::vector<FetchPart>& parts, Pass pass) {
    pass.bytes = 0;
    bool is_cut = false;
    for (FetchPart& part : parts) {
        if (pass.bytes == 0 || pass.bytes + part.records_bytes <= pass.bytes_max) {
            pass.bytes += part.records_bytes;
            continue;
        }
        part.drop_records();
        pass.must_answer = true;
        if (std::exchange(is_cut, true) || pass.bytes >= pass.bytes_max) continue;
        node::Core& owner = home.other(part.owner);
        pass.busy->pause(home.ports.clock);
        co_await port::hop(home.ports.spawn, part.owner);
        pass.busy->resume(owner.ports.clock);
        part.restart_empty();
        co_await read_part(owner, part, pass);
        pass.busy->pause(owner.ports.clock);
        co_await port::hop(owner.ports.spawn, home.id());
        pass.busy->resume(home.ports.clock);
    }
    co_return pass;
}

/// Returns false if a preferred read replica's node does not respond. Heartbeats detect a failure
/// too late, and librdkafka waits up to 30 seconds to connect to a dead host.
port::Task<bool> do_nearer_answer(node::Core& core, std::span<const FetchPart> parts,
                                  BusyTime* busy) {
    std::set<NodeId> nodes;
    for (const FetchPart& part : parts) {
        if (part.nearer) nodes.insert(*part.nearer);
    }
    for (const NodeId node : nodes) {
        busy->pause(core.ports.clock);
        // This RPC is only a ping: any live node responds, and it has no effect there.
        const auto answer = co_await core.shared.cluster->at(core.id()).links().call(
            node, replicas::kLeadership, replicas::encode_body(replicas::LeadershipRecord()),
            core.ports.clock.now() + kAnswersWithin);
        busy->resume(core.ports.clock);
        if (!answer) co_return false;
    }
    co_return true;
}

std::vector<node::WatchedPartition> watched(std::span<FetchPart* const> route,
                                            Isolation isolation) {
    const bool is_committed = isolation == Isolation::kCommitted;
    std::vector<node::WatchedPartition> result;
    result.reserve(route.size());
    for (const FetchPart* const part : route) {
        result.push_back(
            {.topic = part->topic_id,
             .partition = part->item->key.partition,
             .owner = part->owner,
             .readable_to = Offset(is_committed ? part->last_stable_offset : part->high_watermark),
             .isolation = isolation,
             .log_start_offset = Offset(part->log_start_offset),
             .leader_epoch = part->leader.epoch,
             .downloads = part->downloads});
    }
    return result;
}

FetchResponse::PartitionData partition_answer(const FetchPart& part, Isolation isolation) {
    FetchResponse::PartitionData answer;
    answer.partition_index = part.item->key.partition;
    answer.error_code = part.error;
    answer.high_watermark = part.high_watermark;
    answer.last_stable_offset = part.last_stable_offset;
    // Null for read_uncommitted consumers, as in Kafka.
    answer.aborted_transactions.reset();
    if (isolation != Isolation::kUncommitted) {
        auto& listed = answer.aborted_transactions.emplace();
        for (const storage::AbortedTransaction& aborted : part.aborted) {
            listed.push_back({.producer_id = aborted.producer_id.value,
                              .first_offset = aborted.first_offset.value});
        }
    }
    answer.log_start_offset = part.log_start_offset;
    if (part.nearer) answer.preferred_read_replica = part.nearer->value;
    if (part.is_diverging()) {
        answer.diverging_epoch.epoch = part.diverging.epoch.value;
        answer.diverging_epoch.end_offset = part.diverging.end_offset.value;
    }
    return answer;
}

/// Inserts the record bytes at the positions that the encoder reserved for them.
Response splice(const std::vector<protocol::Splice>& places, const Buffer& head,
                std::vector<FetchPart>& parts) {
    Response response;
    std::size_t position = 0;
    for (const protocol::Splice& place : places) {
        if (place.position > position) {
            response.parts.emplace_back(head.slice(position, place.position - position));
        }
        position = place.position;
        for (port::OutPart& records : parts[place.token].records) {
            response.parts.push_back(std::move(records));
        }
    }
    if (head.size() > position) {
        response.parts.emplace_back(head.slice(position, head.size() - position));
    }
    return response;
}

Response fetch_response(const Request& request, FetchSession& session,
                        std::vector<FetchPart>& parts, Isolation isolation, BusyTime busy) {
    FetchResponse body;
    node::Core& core = *request.core;
    std::size_t records_bytes = 0;
    for (std::size_t i = 0; i < parts.size(); ++i) {
        FetchPart& part = parts[i];
        const bool is_told =
            session.tell(part.item, {.error = part.error,
                                     .high_watermark = part.high_watermark,
                                     .log_start_offset = part.log_start_offset,
                                     .has_records = part.records_bytes > 0,
                                     .has_diverging_epoch = part.is_diverging(),
                                     .names_other_replica = part.nearer.has_value()});
        if (!is_told) continue;
        const FetchKey& key = part.item->key;
        const bool is_same_topic = !body.responses.empty() &&
                                   body.responses.back().topic_id == key.topic_id &&
                                   body.responses.back().topic == key.topic;
        if (!is_same_topic) {
            auto& topic = body.responses.emplace_back();
            topic.topic_id = key.topic_id;
            topic.topic = key.topic;
        }
        auto& data =
            body.responses.back().partitions.emplace_back(partition_answer(part, isolation));
        data.records =
            protocol::Records::external(part.records_bytes, static_cast<std::uint32_t>(i));
        if (request.version >= kFirstFetchVersionWithLeaderHint && is_about_leader(part.error)) {
            add_leader_hint(
                request, *core.view, part.leader, data.current_leader,
                request.version >= kFirstVersionWithEndpoints ? &body.node_endpoints : nullptr);
        }
        if (part.error != ErrorCode::kNone) ++core.metrics.fetch_errors;
        core.metrics.fetched_bytes += part.records_bytes;
        records_bytes += part.records_bytes;
        if (part.records_bytes > 0) {
            core.part<TopicTraffic>().add(part.topic_id, {.bytes_out = part.records_bytes});
            core.part<autopilot::Meters>().count(part.topic_id, part.item->key.partition,
                                                 {.fetched_bytes = part.records_bytes});
        }
    }
    body.session_id = request.gateway->sessions().end(session);
    busy.pause(core.ports.clock);
    request.quota->busy = busy.total();
    body.throttle_time_ms = throttle_ms(request, records_bytes);
    protocol::Writer writer;
    const auto encoded =
        protocol::encode_response_frame(writer, request.version, request.correlation_id, body);
    if (!encoded) return unencodable(request, encoded.error());
    const std::vector<protocol::Splice> places = writer.splices();
    return splice(places, writer.take(), parts);
}

}  // namespace

port::Task<Response> handle_fetch(Request request) {
    node::Core& core = *request.core;
    const Instant begin = core.ports.clock.now();
    auto body = decode_request<FetchRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    request.frame = {};
    const bool uses_topic_ids = request.version >= kFirstVersionWithTopicIds;
    FetchSessionRequest wanted = session_request(*body, uses_topic_ids);
    wanted.items_max = request_elements_max(request);
    auto session =
        request.gateway->sessions().begin(std::move(wanted), begin, core.ports.entropy.next());
    if (!session) {
        FetchResponse rejection;
        rejection.error_code = session.error();
        co_return respond(request, rejection);
    }
    node::MetadataPtr view = core.view;
    const Isolation isolation = fetch_isolation_of(body->isolation_level);
    std::vector<FetchPart> parts = resolve(request, *view, **session, isolation);
    for (const FetchPart& part : parts) request.affinity->visited(part.owner, 1);
    *request.fetch_session_id = (*session)->id();
    std::vector<FetchPart*> route = route_through(parts, core);
    const auto bytes_max = fetch_bytes_allowed(
        request,
        static_cast<std::size_t>(std::clamp(body->max_bytes, 0, core.config.fetch_bytes_max)));
    const auto bytes_min = static_cast<std::size_t>(std::max(0, body->min_bytes));
    const Instant deadline = begin + milliseconds(std::max(0, body->max_wait_ms));
    const bool may_read_followers = request.version >= kFirstVersionWithFollowers;
    std::string_view rack = body->rack_id;
    RequestQuota& quota = *request.quota;
    BusyTime busy = quota.is_timed() ? BusyTime(quota.begun) : BusyTime();
    while (true) {
        Pass pass = co_await read_all(core, route,
                                      {.bytes_max = bytes_max,
                                       .isolation = isolation,
                                       .may_read_followers = may_read_followers,
                                       .rack = rack,
                                       .caller = request.caller,
                                       .busy = &busy});
        if (!rack.empty() && !co_await do_nearer_answer(core, parts, &busy)) {
            rack = {};  // The preferred replica is down, so serve the client from this node.
            continue;
        }
        pass = co_await divide(core, parts, pass);
        if (pass.bytes >= std::min(bytes_min, bytes_max) || pass.must_answer || parts.empty()) {
            break;
        }
        if (core.stopping.is_raised() || core.ports.clock.now() >= deadline) break;
        const std::vector<node::WatchedPartition> seen = watched(route, isolation);
        busy.pause(core.ports.clock);
        co_await node::wait_for_progress(core, seen, deadline);
        busy.resume(core.ports.clock);
        if (view == core.view && capability_of(request) == nullptr &&
            node::has_metadata_lease(core))
            continue;
        // A topic may have been renamed or dropped during the wait, or the privileges changed.
        view = core.view;
        parts = resolve(request, *view, **session, isolation);
        route = route_through(parts, core);
    }
    for (FetchPart& part : parts) {
        if (part.is_settling) part.error = ErrorCode::kNotLeaderOrFollower;
    }
    busy.pause(core.ports.clock);
    co_await port::yield_if_due(core.ports);
    busy.resume(core.ports.clock);
    co_return fetch_response(request, **session, parts, isolation, busy);
}

}  // namespace dlog::kafka
