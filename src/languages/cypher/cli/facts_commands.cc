// Definitions of the commands that query, update and import RDF triples.
#include "cli/program/command_parts.h"

namespace dlog::cli {

Command sparql_command() {
    return {.name = "sparql",
            .summary = "Run a SPARQL query or update",
            .description = "Without --command or --file, reads from standard input.",
            .options = {{.name = "facts",
                         .value_name = "TABLE",
                         .documentation = "The table of RDF triples (see CREATE FACTS).",
                         .default_value = "facts"},
                        {.name = "command",
                         .letter = 'c',
                         .value_name = "SPARQL",
                         .documentation = "A query or update to run. Repeatable.",
                         .is_repeated = true},
                        {.name = "file",
                         .letter = 'f',
                         .value_name = "FILE",
                         .documentation = "A file with one query or update.",
                         .is_repeated = true},
                        {.name = "at",
                         .value_name = "TIME",
                         .documentation =
                             "Query as of a time: 2026-11-22T20:00:00Z, or -1h for an hour ago."},
                        {.name = "record-time",
                         .documentation =
                             "Compare --at with record timestamps instead of commit timestamps. "
                             "This can divide a transaction."},
                        {.name = "terms", .documentation = "Print terms in N-Triples syntax."},
                        {.name = "format",
                         .value_name = "FORMAT",
                         .documentation = "The output format, as for `dlog sql`.",
                         .default_value = "table",
                         .choices = "table|expanded|csv|json|parquet|arrow"},
                        bootstrap_option(),
                        statement_timeout_option()},
            .examples = {
                {"dlog sparql -c \"SELECT ?s ?p ?o { ?s ?p ?o } LIMIT 10\"", "Select ten triples"},
                {"dlog sparql --facts kb -c \"INSERT DATA { <ann> <knows> <bob> }\"",
                 "Insert a triple"}}};
}

Command facts_import_command() {
    return {
        .name = "facts import",
        .summary = "Import RDF files into a table",
        .description =
            "Reads Turtle, TriG, N-Triples or N-Quads. The table is created if it does not exist.",
        .arguments = {{.name = "TABLE", .documentation = "the table of RDF triples"},
                      {.name = "FILE", .documentation = "an RDF file", .is_repeated = true}},
        .options = {{.name = "graph",
                     .value_name = "IRI",
                     .documentation = "The graph for triples without a graph name."},
                    {.name = "partitions",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "The number of partitions, if the table is created.",
                     .default_value = "1"},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog facts import kb people.ttl", "Import a Turtle file"}}};
}

}  // namespace dlog::cli
