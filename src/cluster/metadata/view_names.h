/// SQL does not tell capitals from small letters, and topics do. A view must not answer for a table
/// whose name differs from its own in nothing else, so no two such topics exist.
#pragma once

#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// Whether SQL gets the topic's rows by a query: it is a stored or a live view.
[[nodiscard]] bool is_view(const ConfigMap& topic);

/// Judges the names of one request. `state` outlives it.
class ViewNames {
  public:
    explicit ViewNames(const State& state) : state_(state) {}

    /// Returns the reason in words if a topic with these settings may not have the name.
    [[nodiscard]] std::expected<void, std::string> check(std::string_view name,
                                                         const ConfigMap& configs);
    /// The request has made this topic, which `state` does not have yet.
    void add(std::string_view name, const ConfigMap& configs);

  private:
    [[nodiscard]] std::set<std::string>& views();

    const State& state_;
    // Both are in small letters.
    std::optional<std::set<std::string>> views_;
    std::set<std::string> added_;
};

}  // namespace dlog::metadata
