#include "proofs/cli/audit_directory.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/read_text.h"
#include "cli/records/files/segment_scan.h"
#include "cli/session.h"
#include "merkle/key_chain.h"
#include "merkle/lines.h"
#include "merkle/receipt.h"
#include "proofs/cli/file_audit.h"
#include "proofs/cli/state_files.h"
#include "proofs/cli/trust.h"
#include "proofs/node/ledger/signed_file.h"

namespace dlog::cli {

namespace {

namespace fs = std::filesystem;

/// Converts a directory name, "TOPIC/PARTITION-ID", to the end of the log's name in its signed
/// checkpoints (its origin), "TOPIC/PARTITION/ID".
std::string end_of_origin(const std::string& dir) {
    const fs::path path = fs::absolute(dir).lexically_normal();
    const fs::path last = path.has_filename() ? path : path.parent_path();
    std::string name = last.filename();
    const std::size_t dash = name.find('-');
    const bool is_one = dash != std::string::npos && merkle::number_in(name.substr(0, dash)) &&
                        name.size() == dash + 9;
    if (!is_one) return {};
    name[dash] = '/';
    return "/" + last.parent_path().filename().string() + "/" + name;
}

/// Finds the partition directories of verified topics in and under `dir`.
AuditInput<std::vector<std::string>> partitions_in(const std::string& dir) {
    std::vector<std::string> found;
    const auto look = [&](const fs::path& path) {
        std::error_code error;
        const bool has_tree = fs::exists(path / "leaves.tree", error) ||
                              fs::exists(path / ledger::kSignedFile, error);
        if (has_tree) found.push_back(path.string());
    };
    look(dir);
    std::error_code error;
    fs::recursive_directory_iterator entry(dir, fs::directory_options::skip_permission_denied,
                                           error);
    while (!error && entry != fs::recursive_directory_iterator()) {
        std::error_code ignored;
        if (entry->is_directory(ignored)) look(entry->path());
        entry.increment(error);
    }
    if (error) {
        return unexpected("cannot read all of " + printable(dir) + ": " + error.message());
    }
    std::ranges::sort(found);
    return found;
}

/// A verified receipt from the command line.
struct GivenReceipt {
    std::string path;
    std::string origin;
    KnownTree tree;
    KnownRecord record;
    bool is_used = false;
};

AuditInput<GivenReceipt> read_receipt(const std::string& path, const merkle::Trust& trust) {
    const auto refused = [&](const std::string& reason) {
        return unexpected("the receipt " + printable(path) + ": " + reason);
    };
    DLOG_TRY_ASSIGN(const std::string text, read_text(path));
    const auto receipt = merkle::parse_receipt(text);
    if (!receipt) return refused(receipt.error().reason);
    const auto proven = merkle::verify_receipt(*receipt, trust);
    if (!proven) return refused(proven.error().reason);
    const merkle::Checkpoint& checkpoint = proven->log.checkpoint;
    const std::string source = "the receipt " + printable(path);
    return GivenReceipt{
        .path = path,
        .origin = checkpoint.origin,
        .tree = {.head = checkpoint.tree, .source = source, .note = receipt->checkpoint},
        .record = {.index = receipt->index,
                   .leaf = merkle::leaf_of(proven->content.record),
                   .source = source}};
}

/// The signed evidence that one partition is compared with.
struct Known {
    std::string origin;
    /// The key rotation chain from a trusted log key to its successors.
    std::optional<merkle::KeyChain> chain;
    Evidence evidence;
};

Audited<void> add_checkpoint(Known& known, const std::string& note, const merkle::Trust& trust,
                             const std::string& source) {
    const auto opened = merkle::open_checkpoint(note, trust);
    if (!opened) {
        return std::unexpected(
            AuditFailure{.is_proven = opened.error().fault == merkle::Fault::kForged,
                         .text = source + ": " + opened.error().reason,
                         .evidence = {note}});
    }
    const std::string& origin = opened->checkpoint.origin;
    if (!known.origin.empty() && known.origin != origin) {
        return tampered(source + " belongs to the log " + printable(origin) + ", not " +
                            printable(known.origin) + ": the files were replaced",
                        {note});
    }
    known.origin = origin;
    known.evidence.hashing = opened->checkpoint.hashing;
    known.evidence.trees.push_back(
        {.head = opened->checkpoint.tree, .source = source, .note = note});
    return {};
}

/// Returns the URL path of the log's proofs, which is also used to name the audit state files.
std::string path_of(std::string_view end_of_origin) {
    return "/v1/proofs" + std::string(end_of_origin.substr(0, end_of_origin.rfind('/') + 1));
}

std::unexpected<AuditFailure> unclear(std::string text) {
    return std::unexpected(AuditFailure{.text = std::move(text)});
}

class DirectoryAudit {
  public:
    explicit DirectoryAudit(const Invocation& invocation)
        : is_json_(invocation.is_on("json")), state_(invocation.option("state")) {}

