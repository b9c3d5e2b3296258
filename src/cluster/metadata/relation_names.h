/// Names are case-insensitive in SQL, and case-sensitive in Kafka. So that no topic receives the
/// statements for a table or view, no other topic has its name in another case.
#pragma once

#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// Returns true for a view, and for a topic with declared columns.
[[nodiscard]] bool is_relation(const ConfigMap& topic);

/// Judges the names of one request. `state` outlives it.
class RelationNames {
  public:
    explicit RelationNames(const State& state) : state_(state) {}

    /// Returns the reason in words if a topic with these settings may not have the name.
    [[nodiscard]] std::expected<void, std::string> check(std::string_view name,
                                                         const ConfigMap& configs);
    /// The request has made this topic, which `state` does not have yet.
    void add(std::string_view name, const ConfigMap& configs);

  private:
    [[nodiscard]] std::set<std::string>& relations();
    [[nodiscard]] const std::multiset<std::string>& topics();

    const State& state_;
    // All are in lower case.
    std::optional<std::multiset<std::string>> topics_;
    std::optional<std::set<std::string>> relations_;
    std::set<std::string> added_;
};

}  // namespace dlog::metadata
