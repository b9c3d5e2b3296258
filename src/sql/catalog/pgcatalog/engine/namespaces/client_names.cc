#include "pgcatalog/engine/namespaces/client_names.h"

#include "translate/scopes/object_names.h"

namespace dlog::duck {

names::Binder& ClientNames::binder() {
    if (binder_) return *binder_;
    expect_no_failure_();
    return binder_.emplace(scope_.emplace(context_));
}

contract::Result<std::string> ClientNames::stored_form(std::string_view sql,
                                                       bool is_function_body) {
    names::Scope scope = binder().scope();
    if (!is_function_body || !scope.schemas().empty()) return duck::stored_form(sql, binder());
    // A dump creates its functions with an empty search path, and leaves their bodies as written.
    scope.path = {std::string(names::kPublic)};
    names::Binder in_public(scope);
    return duck::stored_form(sql, in_public);
}

void ClientNames::bind(duckdb::SQLStatement& statement) {
    bind_object_names(statement, [this]() -> names::Binder& { return binder(); });
}

bool ClientNames::is_current() const {
    expect_no_failure_();
    return !binder_ || binder_->holds_in(SessionScope(context_));
}

}  // namespace dlog::duck
