/// Applies the renames since stored SQL was defined, from its dependencies (schema/dependencies.h).
/// Only the references to tables and functions change. Aliases give the rest of the query the names
/// that it was written with, as in the output of PostgreSQL's `pg_get_viewdef`:
///
///     SELECT o.amount FROM orders AS o
///     SELECT o.amount FROM sales AS o (id, amount)
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "contract/topic.h"
#include "statements/names/binding.h"

namespace dlog::duck {

/// Returns null if the topic does not exist. May throw.
using FindTopic = std::function<contract::TopicPtr(const std::string& name)>;

/// Returns the `Dependency::written` of a reference, unless it can only mean a built-in object.
[[nodiscard]] std::optional<std::string> written_name(const names::Reference& reference);

/// Throws 0A000 if a table with a renamed column is read where it can have no aliases.
[[nodiscard]] std::string with_present_names(const std::string& query,
                                             std::span<const schema::Dependency> dependencies,
                                             const FindTopic& find);
/// Returns a view, live query or function as if it had been defined with the present names. Its
/// authors stay. The result is `topic` itself if nothing was renamed.
[[nodiscard]] contract::TopicPtr with_present_names(const contract::TopicPtr& topic,
                                                    const FindTopic& find);

}  // namespace dlog::duck
