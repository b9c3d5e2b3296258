// Translates triple patterns and property paths to SQL (SPARQL §18.4, §18.5).
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "graphs/sparql/translation.h"

namespace dlog::sparql {

namespace {

/// Collects the variable bindings of a list of scans: the first column for each variable, and
/// equality conditions for the others.
class Places {
  public:
    void add(int variable, const std::string& sql) {
        const auto [known, is_new] = places_.try_emplace(variable, sql);
        if (is_new)
            order_.push_back(variable);
        else
            conditions += (conditions.empty() ? " WHERE " : " AND ") + known->second + " = " + sql;
    }

    [[nodiscard]] Relation select(const std::string& from) const {
        Relation result;
        std::string list;
        for (const int variable : order_) {
            list +=
                (list.empty() ? "" : ", ") + places_.at(variable) + " AS " + column_name(variable);
            result.columns.push_back({.variable = variable});
        }
        result.sql = "SELECT " + (list.empty() ? "1 AS one" : list) + " FROM " + from + conditions;
        return result;
    }

    std::string conditions;

  private:
    std::map<int, std::string> places_;
    std::vector<int> order_;
};

bool is_closure(const Path& path) {
    return path.kind == Path::Kind::kAny || path.kind == Path::Kind::kSome ||
           path.kind == Path::Kind::kOptional;
}

}  // namespace

/// Rewrites sequence and inverse paths as triple patterns with new intermediate variables, so that
/// the optimizer can choose the join order.
void Translator::flatten(Triple triple, std::vector<Triple>& simple, std::vector<Triple>& paths) {
    if (!triple.path) {
        simple.push_back(std::move(triple));
        return;
    }
    Path path = *std::move(triple.path);
    triple.path.reset();
    if (path.kind == Path::Kind::kIri) {
        triple.predicate.term = path.iri;
        simple.push_back(std::move(triple));
    } else if (path.kind == Path::Kind::kInverse) {
        std::swap(triple.subject, triple.object);
        triple.path = std::move(path.parts[0]);
        flatten(std::move(triple), simple, paths);
    } else if (path.kind == Path::Kind::kSequence) {
        Node from = triple.subject;
        for (std::size_t i = 0; i < path.parts.size(); ++i) {
            const bool is_last = i + 1 == path.parts.size();
            Node to = is_last ? triple.object : Node{.variable = new_variable()};
            flatten({.subject = from, .predicate = {}, .object = to, .path = path.parts[i]}, simple,
                    paths);
            from = std::move(to);
        }
    } else {
        triple.path = std::move(path);
        paths.push_back(std::move(triple));
    }
}

Relation Translator::add(Relation all, const Triples& part, const Scope& scope) {
    std::vector<Triple> simple;
    std::vector<Triple> paths;
    for (const Triple& triple : part.triples) flatten(triple, simple, paths);
    Relation found = simple.empty() ? unit_relation() : basic_pattern(simple, scope);
    std::set<int> graph_nodes;
    for (const Triple& triple : simple) {
        graph_nodes.insert(triple.subject.variable);
        graph_nodes.insert(triple.object.variable);
    }
    // Translate paths with a bound end first.
    const auto is_known = [&](const Node& node) {
        return !node.is_variable() || graph_nodes.contains(node.variable);
    };
    while (!paths.empty()) {
        auto next = std::ranges::find_if(paths, [&](const Triple& triple) {
            return is_known(triple.subject) || is_known(triple.object);
        });
        if (next == paths.end()) next = paths.begin();
        found = add_path(std::move(found), *next, scope, graph_nodes);
        paths.erase(next);
    }
    return join(std::move(all), std::move(found));
}

Relation Translator::basic_pattern(const std::vector<Triple>& triples, const Scope& scope) const {
    Places places;
    std::string from;
    for (std::size_t i = 0; i < triples.size(); ++i) {
        const std::string name = "t" + std::to_string(i);
        std::string constants;
        const auto place = [&](const Node& node, const std::string& column) {
            if (node.is_variable()) {
                places.add(node.variable, name + "." + column);
                return;
            }
            constants += (constants.empty() ? "" : " AND ") + column + " = " + quoted(node.term);
        };
        place(triples[i].subject, "subject");
        place(triples[i].predicate, "predicate");
        place(triples[i].object, "object");
        if (scope.graph.is_variable()) place(scope.graph, "graph");
        from += (i == 0 ? "(" : ", (") + triples_where(scope, constants) + ") " + name;
    }
    return places.select(from);
}

Relation Translator::add_path(Relation all, const Triple& triple, const Scope& scope,
                              std::set<int>& graph_nodes) {
    Path path = *triple.path;
    Node from = triple.subject;
    Node to = triple.object;
    // Start a closure at a bound end if there is one, rather than at every node.
    const auto is_known = [&](const Node& node) {
        return !node.is_variable() ||
               (all.is_certain(node.variable) && graph_nodes.contains(node.variable));
    };
    const bool has_start =
        is_closure(path) && !scope.graph.is_variable() && (is_known(from) || is_known(to));
    if (has_start && (!is_known(from) || (from.is_variable() && !to.is_variable()))) {
        std::swap(from, to);
        path.parts = {Path{.kind = Path::Kind::kInverse, .parts = std::move(path.parts)}};
    }
    Rows rows(std::move(all), new_variable());
    std::string start;
    if (has_start && from.is_variable()) {
        start = "SELECT DISTINCT " + column_name(from.variable) + " AS n FROM (" +
                rows.numbered().sql + ")";
    } else if (has_start) {
        start = "SELECT " + quoted(from.term) + " AS n";
    }
    std::vector<std::string> ends;
    for (const Node* const node : {&from, &to}) {
        if (!node->is_variable()) ends.push_back(node->term);
    }
    Places places;
    const auto place = [&](const Node& node, const std::string& column) {
        if (node.is_variable())
            places.add(node.variable, column);
        else
            places.conditions += (places.conditions.empty() ? " WHERE " : " AND ") + column +
                                 " = " + quoted(node.term);
    };
    place(from, "p.a");
    place(to, "p.b");
    if (scope.graph.is_variable()) place(scope.graph, "p.g");
    Relation found = places.select("(" + pairs(path, scope, start, ends) + ") p");
    graph_nodes.insert({from.variable, to.variable});
    if (start.empty() || !from.is_variable()) return join(rows.relation(), std::move(found));
    // The start nodes come from the rows so far, so their CTE must precede the join.
    Relation joined = join(rows.numbered(), std::move(found));
    std::erase_if(joined.columns,
                  [&](const Column& column) { return column.variable == rows.number(); });
    joined.sql = rows.with(joined.sql);
    return joined;
}

std::string Translator::pairs(const Path& path, const Scope& scope, const std::string& start,
                              const std::vector<std::string>& ends) {
    const bool has_graph = scope.graph.is_variable();
    const auto part = [&](std::size_t i) {
        return "(" + pairs(path.parts[i], scope, {}, {}) + ")";
    };
    switch (path.kind) {
        case Path::Kind::kIri:
            return std::string("SELECT subject AS a, object AS b") +
                   (has_graph ? ", graph AS g" : "") + " FROM (" +
                   triples_where(scope, "predicate = " + quoted(path.iri)) + ")";
        case Path::Kind::kInverse:
            return std::string("SELECT b AS a, a AS b") + (has_graph ? ", g" : "") + " FROM " +
                   part(0);
        case Path::Kind::kSequence: {
            std::string sql = part(0);
            for (std::size_t i = 1; i < path.parts.size(); ++i) {
                sql = std::string("(SELECT x.a, y.b") + (has_graph ? ", x.g" : "") + " FROM " +
                      sql + " x JOIN " + part(i) + " y ON x.b = y.a" +
                      (has_graph ? " AND x.g = y.g)" : ")");
            }
            return "SELECT * FROM " + sql;
        }
        case Path::Kind::kAlternatives: {
            std::string sql;
            for (std::size_t i = 0; i < path.parts.size(); ++i) {
                sql += (i == 0 ? "SELECT * FROM " : " UNION ALL SELECT * FROM ") + part(i);
            }
            return sql;
        }
        case Path::Kind::kNoneOf:
            return pairs_of_none(path, scope);
        default:
            return closure(path, scope, start, ends);
    }
}

std::string Translator::pairs_of_none(const Path& path, const Scope& scope) const {
    std::string forward;
    std::string backward;
    for (const Path& part : path.parts) {
        const bool is_inverse = part.kind == Path::Kind::kInverse;
        std::string& list = is_inverse ? backward : forward;
        list += (list.empty() ? "" : ", ") + quoted(is_inverse ? part.parts[0].iri : part.iri);
    }
    const std::string graph = scope.graph.is_variable() ? ", graph AS g" : "";
    const auto select = [&](const char* columns, const std::string& list) {
        const std::string condition = list.empty() ? "" : "predicate NOT IN (" + list + ")";
        return std::string("SELECT ") + columns + graph + " FROM (" +
               triples_where(scope, condition) + ")";
    };
    // Follow triples in reverse only if the negated set contains an inverse property (§18.4).
    std::string sql;
    if (!forward.empty() || backward.empty()) sql = select("subject AS a, object AS b", forward);
    if (backward.empty()) return sql;
    if (!sql.empty()) sql += " UNION ALL ";
    return sql + select("object AS a, subject AS b", backward);
}

/// Returns the zero-length paths, which pair each node with itself. Constants at the path's ends
/// count even if they are not in the graph.
std::string Translator::zero_length(const Scope& scope, const std::string& start,
                                    const std::vector<std::string>& ends) const {
    if (!start.empty()) return "SELECT n AS a, n AS b FROM (" + start + ")";
    const std::string graph = scope.graph.is_variable() ? ", graph AS g" : "";
    const std::string triples = "(" + triples_where(scope, {}) + ")";
    std::string nodes = "SELECT subject AS a, subject AS b" + graph + " FROM " + triples +
                        " UNION SELECT object, object" + (graph.empty() ? "" : ", graph") +
                        " FROM " + triples;
    for (const std::string& end : ends) {
        nodes += " UNION SELECT " + quoted(end) + ", " + quoted(end);
        if (!graph.empty()) nodes += ", graph FROM " + triples;
    }
    return nodes;
}

/// `path?`, `path*` and `path+` return each pair of nodes once, however many paths connect them.
std::string Translator::closure(const Path& path, const Scope& scope, const std::string& start,
                                const std::vector<std::string>& ends) {
    const bool has_graph = scope.graph.is_variable();
    DLOG_ASSERT(is_closure(path) && path.parts.size() == 1, path.parts.size());
    const std::string columns = has_graph ? "a, b, g" : "a, b";
    const std::string step = pairs(path.parts[0], scope, {}, {});
    const std::string number = std::to_string(new_variable());
    const std::string steps = "steps" + number;
    const std::string ways = "ways" + number;
    const std::string first = "SELECT " + columns + " FROM " + steps +
                              (start.empty() ? "" : " WHERE a IN (" + start + ")");
    const std::string zero = zero_length(scope, start, ends);
    if (path.kind == Path::Kind::kOptional) {
        return "SELECT " + columns + " FROM (WITH " + steps + " AS (" + step + ") " + zero +
               " UNION " + first + ")";
    }
    return "SELECT " + columns + " FROM (WITH RECURSIVE " + steps + " AS MATERIALIZED (" + step +
           "), " + ways + "(" + columns + ") AS (" +
           (path.kind == Path::Kind::kAny ? zero : first) + " UNION SELECT x.a, y.b" +
           (has_graph ? ", x.g" : "") + " FROM " + ways + " x JOIN " + steps + " y ON x.b = y.a" +
           (has_graph ? " AND x.g = y.g" : "") + ") SELECT * FROM " + ways + ")";
}

}  // namespace dlog::sparql
