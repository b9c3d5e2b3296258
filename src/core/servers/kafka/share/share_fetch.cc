/// ShareFetch and ShareAcknowledge. A request goes through these steps:
/// 1. Its session checks the epoch, and supplies the partitions to fetch.
/// 2. The leaders apply its acknowledgements, and the request waits until they are stored.
/// 3. A ShareFetch acquires records from one partition after another until it has enough. If there
///    are none, it waits for new or released records.
#include "protocol/messages/share_fetch.h"

#include <algorithm>
#include <map>
#include <utility>

#include "autopilot/meters.h"
#include "coordination/group/managed_group.h"
#include "guard/memory_budget.h"
#include "kafka/api_table.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "kafka/share/share_handlers.h"
#include "kafka/share/share_service.h"
#include "kafka/topic_traffic.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/health.h"
#include "port/entropy.h"
#include "protocol/messages/share_acknowledge.h"
#include "snapshots/read_quorum.h"

namespace dlog::kafka {

using delivery::TopicPartition;
using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::size_t kShareSessionsPerConnectionMax = 16;
/// A response is built in memory, unlike that of a Fetch. Only its first batch may exceed this.
constexpr std::int32_t kShareResponseBytesMax = 8 << 20;
constexpr std::ptrdiff_t kFailedPartitionsMax = 100;
constexpr Duration kAcknowledgeTimeout = seconds(5);
constexpr std::int8_t kRecordLimitMode = 1;

/// One partition of a request: what the client wants, and the result.
struct SharePart {
    std::vector<delivery::Acknowledgement> acknowledgements = {};
    CoreId owner = {};
    bool is_new = false;
    /// Set once the request has made sure that this node leads the partition.
    bool is_visited = false;
    ErrorCode error = ErrorCode::kNone;
    std::optional<std::string> error_message = {};
    ErrorCode acknowledge_error = ErrorCode::kNone;
    LeaderHint leader = {};
    /// `ShareLeader::token` of the leader that applied the acknowledgements.
    std::int64_t token = 0;
    SharedRecords records = {};
};

/// Runs on the connection's core, except for the methods that take a partition's `owner`.
class ShareRequest {
  public:
    explicit ShareRequest(Request& request) : request_(request), core_(*request.core) {}

    /// Returns the error for the whole request, or kNone. `body` must outlive this object.
    template <class Body>
    Task<ErrorCode> begin(const Body* body, std::vector<TopicPartition> forgotten) {
        constexpr bool kFetches = std::is_same_v<Body, protocol::ShareFetchRequest>;
        key_ = {body->group_id.value_or(""), body->member_id.value_or("")};
        if (!may_use_group(request_, key_.group_id)) co_return ErrorCode::kGroupAuthorizationFailed;
        ShareSessionRequest wanted{.key = key_,
                                   .epoch = body->share_session_epoch,
                                   .forgotten = std::move(forgotten),
                                   .size_max = request_elements_max(request_)};
        for (const auto& topic : body->topics) {
            for (const auto& one : topic.partitions) {
                const TopicPartition place{topic.topic_id, one.partition_index};
                if (kFetches) wanted.added.push_back(place);
                if (kFetches && one.acknowledgement_batches.empty()) continue;
                SharePart& part = parts_[place];
                for (const auto& batch : one.acknowledgement_batches) {
                    part.acknowledgements.push_back(
                        {batch.first_offset, batch.last_offset, batch.acknowledge_types});
                }
            }
        }
        if (wanted.epoch == delivery::kOpeningEpoch) {
            if (!kFetches) co_return ErrorCode::kInvalidShareSessionEpoch;
            if (!parts_.empty()) co_return ErrorCode::kInvalidRequest;
        }
        co_return co_await use_session(std::move(wanted));
    }

    Task<void> acknowledge() {
        const Instant deadline = core_.ports.clock.now() + kAcknowledgeTimeout;
        for (auto& [place, part] : parts_) {
            if (part.acknowledgements.empty()) continue;
            part.acknowledge_error = part.error;
            if (part.error != ErrorCode::kNone) continue;
            co_await share_loop(&request_);
            part.acknowledge_error = co_await node::on(
                &core_, &core_.other(part.owner),
                [&](node::Core& owner) { return apply_acknowledgements(owner, place, part); });
        }
        // All writes have started before the request waits for the first.
        for (auto& [place, part] : parts_) {
            if (part.acknowledgements.empty() || part.acknowledge_error != ErrorCode::kNone)
                continue;
            part.acknowledge_error =
                co_await node::on(&core_, &core_.other(part.owner), [&](node::Core& owner) {
                    return await_stored(&owner, place, part.token, deadline);
                });
        }
        if (is_closing_) co_await release_share_locks(&core_, key_);
    }

