/// Decides which web origins may send requests to the node. Pure.
/// See docs/guides/cluster/security.md, "Cross-origin requests".
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/request_head.h"

namespace dlog::web {

/// A browser sends requests for any page that it shows, even to addresses that only its own machine
/// can reach. So only the node's own pages are allowed. Clients other than browsers send no origin
/// and pass that check.
class Site {
  public:
    /// `hosts` are the node's host names, without ports. `origins` are the public addresses of
    /// proxies in front of the node, such as "db.example.org" or "db.example.org:8443".
    explicit Site(std::vector<std::string> hosts = {}, std::vector<std::string> origins = {});

    /// Returns an error message for the client if the request is rejected.
    [[nodiscard]] std::optional<std::string> reject(const http::RequestHead& head) const;

  private:
    [[nodiscard]] bool is_called(std::string_view host) const;
    [[nodiscard]] bool has_page(std::string_view origin, const std::string* host) const;

    std::vector<std::string> hosts_;
    std::vector<std::string> origins_;
};

/// Returns the lowercase host of "HOST" or "HOST:PORT", or nothing if the input is malformed. An
/// IPv6 address in the input must be in brackets.
[[nodiscard]] std::optional<std::string> host_of(std::string_view authority);

}  // namespace dlog::web
