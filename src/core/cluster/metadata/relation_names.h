/// Names are case-insensitive in SQL but case-sensitive in Kafka. To keep SQL statements from
/// reaching the wrong topic, no topic name may differ only in case from that of a table or view.
#pragma once

#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "metadata/config_definition.h"
#include "metadata/state.h"
#include "schema/descriptor.h"

namespace dlog::metadata {

/// Returns true for a view, and for a topic with declared columns.
[[nodiscard]] bool is_relation(const schema::Descriptor& topic);

/// True if a change of settings needs a check of the topic's name.
[[nodiscard]] bool needs_name_check(const schema::Descriptor& present,
                                    const schema::Descriptor& next);

/// Validates the topic names of one request, against existing topics and the results of pending
/// changes. `state` must outlive this object.
class RelationNames {
  public:
    /// The topics in `leaving` give up their names.
    explicit RelationNames(const State& state, std::set<TopicId> leaving = {})
        : state_(state), leaving_(std::move(leaving)) {}

    /// Returns an error message if a topic with this descriptor may not have this name.
    [[nodiscard]] std::expected<void, std::string> check(std::string_view name,
                                                         const schema::Descriptor& descriptor);
    /// Records a topic that the request has created and that is not in `state` yet.
    void add(std::string_view name, const schema::Descriptor& descriptor);

  private:
    [[nodiscard]] std::set<std::string>& relations();
    [[nodiscard]] const std::multiset<std::string>& topics();

    const State& state_;
    const std::set<TopicId> leaving_;
    // All names are stored in lowercase.
    std::optional<std::multiset<std::string>> topics_;
    std::optional<std::set<std::string>> relations_;
    std::set<std::string> added_;
};

}  // namespace dlog::metadata
