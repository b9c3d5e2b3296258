// Definitions of the commands that query and import graphs.
#include "cli/program/command_parts.h"

namespace dlog::cli {

std::vector<Command> graph_commands() {
    return {
        {.name = "cypher",
         .summary = "Run openCypher queries",
         .description = "Create the graph in SQL with CREATE GRAPH. Semicolons separate queries; "
                        "each is one transaction.\nWithout --command or --file, reads from "
                        "standard input. See docs/graphs.md.",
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
         .summary = "Import CSV files into a graph",
         .description = "The first row names the columns. Node files have id and optionally "
                        "labels. Relationship files have\ntype, and from and to, which are node "
                        "ids. All other columns are properties. Importing the same\nfiles again "
                        "overwrites the same elements.",
         .arguments = {{.name = "GRAPH", .documentation = "a graph created with CREATE GRAPH"}},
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
                       "Import nodes and relationships"}}},
    };
}

}  // namespace dlog::cli
