// Definitions of the commands that query and import graphs.
#include "cli/command.h"
#include "cli/options.h"
#include "graphs/cli/cypher.h"
#include "graphs/cli/import.h"
#include "graphs/cli/import_facts.h"

namespace dlog::cli {

namespace {

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<Command> graph_commands() {
    return {
        {.name = "cypher",
         .run = cypher,
         .summary = "Run openCypher queries",
         .description = "Create the graph in SQL with CREATE GRAPH. Semicolons separate queries; "
                        "each is one transaction.\nWithout --command or --file, reads from "
                        "standard input. See docs/guides/models/property-graphs.md.",
         .options = {{.name = "graph",
                      .letter = 'g',
                      .value_name = "GRAPH",
                      .documentation = "The graph to query."},
                     {.name = "command",
                      .letter = 'c',
                      .value_name = "QUERY",
                      .documentation = "Run this query and exit. Repeatable.",
                      .is_repeated = true},
                     {.name = "file",
                      .letter = 'f',
                      .value_name = "FILE",
                      .documentation = "Run the queries in this file and exit.",
                      .is_repeated = true},
                     {.name = "params",
                      .value_name = "JSON",
                      .documentation = "Query parameters such as $name, as a JSON object.",
                      .default_value = "{}"},
                     {.name = "format",
                      .value_name = "FORMAT",
                      .documentation = "The output format. picture draws nodes and relationships "
                                       "as text; dot is for Graphviz.",
                      .default_value = "table",
                      .choices = "table|expanded|csv|json|parquet|arrow|dot|picture"},
                     bootstrap_option(),
                     statement_timeout_option()},
         .examples = {{"dlog cypher -g social -c \"MATCH (u:User)-[:FOLLOWS]->(f) RETURN u.name, "
                       "f.name\"",
                       "List pairs of followers"},
                      {"dlog cypher -g social -c \"MATCH p = (:User)-[:FOLLOWS]->() RETURN p\" "
                       "--format picture",
                       "Draw the result in the terminal"},
                      {"dlog cypher -g social -c \"MATCH p = (:User)-[:FOLLOWS]->() RETURN p\" "
                       "--format dot | dot -Tsvg > social.svg",
                       "Render the result as SVG"}}},
        {.name = "graph import",
         .run = graph_import,
         .summary = "Import CSV files or Cypher scripts into a graph",
         .description =
             "The first row of a CSV file names the columns. Node files have id and optionally "
             "labels.\nRelationship files have type, and from and to, which are node ids. All "
             "other columns are properties.\nGremlin's ~id, ~label, ~from and ~to work too. "
             "Importing the same CSV files again overwrites the\nsame elements. Cypher scripts "
             "run afterwards, in one transaction.",
         .arguments = {{.name = "GRAPH", .documentation = "the graph; created if it is missing"},
                       {.name = "FILE",
                        .documentation = "nodes, relationships or a Cypher script",
                        .is_required = false,
                        .is_repeated = true}},
         .options = {{.name = "nodes",
                      .value_name = "FILE",
                      .documentation = "A file of nodes. Repeatable.",
                      .is_repeated = true},
                     {.name = "edges",
                      .value_name = "FILE",
                      .documentation = "A file of relationships. Repeatable.",
                      .is_repeated = true},
                     {.name = "label",
                      .value_name = "LABEL",
                      .documentation = "The default node label."},
                     {.name = "type",
                      .value_name = "TYPE",
                      .documentation = "The default relationship type."},
                     bootstrap_option(),
                     timeout_option()},
         .examples = {{"dlog graph import social --nodes users.csv --edges follows.csv",
                       "Import nodes and relationships"},
                      {"dlog graph import movies movies.cypher", "Run a script for Neo4j"}}},
    };
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::graphs {

cli::CommandSet commands() {
    std::vector<cli::Command> all = cli::graph_commands();
    for (cli::Command& command : cli::facts_commands()) all.push_back(std::move(command));
    return {.commands = std::move(all)};
}

}  // namespace dlog::graphs
