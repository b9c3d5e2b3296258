#include "graphs/sparql/translator.h"

#include <utility>

#include "base/assert.h"
#include "base/quotes.h"
#include "graphs/sparql/relation.h"
#include "graphs/sparql/term.h"
#include "graphs/sparql/translation.h"

namespace dlog::sparql {

namespace {

constexpr const char* kRandomText = "replace(uuid()::VARCHAR, '-', '')";

std::unexpected<Error> too_large() {
    return std::unexpected(Error{0, "the patterns within EXISTS are nested too deeply"});
}

/// Instantiates template triples for each solution in `l`. The column `fresh` holds a random string
/// that gives each solution its own blank nodes.
class Template {
  public:
    explicit Template(const Relation& solutions) : solutions_(solutions) {}

    /// Returns "SELECT subject, predicate, object[, graph] FROM `from` l", omitting rows that are
    /// not valid RDF triples (§16.2).
    std::string rows(const Triple& triple, const Node* graph, const std::string& from) {
        where_.clear();
        std::string list = place(triple.subject, "subject", Allowed::kNodes);
        list += ", " + place(triple.predicate, "predicate", Allowed::kIris);
        list += ", " + place(triple.object, "object", Allowed::kTerms);
        if (graph != nullptr) list += ", " + place(*graph, "graph", Allowed::kIris);
        return "SELECT " + list + " FROM " + from + " l" + where_;
    }

  private:
    enum class Allowed : std::uint8_t { kIris, kNodes, kTerms };

    std::string place(const Node& node, const std::string& name, Allowed allowed) {
        if (!node.is_variable()) {
            const bool is_blank = node.term.starts_with("_:");
            const bool is_literal = node.term.starts_with('"');
            if ((is_literal && allowed != Allowed::kTerms) ||
                (is_blank && allowed == Allowed::kIris))
                require("false");
            if (!is_blank) return quoted(node.term) + " AS " + name;
            return "'_:b' || l.fresh || " + quoted(node.term.substr(2)) + " AS " + name;
        }
        if (solutions_.find(node.variable) == nullptr) {
            require("false");
            return "NULL::VARCHAR AS " + name;
        }
        const std::string column = "l." + column_name(node.variable);
        require(column + " IS NOT NULL");
        if (allowed == Allowed::kIris) require("starts_with(" + column + ", '<')");
        if (allowed == Allowed::kNodes) require("NOT starts_with(" + column + ", '\"')");
        return column + " AS " + name;
    }

    void require(const std::string& condition) {
        where_ += (where_.empty() ? " WHERE " : " AND ") + condition;
    }

