#include "statements/names/binding.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_reader.h"
#include "base/utf8.h"
#include "schema/names.h"

namespace dlog::names {
namespace {

using contract::Result;
using Parts = std::vector<std::string>;

/// Limits the nesting of queries in strings, each of which is scanned again.
constexpr int kNestingMax = 8;

Result<std::string> bind_nested(std::string_view sql, std::span<const Reference> references,
                                const Scope& scope, int depth);

class Binder {
  public:
    Binder(std::string_view sql, std::span<const Reference> references, const Scope& scope,
           int depth)
        : sql_(sql), references_(references), scope_(scope), depth_(depth) {
        std::vector<std::string> schemas = scope.schemas();
        std::erase_if(schemas, is_system_schema);
        is_default_ = scope.database.empty() && schemas.size() == 1 && schemas[0] == kPublic;
    }

    Result<std::string> bind() {
        bool has_changes = false;
        for (const Reference& reference : references_) {
            auto name = resolve(reference);
            if (!name) return std::unexpected(located(std::move(name).error(), reference));
            has_changes |= *name || reference.form == Form::kQuery;
            resolved_.push_back(*std::move(name));
        }
        if (!has_changes && is_default_) return std::string(sql_);
        collect_aliases();
        std::string bound;
        std::size_t copied = 0;
        for (std::size_t i = 0; i < references_.size(); ++i) {
            const Reference& reference = references_[i];
            DLOG_TRY_ASSIGN(const auto text, replacement(reference, resolved_[i]));
            if (!text) continue;
            bound.append(sql_.substr(copied, reference.begin - copied));
            // Adjacent quotes would join two names into one.
            if (bound.ends_with('"')) bound += ' ';
            bound.append(*text).append(sql_.substr(reference.end).starts_with('"') ? " " : "");
            copied = reference.end;
        }
        return bound.append(sql_.substr(copied));
    }

  private:
    using Form = Reference::Form;
    using Resolved = Result<std::optional<Name>>;

    contract::Error located(contract::Error error, const Reference& reference) const {
        if (depth_ == 0 && reference.end > 0)
            error.position =
                static_cast<std::uint32_t>(1 + count_characters(sql_.substr(0, reference.begin)));
        return error;
    }

    /// Resolves the new name of the object that the statement names first.
    Resolved resolve_sibling(const Reference& reference) {
        const Reference& first = references_.front();
        if (&first == &reference) return std::nullopt;
        DLOG_TRY_ASSIGN(auto name, resolve_name(first, first.parts));
        if (!name) return name;
        if (reference.form == Form::kSetSchema)
            return scope_.resolve(Kind::kRelation, Parts{reference.parts.back(), name->object},
                                  true);
        Parts parts = reference.parts;
        if (parts.size() == 1) parts.insert(parts.begin(), name->schema);
        if (has_temporary_schema(parts)) return resolve_temporary(reference, parts);
        return scope_.resolve(Kind::kRelation, parts, true);
    }

    /// DDL ignores the schema `pg_temp`, and would find a stored object of the default database.
    Resolved resolve_temporary(const Reference& reference, const Parts& parts) const {
        if (reference.role == Role::kNew || reference.role == Role::kSibling)
            return contract::fail(sqlstate::kFeatureNotSupported,
                                  "this statement cannot create an object in the schema pg_temp",
                                  "Use CREATE TEMP and a name without a schema.");
        // A call may be a method of the column `temp`.
        if ((reference.role == Role::kUse && reference.kind != Kind::kRelation) ||
            reference.role == Role::kTentative ||
            scope_.directory.is_implicit(reference.kind, parts.back()))
            return std::nullopt;
        if (reference.role == Role::kOptional)
            return Name{.object = "pg_temp/" + parts.back(), .is_verbatim = true};
        return contract::fail(
            reference.kind == Kind::kRelation ? sqlstate::kUndefinedTable
                                              : sqlstate::kUndefinedObject,
            "the temporary object " + sql_identifier(parts.back()) + " does not exist");
    }

