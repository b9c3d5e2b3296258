#include "console/context.h"

#include "base/parse_number.h"
#include "web/json_response.h"

namespace dlog::console {

port::Task<http::Response> either(port::Task<RouteResult<http::Response>> handled) {
    RouteResult<http::Response> result = co_await std::move(handled);
    co_return result ? *std::move(result) : std::move(result).error();
}

client::Result<void> authorize(const Request& request, access::Operation operation,
                               access::ResourceType type, std::string_view name) {
    if (web::may(request.core(), request.caller, operation, type, name)) return {};
    using protocol::ErrorCode;
    ErrorCode code = ErrorCode::kClusterAuthorizationFailed;
    if (type == access::ResourceType::kTopic) code = ErrorCode::kTopicAuthorizationFailed;
    if (type == access::ResourceType::kGroup) code = ErrorCode::kGroupAuthorizationFailed;
    return std::unexpected(
        client::broker_error(code, std::string(name_of(type)) + ' ' + std::string(name)));
}

RouteResult<std::int64_t> int_parameter(const Request& request, std::string_view name,
                                        std::int64_t otherwise, std::int64_t most) {
    const std::string* const text = request.message.head.parameter(name);
    if (text == nullptr) return otherwise;
    std::int64_t number = 0;
    if (parse_into(*text, number) && number >= 1 && number <= most) return number;
    return std::unexpected(web::json_rejection(
        400, std::string(name) + " must be an integer from 1 to " + std::to_string(most) + '.'));
}

port::Task<RouteResult<monitor::Snapshots>> looks_asked(const Request* request) {
    SnapshotPoller& watcher = request->context.watcher;
    const monitor::Snapshots newest = co_await watcher.look();
    if (!request->at || *request->at >= newest.now->wall) co_return newest;
    const monitor::History history = watcher.history();
    if (auto looks = history.snapshots_at(*request->at)) co_return *std::move(looks);
    co_return std::unexpected(
        web::too_early("Cluster history is available only", history.looks().front()->wall,
                       "A node keeps one hour of history, and loses it on restart. Records, SQL "
                       "and graphs are available for earlier times."));
}

}  // namespace dlog::console