    Task<void> fetch(const protocol::ShareFetchRequest* body, Instant deadline) {
        if (is_closing_ || body->is_renew_ack || body->max_records <= 0) co_return;
        const auto bytes_max = fetch_bytes_allowed(
            request_, static_cast<std::size_t>(std::clamp(
                          body->max_bytes, 0,
                          std::min(core_.config.fetch_bytes_max, kShareResponseBytesMax))));
        const ShareRead read{.demand = {.member_id = key_.member_id,
                                        .records_max = body->max_records,
                                        .is_strict = body->share_acquire_mode == kRecordLimitMode},
                             .bytes_max = bytes_max,
                             .caller = request_.caller};
        co_await confirm();
        while (!co_await acquire(read)) {
            if (core_.stopping.is_raised() || core_.ports.clock.now() >= deadline) break;
            std::vector<node::WatchedPartition> seen;
            for (const TopicPartition& place : order_) seen.push_back(parts_[place].records.watch);
            std::ranges::sort(seen, {}, &node::WatchedPartition::owner);
            co_await node::wait_for_progress(core_, seen, deadline);
            // If another connection has closed the session, its new locks would never be released.
            const auto is_open = [&](node::Core& there) {
                return there.part<ShareService>().is_open(key_);
            };
            if (!co_await node::on(&core_, &core_of_session(core_, key_), is_open)) break;
            // The privileges may have changed during the wait.
            if (!node::has_metadata_lease(core_) && needs_metadata_lease(request_)) break;
            if (view_ != core_.view) resolve();
        }
    }

    /// Calls `fill(part, out)` for each partition that has something to report.
    template <class Message, class Fill>
    Message response(Fill fill) {
        Message message;
        message.acquisition_lock_timeout_ms =
            static_cast<std::int32_t>(settings_.limits.lock_duration.ms());
        for (auto& [place, part] : parts_) {
            if (!part.is_new && part.acknowledgements.empty() && part.error == ErrorCode::kNone &&
                part.records.batches.empty()) {
                continue;
            }
            if (message.responses.empty() || message.responses.back().topic_id != place.topic) {
                message.responses.emplace_back().topic_id = place.topic;
            }
            auto& out = message.responses.back().partitions.emplace_back();
            out.partition_index = place.partition;
            out.current_leader = {.leader_id = -1, .leader_epoch = -1};
            if (is_about_leader(part.error) || is_about_leader(part.acknowledge_error)) {
                add_leader_hint(request_, *view_, part.leader, out.current_leader,
                                &message.node_endpoints);
            }
            fill(place, part, out);
        }
        return message;
    }

  private:
    Task<ErrorCode> use_session(ShareSessionRequest wanted) {
        const auto is_invalid = [](const std::string& name) {
            return name.empty() || name.size() > coordination::kMemberNameBytesMax;
        };
        if (is_invalid(key_.group_id) || is_invalid(key_.member_id) ||
            request_.share_sessions == nullptr) {
            co_return ErrorCode::kInvalidRequest;
        }
        // Sessions and locks belong to a user, so that a member id gives no access to another's.
        key_.member_id += '\n' + guard::share_of(*request_.caller);
        wanted.key = key_;
        std::vector<ShareSessionKey>& opened = *request_.share_sessions;
        is_closing_ = wanted.epoch == delivery::kClosingEpoch;
        if (is_closing_ || wanted.epoch == delivery::kOpeningEpoch) {
            std::erase_if(opened, [&](const ShareSessionKey& known) {
                return known.group_id == key_.group_id && known.member_id == key_.member_id;
            });
        }
        if (wanted.epoch == delivery::kOpeningEpoch) {
            if (opened.size() >= kShareSessionsPerConnectionMax) {
                co_return ErrorCode::kShareSessionLimitReached;
            }
            wanted.key.serial = core_.ports.entropy.next();
            opened.push_back(wanted.key);
        }
        auto plan = co_await node::on(
            &core_, &core_of_session(core_, key_),
            [&](node::Core& there) { return there.part<ShareService>().use_session(wanted); });
        if (!plan) co_return plan.error();
        key_.serial = plan->serial;
        order_ = std::move(plan->partitions);
        const bool fetches = request_.api->key == std::to_underlying(protocol::ApiKey::kShareFetch);
        for (const TopicPartition& place : order_) {
            if (fetches) parts_[place].is_new = plan->new_partitions.contains(place);
        }
        resolve();
        // The client still gets these errors, but cannot keep partitions that it may not read.
        const auto has_error = [](const auto& entry) {
            return entry.second.error != ErrorCode::kNone;
        };
        if (std::ranges::count_if(parts_, has_error) > kFailedPartitionsMax) {
            co_await close_share_sessions(&core_, std::vector(1, key_));
            // Records that this request acquired could never be acknowledged.
            is_closing_ = true;
        }
        co_return ErrorCode::kNone;
    }

