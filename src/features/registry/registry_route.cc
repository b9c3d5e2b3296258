#include "registry/registry_route.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "guard/core_guard.h"
#include "kafka/compute_pool.h"
#include "port/spawn.h"
#include "registry/confluent/request.h"
#include "registry/service.h"
#include "web/large_text.h"

namespace dlog::registry {

namespace {

/// Far above the limit for a schema: a client whose body is not read sees only a closed connection.
constexpr std::size_t kRegistryBodyBytesMax = 16 << 20;
/// The memory of a node's unsent responses that exceed `kSmallResponseBytes`. It is separate from
/// the budget for requests, so that slow readers of schemas never delay a producer.
constexpr std::size_t kRegistryResponsesBytesMax = 256 << 20;
constexpr std::size_t kSmallResponseBytes = 64 << 10;

using BudgetPtr = std::shared_ptr<guard::MemoryBudget>;

/// A response body that keeps its reservation until it is sent, or its connection is closed.
class BudgetedBody final : public http::BodySource {
  public:
    BudgetedBody(BudgetPtr budget, const access::Caller& caller, std::string_view body)
        : budget_(std::move(budget)),
          memory_(budget_->charge(body.size(), guard::share_of(caller))),
          body_(Buffer::copy_of(as_bytes(body))) {}

    port::Task<std::optional<Buffer>> next() override {
        co_return std::exchange(body_, std::nullopt);
    }

  private:
    const BudgetPtr budget_;
    const guard::MemoryBudget::Hold memory_;
    std::optional<Buffer> body_;
};

/// The memory that one request has reserved before its response is built.
struct Reservation {
    BudgetPtr budget;
    guard::MemoryBudget::Hold hold = {};
};

/// If there is no memory for the response of a request that has changed nothing, the response is
/// dropped, and the request runs again once there is.
port::Task<confluent::Result<confluent::Decision>> decide_within_budget(
    node::Core* core, const confluent::Request* request, const access::Caller* caller,
    Reservation* memory) {
    Service& service = core->part<Lookup>().service();
    const Instant deadline = service.deadline();
    const std::string user = guard::share_of(*caller);
    for (std::size_t reserved_bytes = kSmallResponseBytes;;) {
        auto decision = co_await service.handle(*request, *caller);
        if (decision && !decision->records.empty()) co_return decision;
        const std::size_t bytes = decision ? decision->body.size() + decision->made_bytes
                                           : decision.error().message.size();
        if (bytes <= reserved_bytes) co_return decision;
        memory->hold = {};
        if (memory->budget->has_room(bytes, user)) {
            memory->hold = memory->budget->charge(bytes, user);
            co_return decision;
        }
        (void)std::exchange(decision, {});
        auto hold = co_await memory->budget->take_until(&core->ports.clock, deadline, bytes, user);
        if (!hold) {
            co_return fail(confluent::Code::kStoreError,
                           "The node has too many large responses that their clients have not "
                           "read. Retry the request.");
        }
        memory->hold = *std::move(hold);
        reserved_bytes = bytes;
        // Another response's destructor has resumed this request.
        co_await port::yield(core->ports.spawn);
    }
}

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
                                                                const access::Caller* caller,
                                                                Reservation* memory) {
    confluent::Result<confluent::Request> request;
    co_await web::offload_if_large(core, caller, given->body.size(),
                                   [&] { request = parse_registry_request(*given); });
    if (!request) co_return unexpected(request.error());
    auto decision = co_await decide_within_budget(core, &*request, caller, memory);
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

port::Task<http::Response> handle_registry(node::Core* core, BudgetPtr budget,
                                           http::Request request, access::Caller caller) {
    const port::Gate::Hold hold = core->work.enter();
    Reservation memory{budget};
    auto body = co_await run_registry_request(core, &request, &caller, &memory);
    http::Response response =
        body ? registry_response(200, *std::move(body))
             : registry_response(body.error().http_status(),
                                 confluent::error_json(std::to_underlying(body.error().code),
                                                       body.error().message));
    if (response.body.size() > kSmallResponseBytes) {
        std::string text;
        text.swap(response.body);
        response.stream = std::make_unique<BudgetedBody>(budget, caller, text);
    }
    // The cluster id lets a client verify a discovered address (decision 0049).
    response.headers.emplace_back("DLog-Cluster-Id", core->shared.dir.meta.cluster_id);
    co_return response;
}

}  // namespace

std::vector<web::Route> registry_routes(node::Core& home) {
    constexpr std::pair<std::string_view, std::string_view> kMethodsByPath[] = {
        {"/subjects", "GET"},          {"/subjects/", "GET POST DELETE"},
        {"/schemas", "GET"},           {"/schemas/", "GET"},
        {"/config", "GET PUT DELETE"}, {"/config/", "GET PUT DELETE"},
        {"/mode", "GET PUT DELETE"},   {"/mode/", "GET PUT DELETE"},
        {"/compatibility/", "POST"},   {"/contexts", "GET"}};
    const auto budget = std::make_shared<guard::MemoryBudget>(kRegistryResponsesBytesMax);
    std::vector<web::Route> all;
    for (const auto& [path, methods] : kMethodsByPath) {
        for (const std::string_view method : split_at(methods, ' ')) {
            all.push_back({.method = std::string(method),
                           .path = std::string(path),
                           .body_bytes_max = method == "GET" ? 0 : kRegistryBodyBytesMax,
                           .answer = std::bind_front(handle_registry, &home, budget),
                           .reword = as_registry_error});
        }
    }
    return all;
}

}  // namespace dlog::registry
