/// AppendCopy: appends batches of another log to a topic with `mirror.source`, preserving their
/// offsets.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "autopilot/meters.h"
#include "base/result.h"
#include "integrity/sealing/sealed_value.h"
#include "kafka/encrypted_values.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "kafka/live_topics.h"
#include "kafka/loop_budget.h"
#include "kafka/topic_traffic.h"
#include "metadata/mirror_source.h"
#include "metadata/settings/retention_lock.h"
#include "node/errors.h"
#include "partition/commit_times.h"
#include "port/clock.h"
#include "protocol/messages/append_copy.h"
#include "record/copy.h"
#include "record/end_marker.h"

namespace dlog::kafka {

namespace {

using access::Operation;
using protocol::AppendCopyRequest;
using protocol::AppendCopyResponse;
using protocol::ErrorCode;

/// The number of record bytes that are validated per event loop iteration.
constexpr std::size_t kTurnBytes = 512 << 10;
constexpr Duration kWaitMax = seconds(60);
/// A segment spans at most this many offsets, so a wide range creates files even without records.
constexpr std::int64_t kSegmentOffsets = std::int64_t{1} << 31;
/// A segment has three files of at least one block each.
constexpr std::size_t kEmptySegmentBytes = 3 * 4096;

struct CopyPart {
    using ResponseType = AppendCopyResponse::CopyPartitionResponse;

