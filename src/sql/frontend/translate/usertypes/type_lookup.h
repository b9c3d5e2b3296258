/// Resolves the full names of enums and domains in casts.
#pragma once

#include <string>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "duck/sql_trees.h"
#include "translate/usertypes/domains.h"

namespace dlog::duck {

/// While it exists, this thread's lookups throw 42501 for a type outside the table's tenant. An
/// operator's INSERT could otherwise write the labels of a foreign enum into the table.
class TenantTypesOnly {
  public:
    explicit TenantTypesOnly(const contract::Topic& table);
    ~TenantTypesOnly();
    TenantTypesOnly(const TenantTypesOnly&) = delete;
    TenantTypesOnly& operator=(const TenantTypesOnly&) = delete;

  private:
    const contract::Topic* const outer_;
};

/// Returns the entry of an enum, or null. It is valid until the next call. Throws 0A000 for a
/// domain, whose constraints the binder would ignore.
duckdb::optional_ptr<duckdb::CatalogEntry> find_type_entry(duckdb::ClientContext& context,
                                                           duckdb::SchemaCatalogEntry& schema,
                                                           contract::Log& log,
                                                           const std::string& name);

/// Returns the log with the uncommitted changes of the session's transaction.
using LogOfSession = contract::Log& (*)(duckdb::ClientContext & context);

/// Replaces each cast to a domain with a call of `ddl::kDomainFunction`.
void translate_domain_casts(duckdb::ClientContext& context, LogOfSession log,
                            duckdb::SQLStatement& statement);
void translate_domain_casts(duckdb::ClientContext& context, LogOfSession log,
                            ExpressionTree& expression);

/// Registers `ddl::kDomainFunction`, which looks up the domain whenever it is bound. Needs a
/// transaction.
void add_domain_function(duckdb::ClientContext& context, LogOfSession log, CompileColumn compile);

}  // namespace dlog::duck
