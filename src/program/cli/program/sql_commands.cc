// The commands that ask topics as tables, and that change their shape.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Argument schema_file() {
    return {.name = "FILE", .documentation = "Two schemas and a mapping; see docs/migration.md."};
}

Command schema_check_command() {
    return {.name = "schema check",
            .summary = "Prove that an old schema lives on in a new one",
            .description =
                "Reads a file with two schemas and says of each equation of the old one whether it "
                "holds in the new,\nand whether the old rows can be computed back. Needs no node.",
            .arguments = {schema_file()},
            .options = {json_option()},
            .examples = {{"dlog schema check shop.schema", "Proves it, or names the line"}}};
}

Command schema_migrate_command() {
    return {.name = "schema migrate",
            .summary = "Make the tables of an old schema views of the new ones",
            .description =
                "Checks the file as `dlog schema check` does. Whoever asks for an old table in SQL "
                "then gets its rows\nfrom the new ones.",
            .arguments = {schema_file()},
            .options = {{.name = "print",
                         .documentation = "Only print the statements that make the views in one "
                                          "session. Needs no node."},
                        bootstrap_option(),
                        timeout_option()},
            .examples = {{"dlog schema migrate shop.schema", "The old tables are views now"}}};
}

}  // namespace

std::vector<Command> sql_commands() {
    return {
        schema_check_command(),
        schema_migrate_command(),
        {.name = "sql",
         .summary = "Ask topics as tables, in SQL",
         .description =
             "Without --command and --file, and on a terminal, it is a shell: statements end with "
             "a semicolon,\nTab completes names, \\d lists topics, \\? shows the rest. Otherwise "
             "statements come from standard\ninput. Any PostgreSQL client can ask as well: see "
             "docs/sql.md.",
         .options = {{.name = "command",
                      .letter = 'c',
                      .value_name = "SQL",
                      .documentation = "Run this and end; may be given several times.",
                      .is_repeated = true},
                     {.name = "file",
                      .letter = 'f',
                      .value_name = "FILE",
                      .documentation = "Run the statements in this file and end.",
                      .is_repeated = true},
                     {.name = "format",
                      .value_name = "FORMAT",
                      .documentation = "How rows are printed. With parquet and arrow, the rows of "
                                       "the last statement are a file.",
                      .default_value = "table",
                      .choices = "table|expanded|csv|json|parquet|arrow"},
                     bootstrap_option(),
                     statement_timeout_option()},
         .examples = {{"dlog sql", "The shell"},
                      {"dlog sql -c \"SELECT count(*) FROM orders\"", "One question"},
                      {"dlog sql -c \"FROM orders LIMIT 10\" --format json",
                       "Rows for programs, an object a line"},
                      {"dlog sql -c \"FROM orders\" --format parquet > orders.parquet",
                       "A file for pandas, Polars, Spark and others"},
                      {"dlog sql -c \"COPY orders FROM 'orders.parquet'\"",
                       "Import a file of this machine"}}},
        sparql_command(),
        facts_import_command(),
    };
}

}  // namespace dlog::cli