    TopicId topic_id;
    CoreId owner;
    const AppendCopyRequest::CopyPartition* asked = nullptr;
    ResponseType* answer = nullptr;
    /// The partition; set between the append and its commit. Used only on the core that owns it.
    partition::PartitionPtr log = {};
    partition::Admitted admitted = {};
    /// A retention lock or a legal hold overrides the source's log start offset.
    bool keeps_records = false;
};

void reject_copy(CopyPart& part, ErrorCode code, std::string_view message) {
    part.answer->error_code = code;
    part.answer->error_message = std::string(message);
    part.answer->is_appended = false;
}

void reject_copy(CopyPart& part, partition::Error error) {
    if (error == partition::Error::kReadOnly) {
        return reject_copy(part, ErrorCode::kPolicyViolation,
                           "The topic's mirror.source does not match this source.");
    }
    reject_copy(part, node::error_code_of(error), partition::error_name(error));
}

/// Copied batches may contain transaction markers and records that the topic's validation would
/// reject, so the Write privilege alone is not enough.
ErrorCode check_access(const Request& request, const node::TopicView& topic,
                       const AppendCopyRequest::CopyPartition& asked) {
    const auto may_do = [&](Operation operation) {
        return may(request, operation, access::ResourceType::kTopic, topic.topic->name);
    };
    const bool is_allowed = may_do(Operation::kWrite) &&
                            (asked.start <= 0 || may_do(Operation::kDelete)) &&
                            (!is_live(topic) || is_super(request));
    if (!is_allowed) return ErrorCode::kTopicAuthorizationFailed;
    return topic.is_internal ? ErrorCode::kInvalidTopicException : ErrorCode::kNone;
}

/// Bounds the segments that the offset ranges of one request create, and returns their number.
/// The partitions beyond the bound get a retriable error.
std::size_t limit_new_segments(std::vector<CopyPart>& parts) {
    std::int64_t total = 0;
    std::erase_if(parts, [&total](CopyPart& part) {
        const std::int64_t from = part.asked->from;
        const std::int64_t to = part.asked->to;
        // Invalid ranges append nothing, so they create no segments.
        if (from < 0 || to < from || to - from > record::kCopiedOffsetsMax) return false;
        const std::int64_t segments = (to - from) / kSegmentOffsets;
        if (total + segments <= record::kCopiedOffsetsMax / kSegmentOffsets) {
            total += segments;
            return false;
        }
        reject_copy(part, ErrorCode::kThrottlingQuotaExceeded,
                    "The request covers too many offsets. Send this partition again.");
        return true;
    });
    return static_cast<std::size_t>(total);
}

/// In an encrypted topic, a plaintext value would stop consumers and survive `dlog forget`.
struct PlaintextDetector final : record::RecordObserver {
    void seen(std::int32_t /*index*/, const record::Record& record) override {
        is_found = is_found ||
                   (record.value && !(record.key && sealing::read_sealed_value(*record.value)));
    }
    bool is_found = false;
};

/// Validates on the loop if the batch is small when decompressed, or else in the compute pool.
port::Task<record::Result<std::size_t>> validate_copied(node::Core* owner, const Request* request,
                                                        ByteView batch,
                                                        PlaintextDetector* plaintext) {
    // Copies are decoded record by record, which is slower than a producer's validation.
    constexpr std::size_t kOnLoopBytes = kLoopBudgetBytes / 4;
    record::Result<std::size_t> size;
    if (batch.size() <= kOnLoopBytes) {
        const std::size_t usual =
            std::exchange(owner->scratch.decompressed_bytes_max, kOnLoopBytes);
        size = record::validate_for_copy(batch, owner->scratch, plaintext);
        owner->scratch.decompressed_bytes_max = usual;
        if (size || size.error() != record::Error::kBomb) co_return size;
    }
    const auto slot =
        co_await owner->part<Gateway>().compute_slots().take(1, guard::share_of(*request->caller));
    co_await owner->ports.spawn.offload([&] {
        record::ReaderScratch scratch;
        size = record::validate_for_copy(batch, scratch, plaintext);
    });
    co_return size;
}

port::Task<record::Result<record::BatchRun>> read_batches(
    node::Core* owner, Request* request, const AppendCopyRequest::CopyPartition* asked,
    PlaintextDetector* plaintext) {
    if (asked->start > asked->to) co_return unexpected(record::Error::kBadOffsets);
    Buffer bytes =
        asked->records.size() > 0 ? request->frame.bytes.slice_of(asked->records.view()) : Buffer();
    DLOG_CO_TRY_ASSIGN(
        record::BatchRun run,
        record::split_copy(std::move(bytes), Offset(asked->from), Offset(asked->to)));
    std::size_t turn_bytes = 0;
    for (const record::RunBatch& batch : run) {
        DLOG_CO_TRY_ASSIGN(const std::size_t size_bytes,
                           co_await validate_copied(owner, request, batch.bytes.view(), plaintext));
        turn_bytes += std::max(size_bytes, batch.bytes.size());
        if (turn_bytes < kTurnBytes) continue;
        turn_bytes = 0;
        co_await port::yield(owner->ports.spawn);
    }
    co_return run;
}

void count(node::Core& owner, TopicId topic, std::int32_t partition, const record::BatchRun& run) {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    for (const record::RunBatch& batch : run) {
        records += static_cast<std::uint64_t>(batch.header.record_count);
        bytes += batch.bytes.size();
    }
    owner.part<TopicTraffic>().add(topic, {.records_in = records, .bytes_in = bytes});
    owner.part<autopilot::Meters>().count(topic, partition, {.produced_bytes = bytes});
}

/// Returns the GC threshold that these batches require: none if they lack no record. If the client
/// does not know the source's, the end of the last incomplete batch is a lower bound.
Offset copied_compacted_end(const record::BatchRun& run, Offset of_source) {
    Offset end;
    for (const record::RunBatch& batch : run) {
        const Offset next = batch.header.next_offset();
        const bool is_whole = batch.header.record_count == next.since(batch.header.base_offset);
        if (!is_whole) end = std::max(next, of_source);
    }
    return end;
}

/// True if the run would raise the number of open transactions beyond the limit.
bool opens_too_many(const partition::Partition& log, const record::BatchRun& run) {
    const auto& present = log.commit_times().open_transactions();
    const std::size_t limit = std::max(present.size(), partition::kOpenTransactionsMax);
    if (present.size() + run.size() <= limit) return false;
    std::set<ProducerId> open;
    for (const auto& [first, producer] : present) open.insert(producer);
    for (const auto& [bytes, header] : run) {
        if (header.is_control()) {
            if (record::read_end_marker(bytes.view())) open.erase(header.producer_id);
        } else if (header.is_transactional()) {
            open.insert(header.producer_id);
        }
    }
    return open.size() > limit;
}

/// Runs on the partition's core. Does not wait for the commit.
port::Task<void> append_copied_batches(node::Core* owner, CopyPart* part, Request* request) {
    const bool only_asks = part->asked->from < 0;
    record::Result<record::BatchRun> run;
    PlaintextDetector plaintext;
    if (!only_asks) run = co_await read_batches(owner, request, part->asked, &plaintext);
    if (!run) {
        co_return reject_copy(*part, node::error_code_of(run.error()),
                              record::error_text(run.error()));
    }
    // Nothing suspends from here on, so the log end offset cannot change between the check and the
    // append.
    const auto log = owner->shard.find(part->topic_id, PartitionId(part->asked->partition_index));
    const node::TopicView* const topic =
        owner->view == nullptr ? nullptr : owner->view->find(part->topic_id);
    if (log == nullptr || topic == nullptr) {
        part->answer->error_code = owner->missing_error(part->topic_id);
        co_return;
    }
    if (lacks_proofs(*owner, topic->config))
        co_return reject_copy(*part, ErrorCode::kPolicyViolation, metadata::kLacksProofs);
    if (topic->config.encrypts_values && plaintext.is_found) {
        co_return reject_copy(*part, ErrorCode::kInvalidRecord,
                              "The topic has encryption=per-key, but a copied value is not "
                              "encrypted. Copy the batches as the source stores them.");
    }
    const bool is_due = !only_asks && log->log_end_offset() == Offset(part->asked->from);
    if (!is_due) run->clear();
    if (log->leadership().accepts_appends && !run->empty() &&
        std::cmp_less(log->live_replicas(), topic->config.min_insync_replicas)) {
        co_return reject_copy(*part, ErrorCode::kNotEnoughReplicas, "Too few replicas are alive.");
    }
    if (opens_too_many(*log, *run)) {
        co_return reject_copy(*part, ErrorCode::kInvalidRecord,
                              "The partition would have too many open transactions.");
    }
    part->keeps_records = !metadata::check_unprotected(*topic->topic) &&
                          log->log_start_offset() < log->log_end_offset();
    const auto admitted = log->append_copy(*run);
    if (!admitted) co_return reject_copy(*part, admitted.error());
    log->commit_times().inherit_compacted_end(
        copied_compacted_end(*run, Offset(part->asked->compacted_end)));
    count(*owner, part->topic_id, log->key().partition.value, *run);
    part->answer->is_appended = is_due;
    part->log = log;
    part->admitted = *admitted;
}

port::Task<partition::Result<void>> settle(partition::Partition* log, const CopyPart* part,
                                           Instant deadline) {
    DLOG_CO_TRY(co_await log->committed(part->admitted, deadline));
    // Without a lease this node may have lost the partition to a leader whose log is longer.
    if (!log->may_serve_reads()) co_return unexpected(partition::Error::kNotLeader);
    const Offset wanted(part->asked->start);
    if (!part->answer->is_appended || part->keeps_records || wanted <= log->log_start_offset())
        co_return {};
    DLOG_CO_TRY_ASSIGN(const Offset start, co_await log->delete_records(wanted));
    co_return co_await log->start_committed(start, deadline);
}

/// Runs on the partition's core.
port::Task<void> await_commit(CopyPart* part, Instant deadline) {
    const partition::PartitionPtr log = std::move(part->log);
    if (log == nullptr) co_return;
    const auto settled = co_await settle(log.get(), part, deadline);
    if (!settled) co_return reject_copy(*part, settled.error());
    part->answer->start = log->log_start_offset().value;
    part->answer->end = part->admitted.next_offset.value;
}

}  // namespace

port::Task<Response> handle_append_copy(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<AppendCopyRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    // A mirror sends many of these per second, so only denied requests are audited.
    note_dry_run(request, true);
    AppendCopyResponse response;
    NamedPartitions named;
    // `resolve_partitions` finds each topic once, in the order of the request.
    std::size_t found_count = 0;
    const auto find = [&](std::string_view name) {
        ++found_count;
        return find_topic(request, *core.view, name);
    };
    const auto check = [&](const node::TopicView& topic, const auto& asked) {
        const ErrorCode error = check_access(request, topic, asked);
        if (error != ErrorCode::kNone) return error;
        const std::string_view source = metadata::mirror_source_of(topic.topic->configs);
        if (source.empty() || source != body->topics[found_count - 1].source) {
            return ErrorCode::kPolicyViolation;
        }
        return named.take(topic, asked.partition_index);
    };
    std::vector<CopyPart> parts = resolve_partitions<CopyPart>(*body, response, find, check);
    request.quota->extra_written_bytes = limit_new_segments(parts) * kEmptySegmentBytes;
    const Instant deadline =
        core.ports.clock.now() + std::min(milliseconds(std::max(0, body->timeout_ms)), kWaitMax);
    // Append to all partitions before waiting for any, so that they share fsyncs.
    co_await visit_owners(&core, &parts, [&request](node::Core* owner, CopyPart* part) {
        return append_copied_batches(owner, part, &request);
    });
    co_await visit_owners(&core, &parts, [deadline](node::Core* /*owner*/, CopyPart* part) {
        return await_commit(part, deadline);
    });
    co_return respond(request, response);
}

}  // namespace dlog::kafka
