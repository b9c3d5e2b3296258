// Definitions of the commands that run SQL.
#include "cli/options.h"
#include "cli/sql/handlers.h"
#include "cli/sql/sql.h"

namespace dlog::cli {

namespace {

Argument schema_file() {
    return {.name = "FILE",
            .documentation = "two schemas and a mapping; see docs/guides/sql/schema-migration.md"};
}

Command schema_check_command() {
    return {.name = "schema check",
            .run = schema_check,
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
            .run = schema_migrate,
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

Command topic_infer_command() {
    return {
        .name = "topic infer",
        .run = topic_infer,
        .summary = "Infer SQL columns from a topic's records",
        .description =
            "Samples the newest 10,000 JSON object records, and prints a column and type for each "
            "field,\nas `dlog topic import` infers them. Columns that are declared already stay as "
            "they are.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic to sample"}},
        .options = {{.name = "apply", .documentation = "Add the new columns to the topic."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic infer orders", "Print the inferred columns"},
                     {"dlog topic infer orders --apply", "Apply them to the topic"}},
    };
}

std::vector<Option> topic_import_options() {
    return {
        {.name = "key",
         .value_name = "COLUMNS",
         .documentation = "The primary key of a new table, as in id or region,id.",
         .is_repeated = true},
        {.name = "dry-run",
         .documentation = "Print the columns and check the rows, but write nothing."},
        {.name = "rejects",
         .value_name = "FILE",
         .documentation = "Write bad rows to this CSV file, and import the others."},
        {.name = "type",
         .value_name = "COLUMN=TYPE",
         .documentation = "Cast a column to this type, which may round. Repeatable.",
         .is_repeated = true},
        {.name = "sample",
         .value_name = "ROWS",
         .documentation = "Infer types from this many rows of each file, or from all.",
         .default_value = "50000"},
        {.name = "format",
         .value_name = "FORMAT",
         .documentation = "The format of the files.",
         .default_value = "auto",
         .choices = "auto|csv|json|parquet|arrow"},
        {.name = "path",
         .value_name = "PATH",
         .documentation = "JSON: the members that lead to the array of rows, as in data.items."},
        {.name = "delimiter",
         .value_name = "CHARACTER",
         .documentation = "CSV: the field delimiter. By default, it is detected."},
        {.name = "header",
         .value_name = "BOOLEAN",
         .documentation =
             "CSV: whether the first row names the columns. By default, it is detected.",
         .choices = "true|false"},
        {.name = "null",
         .value_name = "TEXT",
         .documentation = "CSV: read this text as NULL, like an empty field."},
        {.name = "date-order",
         .value_name = "ORDER",
         .documentation = "How to read a date such as 01/02/2026. With iso, it is text.",
         .default_value = "auto",
         .choices = "auto|dmy|mdy|iso"},
        bootstrap_option(),
        statement_timeout_option()};
}

Command topic_import_command() {
    return {
        .name = "topic import",
        .run = topic_import,
        .summary = "Import CSV, JSON, Parquet or Arrow files into a table",
        .description =
            "Creates the table with the types that the files have, or appends to it. The files may "
            "be compressed\nwith gzip or zstd. Either all rows are imported or none. See "
            "docs/guides/sql/import-files.md.",
        .arguments = {{.name = "TOPIC", .documentation = "the table to create or append to"},
                      {.name = "FILE",
                       .documentation =
                           "a file, a glob pattern, a directory of Parquet files, or - "
                           "for standard input",
                       .is_repeated = true}},
        .options = topic_import_options(),
        .examples = {{"dlog topic import flights flights.csv", "Create a table from a file"},
                     {"dlog topic import users users.json --key id", "Give it a primary key"},
                     {"dlog topic import quakes quakes.geojson --path features --dry-run",
                      "Show the columns of an array inside a document"},
                     {"dlog topic import logs '2026-*.jsonl.gz' --rejects bad.csv",
                      "Import many files, and set bad rows aside"}},
    };
}

Command topic_export_command() {
    return {
        .name = "topic export",
        .run = topic_export,
        .summary = "Export a topic to local Parquet files",
        .description =
            "The files are a consistent snapshot. They contain the topic's columns (or _value, if "
            "it declares\nnone), plus _partition, _offset, _timestamp, _key and _headers. Keys and "
            "values are strings; invalid\nUTF-8 is escaped, as in \\xFF. Tables with a PRIMARY KEY "
            "and views export their rows.\nTo import the files, run dlog topic import orders "
            "orders/.\nAn export is not a backup: it omits undeclared fields, and values that "
            "do not fit their column.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name"}},
        .options = {{.name = "to",
                     .value_name = "DIR",
                     .documentation = "The output directory; required. It is created if missing."},
                    {.name = "overwrite",
                     .documentation = "Replace an earlier export in the directory."},
                    {.name = "records-per-file",
                     .value_name = "N",
                     .documentation = "Split a partition into files of about this many records.",
                     .default_value = "1000000"},
                    bootstrap_option(),
                    statement_timeout_option()},
        .examples = {{"dlog topic export orders --to orders/",
                      "Export for DuckDB, pandas or Spark"},
                     {"dlog topic export orders --to orders/ --overwrite",
                      "Replace the previous export"}},
    };
}

}  // namespace

std::vector<Command> sql_commands() {
    return {
        topic_infer_command(),
        topic_import_command(),
        topic_export_command(),
        schema_check_command(),
        schema_migrate_command(),
        {.name = "sql",
         .run = sql,
         .summary = "Run SQL statements",
         .description = "Without --command or --file, reads statements from standard input, or "
                        "starts a shell on a terminal.\nIn the shell, statements end with a "
                        "semicolon, Tab completes names, \\d lists topics and \\? shows\nhelp. "
                        "PostgreSQL clients can also connect: see docs/guides/sql/sql.md.",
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
    };
}

}  // namespace dlog::cli
