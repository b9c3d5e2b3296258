#include "translate/scopes/present_names.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/sql_reader.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/dependents.h"
#include "ddl/recorded_columns.h"
#include "duck/errors.h"
#include "schema/authors.h"
#include "schema/dependencies.h"
#include "schema/foreign_sql.h"
#include "schema/names.h"
#include "schema/sql_parts.h"
#include "statements/live/definition.h"
#include "statements/routines/routine.h"
#include "translate/scopes/object_names.h"
#include "translate/scopes/stored_text.h"

namespace dlog::duck {
namespace {

using names::Reference;
using schema::Dependency;
using ColumnAliases = std::vector<std::string>;

constexpr std::size_t kReplacedBytesMax = 1 << 20;

[[noreturn]] void reject_renamed_column(const Dependency& table) {
    reject("its query cannot follow the renamed columns of " + sql_identifier(table.topic),
           "Replace the view.");
}

/// Returns the names that the query needs for the first columns of the relation. A column that the
/// query does not use gets a spare name if it would otherwise take the place of another.
ColumnAliases column_aliases(const Dependency& object, const contract::Topic& relation,
                             const std::set<std::string>& words) {
    const std::vector<contract::Field> columns = ddl::visible_columns(relation);
    std::map<std::string_view, std::string_view> written_by_member;
    std::set<std::string> taken;
    for (const auto& [written, member] : object.columns) {
        if (columns.empty() && written != member) reject_renamed_column(object);
        written_by_member.emplace(member, written);
        taken.insert(lower_ascii(written));
    }
    ColumnAliases aliases;
    std::size_t needed_count = 0;
    for (const contract::Field& column : columns) {
        std::string& alias = aliases.emplace_back(column.name);
        if (const auto used = written_by_member.find(column.member());
            used != written_by_member.end())
            alias = used->second;
        else if (const std::string word = lower_ascii(alias);
                 taken.contains(word) || (object.is_approximate && words.contains(word)))
            alias = "dlog_unused_" + std::to_string(aliases.size());
        if (alias != column.name) needed_count = aliases.size();
    }
    // The fields of a whole row have the present names, whatever the aliases are.
    if (needed_count > 0 && written_by_member.contains(kRowFields)) reject_renamed_column(object);
    aliases.resize(needed_count);
    return aliases;
}

/// A renamed object, or one with renamed columns, and the column aliases that the query needs.
struct PresentObject {
    const Dependency* object = nullptr;
    ColumnAliases aliases = {};
};

class NameUpdate {
  public:
    NameUpdate(const std::string& query, std::map<std::string, PresentObject> objects,
               const FindTopic& find)
        : sql_(find_references(query)), objects_(std::move(objects)), find_(find) {
        std::erase_if(sql_.references, [&](const auto& each) { return !object_of(each); });
        other_names_ = identifiers_in(with_references_replaced(sql_, [](const Reference& each) {
            return each.form == Reference::Form::kColumn ? std::nullopt
                                                         : std::optional<std::string>(" ");
        }));
    }

    std::string text() && {
        std::vector<std::string> replacements;
        std::size_t size = 0;
        for (Reference& each : sql_.references) {
            size += replacements.emplace_back(replacement(each)).size();
            if (size > kReplacedBytesMax)
                raise(sqlstate::kStatementTooComplex, "its query is too large with the new names",
                      "Replace the view.");
        }
        return with_references_replaced(sql_, [&](const Reference& each) {
            return replacements[static_cast<std::size_t>(&each - sql_.references.data())];
        });
    }

  private:
    [[nodiscard]] const PresentObject* object_of(const Reference& reference) const {
        const auto found = objects_.find(written_name(reference).value_or(""));
        return found == objects_.end() ? nullptr : &found->second;
    }

    /// May extend the reference over its aliases.
    std::string replacement(Reference& reference) const {
        using enum Reference::Form;
        const auto& [object, aliases] = *object_of(reference);
        std::string_view topic = object->topic;
        if (reference.kind == names::Kind::kFunction) {
            topic = topic.substr(0, topic.rfind(names::kFunctionEnding));
            return sql_identifier(topic);
        }
        if (reference.form == kColumn) return schema::quoted_name(reference.parts.back());
        if (reference.form == kRawLiteral) return sql_string(topic);
        if (reference.form == kRegclass) {
            const names::Name name =
                names::name_of(topic, [&](const std::string& space) { return !!find_(space); });
            return sql_string(schema::quoted_name(name.schema) + '.' +
                              schema::quoted_name(name.object));
        }
        // A WITH query or an alias may have the new name, which a dump splits at its last dot.
        const bool is_mentioned =
            other_names_.contains(lower_ascii(topic)) ||
            other_names_.contains(lower_ascii(topic.substr(topic.rfind('.') + 1)));
        const bool may_be_hidden = is_mentioned && topic != object->written && !topic.contains('.');
        const names::Parts& parts = reference.parts;
        const std::string table = (parts.size() > 1 ? schema::quoted_name(parts.end()[-2]) + '.'
                                   : may_be_hidden  ? "public."
                                                    : "") +
                                  schema::quoted_name(topic);
        if (!aliases.empty() && !std::ranges::contains(parts, "dlog_records"))
            return table + " AS " + alias_clause(reference, *object, aliases);
        if (reference.form == kLiteral) return sql_string(table);
        const bool needs_alias =
            reference.form == kUnaliased &&
            (is_mentioned || other_names_.contains(lower_ascii(object->written)));
        return needs_alias ? table + " AS " + schema::quoted_name(object->written) : table;
    }

