#include "web/registry_route.h"

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "confluent/request.h"
#include "guard/core_guard.h"
#include "kafka/compute_pool.h"
#include "registry/service.h"
#include "web/large_text.h"

namespace dlog::web {

namespace {

/// Far above the limit for a schema: a client whose body is not read sees only a closed connection.
constexpr std::size_t kRegistryBodyBytesMax = 16 << 20;

http::Response registry_response(int status, std::string body) {
    return {.status = status,
            .content_type = "application/vnd.schemaregistry.v1+json",
            .headers = {{"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}},
            .body = std::move(body)};
}

http::Response as_registry_error(http::Response plain) {
    http::Response response =
        registry_response(plain.status, confluent::error_json(plain.status, trim(plain.body)));
    response.headers = std::move(plain.headers);
    return response;
}

confluent::Result<confluent::Request> parse_registry_request(const http::Request& request) {
    const http::RequestHead& head = request.head;
    // Subjects may contain slashes, as Protobuf's import paths do. Clients join URLs carelessly.
    std::vector<std::string> path;
    for (const std::string_view segment : split_at(trim(head.encoded_path, "/"), '/')) {
        path.push_back(http::decode_percent(segment).value_or(""));
    }
    auto parsed = confluent::parse_request(head.method, path, head.query, request.body);
    if (parsed) {
        parsed->accepts_new_members = head.header("confluent-accept-unknown-properties") != nullptr;
    }
    return parsed;
}

/// Returns the body of the response.
port::Task<confluent::Result<std::string>> run_registry_request(node::Core* core,
                                                                const http::Request* given,
                                                                const access::Caller* caller) {
    confluent::Result<confluent::Request> request;
    co_await offload_if_large(core, caller, given->body.size(),
                              [&] { request = parse_registry_request(*given); });
    if (!request) co_return unexpected(request.error());
    auto decision = co_await core->part<registry::Lookup>().service().handle(*request, *caller);
    const confluent::Code code = decision ? confluent::Code() : decision.error().code;
    const bool is_forbidden = code == confluent::Code::kForbidden;
    const bool is_change =
        decision ? !decision->records.empty() : code == confluent::Code::kUnknownOutcome;
    if (is_change || is_forbidden) {
        std::string resources = "subject:" + request->subject;
        if (request->subject.empty()) resources = "registry";
        if (request->version > 0) resources += ", version:" + std::to_string(*request->version);
        const bool is_read = request->audit_name.empty();
        co_await core->part<guard::CoreGuard>().audit.write(
            {.event = is_read ? "refusal" : "change",
             .caller = caller,
             .client_id = "dlog-http",
             .action = is_read ? "ReadSchemas" : request->audit_name,
             .resources = resources,
             .outcome = decision ? std::string_view("done") : decision.error().message,
             .is_rejected = is_forbidden});
    }
    if (!decision) co_return unexpected(std::move(decision).error());
    if (decision->make_body)
        co_await kafka::offload_for(*core,
                                    *caller)([&] { decision->body = decision->make_body(); });
    co_return std::move(decision->body);
}

port::Task<http::Response> handle_registry(node::Core* core, http::Request request,
                                           access::Caller caller) {
    const port::Gate::Hold hold = core->work.enter();
    auto body = co_await run_registry_request(core, &request, &caller);
    http::Response response =
        body ? registry_response(200, *std::move(body))
             : registry_response(body.error().http_status(),
                                 confluent::error_json(std::to_underlying(body.error().code),
                                                       body.error().message));
    // The cluster id lets a client verify a discovered address (decision 0049).
    response.headers.emplace_back("DLog-Cluster-Id", core->shared.dir.meta.cluster_id);
    co_return response;
}

}  // namespace

std::vector<Route> registry_routes(node::Core& home) {
    constexpr std::pair<std::string_view, std::string_view> kMethodsByPath[] = {
        {"/subjects", "GET"},          {"/subjects/", "GET POST DELETE"},
        {"/schemas", "GET"},           {"/schemas/", "GET"},
        {"/config", "GET PUT DELETE"}, {"/config/", "GET PUT DELETE"},
        {"/mode", "GET PUT DELETE"},   {"/mode/", "GET PUT DELETE"},
        {"/compatibility/", "POST"},   {"/contexts", "GET"}};
    std::vector<Route> all;
    for (const auto& [path, methods] : kMethodsByPath) {
        for (const std::string_view method : split_at(methods, ' ')) {
            all.push_back({.method = std::string(method),
                           .path = std::string(path),
                           .body_bytes_max = method == "GET" ? 0 : kRegistryBodyBytesMax,
                           .answer = std::bind_front(handle_registry, &home),
                           .reword = as_registry_error});
        }
    }
    return all;
}

}  // namespace dlog::web
