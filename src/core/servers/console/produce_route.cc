#include "console/produce_route.h"

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/result.h"
#include "base/time_text.h"
#include "client/producer/single_record.h"
#include "console/change_request.h"
#include "console/record_search.h"
#include "record/expectation.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using http::Response;
using port::Task;

namespace {

/// The producer copies a record on the event loop.
constexpr std::size_t kResentBytesMax = 4 << 20;
constexpr Duration kDeliveryTimeout = seconds(8);

using NullableBytes = std::optional<std::string>;

struct RecordContent {
    NullableBytes key;
    NullableBytes value;
    std::vector<std::pair<std::string, NullableBytes>> headers;
};

std::optional<ByteView> view_of(const NullableBytes& bytes) {
    return bytes ? std::optional(as_bytes(*bytes)) : std::nullopt;
}

NullableBytes copy_of(const std::optional<ByteView>& bytes) {
    return bytes ? NullableBytes(as_text(*bytes)) : std::nullopt;
}

/// The inverse of `json_bytes`.
RouteResult<NullableBytes> bytes_in(const sasl::Json& json, const std::string& name) {
    if (json.is_null(name)) return std::nullopt;
    if (auto text = json.text(name)) return text;
    const std::optional<std::string> digits = json.text(name + ".hex");
    std::string bytes;
    for (std::size_t i = 0; digits && i + 1 < digits->size(); i += 2) {
        const int high = hex_value((*digits)[i]);
        const int low = hex_value((*digits)[i + 1]);
        if (high >= 0 && low >= 0) bytes += static_cast<char>(high * 16 + low);
    }
    if (digits && bytes.size() * 2 == digits->size()) return bytes;
    return unexpected(web::json_rejection(
        400, name + R"( must be a string, null, or {"hex": …} with two digits for each byte.)"));
}

RouteResult<RecordContent> content_in(const sasl::Json& body) {
    // A misspelled member must not write a tombstone.
    if (!body.has("value")) {
        return unexpected(web::json_rejection(400, "Specify value or source.",
                                              R"(A tombstone has "value": null.)"));
    }
    RecordContent content;
    DLOG_TRY_ASSIGN(content.key, bytes_in(body, "key"));
    DLOG_TRY_ASSIGN(content.value, bytes_in(body, "value"));
    const std::vector<sasl::Json> headers = body.objects("headers");
    for (const sasl::Json& header : headers) {
        DLOG_TRY_ASSIGN(NullableBytes value, bytes_in(header, "value"));
        if (auto name = header.text("name"))
            content.headers.emplace_back(*std::move(name), std::move(value));
    }
    if (body.is_null("headers") || content.headers.size() == body.length("headers")) return content;
    return unexpected(
        web::json_rejection(400, R"(headers must be a list of {"name": …, "value": …}.)"));
}

RecordContent content_of(record::Record record) {
    RecordContent content{.key = copy_of(record.key), .value = copy_of(record.value)};
    while (record.headers.count() > 0) {
        const record::RecordHeader header = record.headers.next();
        // The condition of the original write can never hold again. SQL sets it on each row.
        if (as_text(header.key) == record::kExpectHeader) continue;
        content.headers.emplace_back(as_text(header.key), copy_of(header.value));
    }
    return content;
}

Task<RouteResult<RecordContent>> read_source(const Request* request, sasl::Json body) {
    const std::optional<std::string> topic = body.text("source.topic");
    DLOG_CO_TRY_ASSIGN(const auto partition, integer_in(body, "source.partition", 0, INT32_MAX));
    DLOG_CO_TRY_ASSIGN(const auto offset, integer_in(body, "source.offset", 0, INT64_MAX - 1));
    if (!topic || !partition || !offset || body.has("key") || body.has("value") ||
        body.has("headers")) {
        co_return unexpected(web::json_rejection(
            400,
            "source needs a topic, a partition and an offset, and replaces key, value and "
            "headers."));
    }
    // The timestamp detects a topic that was recreated after the user saw the record.
    const std::optional<std::string> timestamp = body.text("source.timestamp");
    RouteResult<RecordContent> content =
        unexpected(web::json_rejection(404, "The source record does not exist.",
                                       "Retention, compaction or a user may have deleted it."));
    const RecordSearch::Visit visit = [&](std::int32_t /*partition*/,
                                          const record::Record& record) {
        if (timestamp && *timestamp != utc_text(record.timestamp)) return false;
        const std::size_t size = record.key.value_or(ByteView()).size() +
                                 record.value.value_or(ByteView()).size() +
                                 record.headers.bytes().size();
        if (size <= kResentBytesMax) {
            content = content_of(record);
        } else {
            content = unexpected(web::json_rejection(413, "Only records up to 4 MiB can be resent.",
                                                     "Copy this one with a Kafka client."));
        }
        return false;
    };
    RecordSearch search(
        request->context.turns, access::charged_user(request->caller.principal.name), *topic,
        {{static_cast<std::int32_t>(*partition), Offset{*offset}, Offset{*offset + 1}}});
    const auto read = co_await search.step(request->cluster, &visit);
    if (read || read.error().code == protocol::ErrorCode::kOffsetOutOfRange ||
        read.error().code == protocol::ErrorCode::kOffsetNotAvailable)
        co_return content;
    co_return unexpected(web::rejection_of(read.error()));
}

/// A plaintext copy of an encrypted value would outlive `dlog forget`.
RouteResult<void> check_encryption(const Request& request, const std::string& source,
                                   const std::string& target) {
    const auto is_encrypted = [&](const std::string& name) {
        const node::TopicView* const topic = request.core().view->find(name);
        return topic != nullptr && topic->config.encrypts_values;
    };
    if (!is_encrypted(source) || is_encrypted(target)) return {};
    return unexpected(web::json_rejection(
        400, "A record of an encrypted topic can be resent only to an encrypted topic.",
        "Select a topic with encryption=per-key."));
}

Task<client::Result<client::RecordLocation>> write_content(const Request* request,
                                                           std::string topic,
                                                           std::int32_t partition,
                                                           RecordContent content) {
    DLOG_CO_TRY(
        authorize(*request, access::Operation::kWrite, access::ResourceType::kTopic, topic));
    DLOG_CO_TRY(co_await request->cluster.shape_of(topic, request->deadline));
    std::vector<record::RecordHeader> headers;
    for (const auto& [name, value] : content.headers)
        headers.push_back({as_bytes(name), view_of(value)});
    co_return co_await client::write_single(
        request->cluster,
        {.linger = {}, .delivery_timeout = kDeliveryTimeout, .may_create_topics = false},
        {.topic = topic,
         .partition = partition,
         .key = view_of(content.key),
         .value = view_of(content.value),
         .headers = headers});
}

}  // namespace

