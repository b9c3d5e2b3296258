#include "statements/names/binding.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/utf8.h"
#include "schema/names.h"

namespace dlog::names {
namespace {

using contract::Result;
using Form = Reference::Form;
using Lookup = Result<std::optional<Name>>;

bool is_default_scope(const Scope& scope) {
    if (!scope.database.empty()) return false;
    std::vector<std::string> schemas = scope.schemas();
    std::erase_if(schemas, is_system_schema);
    return schemas.size() == 1 && schemas[0] == kPublic;
}

/// DDL ignores the schema `pg_temp`, and would find a stored object of the default database.
Lookup look_up_temporary(const Scope& scope, Kind kind, Role role, const std::string& object) {
    if (role == Role::kNew)
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "this statement cannot create an object in the schema pg_temp",
                              "Use CREATE TEMP and a name without a schema.");
    // A call may be a method of the column `temp`.
    if ((role == Role::kUse && kind != Kind::kRelation) || role == Role::kTentative ||
        scope.directory.is_implicit(kind, object))
        return std::nullopt;
    if (role == Role::kOptional) return Name{.object = "pg_temp/" + object, .is_verbatim = true};
    return contract::fail(
        kind == Kind::kRelation ? sqlstate::kUndefinedTable : sqlstate::kUndefinedObject,
        "the temporary object " + sql_identifier(object) + " does not exist");
}

Lookup look_up_stored(const Scope& scope, Kind kind, Role role, const Parts& parts) {
    // DDL means a stored type or function if it names a schema.
    const bool is_stored = role != Role::kUse && role != Role::kTentative && parts.size() > 1;
    Lookup name = scope.resolve(is_stored ? Kind::kRelation : kind, parts, role == Role::kNew);
    if (role == Role::kTentative)
        return name && *name && scope.directory.has(kind, **name) ? name : std::nullopt;
    if (name) return name;
    const bool lacks_schema = name.error().sqlstate == sqlstate::kInvalidSchemaName;
    const std::string& schema = parts[parts.size() > 1 ? parts.size() - 2 : 0];
    // No topic has a slash in its name, so IF EXISTS skips this object.
    if (role == Role::kOptional &&
        (lacks_schema || name.error().sqlstate == sqlstate::kUndefinedTable))
        return Name{.object = (lacks_schema ? schema : "") + '/' + parts.back(),
                    .is_verbatim = true};
    if (role != Role::kUse || !lacks_schema) return name;
    return contract::fail(
        sqlstate::kUndefinedTable,
        "relation " + sql_identifier(schema + '.' + parts.back()) + " does not exist",
        "There is no schema " + sql_identifier(schema) +
            ". A topic name with a dot needs double quotes.");
}

Lookup look_up(const Scope& scope, Kind kind, Role role, const Parts& parts) {
    if (has_temporary_schema(parts)) return look_up_temporary(scope, kind, role, parts.back());
    if (const std::string other = unescaped_name(parts.back());
        role == Role::kNew && kind != Kind::kIndex && other != parts.back())
        return contract::fail(sqlstate::kReservedName,
                              sql_identifier(parts.back()) + " is reserved as the topic name of " +
                                  sql_identifier(other),
                              "Choose another name.");
    DLOG_TRY_ASSIGN(std::optional<Name> name, look_up_stored(scope, kind, role, parts));
    if (!name || name->is_verbatim || escaped_name(name->object) == name->object) return name;
    // An index is no topic. Nor is an object that does not exist, whose name stays readable.
    const bool may_be_missing = role == Role::kUse || role == Role::kOptional;
    name->is_verbatim =
        kind == Kind::kIndex || (may_be_missing && !scope.directory.has(kind, *name));
    return name;
}

Result<Binding> bind_name(const Reference& reference, Binder& binder) {
    const Parts& parts = reference.parts;
    if (reference.form == Form::kUnbindable && !binder.is_default())
        return contract::fail(sqlstate::kFeatureNotSupported,
                              parts[0] + " needs the default database and search_path");
    if (reference.form >= Form::kColumn || parts.empty()) return Binding();
    DLOG_TRY_ASSIGN(auto topic, binder.full_name(reference.kind, reference.role, parts));
    // A cast to regclass must go even so, because it would apply the reader's search path.
    if (!topic && reference.form == Form::kLiteral && !binder.is_default())
        if (const Lookup name = binder.resolve(reference.kind, reference.role, parts); *name)
            topic = topic_of(**name);
    const bool is_in_public =
        topic == parts.back() && parts.size() > 1 && reference.kind == Kind::kRelation;
    return Binding{std::move(topic), is_in_public};
}

/// The tables of one name that have no alias.
struct Namesakes {
    std::set<std::string> schemas;
    /// How often the statement has the name, and at which bytes that is a reference to a table.
    std::size_t word_count = 0;
    std::set<std::size_t> references;
    /// A column is written as `schema.table.column`.
    bool is_qualified = false;

