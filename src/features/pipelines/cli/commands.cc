// Definitions of the `function` and `trigger` commands.
#include "cli/command.h"
#include "cli/options.h"
#include "pipelines/cli/handlers.h"
#include "pipelines/deployments/describe.h"

namespace dlog::cli {

namespace {

/// Adds the options that describe the input and the output topics, and those of every client.
std::vector<Option> with_pipeline_options(std::vector<Option> own) {
    std::vector<Option> options = {
        {.name = "from", .value_name = "TOPIC", .documentation = "The input topic."},
        {.name = "from-beginning",
         .documentation = "Also process the records that the input has already."},
        {.name = "if",
         .value_name = "EXPRESSION",
         .documentation = "Process only the records for which this CEL expression is true."},
        {.name = "to",
         .value_name = "TOPIC",
         .documentation = "An output topic, which must exist.",
         .is_repeated = true}};
    options.insert(options.end(), own.begin(), own.end());
    options.insert(options.end(), {bootstrap_option(), timeout_option()});
    return options;
}

Command function_deploy_command() {
    return {
        .name = "function deploy",
        .run = function_deploy,
        .summary = "Deploy or replace a WebAssembly function",
        .description =
            "The function runs with your privileges, and transforms each input record exactly "
            "once. A new\nversion continues where the old one has stopped. Without --from, only "
            "triggers or SQL call it.",
        .arguments = {{.name = "FILE", .documentation = "the WebAssembly module"}},
        .options = with_pipeline_options(
            {{.name = "name",
              .value_name = "NAME",
              .documentation = "The function's name. By default, the file name without .wasm."},
             {.name = "env",
              .value_name = "NAME=VALUE",
              .documentation = "An environment variable of the module.",
              .is_repeated = true},
             {.name = "sql",
              .value_name = "SIGNATURE",
              .documentation = "Deploy a scalar SQL function with this signature."}}),
        .examples = {{"dlog function deploy mask.wasm --from orders --to public_orders",
                      "Transform every new record"},
                     {"dlog function deploy score.wasm --sql '(bigint, text) RETURNS bigint'",
                      "Add the SQL function score"}},
    };
}

Command trigger_create_command() {
    return {
        .name = "trigger create",
        .run = trigger_create,
        .summary = "Send the records that match a rule to a topic, function or webhook",
        .description =
            "The trigger runs with your privileges. Topics and functions get each record exactly "
            "once, and a\nwebhook at least once. A webhook's host must be in the node setting "
            "webhooks.allowed.hosts.",
        .arguments = {{.name = "NAME", .documentation = "the trigger"}},
        .options = with_pipeline_options(
            {{.name = "function",
              .value_name = "NAME",
              .documentation = "The target is this function, which writes to its own outputs."},
             {.name = "webhook",
              .value_name = "URL",
              .documentation = "The target is this URL, which gets a POST request per record."},
             {.name = "replace",
              .documentation = "Replace a trigger of this name, and keep its progress."}}),
        .examples = {{"dlog trigger create large --from orders --if 'value.amount > 1000' --to "
                      "review",
                      "Copy large orders to the topic review"},
                     {"dlog trigger create notify --from review --webhook https://example.org/hook",
                      "Post each record to a URL"}},
    };
}

Command pipeline_command(const std::string& kind, const std::string& verb, Handler handler,
                         std::string summary, std::string description,
                         std::vector<Option> options = {}) {
    options.insert(options.end(), {bootstrap_option(), timeout_option()});
    const std::string name = kind + ' ' + verb;
    return {.name = name,
            .run = handler,
            .summary = summary,
            .description = std::move(description),
            .arguments = {{.name = "NAME", .documentation = "the " + kind}},
            .options = std::move(options),
            .examples = {{"dlog " + name + (kind == "function" ? " mask" : " large"), summary}}};
}

void add_pipeline_commands(const std::string& kind, std::vector<Command>& all) {
    all.push_back({.name = kind + " list",
                   .run = pipeline_list,
                   .summary = "List " + kind + "s, with their state and lag",
                   .options = {json_option(), bootstrap_option(), timeout_option()},
                   .examples = {{"dlog " + kind + " list", "List all " + kind + 's'},
                                {"dlog " + kind + " list --json | jq '.[] | select(.error)'",
                                 "List the failing ones and their errors"}}});
    all.push_back(pipeline_command(
        kind, "logs", pipeline_logs, "Print the log of a " + kind,
        "The log has the latest 1000 changes of state, errors and lines of output.",
        {{.name = "follow", .letter = 'f', .documentation = "Keep printing new lines."},
         json_option()}));
    all.push_back(pipeline_command(kind, "pause", pipeline_pause,
                                   "Stop a " + kind + ", and keep its progress",
                                   "Records that are being processed are still delivered."));
    all.push_back(pipeline_command(
        kind, "resume", pipeline_resume, "Continue a paused " + kind,
        "A restored " + kind + " is paused, and so is a mirrored one after a failover.",
        {{.name = "force",
          .documentation = "Resume a copy that is not at one snapshot with its input and outputs. "
                           "It may repeat or skip records."}}));
    all.push_back(pipeline_command(kind, "delete", pipeline_delete, "Delete a " + kind,
                                   "Its progress and log are deleted too. Its output stays."));
}

std::vector<Command> pipeline_commands() {
    std::vector<Command> all = {function_deploy_command()};
    add_pipeline_commands("function", all);
    all.push_back(trigger_create_command());
    add_pipeline_commands("trigger", all);
    return all;
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::pipelines {

cli::CommandSet commands() {
    return {.commands = cli::pipeline_commands(),
            .node_actors = {deployments::find_pipeline_actors}};
}

}  // namespace dlog::pipelines