    /// Authorizes the partitions, and finds their cores.
    void resolve() {
        view_ = core_.view;
        settings_ = share_settings_of(*view_, key_.group_id);
        const std::string& dead_letters = settings_.dead_letter_topic;
        writer_.reset();
        if (!dead_letters.empty() &&
            may(request_, access::Operation::kWrite, access::ResourceType::kTopic, dead_letters)) {
            writer_ = {*request_.caller, dead_letters};
        }
        const bool may_join = is_group_listed(request_, key_.group_id);
        for (auto& [place, part] : parts_) {
            const NamedTopic named = find_topic(request_, *view_, place.topic);
            part.error =
                may_join ? named.error_of(place.partition) : ErrorCode::kGroupAuthorizationFailed;
            if (part.error != ErrorCode::kNone) continue;
            part.owner = named.topic->owner(place.partition);
            if (dead_letters.empty() || writer_) continue;
            part.error = ErrorCode::kTopicAuthorizationFailed;
            part.error_message =
                "The consumers of this group need Write on its dead-letter topic " + dead_letters +
                ".";
        }
    }

    /// A failure ends the request after one pass, so `resolve` cannot clear its error.
    Task<void> confirm() {
        std::vector<snapshots::QuorumRead> reads;
        for (const TopicPartition& place : order_) {
            ErrorCode& error = parts_[place].error;
            if (error != ErrorCode::kNone || !view_->find(place.topic)->config.read_quorum)
                continue;
            reads.push_back({place.topic, PartitionId(place.partition), &error});
        }
        if (!reads.empty()) co_await snapshots::confirm_reads(&core_, reads);
    }

    ErrorCode apply_acknowledgements(node::Core& owner, TopicPartition place, SharePart& part) {
        const auto log = owner.shard.find(place.topic, PartitionId(place.partition));
        if (log == nullptr) return owner.missing_error(place.topic, ErrorCode::kUnknownTopicId);
        part.leader = hint_of(owner, *log);
        if (!log->leadership().is_here) return ErrorCode::kNotLeaderOrFollower;
        const auto leader = owner.part<ShareService>().find_leader(key_.group_id, place);
        if (leader == nullptr) return ErrorCode::kInvalidRecordState;
        part.token = leader->token();
        if (writer_) leader->set_dead_letter_writer(*writer_);
        return leader->acknowledge(key_.member_id, part.acknowledgements);
    }

    Task<ErrorCode> await_stored(node::Core* owner, TopicPartition place, std::int64_t token,
                                 Instant deadline) {
        const auto leader = owner->part<ShareService>().find_leader(key_.group_id, place);
        // A later leader does not have the acknowledgements.
        if (leader == nullptr || leader->token() != token)
            co_return ErrorCode::kNotLeaderOrFollower;
        co_return co_await leader->sync(deadline);
    }

    Task<ErrorCode> fetch_part(node::Core* owner, TopicPartition place, SharePart* part,
                               ShareRead read) {
        const PartitionId number(place.partition);
        auto& service = owner->part<ShareService>();
        const bool is_first = !std::exchange(part->is_visited, true);
        const auto log = owner->shard.find(place.topic, number);
        if (log == nullptr) co_return owner->missing_error(place.topic, ErrorCode::kUnknownTopicId);
        const node::TopicView* const topic = owner->view->find(place.topic);
        if (topic == nullptr || topic->is_hidden()) co_return ErrorCode::kUnknownTopicId;
        const bool is_latest =
            is_first ? (co_await find_confirmed(*owner, place.topic, number)).has_value()
                     : log->leadership().knows_committed && log->may_serve_reads();
        part->leader = hint_of(*owner, *log);
        if (!is_latest || !log->leadership().is_here || log->is_closed()) {
            co_return ErrorCode::kNotLeaderOrFollower;
        }
        auto leader = service.find_leader(key_.group_id, place);
        if (leader != nullptr && is_first && part->is_new) leader->verify();
        if (leader == nullptr) leader = service.start_leader(key_.group_id, log, *request_.caller);
        if (leader == nullptr) co_return ErrorCode::kNotLeaderOrFollower;
        if (writer_) leader->set_dead_letter_writer(*writer_);
        if (read.demand.records_max <= 0) co_return ErrorCode::kNone;
        auto records = co_await leader->fetch(read);
        if (!records) co_return records.error();
        part->records = *std::move(records);
        co_return ErrorCode::kNone;
    }

