/// Maintains the topic setting `sql.authors` (schema/authors.h), so that no client can forge it.
#pragma once

#include <expected>
#include <string>

#include "metadata/config_definition.h"

namespace dlog::metadata {

class State;

/// The user who changes a topic's settings.
struct Author {
    /// As written by `access::caller_text`. If empty, new definitions are not restricted.
    std::string user = {};
    /// Copies name their original authors. That only restricts a definition, but it reveals those
    /// users' privileges.
    bool may_add_others = false;
    /// The named authors replace this one.
    bool is_super = false;
};

/// Sets `sql.authors` in `next`. Unchanged definitions keep their authors, so an administrator who
/// alters a table lends no privileges to its defaults. A request that removes or replaces the
/// setting counts as writing all definitions again.
[[nodiscard]] std::expected<void, std::string> record_authors(const State& state,
                                                              const Author& author,
                                                              const ConfigMap& present,
                                                              ConfigMap& next);

}  // namespace dlog::metadata
