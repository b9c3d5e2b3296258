/// Answers to those who know Neo4j, where it goes beyond openCypher.
#include <array>
#include <string>

#include "base/ascii.h"
#include "cypher/parser/parser_state.h"

namespace dlog::cypher {

namespace {

struct Absent {
    std::string_view word;  ///< in capitals
    std::string_view answer;
};

constexpr std::string_view kPlan =
    "EXPLAIN stands in SQL: EXPLAIN SELECT * FROM cypher(...) shows how a query runs";
constexpr std::array kClauses = {
    Absent{"CYPHER", "there is one version of the language; leave CYPHER and its options out"},
    Absent{"EXPLAIN", kPlan},
    Absent{"PROFILE", kPlan},
    Absent{"FINISH", "leave FINISH out; a query that ends with a change returns no rows"},
    Absent{"LOAD",
           "there is no LOAD CSV; `dlog graph import` reads CSV files, and UNWIND $rows takes rows "
           "from a parameter"},
    Absent{"USE", "a query does not say its graph; `dlog cypher --graph` and cypher() do"},
    Absent{"USING", "there are no hints to choose a plan; leave USING out"},
};

constexpr std::string_view kIndexes =
    "write CREATE INDEX name FOR (n:Label) ON (n.property) or DROP INDEX name as a query by "
    "itself; in SQL it needs CALL, not SELECT";
constexpr std::string_view kShownIndexes = "SQL lists the indexes: SELECT * FROM pg_indexes";
constexpr std::string_view kOldIndexes =
    "ON :Label(property) is the form of Neo4j 3; write CREATE INDEX name FOR (n:Label) ON "
    "(n.property), and DROP INDEX name";
constexpr std::string_view kOtherIndexes =
    "there are only RANGE indexes of the properties of nodes; queries run without other indexes, "
    "so leave this statement out";
constexpr std::string_view kConstraints =
    "a graph has no constraints; MERGE makes a node once, even if many run it at the same time";
constexpr std::string_view kDatabases =
    "graphs are tables, which SQL makes with CREATE GRAPH and lists with SHOW TABLES";
/// Words that follow CREATE, DROP and SHOW in Neo4j.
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

Result<void> Parser::refuse_absent() const {
    const std::uint32_t at = peek().at;
    const auto refuse = [&](std::string_view answer) {
        return fail(Reason::kUnsupported, at, std::string(answer));
    };
    if (next_ == 0 && sees(":"))
        return refuse("commands as :param are those of Neo4j's shell; --params gives values");
    if (sees_word("CALL") && sees_name(1)) return refuse_procedure();
    for (const Absent& clause : kClauses)
        if (sees_word(clause.word)) return refuse(clause.answer);
    if (!sees_word("CREATE") && !sees_word("DROP") && !sees_word("SHOW")) return {};
    // The word INDEX or INDEXES is so many tokens ahead.
    const auto index_advice = [&](std::size_t ahead) {
        if (sees_word("SHOW")) return kShownIndexes;
        if (sees_word("ON", ahead + 1) && sees(":", ahead + 2)) return kOldIndexes;
        if (ahead > 1 && !sees_word("RANGE", 1) && !sees_word("BTREE", 1)) return kOtherIndexes;
        while (sees_name(ahead)) ++ahead;
        const bool is_of_relationships = sees("(", ahead) && sees(")", ahead + 1);
        return is_of_relationships ? kOtherIndexes : kIndexes;
    };
    // Other words may stand before, as in CREATE TEXT INDEX. A path may have any of them as its
    // name.
    for (std::size_t ahead = 1; sees_name(ahead) && !sees("=", ahead + 1); ++ahead)
        for (const Absent& kind : kSchema)
            if (sees_word(kind.word, ahead))
                return refuse(kind.answer == kIndexes ? index_advice(ahead) : kind.answer);
    return {};
}

Result<void> Parser::refuse_procedure() const {
    std::string name = peek(1).text;
    for (std::size_t ahead = 2; sees(".", ahead) && sees_name(ahead + 1); ahead += 2)
        name += '.' + peek(ahead + 1).text;
    std::string message = "there are no procedures, so no " + name + "(); ";
    for (const Absent& procedure : kProcedures)
        if (equal_ignoring_case(name, procedure.word))
            return fail(Reason::kProcedureNotFound, peek().at,
                        message.append(procedure.answer).append(" does the same"));
    return fail(Reason::kProcedureNotFound, peek().at,
                message + "in SQL, cypher() can be joined with anything");
}

}  // namespace dlog::cypher
