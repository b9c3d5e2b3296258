// Definitions of the `federation` commands. `federation_main.cc` gives each its handler.
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "cli/command.h"
#include "cli/exit_code.h"
#include "cli/feature_program.h"
#include "cli/options.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "federation/chain/receipt.h"

namespace dlog::cli {

namespace {

constexpr const char* kFederationProgram = "dlog-federation";

Argument federated_topic_argument() {
    return {.name = "TOPIC", .documentation = "the federated topic"};
}

Option consensus_option() {
    return {.name = "consensus",
            .value_name = "NAME",
            .documentation = "The consensus mechanism.",
            .default_value = "tendermint",
            .choices = "tendermint|pbft|stake|work"};
}

Option genesis_setting_option() {
    return {.name = "set",
            .value_name = "SETTING=VALUE",
            .documentation =
                "A setting of the genesis, such as rule or member.NAME.weight. Repeatable.",
            .is_repeated = true};
}

Option signing_keys_option() {
    return {.name = "key",
            .value_name = "FILE",
            .documentation = "A private key to sign with. Repeatable.",
            .is_repeated = true};
}

Command federation_init_command() {
    return {
        .name = "federation init",
        .summary = "Write the genesis file of a federated topic",
        .description =
            "A federated topic is shared by organisations that distrust each other. It has the "
            "same records at\neach, while faulty members have less than a third of the voting "
            "power. Give every member the\ngenesis file. "
            "docs/guides/verification/federated-topics.md lists its settings.",
        .arguments = {federated_topic_argument()},
        .options = {{.name = "member",
                     .value_name = "NAME=KEY[@HOST:PORT]",
                     .documentation = "A member's name, public key and peer address. Repeatable.",
                     .is_repeated = true},
                    consensus_option(),
                    genesis_setting_option(),
                    {.name = "output",
                     .letter = 'o',
                     .value_name = "FILE",
                     .documentation = "The file to create. Default: TOPIC.genesis."}},
        .examples = {
            {"dlog federation init trades --member ann=KEY@ann.example:26656 --member bob=KEY",
             "List all members like this"}}};
}

std::vector<Option> peer_options() {
    return {
        {.name = "key", .value_name = "FILE", .documentation = "The private key. Required."},
        {.name = "listen",
         .value_name = "HOST:PORT",
         .documentation =
             "Where peers connect. The port of the member's address in the genesis takes "
             "precedence over the default.",
         .default_value = "0.0.0.0:26656"},
        {.name = "advertise",
         .value_name = "HOST:PORT",
         .documentation =
             "The address to advertise to peers. Default: --listen, if it names a host."},
        {.name = "rpc",
         .value_name = "HOST:PORT",
         .documentation = "The HTTP listener for light clients, transactions and metrics, or none.",
         .default_value = "127.0.0.1:26657"},
        {.name = "seed",
         .value_name = "HOST:PORT",
         .documentation = "A peer from which to learn the others' addresses. Repeatable.",
         .is_repeated = true},
        {.name = "id",
         .value_name = "ID",
         .documentation =
             "The federation's id. If GENESIS does not exist, it is downloaded from a seed."},
        {.name = "dht",
         .value_name = "HOST:PORT",
         .documentation =
             "Run a DHT node on this UDP address, to publish and find members' addresses."},
        {.name = "dht-node",
         .value_name = "HOST:PORT",
         .documentation = "A DHT node to bootstrap from. There is no default. Repeatable.",
         .is_repeated = true}};
}

Command federation_run_command() {
    // A frozen node delays the member for this long, so it is shorter than that of other commands.
    Option request_timeout = timeout_option();
    request_timeout.default_value = "5000";
    std::vector<Option> options = peer_options();
    options.insert(
        options.end(),
        {{.name = "hash-rate",
          .value_name = "N",
          .documentation = "The hashes per second to compute under Proof of Work.",
          .default_value = "100000"},
         {.name = "restored",
          .documentation =
              "The topics come from a backup or a mirror: verify them, and abstain at first."},
         {.name = "outbox-from",
          .value_name = "AGREED:OFFSET",
          .documentation =
              "If the outbox no longer matches at the offset AGREED, resume at OFFSET."},
         {.name = "force-voting",
          .documentation = "End an abstention. The member may then sign conflicting votes."},
         bootstrap_option(),
         request_timeout});
    return {
        .name = "federation run",
        .summary = "Run a member or observer of a federated topic",
        .description =
            "Forwards the records of TOPIC.out to the other members, and appends the agreed "
            "records of all to\nTOPIC. All state is in topics of the cluster. A key that is no "
            "member's runs an observer.",
        .arguments = {{.name = "GENESIS", .documentation = "the genesis file"}},
        .options = std::move(options),
        .examples = {
            {"dlog federation run trades.genesis --key ann.key", "Run a member"},
            {"dlog federation run trades.genesis --key eve.key --seed ann.example:26656 --id ID",
             "Join from one address"}}};
}

Command federation_local_command() {
    return {
        .name = "federation local",
        .summary = "Run a test federation on this machine",
        .description =
            "Starts a node and a member for each of the organisations a, b, c and d. A later run "
            "with the same\ndirectory resumes.",
        .arguments = {federated_topic_argument()},
        .options = {{.name = "members",
                     .value_name = "N",
                     .documentation = "The number of members.",
                     .default_value = "4"},
                    consensus_option(),
                    genesis_setting_option(),
                    {.name = "port",
                     .value_name = "N",
                     .documentation =
                         "The first member's Kafka port. The next 425 ports may be used too.",
                     .default_value = "9701"},
                    {.name = "data-dir",
                     .value_name = "DIR",
                     .documentation = "The directory for keys, data and logs.",
                     .default_value = "federation"}},
        .examples = {
            {"dlog federation local trades", "Four members, with Kafka on ports 9701 to 9704"}}};
}

Command federation_submit_command() {
    return {
        .name = "federation submit",
        .summary = "Submit a transaction to a federation, and wait for its block",
        .description =
            "The actions of every account:\n"
            "  transfer ACCOUNT AMOUNT      moves units to another account\n"
            "  append VALUE [KEY]           appends a record to the topic\n"
            "  signers THRESHOLD KEY...     replaces the keys that sign for the account\n"
            "The actions of a member's account:\n"
            "  open NAME THRESHOLD KEY...   opens the account MEMBER/NAME\n"
            "  propose SETTING=VALUE...     proposes to change settings; SETTING= removes one\n"
            "  vote PROPOSAL yes|no         votes on a proposal\n"
            "  bond AMOUNT, unbond AMOUNT   changes the stake",
        .arguments = {{.name = "ACTION",
                       .documentation = "the action and its arguments",
                       .is_required = false,
                       .is_repeated = true}},
        .options =
            {{.name = "account", .value_name = "NAME", .documentation = "The account that acts."},
             signing_keys_option(),
             {.name = "output",
              .letter = 'o',
              .value_name = "FILE",
              .documentation = "Write the transaction to a file for more signatures, instead."},
             {.name = "file",
              .value_name = "FILE",
              .documentation = "Submit the transaction in this file."},
             {.name = "rpc",
              .value_name = "HOST:PORT",
              .documentation = "A member's RPC address.",
              .default_value = "127.0.0.1:26657"},
             {.name = "timeout-ms",
              .value_name = "N",
              .documentation = "The time to wait for the block, in milliseconds.",
              .default_value = "30000"}},
        .examples = {
            {"dlog federation submit transfer bob 10 --account ann --key ann.key", "Pay bob"},
            {"dlog federation submit --file payment.json", "Submit a signed file"}}};
}

std::vector<Command> federation_commands() {
    return {
        {.name = "federation key",
         .summary = "Generate a federation key, and print its public key",
         .arguments = {{.name = "FILE",
                        .documentation = "the private key; an existing one is kept"}},
         .examples = {{"dlog federation key ann.key", "Send the output to the other members"}}},
        federation_init_command(),
        federation_run_command(),
        federation_local_command(),
        {.name = "federation status",
         .summary = "Show a federation's height, members, proposals and evidence",
         .description = "Exits with 1 if the member reports a problem, or has stopped reporting.",
         .arguments = {federated_topic_argument()},
         .options = {json_option(), bootstrap_option(), timeout_option()},
         .examples = {{"dlog federation status trades", "As this cluster's member sees it"}}},
        {.name = "federation prove",
         .summary = "Get a receipt that a federation has agreed on a record",
         .description = "`dlog verify RECEIPT --genesis FILE` checks it offline.",
         .arguments = {{.name = "RECORD", .documentation = "TOPIC@OFFSET"}},
         .options = {{.name = "output",
                      .letter = 'o',
                      .value_name = "FILE",
                      .documentation = "Write the receipt to this file."},
                     bootstrap_option(),
                     timeout_option()},
         .examples = {{"dlog federation prove trades@7 -o 7.receipt", "Prove the eighth record"}}},
        federation_submit_command(),
        {.name = "federation sign",
         .summary = "Add a signature to a transaction's file, offline",
         .arguments = {{.name = "FILE", .documentation = "from `dlog federation submit --output`"}},
         .options = {signing_keys_option()},
         .examples = {
             {"dlog federation sign payment.json", "Without a key, show what it would sign"},
             {"dlog federation sign payment.json --key carol.key", "Sign it"}}}};
}

/// True if `dlog verify` was given a genesis file, or the receipt of a federated topic.
bool is_federated_verification(const Invocation& invocation) {
    if (invocation.is_given("genesis")) return true;
    // Only a regular file can be read twice.
    std::error_code error;
    const std::string& path = invocation.arguments.front();
    return std::filesystem::is_regular_file(path, error) &&
           read_text(path).value_or("").starts_with(chain::kReceiptFirstLine);
}

int forward_verification(const Invocation& invocation) {
    if (!invocation.is_given("genesis") || invocation.is_given("key") ||
        invocation.is_given("keys")) {
        return tell(
            kUsage,
            "the receipt of a federated topic is verified with --genesis FILE, and without keys");
    }
    std::vector<std::string> words = {"verify", "--genesis", invocation.option("genesis"), "--"};
    words.insert(words.end(), invocation.arguments.begin(), invocation.arguments.end());
    return exec_program(kFederationProgram, words);
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::federation {

cli::CommandSet commands() {
    return {.commands = cli::in_program(cli::kFederationProgram, cli::federation_commands()),
            .extensions = {
                {.command = "verify",
                 .run = cli::forward_verification,
                 .applies = cli::is_federated_verification,
                 .options = {{.name = "genesis",
                              .value_name = "FILE",
                              .documentation =
                                  "The trusted genesis file, for a federated topic's receipt."}}}}};
}

}  // namespace dlog::federation