    /// Columns can then tell the tables apart only by their schemas.
    [[nodiscard]] bool needs_schema() const { return is_qualified && schemas.size() > 1; }
    [[nodiscard]] std::string alias(const std::string& schema, const std::string& name) const {
        return needs_schema() ? lower_ascii(schema) + '.' + name : name;
    }
};

void add_aliases(std::string_view sql, std::span<const Reference> references, Binder& binder,
                 std::span<Binding> bindings) {
    const auto schema_of = [&](const Reference& each) {
        if (each.form == Form::kColumn) return each.parts[each.parts.size() - 2];
        if (binder.is_full(each.parts)) return std::string(kPublic);
        const auto name = binder.resolve(each.kind, each.role, each.parts).value_or(std::nullopt);
        return name ? name->schema : std::string(kPublic);
    };
    std::map<std::string, Namesakes> tables;
    for (const Reference& each : references)
        if (each.form == Form::kUnaliased)
            tables[lower_ascii(each.parts.back())].schemas.insert(lower_ascii(schema_of(each)));
    const auto namesakes_of = [&](const Reference& each) -> Namesakes* {
        if (each.kind != Kind::kRelation || each.parts.empty()) return nullptr;
        const auto found = tables.find(lower_ascii(each.parts.back()));
        if (found == tables.end()) return nullptr;
        const bool is_other = each.form == Form::kColumn &&
                              !found->second.schemas.contains(lower_ascii(schema_of(each)));
        return is_other ? nullptr : &found->second;
    };
    for (const Reference& each : references)
        if (Namesakes* const table = namesakes_of(each)) {
            table->is_qualified |= each.form == Form::kColumn;
            if (each.form <= Form::kUnaliased && each.begin != Reference::kNowhere)
                table->references.insert(each.begin);
        }
    // The parser drops some mentions, such as that of `row_to_json(t.*)`.
    SqlLexer lexer(sql);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next())
        if (const auto table = tables.find(lower_ascii(token.value())); table != tables.end())
            ++table->second.word_count;
    for (std::size_t i = 0; i < references.size(); ++i) {
        const Reference& each = references[i];
        const Namesakes* const table = namesakes_of(each);
        if (table == nullptr) continue;
        const bool needs_alias =
            each.form == Form::kUnaliased && (bindings[i].topic || table->needs_schema()) &&
            (table->word_count > table->references.size() || table->is_qualified);
        if (needs_alias || each.form == Form::kColumn)
            bindings[i].alias = table->alias(schema_of(each), each.parts.back());
    }
}

}  // namespace

bool has_temporary_schema(std::span<const std::string> parts) {
    return parts.size() > 1 && std::any_of(parts.begin(), parts.end() - 1, [](const auto& part) {
               return part == "temp" || part == "pg_temp" || part == "pg_temp_1";
           });
}

Binder::Binder(const Scope& scope) : scope_(scope), is_default_(is_default_scope(scope)) {}

bool Binder::is_full(const Parts& parts) const {
    return is_default_ && parts.size() == 1 && escaped_name(parts[0]) == parts[0] &&
           unescaped_name(parts[0]) == parts[0];
}

