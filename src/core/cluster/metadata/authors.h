/// Maintains the topic setting `sql.authors` (schema/authors.h), which records who wrote the SQL
/// stored in a topic's settings, so that no client can forge it.
#pragma once

#include <expected>
#include <string>

#include "schema/descriptor.h"

namespace dlog::metadata {

class State;

/// The user who changes a topic's settings.
struct Author {
    /// The user, in the format of `access::caller_text`. If empty, newly stored SQL has no author.
    std::string user = {};
    /// Allows the request to name other users as authors of stored SQL, as is needed to create
    /// mirror and restored topics. Extra authors can only reduce the privileges that the SQL runs
    /// with, but this reveals those users' privileges. If false, such SQL gets
    /// `schema::kUnknownAuthor`.
    bool may_add_others = false;
    /// If true, the authors that the request names are recorded instead of the requesting user.
    bool is_super = false;
    /// The request came through a node's owner socket. It is not passed on with a catalog change.
    bool is_owner = false;

    /// For example "User:ann". Empty if `user` names no principal.
    [[nodiscard]] std::string principal() const;
    /// True for a user who belongs to no tenant.
    [[nodiscard]] bool is_operator() const;
};

/// Sets `next.authors`: who wrote each stored SQL definition, such as a column default.
/// Unchanged definitions keep their authors, so they do not gain the privileges of an administrator
/// who alters the table. A definition that the request attributes to another user never has the
/// requesting user as its only author. With `takes_over`, the requesting user becomes the
/// author of all definitions.
[[nodiscard]] std::expected<void, std::string> record_authors(const Author& author,
                                                              const schema::Descriptor& present,
                                                              schema::Descriptor& next,
                                                              bool takes_over);

/// Returns `sql.authors` for a mirror or restored topic. It lists the authors of every stored SQL
/// definition, so that the user who creates that topic does not become the author of any.
[[nodiscard]] std::string authors_of_copy(const schema::Descriptor& topic);

}  // namespace dlog::metadata