    Resolved resolve_name(const Reference& reference, const Parts& parts) {
        if (has_temporary_schema(parts)) return resolve_temporary(reference, parts);
        // A foreign key may refer to the table that its statement creates.
        const Reference& first = references_.front();
        const bool is_self =
            reference.role == Role::kTarget && first.role == Role::kNew && first.parts == parts;
        const Role role = is_self ? Role::kNew : reference.role;
        // DDL means a stored type or function if it names a schema.
        const bool is_stored = role != Role::kUse && parts.size() > 1;
        const Kind kind = is_stored ? Kind::kRelation : reference.kind;
        std::tuple key(kind, role == Role::kNew, parts);
        auto known = cache_.find(key);
        if (known == cache_.end())
            known = cache_.emplace(key, scope_.resolve(kind, parts, role == Role::kNew)).first;
        const Resolved& name = known->second;
        if (role == Role::kTentative)
            return name && *name && scope_.directory.has(kind, **name) ? name : std::nullopt;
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

    /// An index is no topic. Nor is an object that does not exist, whose name stays readable.
    bool is_verbatim(const Reference& reference, const Name& name) const {
        if (escaped_name(name.object) == name.object) return false;
        const bool may_be_missing =
            reference.role == Role::kUse || reference.role == Role::kOptional;
        return reference.kind == Kind::kIndex ||
               (may_be_missing && !scope_.directory.has(reference.kind, name));
    }

    /// Returns `nullopt` if the reference can stay as it is written.
    Resolved resolve(const Reference& reference) {
        if (reference.form == Form::kUnbindable && !is_default_)
            return contract::fail(
                sqlstate::kFeatureNotSupported,
                reference.parts[0] + " needs the default database and search_path");
        if (reference.form >= Form::kColumn) return std::nullopt;
        if (reference.form == Form::kSetSchema) return resolve_sibling(reference);
        const Parts parts =
            reference.form == Form::kLiteral ? parse_name(reference.parts[0]) : reference.parts;
        const bool is_sibling = reference.role == Role::kSibling;
        if (parts.empty()) return std::nullopt;
        if (is_default_ && parts.size() == 1 && !is_sibling && escaped_name(parts[0]) == parts[0])
            return std::nullopt;
        DLOG_TRY_ASSIGN(auto name,
                        is_sibling ? resolve_sibling(reference) : resolve_name(reference, parts));
        if (name && !name->is_verbatim) name->is_verbatim = is_verbatim(reference, *name);
        // A cast to regclass must go even then, because it would apply the reader's search path.
        const bool is_written_so = name && topic_of(*name) == parts.back() &&
                                   (parts.size() < 3 || parts[0] == "dlog") &&
                                   (is_default_ || reference.form != Form::kLiteral);
        return is_written_so ? std::nullopt : name;
    }

    /// A table keeps its own name as an alias, if the statement mentions that name elsewhere.
    void collect_aliases() {
        for (std::size_t i = 0; i < references_.size(); ++i)
            if (const Reference& table = references_[i];
                table.form == Form::kUnaliased || table.form == Form::kInserted)
                tables_[lower_ascii(table.parts.back())].schemas.insert(
                    resolved_[i] ? lower_ascii(resolved_[i]->schema) : std::string(kPublic));
        if (tables_.empty()) return;
        for (const Reference& column : references_)
            if (column.form == Form::kColumn && column.role == Role::kUse)
                if (Table* const table = table_of_column(column)) table->is_qualified = true;
        auto next = references_.begin();
        for (SqlReader reader(sql_); !reader.is_at_end(); reader.skip()) {
            const SqlToken& token = reader.peek();
            const auto at = static_cast<std::size_t>(token.text.data() - sql_.data());
            while (next != references_.end() && next->end <= at) ++next;
            has_on_conflict_ |= token.is("conflict");
            if (next != references_.end() && next->begin <= at) continue;
            if (token.kind != SqlToken::Kind::kWord && token.kind != SqlToken::Kind::kName)
                continue;
            if (const auto table = tables_.find(lower_ascii(token.value())); table != tables_.end())
                table->second.is_mentioned = true;
        }
    }

    /// The tables of one name that have no alias.
    struct Table {
        std::set<std::string> schemas;
        bool is_mentioned = false;
        /// A column is written as `schema.table.column`.
        bool is_qualified = false;

        /// Columns can then tell the tables apart only by their schemas.
        [[nodiscard]] bool needs_schema() const { return is_qualified && schemas.size() > 1; }
    };

    Table* table_of_column(const Reference& column) {
        const auto table = tables_.find(lower_ascii(column.parts.back()));
        const bool is_found =
            table != tables_.end() && column.parts.size() <= 3 &&
            table->second.schemas.contains(lower_ascii(column.parts[column.parts.size() - 2]));
        return is_found ? &table->second : nullptr;
    }

    static std::string alias_of(const Table& table, std::string_view schema,
                                const std::string& object) {
        return sql_identifier(table.needs_schema() ? std::string(schema) + '.' + object : object);
    }

    std::optional<std::string> table_text(const Reference& reference,
                                          const std::optional<Name>& name) {
        const Table& table = tables_.at(lower_ascii(reference.parts.back()));
        if (!name && !table.needs_schema()) return std::nullopt;
        std::string text =
            name ? name_text(reference, *name)
                 : std::string(sql_.substr(reference.begin, reference.end - reference.begin));
        if ((!table.is_mentioned && !table.is_qualified) ||
            (reference.form == Form::kInserted && !has_on_conflict_))
            return text;
        return text + " AS " +
               alias_of(table, name ? name->schema : kPublic, reference.parts.back());
    }

    /// A name without a prefix keeps `public.`, which distinguishes it from a temporary table.
    static std::string name_text(const Reference& reference, const Name& name) {
        const std::string topic = topic_of(name);
        const bool needs_public =
            topic == name.object && reference.parts.size() > 1 && reference.kind == Kind::kRelation;
        return (needs_public ? "public." : "") + sql_identifier(topic);
    }

    Result<std::optional<std::string>> query_text(const std::string& query) {
        if (depth_ >= kNestingMax)
            return contract::fail(sqlstate::kProgramLimitExceeded,
                                  "queries in strings are nested too deeply");
        // A dump creates its functions with an empty search path, and leaves their bodies as
        // written.
        Scope scope = scope_;
        if (scope.schemas().empty()) scope.path = {std::string(kPublic)};
        DLOG_TRY_ASSIGN(const std::string bound,
                        bind_nested(query, find_references(query), scope, depth_ + 1));
        if (bound == query) return std::nullopt;
        return ' ' + sql_string(bound);
    }

    Result<std::optional<std::string>> replacement(const Reference& reference,
                                                   const std::optional<Name>& name) {
        const Form form = reference.form;
        if (form == Form::kInserted) is_insert_rewritten_ = table_text(reference, name).has_value();
        if (form == Form::kUnaliased || form == Form::kInserted) return table_text(reference, name);
        if (form == Form::kColumn && reference.role == Role::kTarget)
            return is_insert_rewritten_ ? std::optional<std::string>(" ") : std::nullopt;
        if (form == Form::kQuery) return query_text(reference.parts[0]);
        if (form == Form::kComputedBegin && !is_default_) return "dlog_full_name((";
        if (form == Form::kComputedEnd && !is_default_) return ")::VARCHAR)";
        if (const Table* const table = form == Form::kColumn ? table_of_column(reference) : nullptr)
            return alias_of(*table, reference.parts[reference.parts.size() - 2],
                            reference.parts.back());
        if (!name) return std::nullopt;
        if (form == Form::kLiteral) return sql_string(sql_identifier(topic_of(*name)));
        if (form == Form::kRawLiteral) return sql_string(topic_of(*name));
        if (form == Form::kSetSchema) return "RENAME TO " + sql_identifier(topic_of(*name));
        if (reference.role == Role::kSibling) return sql_identifier(topic_of(*name));
        return name_text(reference, *name);
    }

    const std::string_view sql_;
    const std::span<const Reference> references_;
    const Scope& scope_;
    const int depth_;
    /// Unqualified names are full names already.
    bool is_default_ = false;
    /// An INSERT needs an alias only for that clause.
    bool has_on_conflict_ = false;
    bool is_insert_rewritten_ = false;
    std::vector<std::optional<Name>> resolved_;
    std::map<std::tuple<Kind, bool, Parts>, Resolved> cache_;
    std::map<std::string, Table> tables_;
};

Result<std::string> bind_nested(std::string_view sql, std::span<const Reference> references,
                                const Scope& scope, int depth) {
    return Binder(sql, references, scope, depth).bind();
}

}  // namespace

bool has_temporary_schema(std::span<const std::string> parts) {
    return parts.size() > 1 && std::any_of(parts.begin(), parts.end() - 1, [](const auto& part) {
               return part == "temp" || part == "pg_temp" || part == "pg_temp_1";
           });
}

Result<std::string> bind(std::string_view sql, std::span<const Reference> references,
                         const Scope& scope) {
    return bind_nested(sql, references, scope, 0);
}

Result<std::string> bind(std::string_view sql, const Scope& scope) {
    return bind_nested(sql, find_references(sql), scope, 0);
}

std::string unbind(std::string_view sql, const HasNamespace& exists, bool qualifies_public) {
    using Form = Reference::Form;
    std::string text;
    std::size_t copied = 0;
    for (const Reference& reference : find_references(sql)) {
        if (reference.form > Form::kRawLiteral) continue;
        const Parts parts =
            reference.form == Form::kLiteral ? parse_name(reference.parts[0]) : reference.parts;
        if (parts.empty() || (parts.size() > 1 && parts[parts.size() - 2] != kPublic)) continue;
        const Name name = name_of(parts.back(), exists);
        const bool is_unqualified = parts.size() == 1 && reference.kind == Kind::kRelation;
        if (name.object == parts.back() &&
            !(qualifies_public && is_unqualified && reference.form < Form::kLiteral))
            continue;
        std::string written =
            schema::quoted_name(name.schema) + '.' + schema::quoted_name(name.object);
        if (reference.form == Form::kRawLiteral) written = topic_of({"", name.schema, name.object});
        if (reference.form >= Form::kLiteral) written = sql_string(written);
        text.append(sql.substr(copied, reference.begin - copied)).append(written);
        copied = reference.end;
    }
    return text.append(sql.substr(copied));
}

}  // namespace dlog::names