    AuditInput<void> prepare(const Invocation& invocation) {
        DLOG_TRY_ASSIGN(trust_, trust_of(invocation));
        for (const std::string& path : invocation.all("receipt")) {
            DLOG_TRY_ASSIGN(GivenReceipt receipt, read_receipt(path, trust_));
            receipts_.push_back(std::move(receipt));
        }
        return {};
    }

    int run(const std::string& dir) {
        const Audited<FileReport> report = audit(dir);
        if (!report) {
            AuditFailure failure = report.error();
            failure.text = printable(dir) + ": " + failure.text;
            return print_failure(failure, is_json_);
        }
        return print(dir, *report);
    }

    /// Reports receipts whose logs were not found in any directory.
    int finish(int exit_code) const {
        for (const GivenReceipt& receipt : receipts_) {
            if (receipt.is_used) continue;
            exit_code =
                tell(kFailed, "the receipt " + printable(receipt.path) + " belongs to the log " +
                                  printable(receipt.origin) + ", which was not found");
        }
        return exit_code;
    }

  private:
    Audited<FileReport> audit(const std::string& dir) {
        Known known;
        const std::string end = end_of_origin(dir);
        DLOG_TRY(add_signed_file(known, dir));
        if (!known.origin.empty() && !end.empty() && !known.origin.ends_with(end)) {
            return tampered("the files belong to another log, " + printable(known.origin));
        }
        // A log's signed name (origin) starts with the cluster id, which the directory name lacks.
        const std::size_t slash = std::min(known.origin.find('/'), known.origin.size());
        DLOG_TRY(add_state(known, known.origin.empty() ? end : known.origin.substr(slash)));
        for (GivenReceipt& receipt : receipts_) {
            const bool is_its = known.origin.empty() ? !end.empty() && receipt.origin.ends_with(end)
                                                     : receipt.origin == known.origin;
            if (!is_its) continue;
            receipt.is_used = true;
            known.origin = receipt.origin;
            known.evidence.trees.push_back(receipt.tree);
            known.evidence.records.push_back(receipt.record);
        }
        if (known.evidence.trees.empty()) {
            return unclear(
                "no signed checkpoint to compare with; use --receipt with a receipt, or --state "
                "with an audit state directory");
        }
        origin_ = known.origin;
        auto leaves = StoredLeaves::open(dir, known.evidence.hashing);
        if (!leaves) return unclear(std::move(leaves).error());
        const auto now = [] {
            return Instant{std::chrono::steady_clock::now().time_since_epoch().count()};
        };
        Progress progress(isatty(STDERR_FILENO) != 0, now(), leaves->total_bytes());
        std::uint64_t records = 0;
        std::uint64_t bytes = 0;
        auto report = audit_files(dir, *std::move(leaves), std::move(known.evidence),
                                  [&](std::uint64_t records_so_far, std::uint64_t bytes_so_far) {
                                      records = records_so_far;
                                      bytes = bytes_so_far;
                                      progress.update(now(), records, bytes);
                                  });
        // Finish the progress line, even after a failure.
        progress.finish(now(), records, bytes);
        return report;
    }

    Audited<void> add_signed_file(Known& known, const std::string& dir) {
        const std::string path = dir + "/" + ledger::kSignedFile;
        std::error_code error;
        if (!fs::exists(path, error) && !error) return {};
        const auto text = read_whole(path, kSmallFileBytesMax);
        if (!text) return unclear(text.error());
        if (text->empty()) return {};
        const auto file = ledger::parse_signed_file(as_text(*text));
        if (!file) return tampered(printable(path) + " is corrupt: " + file.error());
        merkle::Trust trust = trust_;
        if (trust.logs.empty()) {
            for (const merkle::VerifierKey& key : file->keys) {
                if (key.kind() == merkle::KeyKind::kLog) trust.logs.push_back(key);
            }
        }
        // An ML-DSA key that the auditor has pinned also applies to the stored checkpoint.
        const std::string origin = file->checkpoint.substr(0, file->checkpoint.find('\n'));
        const std::string end = origin.substr(std::min(origin.find('/'), origin.size()));
        if (end.size() >= 2) {
            const auto added = StateFiles(state_, path_of(end)).add_pinned_keys(trust);
            if (!added) return unclear(added.error());
        }
        known.chain = file->chain;
        if (known.chain) merkle::trust_successors(trust, *known.chain);
        return add_checkpoint(known, file->checkpoint, trust, ledger::kSignedFile);
    }

