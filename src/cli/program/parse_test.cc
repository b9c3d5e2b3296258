#include "cli/parse.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "cli/command.h"
#include "cli/help.h"
#include "cli/program/command_table.h"
#include "cli/program/completion.h"
#include "cli/testing_commands.h"

namespace dlog::cli {

namespace {

using Words = std::vector<std::string>;

const CommandSet& own_table() {
    static const CommandSet table = command_table({});
    return table;
}

Invocation parsed(const Words& words) {
    const auto invocation = parse(own_table(), words);
    REQUIRE_MESSAGE(invocation.has_value(), invocation.error().message);
    return *invocation;
}

std::string refused(const Words& words) {
    const auto invocation = parse(own_table(), words);
    REQUIRE(!invocation.has_value());
    return invocation.error().message;
}

/// Returns true if `shell` accepts the script's syntax, or if that shell is not installed.
bool shell_accepts(const std::string& shell, const std::string& script) {
    if (std::system(("command -v " + shell + " >/dev/null 2>&1").c_str()) != 0) return true;
    std::FILE* pipe = ::popen((shell + " -n /dev/stdin").c_str(), "w");
    REQUIRE(pipe != nullptr);
    std::fwrite(script.data(), 1, script.size(), pipe);
    return ::pclose(pipe) == 0;
}

}  // namespace

TEST_CASE("no command at all runs a node, with the node's flags") {
    CHECK(parsed({}).command->name == "serve");
    const Invocation invocation = parsed({"--data-dir", "/var/lib/dlog", "--cores=2"});
    CHECK(invocation.command->name == "serve");
    CHECK(invocation.option("data-dir") == "/var/lib/dlog");
    CHECK(invocation.option("cores") == "2");
    CHECK(invocation.option("node-id") == "1");
    CHECK(invocation.is_given("cores"));
    CHECK_FALSE(invocation.is_given("node-id"));
}

TEST_CASE("a setting that is true or false is true when it stands alone") {
    CHECK(parsed({"--anonymous-access", "--cores", "2"}).option("anonymous-access") == "true");
    CHECK(parsed({"--anonymous-access"}).option("anonymous-access") == "true");
    CHECK(parsed({"--anonymous-access", "false"}).option("anonymous-access") == "false");
}

TEST_CASE("commands of two words take options before, between and behind their arguments") {
    const Invocation invocation =
        parsed({"topic", "create", "-p3", "orders", "--config", "a=1", "-c", "b=2", "payments"});
    CHECK(invocation.command->name == "topic create");
    CHECK(invocation.option("partitions") == "3");
    CHECK(invocation.all("config") == Words{"a=1", "b=2"});
    CHECK(invocation.arguments == Words{"orders", "payments"});
}

TEST_CASE("the word behind an option is its value even when it begins with a dash") {
    CHECK(parsed({"consume", "t", "--from", "-1h"}).option("from") == "-1h");
    CHECK(parsed({"produce", "t", "--key-separator", "-"}).option("key-separator") == "-");
    CHECK(parsed({"produce", "--", "--strange-topic"}).arguments == Words{"--strange-topic"});
}

TEST_CASE("a switch that is on by default is turned off by --no-") {
    CHECK(parsed({"produce", "t"}).is_on("idempotent"));
    CHECK_FALSE(parsed({"produce", "t", "--no-idempotent"}).is_on("idempotent"));
    CHECK(refused({"produce", "t", "--no-quiet"}).starts_with("unknown option --no-quiet"));
}

TEST_CASE("letters can stand together") {
    const Invocation invocation = parsed({"consume", "t", "-Fn5"});
    CHECK(invocation.is_on("follow"));
    CHECK(invocation.option("count") == "5");
    CHECK(refused({"consume", "t", "-Q"}) == "unknown option -Q");
}

TEST_CASE("errors name what was meant") {
    CHECK(refused({"prodcue", "t"}) == "unknown command \"prodcue\"; did you mean dlog produce?");
    CHECK(refused({"topic", "crate", "t"}) ==
          "unknown command \"topic crate\"; did you mean dlog topic create?");
    CHECK(refused({"topic"}) ==
          "`dlog topic` needs one of: create list describe alter split merge infer import export "
          "delete erase rewind");
    CHECK(refused({"consume", "t", "--folow"}) == "unknown option --folow; did you mean --follow?");
    CHECK(refused({"topic", "list", "--bootstrap-server", "x"}) ==
          "unknown option --bootstrap-server; did you mean --bootstrap?");
    CHECK(refused({"topics", "list"}) == "unknown command \"topics\"; did you mean dlog topic?");
    CHECK(refused({"--data-dri", "x"}) == "unknown option --data-dri; did you mean --data-dir?");
    CHECK(refused({"bench", "consume"}) == "`dlog bench consume` needs TOPIC: the topic to read");
    CHECK(refused({"bench", "consume", "a", "b"}) ==
          "`dlog bench consume` got an unexpected argument \"b\"");
    CHECK(refused({"consume", "a", "--count"}) == "--count needs a value: --count N");
    CHECK(refused({"produce", "a", "--acks", "2"}) == "--acks must be one of 0|1|all, not \"2\"");
    CHECK(refused({"produce", "a", "--quiet=yes"}) == "--quiet takes no value");
}

TEST_CASE("help is asked for in any of the usual ways") {
    CHECK(parsed({"--help"}).kind == Invocation::Kind::kHelp);
    CHECK(parsed({"help"}).command == nullptr);
    CHECK(parsed({"help", "topic", "create"}).command->name == "topic create");
    CHECK(parsed({"consume", "--help"}).kind == Invocation::Kind::kHelp);
    CHECK(parsed({"topic", "--help"}).family == "topic");
    CHECK(parsed({"help", "topic"}).family == "topic");
    CHECK(program_help(own_table().commands, "topic").find("\n  topic create ") !=
          std::string::npos);
    CHECK(program_help(own_table().commands, "topic").find("\n  consume ") == std::string::npos);
    CHECK(parsed({"--version"}).kind == Invocation::Kind::kVersion);
    CHECK(refused({"help", "fly"}).starts_with("unknown command"));
}

TEST_CASE("every command is well defined, and has help that names all its options") {
    check_definitions(own_table(), true);
    for (const Command& command : own_table().commands) {
        CAPTURE(command.name);
        const std::string help = command_help(command, true);
        for (const Option& option : command.options) {
            CAPTURE(option.name);
            CHECK(help.find(option.name) != std::string::npos);
        }
        CHECK(program_help(own_table().commands, kAllCommands)
                  .contains("\n  " + command.name + "  "));
    }
}

TEST_CASE("the overview fits on one screen, and names every command under one subject") {
    std::vector<Command> all;
    std::set<std::string> first_words;
    for (const std::string_view name : help_order()) {
        all.push_back({.name = std::string(name)});
        first_words.emplace(name.substr(0, name.find(' ')));
    }
    const std::string overview = program_help(all, {});
    CHECK(std::ranges::count(overview, '\n') < 24);
    for (const std::string& word : first_words)
        CHECK_MESSAGE(
            (overview.contains(' ' + word + ',') || overview.contains(", " + word + '\n')), word);
}

TEST_CASE("the help of serve fits two screens, and points to the other settings") {
    const std::string help = command_help(*parsed({"serve", "--help"}).command);
    CHECK(std::ranges::count(help, '\n') <= 100);
    CHECK(help.contains("--cluster-nodes"));
    CHECK(help.contains("--tier "));  // Its flag is not named after its key.
    CHECK(help.contains("--help-all"));
}

TEST_CASE("a renamed command is still found by its earlier name") {
    CHECK(parsed({"cluster", "rescue", "--dry-run"}).command->name == "cluster recover");
}

TEST_CASE("a feature's commands take their places in the help, and extend other commands") {
    const CommandSet table =
        command_table({{.commands = {{.name = "topic repartition"}, {.name = "demo"}},
                        .extensions = {{.command = "log check", .options = {{.name = "deep"}}}}}});
    CHECK(table.commands[1].name == "demo");
    CHECK(parse(table, Words{"topic"}).error().message.ends_with("rewind repartition"));
    CHECK(parse(table, Words{"log", "check", "data", "--deep"}).has_value());
    CHECK_FALSE(program_help(table.commands, {}).contains("Pipelines"));
}

TEST_CASE("completion scripts name every command and option and are right for their shell") {
    for (const std::string shell : {"bash", "zsh", "fish"}) {
        CAPTURE(shell);
        const auto script = completion_script(own_table().commands, shell);
        REQUIRE(script.has_value());
        for (const Command& command : own_table().commands) {
            for (const Option& option : command.options) {
                CHECK(script->find(option.name) != std::string::npos);
            }
        }
        CHECK(shell_accepts(shell, *script));
    }
    CHECK_FALSE(completion_script(own_table().commands, "powershell").has_value());
}

TEST_CASE("whole numbers are checked against their limits") {
    CHECK(whole_number("count", "5", 1, 10).value() == 5);
    CHECK(whole_number("count", "0", 1, 10).error() ==
          "--count must be a whole number from 1 to 10, not \"0\"");
    CHECK_FALSE(whole_number("count", "5x", 1, 10).has_value());
}

}  // namespace dlog::cli
