#include "web/origin_policy.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "access/host.h"
#include "base/ascii.h"

namespace dlog::web {

namespace {

constexpr std::string_view kMarkOfScheme = "://";

bool is_port(std::string_view text) {
    return !text.empty() && std::ranges::all_of(text, is_digit);
}

bool contains(const std::vector<std::string>& names, std::string_view name) {
    return std::ranges::find(names, name) != names.end();
}

}  // namespace

std::optional<std::string> host_of(std::string_view authority) {
    const bool is_bracketed = authority.starts_with('[');
    const std::size_t end = std::min(authority.find(is_bracketed ? ']' : ':'), authority.size());
    std::string_view host = authority.substr(0, end);
    std::string_view rest = authority.substr(end);
    if (is_bracketed) {
        if (rest.empty()) return std::nullopt;
        host.remove_prefix(1);
        rest.remove_prefix(1);
    }
    if (!rest.empty() && (rest[0] != ':' || !is_port(rest.substr(1)))) return std::nullopt;
    // "localhost." is the fully qualified form of the same name.
    if (host.ends_with('.')) host.remove_suffix(1);
    if (host.empty() || host.find_first_of("/ @\\") != host.npos) return std::nullopt;
    return lower_ascii(host);
}

Site::Site(std::vector<std::string> hosts, std::vector<std::string> origins)
    : hosts_(std::move(hosts)), origins_(std::move(origins)) {
    hosts_.emplace_back("localhost");
    for (std::string& host : hosts_) host = lower_ascii(host);
    for (std::string& origin : origins_) {
        origin = lower_ascii(origin);
        if (auto host = host_of(origin)) hosts_.push_back(*std::move(host));
    }
}

/// An IP address is always accepted, because the request arrived through it. A name must be listed,
/// because an attacker can point it at this node after the page has loaded (DNS rebinding).
bool Site::is_called(std::string_view host) const {
    const auto name = host_of(host);
    if (!name) return false;
    return contains(hosts_, *name) || access::is_normal_address(access::normal_host(*name));
}

/// Returns true if the page was loaded from the request's host, or through a known proxy.
bool Site::has_page(std::string_view origin, const std::string* host) const {
    const std::size_t mark = origin.find(kMarkOfScheme);
    // Pages with an opaque origin send "null".
    if (mark == origin.npos) return false;
    const std::string place = lower_ascii(origin.substr(mark + kMarkOfScheme.size()));
    return (host != nullptr && place == lower_ascii(*host)) || contains(origins_, place);
}

std::optional<std::string> Site::reject(const http::RequestHead& head) const {
    const std::string* const host = head.header("host");
    if (host != nullptr && !is_called(*host)) {
        return "The Host header is not a known name of this node. If the name is correct, add it "
               "to the setting http.allowed.hosts.";
    }
    const std::string* const origin = head.header("origin");
    const std::string* const relation = head.header("sec-fetch-site");
    // A browser sends neither header with a GET to a URL that it does not trust, such as
    // http://0.0.0.0. Another site can forge the referrer, with a style sheet from its service
    // worker, but cannot add a header without a preflight request.
    if (origin == nullptr && relation == nullptr && head.is_from_browser()) {
        // Android's WebView adds this header to every request, with the name of its app.
        const std::string* const sender = head.header("x-requested-with");
        if (sender != nullptr && *sender == "console") return std::nullopt;
        return "Cross-origin requests are not allowed, and the browser does not say which page "
               "sent this one. Use the console, or a client such as curl.";
    }
    // "none" stands for a typed URL, but also for another site's prefetch or redirect.
    if (relation != nullptr && *relation == "none") {
        return "A browser may send this request only from the node's own pages. Use the console, "
               "or a client such as curl.";
    }
    const bool is_own_page = (origin == nullptr || has_page(*origin, host)) &&
                             (relation == nullptr || *relation == "same-origin");
    if (is_own_page) return std::nullopt;
    return "Cross-origin requests are not allowed. If the node is behind a proxy, add the proxy's "
           "host to the setting http.allowed.hosts.";
}

}  // namespace dlog::web