Task<RouteResult<Response>> produce_record(const Request* request, std::string name) {
    DLOG_CO_TRY_ASSIGN(const Change change, requested_change(*request));
    if (change.is_dry_run) co_return web::json_rejection(400, "A record has no dry run.");
    DLOG_CO_TRY_ASSIGN(const auto partition, integer_in(change.body, "partition", 0, INT32_MAX));
    RecordContent content;
    if (change.body.has("source")) {
        DLOG_CO_TRY_ASSIGN(content, co_await read_source(request, change.body));
        DLOG_CO_TRY(check_encryption(*request, *change.body.text("source.topic"), name));
    } else {
        DLOG_CO_TRY_ASSIGN(content, content_in(change.body));
    }
    const auto written = co_await write_content(
        request, name, static_cast<std::int32_t>(partition.value_or(-1)), std::move(content));
    std::string resources = "topic:" + name;
    if (written) {
        resources += ", record:" + std::to_string(written->partition) + '@' +
                     std::to_string(written->offset.value);
    }
    co_await web::audit_change(&request->core(), request->caller, "Produce", resources,
                               written ? std::nullopt : std::optional(written.error()));
    if (written) {
        co_return web::json_response(
            json_object({{"partition", std::to_string(written->partition)},
                         {"offset", std::to_string(written->offset.value)}}));
    }
    if (!client::leaves_unknown(written.error())) co_return web::rejection_of(written.error());
    co_return web::json_rejection(503, written.error().text(),
                                  "The record may have been written. Check before you retry.");
}

}  // namespace dlog::console
