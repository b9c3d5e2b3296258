/// `dlog sql`: runs statements from the command line, a file or a prompt.
#pragma once

#include <expected>
#include <string>
#include <vector>

namespace dlog::cli {

struct Command;
struct Invocation;

int sql(const Invocation& invocation);

struct SqlScript {
    std::vector<std::string> texts;  ///< If it is empty, the shell starts.
    bool uses_record_time = false;
    std::string database = {};
};

/// Translates the texts of --command, --file or standard input. The error is a usage error.
using SqlTranslator = std::expected<SqlScript, std::string> (*)(const Invocation&,
                                                                std::vector<std::string> texts);

/// Runs a command whose input is in another language, and prints the results as `dlog sql` does.
[[nodiscard]] int run_as_sql(const Invocation& invocation, SqlTranslator translate);

[[nodiscard]] std::vector<Command> sql_commands();

}  // namespace dlog::cli
