#include "session/withwrites/with_clause.h"

#include <utility>

#include "base/sql_reader.h"
#include "ddl/syntax.h"
#include "schema/sql_parts.h"

namespace dlog::duck {
namespace {

std::string_view remaining_sql(const SqlReader& reader, std::string_view text) {
    if (reader.is_at_end()) return {};
    return text.substr(static_cast<std::size_t>(reader.peek().text.data() - text.data()));
}

/// It does not look into the queries, so hostile nesting causes no recursion.
std::optional<WithClause> read_with_clause(std::string_view text) {
    SqlReader reader(text);
    if (!reader.take({"with"})) return std::nullopt;
    WithClause clause{.is_recursive = reader.take({"recursive"})};
    do {
        auto name = schema::take_identifier(reader);
        if (!name) return std::nullopt;
        WithQuery& query = clause.queries.emplace_back(WithQuery{*std::move(name)});
        query.columns = schema::take_bracketed(reader).value_or("");
        if (!reader.take({"as"})) return std::nullopt;
        if (!reader.take({"materialized"})) reader.take({"not", "materialized"});
        const auto body = schema::take_bracketed(reader);
        if (!body) return std::nullopt;
        query.body = *body;
    } while (reader.take_sign(','));
    clause.main = remaining_sql(reader, text);
    return clause;
}

}  // namespace

std::string WithQuery::defined_as(std::string_view query) const {
    // The line breaks end a trailing comment.
    const std::string aliases = columns.empty() ? "" : '(' + std::string(columns) + "\n)";
    return ddl::quoted(name) + aliases + " AS (" + std::string(query) + "\n)";
}

std::optional<WithClause> split_with_clause(std::string_view text) {
    auto clause = read_with_clause(text);
    if (!clause) return std::nullopt;
    for (WithQuery& query : clause->queries) {
        const auto inner = read_with_clause(query.body);
        const SqlToken first = SqlLexer(inner ? inner->main : query.body).next();
        query.is_write =
            first.is("insert") || first.is("update") || first.is("delete") || first.is("merge");
    }
    return clause;
}

std::string with_definitions(const std::vector<std::string>& definitions,
                             std::string_view statement) {
    if (definitions.empty()) return std::string(statement);
    SqlReader reader(statement);
    const bool has_own = reader.take({"with"});
    std::string text = has_own && reader.take({"recursive"}) ? "WITH RECURSIVE " : "WITH ";
    for (const std::string& definition : definitions)
        text += (&definition == definitions.data() ? "" : ", ") + definition;
    return text.append(has_own ? ", " : " ").append(remaining_sql(reader, statement));
}

}  // namespace dlog::duck
