#include "kafka/handlers/produce_trace.h"

#include <optional>

#include "base/assert.h"
#include "kafka/gateway.h"
#include "kafka/tracer.h"
#include "node/core.h"
#include "record/batch.h"
#include "record/reader.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ProduceResponse;

/// No topic has a longer name, but a request may contain one.
constexpr std::size_t kTopicBytesMax = 249;
constexpr std::size_t kMessageBytesMax = 500;

std::optional<protocol::TraceContext> context_in(ByteView batch, record::ReaderScratch& scratch) {
    const auto header = record::read_batch_header(batch);
    if (!header || header->is_compressed()) return std::nullopt;
    auto reader = record::BatchReader::open(batch, scratch);
    record::Record first;
    if (!reader || !reader->next(first).value_or(false)) return std::nullopt;
    while (first.headers.count() > 0) {
        const record::RecordHeader field = first.headers.next();
        if (field.value && as_text(field.key) == protocol::kTraceparent) {
            return protocol::parse_traceparent(as_text(*field.value));
        }
    }
    return std::nullopt;
}

/// The partition that represents a request: the first rejected one, or else the first one.
struct Outcome {
    const ProduceResponse::TopicProduceResponse* topic = nullptr;
    const ProduceResponse::PartitionProduceResponse* partition = nullptr;
    bool has_failed = false;
    std::size_t partition_count = 0;
};

Outcome outcome_of(const ProduceResponse& response) {
    Outcome outcome;
    for (const auto& topic : response.responses) {
        for (const auto& partition : topic.partition_responses) {
            const bool has_failed = partition.error_code != ErrorCode::kNone;
            if (outcome.partition_count++ > 0 && (outcome.has_failed || !has_failed)) continue;
            outcome.topic = &topic;
            outcome.partition = &partition;
            outcome.has_failed = has_failed;
        }
    }
    return outcome;
}

}  // namespace

void AppendWatch::begin(const port::Clock& clock) {
    clock_ = &clock;
    trace_.began = clock.exact_now();
}

void AppendWatch::tried(ErrorCode error) {
    if (partition_ != nullptr) return;
    trace_.appended = clock_->exact_now();
    trace_.error = error;
}

void AppendWatch::appended(partition::Partition& partition, const partition::Admitted& admitted,
                           std::int64_t records) {
    DLOG_ASSERT(clock_ != nullptr && partition_ == nullptr);
    trace_.appended = clock_->exact_now();
    trace_.records = records;
    trace_.offset = admitted.base_offset;
    trace_.is_cached = partition.config().write_caching;
    partition_ = &partition;
    next_offset_ = admitted.next_offset;
    notified();
}

void AppendWatch::notified() {
    if (!trace_.stored && partition_->stored_offset() >= next_offset_) {
        trace_.stored = clock_->exact_now();
    }
    if (!trace_.committed && partition_->high_watermark() >= next_offset_) {
        trace_.committed = clock_->exact_now();
    }
    if (!trace_.stored || !trace_.committed) partition_->progress().add(*this);
}

void AppendWatch::end(ErrorCode error) {
    stop_listening();
    trace_.error = error;
    if (partition_ != nullptr) trace_.ended = clock_->exact_now();
}

void follow_first_record(const Request& request, ByteView batch) {
    // A record without headers ends with a header count of 0, so most batches stop here.
    if (batch.empty() || batch.back() == 0) return;
    RequestTracePtr& trace = *request.trace;
    Tracer& tracer = *request.gateway->tracer();
    if (trace == nullptr ? !tracer.may_follow() : trace->parent.has_value()) return;
    const auto parent = context_in(batch, request.core->scratch);
    if (!parent) return;
    if (trace == nullptr) {
        trace = Tracer::make_trace(request, request.frame.arrived, request.frame.bytes.size());
    }
    tracer.follow(*trace, *parent);
}

void note_outcome(const Request& request, const ProduceResponse& response, Instant arrived,
                  std::size_t frame_bytes) {
    const Outcome outcome = outcome_of(response);
    if (outcome.partition == nullptr) return;
    RequestTracePtr& trace = *request.trace;
    if (trace == nullptr) {
        const Duration duration = request.core->ports.clock.now() - request.received;
        if (!request.gateway->tracer()->wants_late(duration, outcome.has_failed)) return;
        trace = Tracer::make_trace(request, arrived, frame_bytes);
    }
    const node::TopicView* const by_id = request.core->view->find(outcome.topic->topic_id);
    trace->topic =
        by_id != nullptr ? by_id->topic->name : outcome.topic->name.substr(0, kTopicBytesMax);
    trace->partition = outcome.partition->index;
    trace->partition_count = outcome.partition_count;
    if (!outcome.has_failed) return;
    trace->error = protocol::error_code_name(outcome.partition->error_code);
    if (const auto& message = outcome.partition->error_message) {
        trace->error += ": " + message->substr(0, kMessageBytesMax);
    }
}

}  // namespace dlog::kafka
