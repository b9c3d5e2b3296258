// The commands that query, update and import RDF triples.
#include "base/quotes.h"
#include "cli/options.h"
#include "cli/parse.h"
#include "cli/sql/sql.h"
#include "graphs/cli/import_facts.h"
#include "wire/rows/printer.h"

namespace dlog::cli {

namespace {

/// Wraps a SPARQL query or update in a SQL statement on the --facts table.
std::string in_sparql(const Invocation& invocation, const std::string& text) {
    // File output needs a SELECT for COPY. Otherwise use CALL, which also allows updates.
    const bool is_file = !rows::format_named(invocation.option("format"));
    std::string sql = is_file ? "FROM sparql(" : "CALL sparql(";
    sql += in_quotes(invocation.option("facts"), '\'') + ", " + in_quotes(text, '\'');
    const std::string at = invocation.option("at");
    if (at.starts_with('-'))
        sql += ", at => now() - " + in_quotes(at.substr(1), '\'') + "::INTERVAL";
    else if (!at.empty())
        sql += ", at => " + in_quotes(at, '\'') + "::TIMESTAMPTZ";
    if (invocation.is_on("terms")) sql += ", terms => true";
    return sql + ")";
}

std::expected<SqlScript, std::string> sparql_script(const Invocation& invocation,
                                                    std::vector<std::string> texts) {
    if (texts.empty()) return std::unexpected("specify a query: -c \"SELECT ...\"");
    const bool uses_record_time = invocation.is_on("record-time");
    if (uses_record_time && invocation.option("at").empty())
        return std::unexpected("--record-time needs --at");
    for (std::string& text : texts) text = in_sparql(invocation, text);
    return SqlScript{.texts = std::move(texts), .uses_record_time = uses_record_time};
}

int run_sparql(const Invocation& invocation) {
    return run_as_sql(invocation, sparql_script);
}

Command sparql_command() {
    return {.name = "sparql",
            .run = run_sparql,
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
        .run = facts_import,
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

}  // namespace

std::vector<Command> facts_commands() {
    return {sparql_command(), facts_import_command()};
}

}  // namespace dlog::cli
