/// Options and functions that the files of the command table share.
#pragma once

#include <vector>

#include "cli/command.h"

namespace dlog::cli {

inline Option bootstrap_option() {
    return {.name = "bootstrap",
            .letter = 'b',
            .value_name = "HOST:PORT",
            .documentation = "The bootstrap broker. DLOG_BOOTSTRAP sets it for all commands.",
            .default_value = "127.0.0.1:9092"};
}

/// The security options of every command that connects to a broker.
[[nodiscard]] std::vector<Option> security_options();

inline Option timeout_option() {
    return {.name = "timeout-ms",
            .value_name = "N",
            .documentation = "The time to wait for a broker's response, in milliseconds.",
            .default_value = "30000"};
}

/// The timeout option of commands that run statements. It limits statements only if it is given.
inline Option statement_timeout_option() {
    Option option = timeout_option();
    option.documentation += " If given, it is also the statement timeout.";
    return option;
}

inline Option json_option() {
    return {.name = "json", .documentation = "Print the output as JSON."};
}

/// The commands `topic`, `config`, `group` and `quota`.
[[nodiscard]] std::vector<Command> administration_commands();
/// The command `profile`.
[[nodiscard]] std::vector<Command> profile_commands();
/// The commands `whoami`, `user`, `acl`, `role`, `token` and `capability`.
[[nodiscard]] std::vector<Command> access_commands();
/// The commands `login`, `logout`, `encryption` and `compliance`.
[[nodiscard]] std::vector<Command> governance_commands();
[[nodiscard]] std::vector<Command> tenant_commands();
/// The command `txn`.
[[nodiscard]] std::vector<Command> transaction_commands();
[[nodiscard]] std::vector<Command> view_commands();
/// The commands `function` and `trigger`.
[[nodiscard]] std::vector<Command> pipeline_commands();
/// The commands `id`, `counter`, `lease` and `lock`.
[[nodiscard]] std::vector<Command> coordination_commands();
/// The command `actor`.
[[nodiscard]] std::vector<Command> actor_commands();
/// The commands `produce`, `consume`, `forget`, `bench` and `top`.
[[nodiscard]] std::vector<Command> record_commands();
[[nodiscard]] std::vector<Command> autopilot_commands();
/// The command `mirror`.
[[nodiscard]] std::vector<Command> mirror_commands();
/// The command `federation`.
[[nodiscard]] std::vector<Command> federation_commands();
/// The command `registry`.
[[nodiscard]] std::vector<Command> registry_commands();
/// The command `kv`.
[[nodiscard]] std::vector<Command> key_value_commands();
/// The command `table`.
[[nodiscard]] std::vector<Command> table_commands();
/// The command `backup`.
[[nodiscard]] std::vector<Command> backup_commands();
[[nodiscard]] std::vector<Command> tier_commands();
/// The commands `prove`, `notarize`, `verify`, `audit` and `witness`.
[[nodiscard]] std::vector<Command> proof_commands();
/// The commands `schema`, `sql`, `sparql` and `facts`.
[[nodiscard]] std::vector<Command> sql_commands();
/// The commands `cypher` and `graph`.
[[nodiscard]] std::vector<Command> graph_commands();

/// The commands `sparql` and `facts import`, which `sql_commands` returns with its own.
[[nodiscard]] Command sparql_command();
[[nodiscard]] Command facts_import_command();

}  // namespace dlog::cli
