#include "telemetry/node/observe/request_spans.h"

#include <string>

#include "base/assert.h"
#include "kafka/api_table.h"
#include "telemetry/id_bytes.h"
#include "telemetry/json_values.h"
#include "telemetry/node/observe/origin.h"

namespace dlog::observe {

namespace {

using kafka::AppendTrace;
using kafka::RequestTrace;

/// Attribute names without the "dlog." prefix follow OpenTelemetry's semantic conventions.
class Attributes {
  public:
    Attributes& text(std::string_view name, std::string_view value) {
        telemetry::append_text_member(json_, name, value);
        return *this;
    }
    template <class Number>
    Attributes& number(std::string_view name, Number value) {
        return bare(name, std::to_string(value));
    }
    Attributes& bare(std::string_view name, std::string_view json) {
        telemetry::append_json_member(json_, name, json);
        return *this;
    }
    Attributes& partition(std::string_view topic, std::int32_t number) {
        text("messaging.destination.name", topic);
        return text("messaging.destination.partition.id", std::to_string(number));
    }
    [[nodiscard]] std::string json() const { return json_.size() > 1 ? json_ + '}' : ""; }

  private:
    std::string json_ = "{";
};

std::string_view sampling_name(kafka::Sampling sampling) {
    switch (sampling) {
        case kafka::Sampling::kRandom:
            return "random";
        case kafka::Sampling::kSlowest:
            return "slowest";
        case kafka::Sampling::kFailed:
            return "failed";
        case kafka::Sampling::kFollowed:
            return "followed";
    }
    DLOG_UNREACHABLE();
}

Attributes span_attributes(const RequestTrace& trace) {
    Attributes attributes;
    attributes.text("messaging.system", "kafka").text("messaging.client.id", trace.client_id);
    attributes.text("network.peer.address", trace.peer).text("user.name", trace.user);
    if (trace.partition_count > 0) {
        attributes.partition(trace.topic, trace.partition);
        attributes.number("dlog.partitions", trace.partition_count);
    }
    attributes.number("dlog.version", trace.version).number("dlog.bytes", trace.request_bytes);
    attributes.number("dlog.answer.bytes", trace.response_bytes);
    return attributes.text("dlog.sampling", sampling_name(trace.sampling));
}

struct Step {
    std::string_view name;
    Instant began;
    Instant ended;
    Attributes attributes = {};
    std::string_view error = {};
};

/// Writes the spans of one trace.
class TraceWriter {
  public:
    TraceWriter(const RequestTrace& trace, const SpanOrigin& origin, Random& random,
                telemetry::Rows& rows)
        : origin_(origin), random_(random), rows_(rows), request_id_(new_id()) {
        if (trace.parent) {
            trace_id_ = telemetry::id_bytes(trace.parent->trace_high) +
                        telemetry::id_bytes(trace.parent->trace_low);
            client_id_ = telemetry::id_bytes(trace.parent->span);
        } else {
            trace_id_ = new_id();
            trace_id_ += new_id();
        }
    }

    void add_request(const Step& step) { add(step, "server", request_id_, client_id_); }
    void add_step(const Step& step) { add(step, "internal", new_id(), request_id_); }

  private:
    /// An all-zero ID is invalid.
    std::string new_id() { return telemetry::id_bytes(1 + random_.below(UINT64_MAX)); }

    void add(const Step& step, std::string_view kind, std::string_view id,
             std::string_view parent) {
        DLOG_ASSERT(step.began <= step.ended, step.name);
        rows_.add(
            telemetry::Span{.start_ns = static_cast<std::uint64_t>(origin_.zero_ns + step.began.ns),
                            .duration_ns = static_cast<std::uint64_t>((step.ended - step.began).ns),
                            .trace_id = trace_id_,
                            .span_id = id,
                            .parent_span_id = parent,
                            .name = step.name,
                            .service = kService,
                            .kind = kind,
                            .status = step.error.empty() ? "unset" : "error",
                            .status_message = step.error,
                            .attributes = step.attributes.json(),
                            .resource = origin_.resource});
    }

    const SpanOrigin& origin_;
    Random& random_;
    telemetry::Rows& rows_;
    const std::string request_id_;
    std::string trace_id_;
    std::string client_id_;
};

void add_append(const AppendTrace& batch, TraceWriter& writer) {
    const bool has_failed = batch.error != protocol::ErrorCode::kNone;
    const std::string_view error = has_failed ? protocol::error_code_name(batch.error) : "";
    Attributes place;
    place.partition(batch.topic, batch.partition);
    Step append{"append", batch.began, batch.appended, place, batch.ended ? "" : error};
    append.attributes.number("dlog.bytes", batch.size_bytes);
    if (batch.ended) {
        append.attributes.number("messaging.batch.message_count", batch.records);
        append.attributes.number("messaging.kafka.offset", batch.offset.value);
    }
    writer.add_step(append);
    if (!batch.ended) return;
    // Local sync and replication run concurrently. Other replicas may commit a batch before it is
    // durable on this one.
    const auto wait = [&](std::string_view name, const std::optional<Instant>& reached) {
        Step step{name, batch.appended, reached.value_or(*batch.ended), place,
                  reached ? "" : error};
        if (!reached) step.attributes.bare("dlog.unfinished", "true");
        return step;
    };
    writer.add_step(wait(batch.is_cached ? "write" : "sync", batch.stored));
    if (batch.replicas == 0) return;
    Step replication = wait("replication", batch.committed);
    replication.attributes.number("dlog.replicas", batch.replicas);
    writer.add_step(replication);
}

}  // namespace

void add_spans(const RequestTrace& trace, const SpanOrigin& origin, Random& random,
               telemetry::Rows& rows) {
    TraceWriter writer(trace, origin, random, rows);
    writer.add_request({trace.api, trace.arrived, trace.arrived + trace.duration(),
                        span_attributes(trace), trace.error});
    if (trace.api_key != kafka::kProduceKey) return;
    writer.add_step({"socket", trace.arrived, trace.received});
    for (const AppendTrace& batch : trace.appends) add_append(batch, writer);
    if (trace.sent) writer.add_step({"answer", trace.answered, *trace.sent});
}

}  // namespace dlog::observe
