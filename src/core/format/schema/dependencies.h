/// The `sql.dependencies` topic setting: the objects and columns that the names of a view, a live
/// query or a function meant when it was defined (docs/decisions/0044-versioned-catalog.md).
///
/// A rename never changes such SQL. It finds a column by its member, and an object by the present
/// name in this record, which changes in the same commit as the object's.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "schema/descriptor.h"

namespace dlog::schema {

inline constexpr std::string_view kDependenciesSetting = "sql.dependencies";

/// One line for each part, such as `object orders 'sales'` and then `column total 'amount'`.
[[nodiscard]] std::string dependencies_text(const Dependencies& dependencies);
/// The error message has no final period.
[[nodiscard]] std::expected<Dependencies, std::string> parse_dependencies(std::string_view text);

/// Returns the SQL that the dependencies of a `Descriptor` or a `contract::Topic` refer to.
[[nodiscard]] const std::string& sql_of(const auto& topic) {
    return !topic.view.empty()         ? topic.view
           : !topic.live.query.empty() ? topic.live.query
                                       : topic.object;
}

/// Returns the setting that records the dependencies of this SQL.
[[nodiscard]] std::string dependencies_setting(std::string_view sql,
                                               std::vector<Dependency> objects);
/// False if the SQL was set without its dependencies, as Kafka's API can do.
[[nodiscard]] bool describes(const Dependencies& dependencies, std::string_view sql);

/// The new names of topics, by their old ones. They may exchange names.
using Renames = std::map<std::string, std::string, std::less<>>;

/// Returns the settings that name one of the topics, with the values that they get.
[[nodiscard]] std::map<std::string, std::string> settings_after(const Renames& renames,
                                                                Dependencies dependencies,
                                                                std::vector<LiveInput> inputs);

}  // namespace dlog::schema
