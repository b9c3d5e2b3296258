/// The database and search path of a session, with which it resolves names.
#pragma once

#include <optional>
#include <string>

#include "duck/duckdb.h"
#include "statements/names/scope.h"

namespace dlog::duck {

/// Sees the uncommitted DDL of the session's transaction. Its functions throw DuckDB's exceptions.
/// Create one for each statement, because it copies the search path.
class SessionScope : names::Directory, public names::Scope {
  public:
    explicit SessionScope(duckdb::ClientContext& context);
    SessionScope(const SessionScope&) = delete;

    /// Resolves a name that is a value at run time, such as `staging."Orders"`, and returns its
    /// full name. A temporary or system object is returned without its schema.
    std::string full_name(const std::string& text, names::Kind kind = names::Kind::kRelation);

  private:
    std::optional<std::string> find_namespace(const std::string& topic) override;
    bool may_know(const std::string& topic) override;
    bool has(names::Kind kind, const names::Name& name) override;
    bool is_implicit(names::Kind kind, const std::string& name) override;

    duckdb::ClientContext& context_;
};

}  // namespace dlog::duck
