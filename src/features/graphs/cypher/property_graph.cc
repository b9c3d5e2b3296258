#include "graphs/cypher/property_graph.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "graphs/cypher/parser/tokens.h"
#include "graphs/cypher/translator/translator_state.h"

namespace dlog::cypher {

namespace {

class DefinitionReader {
  public:
    explicit DefinitionReader(std::vector<Token> tokens) : tokens_(std::move(tokens)) {}

    Result<PropertyGraph> read() {
        PropertyGraph graph;
        DLOG_TRY(need({"CREATE", "PROPERTY", "GRAPH"}));
        DLOG_TRY_ASSIGN(graph.name, read_name());
        DLOG_TRY(need({"VERTEX", "TABLES", "("}));
        do {
            VertexTable vertex;
            DLOG_TRY(read_table(vertex));
            DLOG_TRY(read_label(vertex));
            graph.vertices.push_back(std::move(vertex));
        } while (take({","}));
        DLOG_TRY(need({")"}));
        if (take({"EDGE", "TABLES", "("})) {
            do {
                DLOG_TRY_ASSIGN(EdgeTable edge, read_edge(graph));
                graph.edges.push_back(std::move(edge));
            } while (take({","}));
            DLOG_TRY(need({")"}));
        }
        (void)take({";"});
        if (token().kind != Token::Kind::kEnd) return fail_here("the end");
        return graph;
    }

  private:
    [[nodiscard]] const Token& token(std::size_t ahead = 0) const {
        return tokens_[std::min(next_ + ahead, tokens_.size() - 1)];
    }
    [[nodiscard]] std::unexpected<Error> fail_here(std::string_view expected) const {
        return fail(Reason::kUnexpectedSyntax, token().at,
                    std::string(expected) + " is expected in CREATE PROPERTY GRAPH");
    }
    /// Consumes a sequence of keywords (given in uppercase) and punctuation, if all of it matches.
    bool take(std::initializer_list<std::string_view> words) {
        std::size_t count = 0;
        for (const std::string_view word : words)
            if (!equal_ignoring_case(token(count++).text, word)) return false;
        next_ += count;
        return true;
    }
    Result<void> need(std::initializer_list<std::string_view> words) {
        if (take(words)) return {};
        return fail_here(*words.begin());
    }
    /// Reads an SQL identifier, with or without double quotes.
    Result<std::string> read_name() {
        const Token& name = token();
        if (name.kind != Token::Kind::kName && name.kind != Token::Kind::kString)
            return fail_here("a name");
        ++next_;
        return name.text;
    }
    Result<std::vector<std::string>> read_columns() {
        std::vector<std::string> columns;
        DLOG_TRY(need({"("}));
        do {
            DLOG_TRY_ASSIGN(std::string name, read_name());
            columns.push_back(std::move(name));
        } while (take({","}));
        DLOG_TRY(need({")"}));
        return columns;
    }
    Result<void> read_table(VertexTable& table) {
        DLOG_TRY_ASSIGN(table.table, read_name());
        table.label = table.table;
        if (take({"KEY"})) {
            DLOG_TRY_ASSIGN(table.key, read_columns());
        }
        return {};
    }
    Result<void> read_label(VertexTable& table) {
        if (take({"LABEL"})) {
            DLOG_TRY_ASSIGN(table.label, read_name());
        }
        return {};
    }
    Result<void> read_end(const PropertyGraph& graph, std::vector<std::string>& key,
                          std::string& vertex) {
        DLOG_TRY(need({"KEY"}));
        DLOG_TRY_ASSIGN(key, read_columns());
        DLOG_TRY(need({"REFERENCES"}));
        const std::uint32_t at = token().at;
        DLOG_TRY_ASSIGN(vertex, read_name());
        if (std::ranges::find(graph.vertices, vertex, &VertexTable::table) == graph.vertices.end())
            return fail(Reason::kUndefinedVariable, at,
                        vertex + " is not one of the VERTEX TABLES");
        return {};
    }
    Result<EdgeTable> read_edge(const PropertyGraph& graph) {
        EdgeTable edge;
        DLOG_TRY(read_table(edge.own));
        DLOG_TRY(need({"SOURCE"}));
        DLOG_TRY(read_end(graph, edge.source_key, edge.source));
        DLOG_TRY(need({"DESTINATION"}));
        DLOG_TRY(read_end(graph, edge.destination_key, edge.destination));
        DLOG_TRY(read_label(edge.own));
        return edge;
    }

    std::vector<Token> tokens_;
    std::size_t next_ = 0;
};

/// Keys are hashed as text, so that an INTEGER can reference a BIGINT. A NULL key references no
/// row.
std::string id_sql(const std::string& table, const std::vector<std::string>& key) {
    std::string all = "hash(" + sql_string(table);
    std::string known;
    for (const std::string& column : key) {
        const std::string name = "t." + in_quotes(column, '"');
        all += ", CAST(" + name + " AS VARCHAR)";
        known += (known.empty() ? "" : " AND ") + name + " IS NOT NULL";
    }
    return "CASE WHEN " + known + " THEN CAST(" + all + ") >> 1 AS BIGINT) END";
}

}  // namespace

Result<PropertyGraph> parse_property_graph(std::string_view text) {
    DLOG_TRY_ASSIGN(std::vector<Token> tokens, read_tokens(text));
    return DefinitionReader(std::move(tokens)).read();
}

GraphSql graph_of(const PropertyGraph& graph, const FindTable& find) {
    GraphSql sql;
    const auto key_of = [](const VertexTable& table, const TableSource& source) {
        return table.key.empty() ? source.key : table.key;
    };
    sql.nodes = joined(graph.vertices, " UNION ALL ", [&](const VertexTable& vertex) {
        const TableSource source = find(vertex.table);
        return "SELECT " + id_sql(vertex.table, key_of(vertex, source)) + " AS id, [" +
               sql_string(vertex.label) + "] AS labels, " + source.properties + " AS props FROM " +
               source.sql;
    });
    sql.edges = joined(graph.edges, " UNION ALL ", [&](const EdgeTable& edge) {
        const TableSource source = find(edge.own.table);
        return "SELECT " + id_sql(edge.own.table, key_of(edge.own, source)) + " AS id, " +
               sql_string(edge.own.label) + " AS type, " + id_sql(edge.source, edge.source_key) +
               " AS a, " + id_sql(edge.destination, edge.destination_key) + " AS b, " +
               source.properties + " AS props FROM " + source.sql;
    });
    if (sql.edges.empty())
        sql.edges = "SELECT 0 AS id, '' AS type, 0 AS a, 0 AS b, '' AS props WHERE false";
    return sql;
}

}  // namespace dlog::cypher
