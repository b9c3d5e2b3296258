/// A path of the HTTP port, and its answer.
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
    std::string method;  ///< GET answers HEAD too.
    std::string path;    ///< ends with "/" to stand for all below it, unless it is the root
    /// Anybody may ask for an open route, even before the node serves. For any other route the
    /// caller is known, and the node serves.
    bool is_open = false;
    std::size_t body_bytes_max = 0;
    /// The caller of an open route is nobody in particular.
    std::function<port::Task<http::Response>(http::Request, access::Caller)> answer;
    /// If it is set, it answers in the place of `answer`, also to clients who have not said who
    /// they are. Other sites are refused as ever. The client outlives the answer.
    std::function<port::Task<http::Response>(http::Request, const guard::AcceptedClient*)>
        answer_unknown = {};
    /// If it is set, it answers for an open route in the place of `answer`, to callers who would be
    /// let in to other routes. A wrong password or token is refused.
    std::function<port::Task<http::Response>(http::Request, access::Caller)> answer_user = {};
    /// If it is set, it gives the route's own shape to refusals from before `answer`, such as 401.
    http::Response (*reword)(http::Response) = nullptr;

    [[nodiscard]] bool has(std::string_view asked) const {
        return path.size() > 1 && path.ends_with('/') ? asked.starts_with(path) : asked == path;
    }
};

}  // namespace dlog::web
