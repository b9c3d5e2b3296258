/// Which web pages may ask the node (docs/security.md, "Web pages"). Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/request_head.h"

namespace dlog::web {

/// A browser sends requests for any page that it shows, also to addresses that only its own machine
/// reaches. Only pages of the node itself may ask; other programs say of no page that it asks.
class Site {
  public:
    /// `hosts` are the names that the node is called by, without ports. `origins` are what browsers
    /// show before the path of the node's pages where a proxy stands before it, as
    /// "db.example.org" or "db.example.org:8443".
    explicit Site(std::vector<std::string> hosts = {}, std::vector<std::string> origins = {});

    /// Returns a sentence for the client if the request is refused.
    [[nodiscard]] std::optional<std::string> refuse(const http::RequestHead& head) const;

  private:
    [[nodiscard]] bool is_called(std::string_view host) const;
    [[nodiscard]] bool has_page(std::string_view origin, const std::string* host) const;

    std::vector<std::string> hosts_;
    std::vector<std::string> origins_;
};

/// The host of "HOST" or "HOST:PORT" in lower case; an IPv6 address stands in brackets there.
/// Returns nothing if the text is neither.
[[nodiscard]] std::optional<std::string> host_of(std::string_view authority);

}  // namespace dlog::web