    Audited<void> add_state(Known& known, const std::string& end_of_origin) {
        if (end_of_origin.size() < 2) return {};
        const StateFiles files(state_, path_of(end_of_origin));
        const auto state = files.load();
        if (!state) return unclear(state.error());
        if (state->checkpoint.empty()) return {};
        merkle::Trust trust = trust_;
        if (const auto added = files.add_pinned_keys(trust); !added) return unclear(added.error());
        if (known.chain) merkle::trust_successors(trust, *known.chain);
        return add_checkpoint(known, state->checkpoint, trust, "the last audit in " + state_);
    }

    int print(const std::string& dir, const FileReport& report) const {
        std::string text;
        if (is_json_) {
            std::vector<std::string> corrupt;
            for (const std::string& file : report.corrupt_hashes) {
                corrupt.push_back(json_string(file));
            }
            text = json_object({{"ok", "true"},
                                {"folder", json_string(dir)},
                                {"log", json_string(origin_)},
                                {"records", std::to_string(report.size)},
                                {"signed", std::to_string(report.signed_size)},
                                {"hashed", std::to_string(report.hashed)},
                                {"deleted", std::to_string(report.deleted)},
                                {"remote", std::to_string(report.remote)},
                                {"root", json_string(merkle::text_of(report.root))},
                                {"damaged_hashes", json_array(corrupt)}});
        } else {
            text = printable(origin_) + " has " + std::to_string(report.size) + " records here. " +
                   std::to_string(report.signed_size) + " are signed and verified";
            if (report.deleted > 0) {
                text += "; " + std::to_string(report.deleted) +
                        " were deleted, and only their hashes remain";
            }
            if (report.remote > 0) {
                text += "; " + std::to_string(report.remote) +
                        " are only in tiered storage, and only their hashes were checked";
            }
            text += ".";
            for (const std::string& file : report.corrupt_hashes) {
                text += "\n  " + file + " is corrupt; the node rebuilds it at startup";
            }
        }
        return write_out(text + "\n") ? kOk : kFailed;
    }

    bool is_json_;
    std::string state_;
    merkle::Trust trust_;
    std::vector<GivenReceipt> receipts_;
    std::string origin_;
};

}  // namespace

bool are_dirs(const Invocation& invocation) {
    std::error_code error;
    return fs::is_directory(invocation.arguments.front(), error);
}

int audit_dirs(const Invocation& invocation) {
    DirectoryAudit audit(invocation);
    if (const auto prepared = audit.prepare(invocation); !prepared) {
        return tell(kFailed, prepared.error());
    }
    int exit_code = kOk;
    for (const std::string& argument : invocation.arguments) {
        const auto keys = unlock_directory(invocation, argument);
        const auto dirs = keys ? partitions_in(argument) : unexpected(keys.error());
        if (!dirs) {
            exit_code = tell(kFailed, dirs.error());
            continue;
        }
        if (dirs->empty()) {
            exit_code =
                tell(kFailed, "no partition of a verified topic found in " + printable(argument));
        }
        for (const std::string& dir : *dirs) {
            const int result = audit.run(dir);
            // Proven tampering determines the exit code, even if other directories could not be
            // checked.
            if (result == kFailed || exit_code == kOk) exit_code = result;
        }
    }
    return audit.finish(exit_code);
}

int print_failure(const AuditFailure& failure, bool is_json) {
    if (is_json) {
        static_cast<void>(write_out(json_object({{"ok", "false"},
                                                 {"is_proven", json_bool(failure.is_proven)},
                                                 {"reason", json_string(failure.text)}}) +
                                    "\n"));
    }
    const std::string_view what = failure.is_proven ? "THE LOG IS NOT TO BE TRUSTED: " : "";
    return tell(failure.is_proven ? kFailed : kUnreachable, std::string(what) + failure.text);
}

}  // namespace dlog::cli
