#include "statements/names/scope.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_reader.h"
#include "schema/sql_parts.h"

namespace dlog::names {
namespace {

using contract::fail;
using Resolved = contract::Result<std::optional<Name>>;

constexpr std::string_view kDefaultDatabase = "dlog";

std::optional<std::string> existing_schema(const Scope& scope, const std::string& schema) {
    if (schema == kPublic) return schema;
    if (!check_namespace_name("schema", schema)) return std::nullopt;
    const std::string topic = schema_topic(scope.database, schema);
    if (scope.directory.find_namespace(topic) != topic) return std::nullopt;
    return schema;
}

/// A leading dot would turn the prefix of a schema into that of a database.
Resolved member_of(const Scope& scope, std::string schema, const std::string& object) {
    if (object.starts_with('.') && schema != kPublic)
        return fail(sqlstate::kInvalidName, "a name in a schema cannot start with a dot");
    return Name{scope.database, std::move(schema), object};
}

/// The engine would take an unbound name for that of a type or function in the default namespace.
bool would_escape(const Scope& scope, Kind kind, const std::string& object) {
    return scope.directory.has(kind, {.object = object}) &&
           !scope.directory.is_implicit(kind, object);
}

Resolved resolve_qualified(const Scope& scope, Kind kind, const std::string& written,
                           const std::string& object, bool is_new) {
    if (is_system_schema(written)) return std::nullopt;
    if (scope.database.empty() && written == "dlog_records") return std::nullopt;
    // DuckDB's names for the default schema and its catalog keep their meaning.
    const bool is_alias = written == "main" || written == kDefaultDatabase;
    const std::string name = is_alias ? std::string(kPublic) : written;
    if (!is_new && (kind == Kind::kType || kind == Kind::kFunction)) {
        // `a.f()` may be DuckDB's method call on the column `a`, and `public.vector` is built in.
        const std::string schema = existing_schema(scope, name).value_or(name);
        // In a dump, the body of a function can call one that is created later.
        if (kind == Kind::kFunction && name != kPublic && existing_schema(scope, name) &&
            !scope.directory.is_implicit(kind, object))
            return member_of(scope, schema, object);
        if (!check_namespace_name("schema", schema) ||
            (!scope.directory.has(kind, {scope.database, schema, object}) &&
             !would_escape(scope, kind, object)))
            return std::nullopt;
        return member_of(scope, schema, object);
    }
    if (const auto schema = scope.find_schema(name)) return member_of(scope, *schema, object);
    return fail(sqlstate::kInvalidSchemaName,
                "schema " + in_quotes(written, '"') + " does not exist");
}

Resolved resolve_in_path(const Scope& scope, Kind kind, const std::string& object, bool is_new) {
    const bool is_relation = kind == Kind::kRelation || kind == Kind::kIndex;
    if (!is_new && is_relation && scope.directory.is_implicit(kind, object)) return std::nullopt;
    std::vector<std::string> schemas = scope.schemas();
    std::erase_if(schemas, is_system_schema);
    if (!is_new && !(is_relation && schemas.size() == 1))
        for (const std::string& schema : schemas) {
            if (!scope.directory.has(kind, {scope.database, schema, object})) continue;
            if (is_relation || !scope.directory.is_implicit(kind, object))
                return member_of(scope, schema, object);
            if (schema == kPublic) return std::nullopt;
            // PostgreSQL may lack the built-in one, or choose by the types of the arguments.
            return fail(sqlstate::kAmbiguousFunction,
                        in_quotes(object, '"') + " is both built in and in the schema " +
                            in_quotes(schema, '"'),
                        "Qualify the name with that schema, or with main for the built-in one.");
        }
    if (!is_new && !is_relation && !would_escape(scope, kind, object)) return std::nullopt;
    if (!schemas.empty()) return member_of(scope, schemas.front(), object);
    const std::string hint = "No schema of search_path exists. Qualify the name, or SET the path.";
    if (is_new)
        return fail(sqlstate::kInvalidSchemaName, "no schema has been selected to create in", hint);
    return fail(sqlstate::kUndefinedTable, "relation " + in_quotes(object, '"') + " does not exist",
                hint);
}

}  // namespace

std::vector<std::string> Scope::schemas() const {
    std::vector<std::string> found;
    for (const std::string& name : path) {
        const bool is_catalog = name == "pg_catalog" || name == "information_schema";
        const auto schema = is_catalog ? name : existing_schema(*this, name);
        if (schema && std::ranges::count(found, *schema) == 0) found.push_back(*schema);
    }
    return found;
}

std::optional<std::string> Scope::find_schema(const std::string& schema) const {
    if (auto found = existing_schema(*this, schema)) return found;
    if (!check_namespace_name("schema", schema) ||
        directory.may_know(schema_topic(database, schema)))
        return std::nullopt;
    return schema;
}

Resolved Scope::resolve(Kind kind, std::span<const std::string> parts, bool is_new) const {
    const auto written = [&] { return joined(parts, ".", [](const auto& part) { return part; }); };
    if (parts.size() > 3 && kind == Kind::kFunction) return std::nullopt;
    if (parts.empty() || parts.size() > 3)
        return fail(sqlstate::kSyntaxError,
                    "improper qualified name (too many dotted names): " + written());
    if (parts.size() == 3 && parts[0] != (database.empty() ? kDefaultDatabase : database)) {
        // These are DuckDB's catalogs and method calls.
        if (is_system_schema(parts[0]) || (database.empty() && parts[1] == "main") ||
            (!is_new && kind == Kind::kFunction && !existing_schema(*this, parts[1])))
            return std::nullopt;
        // Clients reach the default database under several names.
        if (!database.empty() || directory.find_namespace(database_topic(parts[0])))
            return fail(sqlstate::kFeatureNotSupported,
                        "cross-database references are not implemented: " + written());
    }
    const std::string& object = parts.back();
    const bool is_public = parts.size() == 1 || parts[parts.size() - 2] == kPublic;
    // A full name resolves to itself, so that bound SQL can be bound again.
    if (is_public && object.contains('.'))
        if (Name name = split(object); name.database == database && name.object != object)
            return name;
    if (parts.size() == 1) return resolve_in_path(*this, kind, object, is_new);
    return resolve_qualified(*this, kind, parts[parts.size() - 2], object, is_new);
}

Name Scope::split(std::string_view topic) const {
    return name_of(topic, [&](const std::string& prefix) {
        return prefix == database_topic(database) || directory.find_namespace(prefix) == prefix;
    });
}

std::vector<std::string> parse_name(std::string_view text) {
    std::vector<std::string> parts;
    SqlReader reader(text);
    do {
        auto part = schema::take_identifier(reader);
        if (!part) return {};
        parts.push_back(*std::move(part));
    } while (reader.take_sign('.'));
    if (!reader.is_at_end()) parts.clear();
    return parts;
}

std::vector<std::string> parse_path(std::string_view setting, std::string_view user) {
    std::vector<std::string> path;
    SqlLexer lexer(setting);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next()) {
        if (token.kind == SqlToken::Kind::kSign) continue;
        path.push_back(token.value());
        if (path.back() == "$user") path.back() = user;
    }
    return path;
}

}  // namespace dlog::names
