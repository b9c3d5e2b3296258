#include "pgcatalog/engine/namespaces/session_scope.h"

#include <algorithm>
#include <array>
#include <vector>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "contract/client.h"
#include "ddl/errors.h"
#include "ddl/table.h"
#include "duck/errors.h"
#include "tables/catalog.h"
#include "tables/transaction.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

std::vector<std::string> path_of_session(duckdb::ClientContext& context) {
    const auto session = SessionState::of(context);
    const auto path =
        session && session->client ? session->client->setting("search_path") : std::nullopt;
    if (!path) return {std::string(names::kPublic)};
    return names::parse_path(*path, session->user);
}

std::string database_of_session(duckdb::ClientContext& context) {
    const auto session = SessionState::of(context);
    return session ? std::string(session->log->database()) : "";
}

/// Most lookups along a search path find nothing, and must not cost a request to the node.
contract::TopicPtr probe_topic(duckdb::ClientContext& context, const std::string& name) {
    if (!SessionState::of(context)) return nullptr;
    contract::Log& log = log_of(context);
    return log.was_missing(name) ? nullptr : value_or_raise(log.find(name));
}

}  // namespace

SessionScope::SessionScope(duckdb::ClientContext& context)
    : Scope{database_of_session(context), path_of_session(context), *this}, context_(context) {}

std::string SessionScope::full_name(const std::string& text, names::Kind kind) {
    const std::vector<std::string> parts = names::parse_name(text);
    if (parts.empty()) raise(sqlstate::kInvalidName, "invalid name syntax");
    const auto name = value_or_raise(resolve(kind, parts));
    return name ? names::topic_of(*name) : parts.back();
}

std::optional<std::string> SessionScope::find_namespace(const std::string& topic) {
    const contract::TopicPtr found = probe_topic(context_, topic);
    if (!found || found->object.empty()) return std::nullopt;
    return found->name;
}

bool SessionScope::may_know(const std::string& topic) {
    return value_or_raise(log_of(context_).may_know(topic));
}

bool SessionScope::has(names::Kind kind, const names::Name& name) {
    const std::string full = names::topic_of(name);
    if (kind != names::Kind::kIndex) {
        const std::string_view ending =
            kind == names::Kind::kFunction ? names::kFunctionEnding : "";
        const contract::TopicPtr topic = probe_topic(context_, full + std::string(ending));
        return topic && (kind == names::Kind::kRelation || !topic->object.empty());
    }
    const auto is_it = [&](const auto& index) { return equal_ignoring_case(index, name.object); };
    return std::ranges::any_of(value_or_raise(log_of(context_).topics()), [&](const auto& topic) {
        if (std::ranges::none_of(ddl::table_of(topic).index_names(), is_it)) return false;
        const names::Name table = split(topic->name);
        return table.database == name.database && table.schema == name.schema;
    });
}

bool SessionScope::is_implicit(names::Kind kind, const std::string& name) {
    using enum duckdb::CatalogType;
    // The built-in types are defined in each session's temporary catalog.
    constexpr std::array kTypes = {TABLE_ENTRY, INDEX_ENTRY, TYPE_ENTRY, MACRO_ENTRY};
    const duckdb::CatalogType type = kTypes.at(std::to_underlying(kind));
    if (type == TABLE_ENTRY && SessionState::of(context_)->temporary_sequences.contains(name))
        return true;
    bool is_found = false;
    const auto look_up = [&] {
        is_found =
            duckdb::Catalog::GetCatalog(context_, TEMP_CATALOG)
                .GetEntry(context_, DEFAULT_SCHEMA, {type, name},
                          duckdb::OnEntryNotFound::RETURN_NULL) ||
            (type == TABLE_ENTRY ? duckdb::Catalog::GetCatalog(context_, LogCatalog::kDatabase)
                                       .Cast<LogCatalog>()
                                       .is_reserved(name)
                                 : is_builtin_entry(context_, type, name));
    };
    context_.transaction.HasActiveTransaction() ? look_up()
                                                : context_.RunFunctionInTransaction(look_up);
    return is_found;
}

}  // namespace dlog::duck
