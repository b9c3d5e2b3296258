#include "cli/records/files/other_files.h"

#include <array>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "cli/records/files/segment_scan.h"
#include "consensus/raft/journal.h"
#include "integrity/sealing/keyring.h"
#include "merkle/keys.h"
#include "node/data_directory.h"
#include "port/stored_twice.h"
#include "storage/segment.h"
#include "storage/timestamps/clock_state.h"
#include "storage/timestamps/commit_page.h"

namespace dlog::cli {

namespace {

constexpr std::uint64_t kFileBytesMax = std::uint64_t{1} << 30;

std::string fault_of_meta(ByteView bytes) {
    const auto meta = node::decode_node_meta(bytes);
    return meta ? std::string() : meta.error();
}

std::string fault_of_journal(ByteView bytes) {
    if (consensus::raft::read_journal(bytes)) return {};
    return "the node's Raft votes are corrupt; the node starts only if the other copy is intact";
}

std::string fault_of_keyring(ByteView bytes) {
    const auto keyring = sealing::Keyring::decode(bytes);
    if (keyring) return {};
    return keyring.error() + "; the topic's values cannot be decrypted without it";
}

std::string fault_of_key(ByteView bytes) {
    std::string_view text = as_text(bytes);
    if (text.ends_with('\n')) text.remove_suffix(1);
    const auto key = merkle::SignerKey::parse(text);
    return key ? std::string() : key.error().reason;
}

std::string fault_of_clock(ByteView bytes) {
    if (storage::decode_clock_file(bytes)) return {};
    return "is corrupt; the node starts only if the other copy is intact";
}

std::string fault_of_copies(const std::string& path) {
    for (const std::string& copy : port::copies_of(std::string(port::original_of(path)))) {
        std::error_code error;
        if (!std::filesystem::exists(copy, error))
            return "is the only copy; the next startup restores " + copy + " from it";
    }
    return {};
}

std::string no_fault(ByteView /*bytes*/) {
    return {};
}

constexpr std::array kKnownFiles = {
    KnownFile{"meta", "", fault_of_meta, true},
    KnownFile{"witness.key", "", fault_of_key},
    KnownFile{"groups-", ".journal", fault_of_journal, true},
    KnownFile{"", ".keyring", fault_of_keyring},
    KnownFile{storage::kClockFilePrefix, storage::kClockFileSuffix, fault_of_clock, true},
    // The proofs feature has checks for these two files.
    KnownFile{"edge.tree", "", no_fault},
    KnownFile{"signed.tree", "", no_fault},
    // `dlog audit` verifies these files against the records.
    KnownFile{"leaves.tree", "", no_fault},
    KnownFile{"nodes-", ".tree", no_fault},
    KnownFile{storage::kTieredFileName, "", no_fault},
    KnownFile{"store-", ".used", no_fault},
    // These files are checked with their partition, whose checkpoint has their valid sizes.
    KnownFile{"", storage::kCommitFileSuffix, no_fault},
};

/// If the suffix is empty, the prefix must match the whole name.
bool is_named(std::string_view name, const KnownFile& file) {
    if (file.end.empty()) return name == file.begin;
    return name.size() > file.begin.size() + file.end.size() && name.starts_with(file.begin) &&
           name.ends_with(file.end);
}

const KnownFile* find_known_file(std::span<const KnownFile> files, std::string_view name) {
    for (const KnownFile& file : files) {
        if (is_named(port::original_of(name), file)) return &file;
    }
    return nullptr;
}

/// Whether the file needs no check, because the node recreates it or uses it only while running.
bool is_disposable(std::string_view dir, std::string_view name) {
    return name == "lock" || name.ends_with(".sock") || name == "tunnel.key" || name == "reserve" ||
           dir == "sql-tables" || dir == "sql-columns" || dir == "sql-spill";
}

/// Removes the last component from the path and returns it.
std::string_view take_name(std::string_view& path) {
    const std::size_t slash = path.rfind('/');
    const std::string_view name = path.substr(slash == std::string_view::npos ? 0 : slash + 1);
    path = path.substr(0, slash == std::string_view::npos ? 0 : slash);
    return name;
}

}  // namespace

FileCondition check_other_file(const std::string& path, std::span<const KnownFile> files) {
    std::string_view rest = path;
    const std::string_view name = take_name(rest);
    const std::string_view dir = take_name(rest);
    // Startup ignores a torn marker and rewrites it.
    if (is_disposable(dir, name) || dir == "last-segments") return {};
    if (name.ends_with(".tmp")) {
        return {.state = FileState::kLeftover,
                .text = "incomplete write from when the node stopped; the next startup ignores it"};
    }
    if (name.ends_with(".aside")) {
        return {.state = FileState::kLeftover,
                .text = "contains corrupt data that was set aside earlier and is never read"};
    }
    const KnownFile* known = find_known_file(files, name);
    if (known == nullptr) known = find_known_file(kKnownFiles, name);
    if (known == nullptr) {
        return {.state = FileState::kUnknown, .text = "is not a dlog file and was not checked"};
    }
    if (known->check == no_fault) return {};
    const auto bytes = read_whole(path, kFileBytesMax);
    std::string fault = bytes ? known->check(*bytes) : bytes.error();
    if (fault.empty() && known->is_stored_twice) fault = fault_of_copies(path);
    if (fault.empty()) return {};
    return {.state = FileState::kCorrupt, .text = std::move(fault)};
}

}  // namespace dlog::cli
