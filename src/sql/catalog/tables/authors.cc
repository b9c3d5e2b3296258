#include "tables/authors.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include <duckdb/planner/binder.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "duck/errors.h"
#include "schema/sequence.h"
#include "tables/catalog.h"
#include "tables/transaction.h"
#include "translate/allow_list.h"

namespace dlog::duck {
namespace {

using contract::Privilege;

/// Table functions that read only their arguments, or tables that the binder resolves.
constexpr std::string_view kTransparentFunctions[] = {
    "cypher dlog_function dlog_view generate_series json_each json_tree pg_timezone_names "
    "query_table range repeat repeat_row sparql summary unnest"};
/// Prefixes of the scalar functions and types that describe other objects.
// clang-format off
constexpr std::array kDescribingNames = {
    "pg_get_", "has_", "to_reg", "obj_description", "col_description", "getvariable", "regclass",
    "regrole", "dlog_channels", "pg_blocking_pids", "pg_index_column_", "pg_table_is_visible",
    "dlog_granted_topic"};
// clang-format on

std::optional<Privilege> privilege_for(duckdb::CatalogEntry& entry) {
    using enum duckdb::CatalogType;
    if (entry.type == TABLE_ENTRY || entry.type == VIEW_ENTRY) {
        if (entry.ParentCatalog().GetName() != LogCatalog::kDatabase) return Privilege::kSession;
        return entry.type == TABLE_ENTRY ? Privilege::kRead : Privilege::kDescribe;
    }
    const auto is_prefix = [&](const char* start) {
        return plain_name(entry.name).starts_with(start);
    };
    const bool reads_session = entry.type == TABLE_FUNCTION_ENTRY
                                   ? !is_listed(kTransparentFunctions, entry.name)
                                   : std::ranges::any_of(kDescribingNames, is_prefix);
    if (reads_session || (entry.temporary && !entry.internal)) return Privilege::kSession;
    return std::nullopt;
}

bool is_granted_to_all(duckdb::ClientContext& context, const schema::Authors& authors,
                       Privilege privilege, const std::string& topic) {
    return std::ranges::all_of(authors, [&](const std::string& user) {
        return value_or_raise(SessionState::of(context)->log->is_granted(user, privilege, topic));
    });
}

[[noreturn]] void deny_author(const std::string& topic, const schema::Authors& authors,
                              const std::string& action) {
    const std::string adopt =
        "and adopt it with `dlog topic alter " + topic + " --delete-config sql.authors`.";
    if (authors.contains(std::string(schema::kUnknownAuthor)))
        raise(sqlstate::kInsufficientPrivilege,
              "permission denied: the author of \"" + topic + "\" is unknown, and so may not " +
                  action,
              "Review the definition, " + adopt);
    raise(sqlstate::kInsufficientPrivilege,
          "permission denied: the author of \"" + topic + "\" may not " + action,
          "The topic setting sql.authors names the author. Grant that user the privilege, "
          "or review the definition " +
              adopt);
}

}  // namespace

void limit_to_authors(duckdb::Binder& binder, const std::string& view, schema::Authors authors) {
    if (authors.empty()) return;
    binder.SetCatalogLookupCallback(
        [&context = binder.context, view, users = std::move(authors),
         outer = binder.EntryRetriever().GetCallback()](duckdb::CatalogEntry& entry) {
            const auto needed = privilege_for(entry);
            if (needed && !is_granted_to_all(context, users, *needed, entry.name))
                deny_author(view, users,
                            needed == Privilege::kSession
                                ? "read your catalog or your temporary objects"
                                : "read " + entry.name);
            if (outer) outer(entry);
        });
}

void forbid_privileges(duckdb::Binder& binder, const std::string& subject) {
    binder.SetCatalogLookupCallback(
        [subject, outer = binder.EntryRetriever().GetCallback()](duckdb::CatalogEntry& entry) {
            if (privilege_for(entry))
                reject(subject + " cannot use " + std::string(plain_name(entry.name)),
                       "Write its value as a literal.");
            if (outer) outer(entry);
        });
}

bool may_view_read(duckdb::ClientContext& context, const contract::Topic& view,
                   const std::string& table) {
    const schema::Authors authors = view.is_live() ? schema::Authors{view.live.owner}
                                                   : schema::AuthorList(view.authors).of(view.view);
    return is_granted_to_all(context, authors, Privilege::kRead, table);
}

void check_sequence_use(duckdb::ClientContext& context, const contract::Topic& table,
                        const contract::Field& column, const std::string& sequence) {
    const schema::Authors authors = schema::AuthorList(table.authors).of(column.default_value);
    if (authors.empty()) return;
    const contract::TopicPtr topic = LogTransaction::of(context).find(sequence);
    // A user who cannot see the sequence has no privilege on it that the default could abuse.
    if (!topic && !value_or_raise(log_of(context).may_know(sequence))) return;
    // OWNED BY is a setting of the sequence, so a user who may alter the sequence has consented.
    if (topic && topic->sequence.value_or(schema::Sequence()).owner_table == table.name) return;
    for (const Privilege needed : {Privilege::kRead, Privilege::kWrite})
        if (!is_granted_to_all(context, authors, needed, topic ? topic->name : sequence))
            deny_author(table.name, authors, "use the sequence " + sequence);
}

}  // namespace dlog::duck
