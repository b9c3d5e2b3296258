#include "cli/files/other_files.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "cli/files/segment_scan.h"
#include "consensus/raft/journal.h"
#include "ledger/signed_file.h"
#include "ledger/tree_files.h"
#include "node/data_directory.h"
#include "proof/keys.h"
#include "sealing/keyring.h"

namespace dlog::cli {

namespace {

constexpr std::uint64_t kFileBytesMax = std::uint64_t{1} << 30;

/// Says what is wrong with the bytes of a file; empty if nothing is.
using Check = std::string (*)(ByteView bytes);

std::string fault_of_meta(ByteView bytes) {
    const auto meta = node::decode_node_meta(bytes);
    return meta ? std::string() : meta.error();
}

std::string fault_of_journal(ByteView bytes) {
    if (consensus::raft::read_journal(bytes)) return {};
    return "the votes of this node in it are damaged; the node does not start without them";
}

std::string fault_of_keyring(ByteView bytes) {
    const auto keyring = sealing::Keyring::decode(bytes);
    if (keyring) return {};
    return keyring.error() + "; without its keys no value of the topic can be read";
}

std::string fault_of_key(ByteView bytes) {
    std::string_view text = as_text(bytes);
    if (text.ends_with('\n')) text.remove_suffix(1);
    const auto key = proof::SignerKey::parse(text);
    return key ? std::string() : key.error().reason;
}

std::string fault_of_edge(ByteView bytes) {
    if (ledger::decode_edge(bytes)) return {};
    return "it is damaged; the node makes the tree again from the log";
}

std::string fault_of_signed_file(ByteView bytes) {
    const auto file = ledger::parse_signed_file(as_text(bytes));
    return file ? std::string() : file.error();
}

std::string no_fault(ByteView /*bytes*/) {
    return {};
}

struct KnownFile {
    std::string_view begin;
    std::string_view end;
    Check check;
};

constexpr std::array kKnownFiles = {
    KnownFile{"meta", "", fault_of_meta},
    KnownFile{"witness.key", "", fault_of_key},
    KnownFile{"groups-", ".journal", fault_of_journal},
    KnownFile{"", ".keyring", fault_of_keyring},
    KnownFile{"edge.tree", "", fault_of_edge},
    KnownFile{"signed.tree", "", fault_of_signed_file},
    // `dlog audit` compares these with the records.
    KnownFile{"leaves.tree", "", no_fault},
    KnownFile{"nodes-", ".tree", no_fault},
};

/// Without an end the beginning is the whole name.
bool is_named(std::string_view name, const KnownFile& file) {
    if (file.end.empty()) return name == file.begin;
    return name.size() > file.begin.size() + file.end.size() && name.starts_with(file.begin) &&
           name.ends_with(file.end);
}

/// Files whose contents nobody needs: a node makes them anew, or they mean something while it runs.
bool is_disposable(std::string_view folder, std::string_view name) {
    return name == "lock" || name == "dlog.sock" || name == "reserve" || folder == "sql-tables" ||
           folder == "sql-columns" || folder == "sql-spill";
}

/// Takes the last part off the path.
std::string_view take_name(std::string_view& path) {
    const std::size_t slash = path.rfind('/');
    const std::string_view name = path.substr(slash == std::string_view::npos ? 0 : slash + 1);
    path = path.substr(0, slash == std::string_view::npos ? 0 : slash);
    return name;
}

}  // namespace

FileCondition check_other_file(const std::string& path) {
    std::string_view rest = path;
    const std::string_view name = take_name(rest);
    const std::string_view folder = take_name(rest);
    // A start ignores a torn marker, and writes it again.
    if (is_disposable(folder, name) || folder == "last-segments") return {};
    if (name.ends_with(".tmp")) {
        return {.state = FileState::kLeftover,
                .text = "was being written when the node ended; the next start does without it"};
    }
    if (name.ends_with(".aside")) {
        return {.state = FileState::kLeftover,
                .text = "holds damaged bytes of an earlier time, which nothing reads"};
    }
    const auto* const known = std::ranges::find_if(
        kKnownFiles, [&](const KnownFile& file) { return is_named(name, file); });
    if (known == kKnownFiles.end()) {
        return {.state = FileState::kUnknown, .text = "is no file of dlog's: it was not checked"};
    }
    if (known->check == no_fault) return {};
    const auto bytes = read_whole(path, kFileBytesMax);
    std::string fault = bytes ? known->check(*bytes) : bytes.error();
    if (fault.empty()) return {};
    return {.state = FileState::kDamaged, .text = std::move(fault)};
}

}  // namespace dlog::cli
