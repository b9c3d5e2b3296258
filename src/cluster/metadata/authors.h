/// Maintains the topic setting `sql.authors` (schema/authors.h), so that no client can forge it.
#pragma once

#include <expected>
#include <string>

#include "metadata/config_definition.h"

namespace dlog::metadata {

class State;

/// The user who changes a topic's settings.
struct Author {
    /// As written by `access::caller_text`. If empty, new definitions have no author.
    std::string user = {};
    /// Copies name their original authors. That only restricts a definition, but it reveals those
    /// users' privileges. Without this, such a definition gets `schema::kUnknownAuthor`.
    bool may_add_others = false;
    /// The named authors replace this one.
    bool is_super = false;
};

/// Sets `sql.authors` in `next`. Unchanged definitions keep their authors, so an administrator who
/// alters a table lends no privileges to its defaults. A definition that the request attributes to
/// another user never has the writer as its only author. If `next` lacks the setting, the writer
/// adopts all definitions.
[[nodiscard]] std::expected<void, std::string> record_authors(const State& state,
                                                              const Author& author,
                                                              const ConfigMap& present,
                                                              ConfigMap& next);

/// Returns the `sql.authors` for a copy of the topic. It names every definition, so that the user
/// who writes the copy adopts none.
[[nodiscard]] std::string authors_of_copy(const ConfigMap& topic);

}  // namespace dlog::metadata
