// Definitions of the commands that get receipts and verify logs.
#include "cli/records/files/commands.h"
#include "cli/command.h"
#include "cli/options.h"
#include "proofs/cli/handlers.h"
#include "proofs/cli/log_keys.h"
#include "proofs/node/ledger/signed_file.h"
#include "proofs/node/ledger/tree_files.h"

namespace dlog::cli {

namespace {

Option keys_option() {
    return {.name = "keys",
            .value_name = "FILE",
            .documentation =
                "The log's key history, as served at /v1/proofs/TOPIC/PARTITION/keys, from a "
                "trusted source."};
}

Command prove_command() {
    const Option output{.name = "output",
                        .letter = 'o',
                        .value_name = "FILE",
                        .documentation = "Write the receipt to this file."};
    return {.name = "prove",
            .run = prove,
            .summary = "Get a receipt (inclusion proof) for a record",
            .description =
                "The topic must have been created with verification=true. A receipt proves that "
                "the record is in the\nlog. It never expires, and `dlog verify` checks it offline.",
            .arguments = {{.name = "RECORD", .documentation = "TOPIC:PARTITION@OFFSET"}},
            .options = {output, bootstrap_option(), timeout_option()},
            .examples = {{"dlog prove orders:0@17 -o order.receipt", "Save a record's receipt"}}};
}

Command notarize_command() {
    return {.name = "notarize",
            .run = notarize,
            .summary = "Get a receipt that proves a file exists now",
            .description =
                "Writes the file's BLAKE3 hash to a verified topic and gets a receipt. The file is "
                "not uploaded.",
            .arguments = {{.name = "FILE", .documentation = "the file to hash"}},
            .options = {{.name = "output",
                         .letter = 'o',
                         .value_name = "RECEIPT",
                         .documentation = "Write the receipt to this file. Default: FILE.receipt."},
                        {.name = "topic",
                         .value_name = "TOPIC",
                         .documentation = "The topic for the hash. It is created if missing.",
                         .default_value = "notary"},
                        bootstrap_option(),
                        timeout_option()},
            .examples = {{"dlog notarize contract.pdf", "Write contract.pdf.receipt"}}};
}

Command verify_command() {
    return {
        .name = "verify",
        .run = verify,
        .summary = "Verify a receipt offline",
        .description =
            "Exits with 0 if the receipt proves its record. With FILE, the record must also "
            "contain the file's\nhash or contents.",
        .arguments = {{.name = "RECEIPT", .documentation = "a receipt from prove or notarize"},
                      {.name = "FILE",
                       .documentation = "the file to check against the receipt",
                       .is_required = false}},
        .options = {{.name = "key",
                     .value_name = "KEY",
                     .documentation =
                         "The log's trusted public key. The default is the key in the receipt, "
                         "which anyone could have generated. With an ML-DSA key, that must have "
                         "signed too. If you also give node keys, a "
                         "majority of those nodes must have countersigned.",
                     .is_repeated = true},
                    keys_option()},
        .examples = {{"dlog verify contract.pdf.receipt contract.pdf", "Verify a notarized file"}}};
}

Command audit_command() {
    return {.name = "audit",
            .run = audit,
            .takes_encryption_key = true,
            .summary = "Verify independently that a log is append-only",
            .description =
                "Stores the log's signed checkpoint. Each run checks that the log extends it, that "
                "all nodes agree,\nand that the records match what was signed. Exits with 1 if "
                "verification fails, or with 3 if the log\nis unreachable.",
            .arguments = {{.name = "LOG",
                           .documentation =
                               "http://HOST:PORT/v1/proofs/TOPIC/PARTITION on one or more nodes; "
                               "or a stopped node's data directory, a copy of it, or a backup",
                           .is_repeated = true}},
            .options = {{.name = "key",
                         .value_name = "KEY",
                         .documentation = "The log's trusted public key. By default, the first key "
                                          "seen is pinned. Node keys work as in `dlog verify`.",
                         .is_repeated = true},
                        keys_option(),
                        {.name = "state",
                         .value_name = "DIR",
                         .documentation = "The auditor's state directory.",
                         .default_value = "audit"},
                        {.name = "receipt",
                         .value_name = "FILE",
                         .documentation = "A receipt whose record must be in the directory.",
                         .is_repeated = true},
                        {.name = "records",
                         .documentation = "Also read and hash the records.",
                         .is_on_by_default = true},
                        {.name = "again",
                         .value_name = "SHARE",
                         .documentation = "Which audited records to reread: some (the newest and "
                                          "an eighth of the rest) or all.",
                         .default_value = "some",
                         .choices = "some|all"},
                        json_option()},
            .examples = {
                {"dlog audit http://127.0.0.1:9644/v1/proofs/orders/0",
                 "Run daily from another machine"},
                {"dlog audit /backup/dlog --receipt order.receipt", "Audit a backup offline"}}};
}

Command witness_command() {
    return {.name = "witness",
            .run = witness,
            .summary = "Run a witness that cosigns log checkpoints",
            .description =
                "Implements c2sp.org/tlog-witness for clusters that list it in proofs.witnesses. "
                "It stores each log's\nlast checkpoint and signs only checkpoints that extend it.",
            .options = {{.name = "listen",
                         .value_name = "HOST:PORT",
                         .documentation = "The address to listen on.",
                         .default_value = "127.0.0.1:9645"},
                        {.name = "key",
                         .value_name = "KEY",
                         .documentation = "The public key of a log or cluster to witness. Key "
                                          "rotations are followed automatically.",
                         .is_repeated = true},
                        keys_option(),
                        {.name = "name",
                         .value_name = "NAME",
                         .documentation = "The name of the witness's key, which is generated at "
                                          "first start. Default: the address."},
                        {.name = "state",
                         .value_name = "DIR",
                         .documentation = "The directory for the witness's state and key.",
                         .default_value = "witness"}},
            .examples = {{"dlog witness --key \"$(cat payments.key)\"",
                          "Run on an independent party's machine"}}};
}

Command cluster_rotate_key_command() {
    return {
        .name = "cluster rotate-key",
        .run = rotate_key,
        .summary = "Rotate the signing key of verified topics",
        .description =
            "The old and new keys cross-sign each other, so verifiers that trust the old key need "
            "no changes.\nExisting receipts remain valid. Verifiers that require an ML-DSA "
            "signature need the new ML-DSA key.",
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog cluster rotate-key", "Rotate yearly, or if the key may have leaked"}},
    };
}

std::string fault_of_edge(ByteView bytes) {
    if (ledger::decode_edge(bytes)) return {};
    return "is corrupt; the node rebuilds the Merkle tree from the log";
}

std::string fault_of_signed_file(ByteView bytes) {
    const auto file = ledger::parse_signed_file(as_text(bytes));
    return file ? std::string() : file.error();
}

int check_with_trees(const Invocation& invocation) {
    constexpr KnownFile kTreeFiles[] = {{"edge.tree", "", fault_of_edge},
                                        {"signed.tree", "", fault_of_signed_file}};
    return check_data_directory(invocation, kTreeFiles);
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::proofs {

cli::CommandSet commands() {
    return {.commands = {cli::prove_command(), cli::notarize_command(), cli::verify_command(),
                         cli::audit_command(), cli::witness_command(),
                         cli::cluster_rotate_key_command()},
            .extensions = {{.command = "log check", .run = cli::check_with_trees}}};
}

}  // namespace dlog::proofs