Lookup Binder::resolve(Kind kind, Role role, const Parts& parts) {
    DLOG_ASSERT(!parts.empty());
    std::tuple key(kind, role, parts);
    if (const auto known = resolved_.find(key); known != resolved_.end()) return known->second;
    DLOG_TRY_ASSIGN(auto name, look_up(scope_, kind, role, parts));
    return resolved_[std::move(key)] = std::move(name);
}

Result<std::optional<std::string>> Binder::full_name(Kind kind, Role role, const Parts& parts) {
    if (is_full(parts)) return std::nullopt;
    DLOG_TRY_ASSIGN(const auto name, resolve(kind, role, parts));
    if (!name) return std::nullopt;
    std::string topic = topic_of(*name);
    if (topic == parts.back() && (parts.size() < 3 || parts[0] == "dlog")) return std::nullopt;
    return topic;
}

bool Binder::holds_in(const Scope& scope) const {
    return is_default_scope(scope) == is_default_ &&
           std::ranges::all_of(resolved_, [&](const auto& known) {
               const auto& [kind, role, parts] = known.first;
               const Lookup name = look_up(scope, kind, role, parts);
               return name && *name == known.second;
           });
}

std::string Binder::fingerprint() const {
    std::string all = is_default_ ? "" : "/";
    for (const auto& [written, name] : resolved_) all += '/' + (name ? topic_of(*name) : "");
    return all;
}

Result<std::vector<Binding>> bind(std::string_view sql, std::span<const Reference> references,
                                  Binder& binder) {
    std::vector<Binding> bindings;
    bool has_changes = !binder.is_default();
    for (const Reference& each : references) {
        Result<Binding> binding = bind_name(each, binder);
        if (!binding && each.begin != Reference::kNowhere)
            binding.error().position =
                static_cast<std::uint32_t>(1 + count_characters(sql.substr(0, each.begin)));
        DLOG_TRY_ASSIGN(bindings.emplace_back(), std::move(binding));
        has_changes |= bindings.back().topic.has_value();
    }
    if (has_changes) add_aliases(sql, references, binder, bindings);
    return bindings;
}

std::string bound_name(const Binding& binding) {
    return (binding.is_in_public ? "public." : "") + sql_identifier(binding.topic.value());
}

std::string with_references_replaced(
    const ReferencingSql& sql,
    const std::function<std::optional<std::string>(const Reference&)>& replacement) {
    const std::string_view text = sql.text;
    std::string replaced;
    std::size_t copied = 0;
    for (const Reference& each : sql.references) {
        // The parser copies some expressions, and a name in a string may have a cast.
        if (each.begin < copied || each.begin == Reference::kNowhere) continue;
        const auto name = replacement(each);
        if (!name) continue;
        replaced.append(text.substr(copied, each.begin - copied));
        // Adjacent quotes would join two names into one.
        if (replaced.ends_with('"')) replaced += ' ';
        replaced.append(*name).append(text.substr(each.end).starts_with('"') ? " " : "");
        copied = each.end;
    }
    return replaced.append(text.substr(copied));
}

std::string unbind(const ReferencingSql& sql, const HasNamespace& exists,
                   const std::function<bool(const Reference&)>& needs_public) {
    return with_references_replaced(sql, [&](const Reference& each) -> std::optional<std::string> {
        const Parts& parts = each.parts;
        if (each.form >= Form::kColumn || parts.empty() ||
            (parts.size() > 1 && parts[parts.size() - 2] != kPublic))
            return std::nullopt;
        const Name name = name_of(parts.back(), exists);
        if (name.object == parts.back() &&
            !(parts.size() == 1 && each.form < Form::kLiteral && needs_public(each)))
            return std::nullopt;
        if (each.form == Form::kRawLiteral)
            return sql_string(topic_of({"", name.schema, name.object}));
        const std::string written =
            schema::quoted_name(name.schema) + '.' + schema::quoted_name(name.object);
        return each.form == Form::kLiteral ? sql_string(written) : written;
    });
}

}  // namespace dlog::names