    /// Makes one pass over the partitions. Returns true if there are records or errors to report.
    Task<bool> acquire(ShareRead read) {
        bool has_error = false;
        for (const TopicPartition& place : order_) {
            SharePart& part = parts_[place];
            // A new partition is visited even by a full request, so that its leader verifies it.
            if (part.error == ErrorCode::kNone && (read.demand.records_max > 0 || part.is_new)) {
                co_await share_loop(&request_);
                part.error = co_await node::on(
                    &core_, &core_.other(part.owner),
                    [&](node::Core& owner) { return fetch_part(&owner, place, &part, read); });
            }
            has_error |= part.error != ErrorCode::kNone;
            const delivery::Acquisition& acquisition = part.records.acquisition;
            for (const delivery::RecordRange& range : acquisition.ranges) {
                read.demand.records_max -= range.count();
                read.demand.has_other_records = true;
            }
            read.bytes_max -= std::min(read.bytes_max, part.records.batches.size());
            if (acquisition.is_isolated || (read.demand.has_other_records && read.bytes_max == 0)) {
                read.demand.records_max = 0;
            }
        }
        co_return has_error || read.demand.has_other_records || order_.empty();
    }

    Request& request_;
    node::Core& core_;
    node::MetadataPtr view_;
    ShareSessionKey key_;
    ShareSettings settings_;
    std::optional<DeadLetterWriter> writer_;
    std::map<TopicPartition, SharePart> parts_;
    /// The session's partitions.
    std::vector<TopicPartition> order_;
    bool is_closing_ = false;
};

/// Java's share consumer fails on an error code that Kafka never sends in this place.
ErrorCode as_share_fetch_error(ErrorCode error) {
    switch (error) {
        case ErrorCode::kGroupAuthorizationFailed:
            return ErrorCode::kTopicAuthorizationFailed;
        case ErrorCode::kUnknownTopicId:
        case ErrorCode::kUnknownTopicOrPartition:
        case ErrorCode::kCorruptMessage:
        case ErrorCode::kKafkaStorageError:
            return error;
        default:
            return protocol::is_retriable(error) ? ErrorCode::kNotLeaderOrFollower : error;
    }
}

}  // namespace

Task<Response> handle_share_fetch(Request request) {
    using Message = protocol::ShareFetchResponse;
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::ShareFetchRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    request.frame = {};
    const Instant deadline = core.ports.clock.now() + milliseconds(std::max(0, body->max_wait_ms));
    std::vector<TopicPartition> forgotten;
    for (const auto& topic : body->forgotten_topics_data) {
        for (const std::int32_t number : topic.partitions)
            forgotten.push_back({topic.topic_id, number});
    }
    ShareRequest share(request);
    const ErrorCode error = co_await share.begin(&*body, std::move(forgotten));
    if (error != ErrorCode::kNone) co_return reject_all<Message>(request, error);
    co_await share.acknowledge();
    co_await share.fetch(&*body, deadline);
    std::size_t bytes = 0;
    auto message = share.response<Message>([&](TopicPartition place, SharePart& part, auto& out) {
        out.error_code = as_share_fetch_error(part.error);
        out.error_message = part.error_message;
        out.acknowledge_error_code = part.acknowledge_error;
        const Buffer& batches = part.records.batches;
        out.records = protocol::Records(batches.view());
        for (const delivery::RecordRange& range : part.records.acquisition.ranges) {
            out.acquired_records.push_back({range.first, range.last, range.delivery_count});
        }
        bytes += batches.size();
        if (batches.empty()) return;
        core.part<TopicTraffic>().add(place.topic, {.bytes_out = batches.size()});
        core.part<autopilot::Meters>().count(place.topic, place.partition,
                                             {.fetched_bytes = batches.size()});
    });
    core.metrics.fetched_bytes += bytes;
    message.throttle_time_ms = throttle_ms(request, bytes);
    co_return encode_response(request, message);
}

Task<Response> handle_share_acknowledge(Request request) {
    using Message = protocol::ShareAcknowledgeResponse;
    const auto body = decode_request<protocol::ShareAcknowledgeRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    ShareRequest share(request);
    const ErrorCode error = co_await share.begin(&*body, {});
    if (error != ErrorCode::kNone) co_return reject_all<Message>(request, error);
    co_await share.acknowledge();
    auto message = share.response<Message>([](TopicPartition, SharePart& part, auto& out) {
        out.error_code = part.acknowledgements.empty() ? part.error : part.acknowledge_error;
        out.error_message = part.error_message;
    });
    co_return respond(request, message);
}

}  // namespace dlog::kafka
