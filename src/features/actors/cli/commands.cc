// Definitions of the `actor` commands.
#include "actors/cli/handlers.h"
#include "cli/command.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Argument actor_type_argument() {
    return {.name = "TYPE", .documentation = "the actor type, which is the name of its mailbox"};
}

Argument actor_key_argument() {
    return {.name = "KEY", .documentation = "the actor's key"};
}

std::vector<Argument> actor_message_arguments() {
    return {actor_type_argument(),
            actor_key_argument(),
            {.name = "MESSAGE", .documentation = "the message type"},
            {.name = "BODY",
             .documentation = "the message's fields as JSON; {} by default",
             .is_required = false}};
}

Command actor_list_command() {
    return {.name = "actor list",
            .run = actor_list,
            .summary = "List actor types, with their hosts, lag, restarts and dead letters",
            .options = {{.name = "all",
                         .documentation = "Also list the node's own actors: partitions, live "
                                          "views, continuous queries, functions and triggers."},
                        json_option()},
            .examples = {{"dlog actor list", "List all actor types"},
                         {"dlog actor list --json | jq '.[] | select(.status != \"running\")'",
                          "List the types that need attention"}}};
}

Command actor_describe_command() {
    return {.name = "actor describe",
            .run = actor_describe,
            .summary = "Show the shards of an actor type, or the state of one actor",
            .description =
                "A shard is running, starting, rebalancing, unassigned or failed. The "
                "shards of a host that has\ndied change their status when its group "
                "session expires.",
            .arguments = {actor_type_argument(),
                          {.name = "KEY", .documentation = "an actor's key", .is_required = false}},
            .options = {{.name = "history",
                         .documentation = "Print the actor's changes that compaction has kept."},
                        {.name = "limit",
                         .value_name = "N",
                         .documentation = "With --history, print only the last N changes.",
                         .default_value = "100"},
                        json_option()},
            .examples = {{"dlog actor describe accounts", "Show each shard's host, lag and status"},
                         {"dlog actor describe accounts ann", "Show state, timers and supervision"},
                         {"dlog actor describe accounts ann --history", "Show earlier states"}}};
}

Command actor_signal_command(const std::string& verb, Handler handler, std::string summary,
                             std::string effect) {
    return {.name = "actor " + verb,
            .run = handler,
            .summary = summary,
            .description = std::move(effect) + "\nThe command does not wait for the host.",
            .arguments = {actor_type_argument(), actor_key_argument()},
            .options = {{.name = "reason",
                         .value_name = "TEXT",
                         .documentation = "The reason that the actor is given.",
                         .default_value = "requested by an operator"}},
            .examples = {{"dlog actor " + verb + " accounts ann", summary}}};
}

std::vector<Command> actor_commands() {
    std::vector<Command> all = {
        actor_list_command(),
        actor_describe_command(),
        {.name = "actor ask",
         .run = actor_ask,
         .summary = "Send a request to an actor, and print its reply",
         .description = "It prints the handler's result as JSON, and exits with 1 if the reply is "
                        "an error. After a\ntimeout the request stays in the mailbox, and may "
                        "still be processed.",
         .arguments = actor_message_arguments(),
         .options = {{.name = "json", .documentation = "Print the whole reply, also an error."},
                     {.name = "reply-to",
                      .value_name = "TOPIC",
                      .documentation = "Receive the reply in this existing topic, whose name "
                                       "starts with TYPE.replies and a dot."}},
         .examples = {{"dlog actor ask accounts ann Deposit '{\"amount\":30}'",
                       "Deposit 30, and print the result"}}},
        {.name = "actor tell",
         .run = actor_tell,
         .summary = "Send a message to an actor, without waiting for a reply",
         .arguments = actor_message_arguments(),
         .examples = {{"dlog actor tell accounts ann Deposit '{\"amount\":30}'", "Deposit 30"}}},
        actor_signal_command("restart", actor_restart, "Restart an actor and its children",
                             "They keep their committed state. Stopped actors run again."),
        actor_signal_command("stop", actor_stop, "Stop an actor and its children",
                             "Until a restart, their messages become dead letters, and their "
                             "timers wait."),
        {.name = "actor replay",
         .run = actor_replay,
         .summary = "Move an actor type's dead letters back to its mailbox",
         .description = "Each dead letter is replayed exactly once, and then deleted. A replayed "
                        "request gets no reply.\nA message that fails again becomes a new dead "
                        "letter.\nA letter without a value, or one that the mailbox rejects, "
                        "remains a dead letter, and the exit code is 1.",
         .arguments = {actor_type_argument()},
         .options = {json_option()},
         .examples = {{"dlog actor replay accounts", "Retry the messages that have failed"}}}};
    for (Command& command : all)
        command.options.insert(command.options.end(), {bootstrap_option(), timeout_option()});
    return all;
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::actors {

cli::CommandSet commands() {
    return {.commands = cli::actor_commands()};
}

}  // namespace dlog::actors