    const Relation& solutions_;
    std::string where_;
};

// ---- Queries

std::string select_sql(const Relation& solutions, const Query& query, bool has_terms) {
    std::string list;
    for (const Projection& projection : query.select.projections) {
        // Variables added by the translator have no names and are never projected.
        DLOG_ASSERT(std::cmp_less(projection.variable, query.variables.size()),
                    projection.variable);
        const std::string column = "l." + column_name(projection.variable);
        const std::string name =
            in_quotes(query.variables[static_cast<std::size_t>(projection.variable)], '"');
        list += (list.empty() ? "" : ", ") + (has_terms ? column : "sparql_text(" + column + ")") +
                " AS " + name;
    }
    // Without variables, return a dummy column so that the row count is preserved.
    if (list.empty()) list = "1 AS \"_\"";
    return "SELECT " + list + " FROM (" + solutions.sql + ") l";
}

std::string construct_sql(const Relation& solutions, const Query& query) {
    if (query.construct.empty())
        return "SELECT '' AS subject, '' AS predicate, '' AS object WHERE false";
    Template made(solutions);
    std::string triples;
    for (const Triple& triple : query.construct) {
        triples += (triples.empty() ? "" : " UNION ALL ") + made.rows(triple, nullptr, "solutions");
    }
    return std::string("WITH solutions AS MATERIALIZED (SELECT *, ") + kRandomText +
           " AS fresh FROM (" + solutions.sql + ")) SELECT DISTINCT * FROM (" + triples + ")";
}

/// Returns SQL for the triples of each described node and, recursively, of the blank nodes that
/// they refer to.
std::string describe_sql(Translator& translator, const Relation& solutions, const Query& query) {
    std::string nodes;
    for (const Node& node : query.described) {
        nodes += nodes.empty() ? "SELECT " : " UNION SELECT ";
        const bool is_known = node.is_variable() && solutions.find(node.variable) != nullptr;
        nodes += !node.is_variable() ? quoted(node.term) + " AS n"
                 : is_known          ? column_name(node.variable) + " AS n FROM solutions"
                                     : "NULL::VARCHAR AS n";
    }
    if (nodes.empty()) nodes = "SELECT NULL::VARCHAR AS n";
    const std::string triples = "(" + translator.triples_where({}, {}) + ")";
    return "WITH RECURSIVE solutions AS MATERIALIZED (" + solutions.sql + "), nodes(n) AS (" +
           nodes + " UNION SELECT t.object FROM nodes JOIN " + triples +
           " t ON t.subject = nodes.n WHERE t.object LIKE '\\_:%' ESCAPE '\\') "
           "SELECT DISTINCT t.subject, t.predicate, t.object FROM " +
           triples + " t SEMI JOIN nodes ON t.subject = nodes.n";
}

// ---- Updates

constexpr const char* kSameQuad =
    " ON t.subject = c.subject AND t.predicate = c.predicate AND t.object = c.object AND t.graph = "
    "c.graph ";

/// `changes` selects the quads, with `is_new` set for insertions. An insertion overrides a deletion
/// of the same quad.
std::string merge_sql(const std::string& table, const std::string& changes) {
    return "MERGE INTO " + table +
           " AS t USING (SELECT subject, predicate, object, graph, bool_or(is_new) AS is_new FROM "
           "(" +
           changes + ") GROUP BY subject, predicate, object, graph) AS c" + kSameQuad +
           "WHEN MATCHED AND NOT c.is_new THEN DELETE WHEN NOT MATCHED AND c.is_new THEN INSERT "
           "(subject, predicate, object, graph, author) VALUES (c.subject, c.predicate, c.object, "
           "c.graph, current_user)";
}

std::string data_sql(const Operation& operation) {
    // A DATA operation either inserts or deletes quads, and SQL's VALUES needs at least one row.
    DLOG_ASSERT(operation.removed.empty() != operation.added.empty());
    const bool is_new = operation.removed.empty();
    const auto& quads = is_new ? operation.added : operation.removed;
    std::string rows;
    bool has_blanks = false;
    for (const Quad& quad : quads) {
        rows += rows.empty() ? "(" : ", (";
        for (const Node* const node :
             {&quad.triple.subject, &quad.triple.predicate, &quad.triple.object}) {
            rows += quoted(node->term) + ", ";
            has_blanks = has_blanks || node->term.starts_with("_:");
        }
        rows += quoted(quad.graph.term) + ")";
    }
    const std::string from = "(VALUES " + rows + ") d(subject, predicate, object, graph)";
    const std::string mark = is_new ? ", true AS is_new" : ", false AS is_new";
    if (!has_blanks) return "SELECT *" + mark + " FROM " + from;
    // Each request creates new blank nodes, even if it reuses the labels of an earlier request.
    const auto renamed = [](const std::string& column) {
        return "CASE WHEN starts_with(" + column + ", '_:') THEN '_:b' || fresh || substr(" +
               column + ", 3) ELSE " + column + " END AS " + column;
    };
    return std::string("WITH new AS MATERIALIZED (SELECT ") + kRandomText + " AS fresh) SELECT " +
           renamed("subject") + ", predicate, " + renamed("object") + ", graph" + mark + " FROM " +
           from + ", new";
}

Result<std::string> modify_sql(const Operation& operation, const Update& update,
                               const Source& source) {
    Translator translator(update.variables, source, operation.dataset);
    const Relation solutions =
        translator.group(*operation.where, {.graph = {.term = operation.default_graph}});
    if (translator.is_too_large()) return too_large();
    Template made(solutions);
    std::string quads;
    const auto add = [&](const std::vector<Quad>& templates, const char* is_new) {
        for (const Quad& quad : templates) {
            const bool is_default = !quad.graph.is_variable() && quad.graph.term.empty();
            const Node* const graph = is_default ? nullptr : &quad.graph;
            quads += (quads.empty() ? "SELECT *" : " UNION ALL SELECT *");
            quads += std::string(is_default ? ", '' AS graph, " : ", ") + is_new +
                     " AS is_new FROM (" + made.rows(quad.triple, graph, "solutions") + ")";
        }
    };
    add(operation.removed, "false");
    add(operation.added, "true");
    if (quads.empty()) return quads;
    return std::string("WITH solutions AS MATERIALIZED (SELECT *, ") + kRandomText +
           " AS fresh FROM (" + solutions.sql + ")) " + quads;
}

/// A triple keeps its valid periods and its source, unless ADD finds it in the target already.
std::vector<std::string> copy_sql(const Operation& operation, const std::string& table) {
    if (operation.from == operation.to) return {};
    const auto clear = [&](const std::string& graph) {
        return "DELETE FROM " + table + " WHERE graph = " + quoted(graph);
    };
    std::vector<std::string> statements;
    if (operation.clears_target) statements.push_back(clear(operation.to));
    statements.push_back("MERGE INTO " + table + " AS t USING (SELECT * REPLACE (" +
                         quoted(operation.to) + " AS graph, current_user AS author) FROM " + table +
                         " WHERE graph = " + quoted(operation.from) + ") AS c" + kSameQuad +
                         "WHEN NOT MATCHED THEN INSERT");
    if (operation.clears_source) statements.push_back(clear(operation.from));
    return statements;
}

std::string clear_sql(const Operation& operation, const std::string& table) {
    const std::string sql = "DELETE FROM " + table;
    switch (operation.target) {
        case Operation::Target::kAll:
            return sql;
        case Operation::Target::kNamed:
            return sql + " WHERE graph <> ''";
        default:  // the default graph is stored with an empty name
            return sql + " WHERE graph = " + quoted(operation.to);
    }
}

}  // namespace

Result<std::string> to_sql(const Query& query, const Source& source, bool has_terms) {
    Translator translator(query.variables, source, query.dataset);
    const Relation solutions = translator.select(query.select, {});
    if (translator.is_too_large()) return too_large();
    switch (query.form) {
        case Query::Form::kSelect:
            return select_sql(solutions, query, has_terms);
        case Query::Form::kAsk:
            return "SELECT count(*) > 0 AS answer FROM (SELECT 1 FROM (" + solutions.sql +
                   ") LIMIT 1)";
        case Query::Form::kConstruct:
            return construct_sql(solutions, query);
        default:
            return describe_sql(translator, solutions, query);
    }
}

Result<std::vector<std::string>> to_sql(const Update& update, const Source& source,
                                        const std::string& table) {
    std::vector<std::string> statements;
    for (const Operation& operation : update.operations) {
        std::string changes;
        switch (operation.kind) {
            case Operation::Kind::kNothing:
                break;
            case Operation::Kind::kLoad:
                return std::unexpected(Error{
                    operation.at, "LOAD is not supported: use dlog facts import to load files"});
            case Operation::Kind::kClear:
                statements.push_back(clear_sql(operation, table));
                break;
            case Operation::Kind::kCopy:
                statements.append_range(copy_sql(operation, table));
                break;
            case Operation::Kind::kData:
                if (!operation.added.empty() || !operation.removed.empty())
                    changes = data_sql(operation);
                break;
            case Operation::Kind::kModify: {
                auto sql = modify_sql(operation, update, source);
                if (!sql) return std::unexpected(std::move(sql).error());
                changes = *std::move(sql);
            }
        }
        if (!changes.empty()) statements.push_back(merge_sql(table, changes));
    }
    return statements;
}

}  // namespace dlog::sparql
