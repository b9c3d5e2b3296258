#include "cli/help.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/split.h"
#include "cli/command.h"
#include "cli/table.h"

#ifndef DLOG_VERSION
#error "the build defines DLOG_VERSION"
#endif

namespace dlog::cli {

namespace {

constexpr std::size_t kLineWidth = 100;

/// The top-level commands, grouped by subject. Those of absent features are not shown.
constexpr std::pair<const char*, const char*> kSubjects[] = {
    {"Nodes and clusters", "serve demo cluster autopilot federation config log"},
    {"Topics and records", "topic produce consume group txn"},
    {"SQL and schemas", "sql view schema registry"},
    {"Pipelines and actors", "function trigger actor"},
    {"Coordination", "id counter lease lock"},
    {"Key-value, graph, RDF", "kv table cypher graph sparql facts"},
    {"Security", "user acl role tenant token capability quota whoami tunnel"},
    {"Proofs and erasure", "prove notarize verify audit witness forget"},
    {"Data protection", "backup mirror tier encryption compliance"},
    {"Monitoring", "top alerts bench"},
    {"Client setup", "login logout profile completion"}};

constexpr char kOverviewStart[] = R"(dlog: a log database for Kafka and PostgreSQL clients

Usage: dlog COMMAND [options]

)";
constexpr char kOverviewEnd[] = R"(
  dlog topic --help         lists the subcommands of a command
  dlog topic create --help  shows options and examples
  dlog help all             lists all commands with their summaries

Exit codes: 0 success, 1 failure or corruption, 2 invalid usage or configuration,
            3 no broker responded.
)";

std::string usage_line(const Command& command) {
    std::string line = "dlog " + command.name;
    for (const Argument& argument : command.arguments) {
        std::string shown = argument.name;
        if (argument.is_repeated) shown += "...";
        line += argument.is_required ? " " + shown : " [" + shown + "]";
    }
    return line + " [options]";
}

std::string option_left_side(const Option& option) {
    std::string left = option.letter != 0 ? std::string("-") + option.letter + ", " : "    ";
    left += option.is_on_by_default ? "--[no-]" + option.name : "--" + option.name;
    if (!option.value_name.empty()) left += " " + option.value_name;
    return left;
}

/// Appends `text`, wrapped at kLineWidth and indented by `indent`. `out` must already end at that
/// column.
void append_wrapped(std::string& out, std::string_view text, std::size_t indent) {
    std::size_t column = indent;
    while (!text.empty()) {
        const std::size_t space = text.find(' ');
        const std::string_view word = text.substr(0, space);
        if (column > indent && column + 1 + word.size() > kLineWidth) {
            out += '\n' + std::string(indent, ' ');
            column = indent;
        } else if (column > indent) {
            out += ' ';
            ++column;
        }
        out += word;
        column += word.size();
        text = space == std::string_view::npos ? std::string_view() : text.substr(space + 1);
    }
    out += '\n';
}

void append_option(std::string& out, const Option& option, std::size_t indent) {
    std::string left = "  " + option_left_side(option);
    if (left.size() + 2 > indent) {
        out += left + '\n' + std::string(indent, ' ');
    } else {
        out += left + std::string(indent - left.size(), ' ');
    }
    std::string text = option.documentation;
    if (!option.choices.empty() && option.value_name != option.choices) {
        text += " One of " + option.choices + ".";
    }
    if (!option.default_value.empty()) text += " [" + option.default_value + "]";
    append_wrapped(out, text, indent);
}

}  // namespace

bool has_command(std::span<const Command> commands, std::string_view name) {
    return std::ranges::any_of(commands, [&](const Command& command) {
        return command.name == name || command.name.substr(0, command.name.find(' ')) == name;
    });
}

std::string program_help(std::span<const Command> commands, std::string_view family) {
    std::vector<std::vector<std::string>> rows;
    if (family.empty()) {
        for (const auto& [subject, words] : kSubjects) {
            std::string names;
            for (const std::string_view word : split_at(words, ' ')) {
                if (has_command(commands, word))
                    names.append(names.empty() ? "" : ", ").append(word);
            }
            if (!names.empty()) rows.push_back({subject, names});
        }
        return kOverviewStart + table_text(std::move(rows)) + kOverviewEnd;
    }
    const std::string start = family == kAllCommands ? "" : std::string(family) + " ";
    for (const Command& command : commands) {
        if (command.name.starts_with(start) || command.name == family)
            rows.push_back({command.name, command.summary});
    }
    return "Usage: dlog " + start + "COMMAND [options]\n\nCommands:\n" +
           table_text(std::move(rows)) + "\n`dlog help " + start +
           "COMMAND` shows a command's options and examples.\n";
}

std::string command_help(const Command& command, bool shows_all) {
    std::string out = command.summary + "\n\nUsage: " + usage_line(command) + '\n';
    if (!command.description.empty()) out += '\n' + command.description + '\n';
    if (!command.arguments.empty()) out += "\nArguments:\n";
    std::vector<std::vector<std::string>> arguments;
    for (const Argument& argument : command.arguments) {
        arguments.push_back({argument.name, argument.documentation});
    }
    out += table_text(std::move(arguments));
    out += "\nOptions:\n";
    constexpr std::size_t kIndent = 34;
    for (const Option& option : command.options) {
        if (shows_all || !option.is_advanced) append_option(out, option, kIndent);
    }
    for (const Option& option : common_options()) append_option(out, option, kIndent);
    if (!command.examples.empty()) out += "\nExamples:\n";
    for (const Example& example : command.examples) {
        out += "  # " + example.documentation + "\n  " + example.line + '\n';
    }
    return out;
}

std::string version_text(std::string_view commit) {
    // ./run and ./dev package read this line.
    return "dlog " DLOG_VERSION " (commit " + std::string(commit) + ")\n";
}

}  // namespace dlog::cli
