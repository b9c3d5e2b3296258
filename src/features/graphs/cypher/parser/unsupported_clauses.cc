/// Error messages that suggest alternatives to Neo4j's extensions of openCypher.
#include <array>
#include <string>

#include "base/ascii.h"
#include "graphs/cypher/parser/parser_state.h"

namespace dlog::cypher {

namespace {

struct Absent {
    std::string_view word;  ///< uppercase keyword
    std::string_view answer;
};

constexpr std::string_view kPlan =
    "use EXPLAIN in SQL: EXPLAIN SELECT * FROM cypher(...) shows the query plan";
constexpr std::array kClauses = {
    Absent{"CYPHER", "there is only one language version; remove CYPHER and its options"},
    Absent{"EXPLAIN", kPlan},
    Absent{"PROFILE", kPlan},
    Absent{"FINISH", "remove FINISH; a query that ends with an update returns no rows"},
    Absent{"LOAD",
           "LOAD CSV is not supported; use `dlog graph import` for CSV files, or UNWIND $rows for "
           "rows in a parameter"},
    Absent{"USE", "USE is not supported; name the graph in `dlog cypher --graph` or cypher()"},
    Absent{"USING", "planner hints are not supported; remove USING"},
};

constexpr std::string_view kIndexes =
    "write CREATE INDEX name FOR (n:Label) ON (n.property) or DROP INDEX name as a query by "
    "itself; in SQL it needs CALL, not SELECT";
constexpr std::string_view kShownIndexes = "list indexes in SQL: SELECT * FROM pg_indexes";
constexpr std::string_view kOtherIndexes =
    "only RANGE indexes on node properties are supported; queries run without other indexes, so "
    "remove this statement";
constexpr std::string_view kConstraints =
    "only uniqueness constraints on nodes are supported: write CREATE CONSTRAINT FOR (n:Label) "
    "REQUIRE n.property IS UNIQUE or DROP CONSTRAINT name as a query by itself, and list them in "
    "SQL with SELECT * FROM pg_indexes";
constexpr std::string_view kDatabases =
    "graphs are tables; in SQL, use CREATE GRAPH to create one and SHOW TABLES to list them";
/// Keywords that follow CREATE, DROP and SHOW in Neo4j.
constexpr std::array kSchema = {
    Absent{"INDEX", kIndexes},          Absent{"INDEXES", kIndexes},
    Absent{"CONSTRAINT", kConstraints}, Absent{"CONSTRAINTS", kConstraints},
    Absent{"DATABASE", kDatabases},     Absent{"DATABASES", kDatabases},
};

constexpr std::array kProcedures = {
    Absent{"DB.LABELS", "MATCH (n) UNWIND labels(n) AS label RETURN DISTINCT label"},
    Absent{"DB.PROPERTYKEYS",
           "MATCH (n) UNWIND keys(n) AS propertyKey RETURN DISTINCT propertyKey"},
    Absent{"DB.RELATIONSHIPTYPES", "MATCH ()-[r]->() RETURN DISTINCT type(r) AS relationshipType"},
};

}  // namespace

Result<void> Parser::reject_unsupported() const {
    const std::uint32_t at = peek().at;
    const auto reject = [&](std::string_view answer) {
        return fail(Reason::kUnsupported, at, std::string(answer));
    };
    if (next_ == 0 && sees(":"))
        return reject("Neo4j shell commands such as :param are not supported; use --params");
    if (at_keyword("CALL") && sees_name(1)) return reject_procedure();
    for (const Absent& clause : kClauses)
        if (at_keyword(clause.word)) return reject(clause.answer);
    if (!at_keyword("CREATE") && !at_keyword("DROP") && !at_keyword("SHOW")) return {};
    // `ahead` is the lookahead distance of the keyword INDEX or INDEXES.
    const auto index_advice = [&](std::size_t ahead) {
        if (at_keyword("SHOW")) return kShownIndexes;
        if (ahead > 1 && !at_keyword("RANGE", 1) && !at_keyword("BTREE", 1)) return kOtherIndexes;
        while (sees_name(ahead)) ++ahead;
        const bool is_of_relationships = sees("(", ahead) && sees(")", ahead + 1);
        return is_of_relationships ? kOtherIndexes : kIndexes;
    };
    // Other keywords may come first, as in CREATE TEXT INDEX. Any of them may also be a path
    // variable.
    for (std::size_t ahead = 1; sees_name(ahead) && !sees("=", ahead + 1); ++ahead)
        for (const Absent& kind : kSchema)
            if (at_keyword(kind.word, ahead))
                return reject(kind.answer == kIndexes ? index_advice(ahead) : kind.answer);
    return {};
}

Result<void> Parser::reject_procedure() const {
    std::string name = peek(1).text;
    for (std::size_t ahead = 2; sees(".", ahead) && sees_name(ahead + 1); ahead += 2)
        name += '.' + peek(ahead + 1).text;
    std::string message = "procedures are not supported: " + name + "(); ";
    for (const Absent& procedure : kProcedures)
        if (equal_ignoring_case(name, procedure.word))
            return fail(Reason::kProcedureNotFound, peek().at,
                        message.append(procedure.answer).append(" is equivalent"));
    return fail(Reason::kProcedureNotFound, peek().at,
                message + "call cypher() from SQL to combine it with SQL functions");
}

}  // namespace dlog::cypher
