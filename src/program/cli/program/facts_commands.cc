// The commands that ask, change and import facts.
#include "cli/program/command_parts.h"

namespace dlog::cli {

Command sparql_command() {
    return {.name = "sparql",
            .summary = "Ask and change facts, in SPARQL",
            .description = "Without --command and --file, the text comes from standard input.",
            .options = {{.name = "facts",
                         .value_name = "TABLE",
                         .documentation = "The table of facts, made by CREATE FACTS.",
                         .default_value = "facts"},
                        {.name = "command",
                         .letter = 'c',
                         .value_name = "SPARQL",
                         .documentation = "A query or an update; may be given several times.",
                         .is_repeated = true},
                        {.name = "file",
                         .letter = 'f',
                         .value_name = "FILE",
                         .documentation = "A file with one query or update.",
                         .is_repeated = true},
                        {.name = "at",
                         .value_name = "TIME",
                         .documentation =
                             "Ask for the facts as of a time, such as 2026-11-22T20:00:00Z, or -1h "
                             "for an hour ago."},
                        {.name = "terms",
                         .documentation = "Print terms as N-Triples writes them, not their text."},
                        {.name = "format",
                         .value_name = "FORMAT",
                         .documentation = "How rows are printed, as for `dlog sql`.",
                         .default_value = "table",
                         .choices = "table|expanded|csv|json|parquet|arrow"},
                        bootstrap_option(),
                        statement_timeout_option()},
            .examples = {
                {"dlog sparql -c \"SELECT ?s ?p ?o { ?s ?p ?o } LIMIT 10\"", "Ten facts"},
                {"dlog sparql --facts kb -c \"INSERT DATA { <ann> <knows> <bob> }\"", "One more"}}};
}

Command facts_import_command() {
    return {.name = "facts import",
            .summary = "Read RDF files into a table of facts",
            .description =
                "The files are Turtle, TriG, N-Triples or N-Quads. The table is made if "
                "it is not there.",
            .arguments = {{.name = "TABLE", .documentation = "the table of facts"},
                          {.name = "FILE", .documentation = "an RDF file", .is_repeated = true}},
            .options = {{.name = "graph",
                         .value_name = "IRI",
                         .documentation = "The graph for facts that name none."},
                        {.name = "partitions",
                         .letter = 'p',
                         .value_name = "N",
                         .documentation = "How many partitions the table gets, if it is made.",
                         .default_value = "1"},
                        bootstrap_option(),
                        timeout_option()},
            .examples = {{"dlog facts import kb people.ttl", "All facts of a file"}}};
}

}  // namespace dlog::cli
