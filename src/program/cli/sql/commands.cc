// Definitions of the `sql` and `schema` commands.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Argument schema_file() {
    return {.name = "FILE", .documentation = "two schemas and a mapping; see docs/migration.md"};
}

Command schema_check_command() {
    return {.name = "schema check",
            .summary = "Prove that a schema migration preserves the old schema",
            .description =
                "Reads two schemas and reports whether each equation of the old schema holds in "
                "the new one, and\nwhether the old rows can be reconstructed. No node is required.",
            .arguments = {schema_file()},
            .options = {json_option()},
            .examples = {{"dlog schema check shop.schema", "Check a migration file"}}};
}

Command schema_migrate_command() {
    return {.name = "schema migrate",
            .summary = "Define an old schema's tables as views over the new tables",
            .description =
                "Checks the file as `dlog schema check` does. SQL queries on an old table then "
                "read from the new\ntables.",
            .arguments = {schema_file()},
            .options = {{.name = "print",
                         .documentation = "Only print the statements that create the views in one "
                                          "session. No node is required."},
                        bootstrap_option(),
                        timeout_option()},
            .examples = {{"dlog schema migrate shop.schema", "Create the views"}}};
}

}  // namespace

std::vector<Command> sql_commands() {
    return {
        schema_check_command(),
        schema_migrate_command(),
        {.name = "sql",
         .summary = "Run SQL statements",
         .description = "Without --command or --file, reads statements from standard input, or "
                        "starts a shell on a terminal.\nIn the shell, statements end with a "
                        "semicolon, Tab completes names, \\d lists topics and \\? shows\nhelp. "
                        "PostgreSQL clients can also connect: see docs/sql.md.",
         .options = {{.name = "command",
                      .letter = 'c',
                      .value_name = "SQL",
                      .documentation = "Run this SQL and exit. Repeatable.",
                      .is_repeated = true},
                     {.name = "database",
                      .letter = 'd',
                      .value_name = "NAME",
                      .documentation = "Connect to this database instead of the default one."},
                     {.name = "file",
                      .letter = 'f',
                      .value_name = "FILE",
                      .documentation = "Run the statements in this file and exit.",
                      .is_repeated = true},
                     {.name = "format",
                      .value_name = "FORMAT",
                      .documentation = "The output format. parquet and arrow output the last "
                                       "statement's result as a file.",
                      .default_value = "table",
                      .choices = "table|expanded|csv|json|parquet|arrow"},
                     bootstrap_option(),
                     statement_timeout_option()},
         .examples = {{"dlog sql", "Start the interactive shell"},
                      {"dlog sql -c \"SELECT count(*) FROM orders\"", "Run one query"},
                      {"dlog sql -c \"FROM orders LIMIT 10\" --format json",
                       "Print one JSON object per row"},
                      {"dlog sql -c \"FROM orders\" --format parquet > orders.parquet",
                       "Export for pandas, Polars or Spark"},
                      {"dlog sql -c \"COPY orders FROM 'orders.parquet'\"",
                       "Import a local file"}}},
        sparql_command(),
        facts_import_command(),
    };
}

}  // namespace dlog::cli
