/// An HTTP route: a method, a path and its handlers.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "http/response.h"
#include "http/server.h"
#include "port/task.h"

namespace dlog::guard {
struct AcceptedClient;
}

namespace dlog::web {

struct Route {
    std::string method;  ///< A GET route also serves HEAD.
    std::string path;    ///< a trailing "/" matches all subpaths, except for the root
    /// An open route needs no authentication, and is served even before the node is ready. On any
    /// other route the caller is identified and the node is serving.
    bool is_open = false;
    std::size_t body_bytes_max = 0;
    /// The handler. On an open route, the caller is not authenticated.
    std::function<port::Task<http::Response>(http::Request, access::Caller)> answer;
    /// If set, replaces `answer` and also serves unauthenticated clients. Cross-origin requests are
    /// still rejected. The client outlives the call.
    std::function<port::Task<http::Response>(http::Request, const guard::AcceptedClient*)>
        answer_unauthenticated = {};
    /// If set on a route with `is_open`, replaces `answer` for callers that pass authentication as
    /// on other routes. A wrong password or token is rejected.
    std::function<port::Task<http::Response>(http::Request, access::Caller)> answer_user = {};
    /// If set, converts rejections that occur before `answer`, such as 401, to the route's error
    /// format.
    http::Response (*reword)(http::Response) = nullptr;
    /// False if the route reaches records only through Kafka requests or SQL, which check the
    /// node's metadata lease themselves (node/health.h), and is useful without records.
    bool needs_metadata_lease = true;

    [[nodiscard]] bool has(std::string_view asked) const {
        return path.size() > 1 && path.ends_with('/') ? asked.starts_with(path) : asked == path;
    }
};

}  // namespace dlog::web
