#include "cli/program/command_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/split.h"
#include "cli/administration/commands.h"
#include "cli/administration/coordination/handlers.h"
#include "cli/administration/stores/encryption.h"
#include "cli/administration/top/top.h"
#include "cli/exit_code.h"
#include "cli/help.h"
#include "cli/parse.h"
#include "cli/profile.h"
#include "cli/program/completion.h"
#include "cli/records/bench/bench.h"
#include "cli/records/commands.h"
#include "cli/records/files/commands.h"
#include "cli/records/key_values.h"
#include "cli/serve_command.h"
#include "cli/session.h"
#include "cli/sql/sql.h"

namespace dlog::cli {

namespace {

/// The order of help and completion. A command has the place of its name, or else of its first
/// word. Unlisted commands come last.
constexpr std::string_view kHelpOrder =
    "serve,demo,topic,topic delete,topic erase,topic rewind,topic repartition,config,group,"
    "quota,txn,whoami,tunnel,user,acl,role,token,capability,login,logout,encryption,"
    "compliance,tenant,produce,consume,forget,bench,top,schema,sql,sparql,facts,view,"
    "registry,function,trigger,actor,id,counter,lease,lock,cypher,graph,kv,table,prove,"
    "notarize,verify,audit,witness,federation,backup,mirror,tier,cluster,cluster rotate-key,"
    "cluster local,log,alerts,completion,autopilot,profile,autopilot mode";

int completion(const Invocation& invocation) {
    const auto script = completion_script(invocation.table->commands, invocation.arguments.front());
    if (!script) {
        return tell(kUsage, "no completion for \"" + invocation.arguments.front() +
                                "\"; supported shells are bash, zsh and fish");
    }
    return write_out(*script) ? kOk : kFailed;
}

Command completion_command() {
    return {
        .name = "completion",
        .run = completion,
        .summary = "Print a shell completion script",
        .arguments = {{.name = "SHELL", .documentation = "bash, zsh or fish"}},
        .examples = {{"source <(dlog completion bash)", "For the current bash session"},
                     {"dlog completion zsh > ~/.zfunc/_dlog", "For zsh, with ~/.zfunc in fpath"},
                     {"dlog completion fish > ~/.config/fish/completions/dlog.fish", "For fish"}},
    };
}

template <class T>
void move_to_end(std::vector<T>& all, std::vector<T> more) {
    std::ranges::move(more, std::back_inserter(all));
}

std::vector<Command> in_help_order(std::vector<Command> commands) {
    const std::vector<std::string_view> order = help_order();
    std::vector<std::vector<Command>> places(order.size() + 1);
    for (Command& command : commands) {
        const std::string_view name = command.name;
        auto place = std::ranges::find(order, name);
        if (place == order.end()) place = std::ranges::find(order, name.substr(0, name.find(' ')));
        places[static_cast<std::size_t>(place - order.begin())].push_back(std::move(command));
    }
    commands.clear();
    for (std::vector<Command>& place : places) move_to_end(commands, std::move(place));
    return commands;
}

}  // namespace

std::vector<std::string_view> help_order() {
    return split_at(kHelpOrder, ',');
}

CommandSet command_table(std::vector<CommandSet> features) {
    CommandSet table{.commands = {serve_command(), top_command(), completion_command()}};
    for (const auto family :
         {topic_commands, transaction_commands, access_commands, tenant_commands, view_commands,
          cluster_commands, autopilot_commands, profile_commands, encryption_commands,
          record_commands, key_value_commands, bench_commands, sql_commands, coordination_commands,
          file_commands}) {
        move_to_end(table.commands, family());
    }
    for (CommandSet& feature : features) {
        move_to_end(table.commands, std::move(feature.commands));
        move_to_end(table.internal_commands, std::move(feature.internal_commands));
        move_to_end(table.extensions, std::move(feature.extensions));
        move_to_end(table.node_actors, std::move(feature.node_actors));
    }
    for (Command& command : table.commands) {
        for (const Extension& extension : table.extensions) {
            if (extension.command == command.name) move_to_end(command.options, extension.options);
        }
        add_implied_options(command);
    }
    table.commands = in_help_order(std::move(table.commands));
    return table;
}

}  // namespace dlog::cli
