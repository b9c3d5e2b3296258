#include "sqlnode/sql_route.h"

#include <string>
#include <string_view>
#include <utility>

#include "base/quotes.h"
#include "http/accept.h"
#include "http/response.h"
#include "sqlnode/response_stream.h"
#include "web/json_response.h"
#include "wire/frames.h"

namespace dlog::sqlnode {

namespace {

/// A row format and the content type that selects it.
struct RowEncoding {
    std::string_view content_type;
    wire::RowFormat format;
};

constexpr RowEncoding kShapes[] = {
    {"application/json", wire::RowFormat::kJson},
    {"application/x-ndjson", wire::RowFormat::kJsonLines},
    {"application/vnd.dlog.rows", wire::RowFormat::kRows},
    {"text/csv; charset=utf-8", wire::RowFormat::kCsv},
    {"application/vnd.apache.parquet", wire::RowFormat::kParquet},
    {"application/vnd.apache.arrow.stream", wire::RowFormat::kArrow},
};

std::string requested_database(const http::Request& request) {
    const std::string* const name = request.head.parameter("database");
    return name == nullptr ? std::string() : *name;
}

port::Task<http::Response> subscribe(supervisor::Service* service, const port::Ports* home,
                                     http::Request request, access::Caller caller) {
    const std::string* const query = request.head.parameter("query");
    if (query == nullptr) {
        co_return http::say(400, "name a table or a SELECT, as in /v1/subscribe?query=orders");
    }
    std::string options;
    // After a reconnection, the header is newer than a token in the URL.
    const std::string* token = request.head.header("last-event-id");
    if (token == nullptr || token->empty()) token = request.head.parameter("resume");
    if (token != nullptr) options = "WITH (resume = " + in_quotes(*token, '\'') + ") ";
    for (const char* const name : {"snapshot", "progress"}) {
        const std::string* const value = request.head.parameter(name);
        if (value == nullptr) continue;
        if (*value != "true" && *value != "false") {
            co_return http::say(400, std::string(name) + " must be true or false");
        }
        options += "WITH (" + std::string(name) + " = " + *value + ") ";
    }
    auto rows = co_await run_statement(service, &home->spawn, std::move(caller),
                                       wire::HttpStatement{.text = "SUBSCRIBE " + options + *query,
                                                           .format = wire::RowFormat::kEvents,
                                                           .database = requested_database(request)},
                                       std::move(request.gone));
    if (!rows) co_return std::move(rows).error();
    co_return ResponseStream::response_of(*std::move(rows), "text/event-stream");
}

}  // namespace

port::Task<http::Response> handle_sql(supervisor::Service* service, node::Core* home,
                                      http::Request request, access::Caller caller) {
    const std::string* const accept = request.head.header("accept");
    const RowEncoding* const shape =
        http::most_preferred(kShapes, accept == nullptr ? "" : *accept);
    if (shape == nullptr) {
        co_return http::say(
            406,
            "Accept must allow application/json, application/x-ndjson, application/vnd.dlog.rows, "
            "text/csv, application/vnd.apache.parquet or application/vnd.apache.arrow.stream");
    }
    auto at = web::time_asked(request.head, home->shard.wall_now());
    if (!at) co_return std::move(at).error();
    auto record_time = parse_record_time(request.head.parameter("record_time"));
    if (!record_time) co_return std::move(record_time).error();
    auto rows = co_await run_statement(service, &home->ports.spawn, std::move(caller),
                                       wire::HttpStatement{.text = std::move(request.body),
                                                           .format = shape->format,
                                                           .at = at->value_or(kNoTimestamp),
                                                           .uses_record_time = *record_time,
                                                           .database = requested_database(request)},
                                       std::move(request.gone));
    if (!rows) co_return std::move(rows).error();
    co_return ResponseStream::response_of(*std::move(rows), shape->content_type);
}

web::Route subscribe_route(supervisor::Service& service, const port::Ports& home) {
    return {.method = "GET",
            .path = "/v1/subscribe",
            .answer = [&service, &home](http::Request request, access::Caller caller) {
                return subscribe(&service, &home, std::move(request), std::move(caller));
            }};
}

web::Route sql_route(supervisor::Service& service, node::Core& home) {
    return {.method = "POST",
            .path = "/v1/sql",
            .body_bytes_max = kStatementBytesMax,
            .answer = [&service, &home](http::Request request, access::Caller caller) {
                return handle_sql(&service, &home, std::move(request), std::move(caller));
            }};
}

}  // namespace dlog::sqlnode