    /// Returns `name (columns)`. The query's own column aliases take precedence.
    std::string alias_clause(Reference& table, const Dependency& object,
                             ColumnAliases columns) const {
        SqlReader reader(std::string_view(sql_.text).substr(table.end));
        std::string alias = schema::quoted_name(object.written);
        if (table.form != Reference::Form::kUnaliased) {
            reader.take({"as"});
            const std::string_view written = reader.peek().text;
            if (table.alias.empty() || reader.take_name() != table.alias)
                reject_renamed_column(object);
            alias = written;
            const char* end = written.end();
            SqlReader list = reader;
            if (const auto own = schema::take_identifiers(reader)) {
                columns.resize(std::max(columns.size(), own->size()));
                std::ranges::copy(*own, columns.begin());
                while (!list.peek().is_sign(')')) list.skip();
                end = list.peek().text.end();
            }
            table.end = static_cast<std::size_t>(end - sql_.text.data());
        }
        // The table had other columns at that time.
        if (reader.take({"at"}) && reader.take_sign('(') && reader.take({"timestamp"}))
            reject_renamed_column(object);
        return alias + " (" + joined(columns, ", ", schema::quoted_name) + ')';
    }

    names::ReferencingSql sql_;
    const std::map<std::string, PresentObject> objects_;
    const FindTopic& find_;
    /// The words of the query, apart from the references that change.
    std::set<std::string> other_names_;
};

/// Wraps the query in a SELECT that gives the view's renamed columns their new names.
std::string with_renamed_outputs(const std::string& query, const contract::Topic& view) {
    if (!ddl::has_renamed_columns(view)) return query;
    const auto output = [](const contract::Field& column) {
        return "named." + schema::quoted_name(column.member()) +
               (column.member_clause.empty() ? "" : " AS " + schema::quoted_name(column.name));
    };
    return "SELECT " + joined(view.view_columns.columns, ", ", output) + " FROM (" +
           schema::self_contained(query).value_or("") + ") AS named";
}

std::string present_live_query(const contract::Topic& topic, std::span<const Dependency> objects,
                               const FindTopic& find) {
    live::Definition definition = value_or_raise(live::read_definition(topic.live.query));
    const std::string query = with_present_names(definition.query, objects, find);
    return std::exchange(definition.query, query) == query ? topic.live.query
                                                           : live::definition_text(definition);
}

/// As in PostgreSQL, a function body in quotes has no dependencies.
std::string present_function(const contract::Topic& topic, std::span<const Dependency> objects,
                             const FindTopic& find) {
    auto overloads = value_or_raise(routines::parse_overloads(topic.object_definition()));
    const std::string before = routines::setting_of(overloads);
    for (routines::Routine& routine : overloads) {
        const auto result = std::ranges::find(objects, routine.result_table, &Dependency::written);
        if (result != objects.end()) routine.result_table = result->topic;
        if (routine.is_standard)
            routine.body =
                with_present_names(routine.query(), objects, find).substr(sizeof "SELECT");
    }
    const std::string after = routines::setting_of(overloads);
    return after == before ? topic.object : after;
}

}  // namespace

std::optional<std::string> written_name(const Reference& reference) {
    const names::Parts& parts = reference.parts;
    if (parts.empty() || reference.kind == names::Kind::kType ||
        reference.form > Reference::Form::kRegclass)
        return std::nullopt;
    const std::string schema(parts.size() > 1 ? parts.end()[-2] : names::kPublic);
    if (names::is_system_schema(schema)) return std::nullopt;
    if (reference.form == Reference::Form::kRegclass)
        return names::topic_of({.schema = schema, .object = parts.back()});
    return parts.back() +
           std::string(reference.kind == names::Kind::kFunction ? names::kFunctionEnding : "");
}

std::string with_present_names(const std::string& query, std::span<const Dependency> dependencies,
                               const FindTopic& find) {
    std::map<std::string, PresentObject> changed;
    const std::set<std::string> words =
        std::ranges::any_of(dependencies, &Dependency::is_approximate) ? identifiers_in(query)
                                                                       : std::set<std::string>();
    for (const Dependency& object : dependencies) {
        const bool has_columns = !object.columns.empty() || object.is_approximate;
        const contract::TopicPtr relation = has_columns ? find(object.topic) : nullptr;
        PresentObject present{&object};
        if (relation != nullptr) present.aliases = column_aliases(object, *relation, words);
        if (object.topic != object.written || !present.aliases.empty())
            changed.emplace(object.written, std::move(present));
    }
    return changed.empty() ? query : NameUpdate(query, std::move(changed), find).text();
}

contract::TopicPtr with_present_names(const contract::TopicPtr& topic, const FindTopic& find) {
    std::span<const Dependency> objects;
    if (const auto* const recorded = ddl::recorded_dependencies(*topic)) objects = *recorded;
    const bool is_view = !topic->view.empty();
    if (objects.empty() && !is_view) return topic;
    const std::string present =
        is_view ? with_renamed_outputs(with_present_names(topic->view, objects, find), *topic)
        : topic->is_live() ? present_live_query(*topic, objects, find)
                           : present_function(*topic, objects, find);
    if (present == schema::sql_of(*topic)) return topic;
    auto copy = std::make_shared<contract::Topic>(*topic);
    (is_view ? copy->view : topic->is_live() ? copy->live.query : copy->object) = present;
    copy->dependencies = {};
    schema::AuthorList authors(topic->authors);
    authors.add(present, authors.of(schema::sql_of(*topic)));
    copy->authors = authors.text();
    std::vector<contract::Field> columns = ddl::recorded_columns(*topic);
    for (contract::Field& column : columns) column.member_clause.clear();
    copy->view_columns = ddl::view_columns_of(present, std::move(columns));
    return copy;
}

}  // namespace dlog::duck
