/// The names of one statement of a client.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "pgcatalog/engine/namespaces/session_scope.h"
#include "statements/parser/name_source.h"

namespace dlog::duck {

/// Resolves them by the session's database and search path, as these are at the first name. Its
/// functions throw DuckDB's exceptions.
class ClientNames final : public parser::NameSource {
  public:
    /// `expect_no_failure` throws if the session's transaction has failed.
    ClientNames(duckdb::ClientContext& context, std::function<void()> expect_no_failure)
        : context_(context), expect_no_failure_(std::move(expect_no_failure)) {}

    names::Binder& binder() override;
    contract::Result<std::string> stored_form(std::string_view sql, bool is_function_body) override;
    /// Gives full names to a fresh parse tree.
    void bind(duckdb::SQLStatement& statement);

    [[nodiscard]] bool is_empty() const { return !binder_; }
    /// Whether all names so far still mean the same.
    [[nodiscard]] bool is_current() const;
    /// See `names::Binder::fingerprint`.
    [[nodiscard]] std::string fingerprint() const { return binder_ ? binder_->fingerprint() : ""; }

  private:
    duckdb::ClientContext& context_;
    const std::function<void()> expect_no_failure_;
    std::optional<SessionScope> scope_;
    std::optional<names::Binder> binder_;
};

/// SQL text, and what its names mean.
struct ClientSql {
    std::string text;
    /// Null if the text has full names, as internal and stored SQL does.
    std::shared_ptr<ClientNames> names = nullptr;
    /// See `contract::Session::prepare`.
    std::vector<std::string> parameter_types = {};

    [[nodiscard]] ClientSql with_text(std::string other) const {
        return {std::move(other), names, parameter_types};
    }
};

}  // namespace dlog::duck
