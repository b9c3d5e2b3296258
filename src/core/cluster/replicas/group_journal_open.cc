// Journal recovery at startup, which redistributes the groups over the current number of cores.
//
// Each startup writes a new generation of files, `groups-<generation>-<core>-of-<cores>`. All of
// them are durable before any note is accepted or any older file is deleted. The highest complete
// generation is therefore authoritative. An incomplete one comes from an interrupted startup and
// holds nothing that its predecessor lacks. One copy of each file makes a generation complete.

#include <algorithm>
#include <array>
#include <charconv>
#include <compare>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/buffer.h"
#include "base/result.h"
#include "port/disk_failure.h"
#include "port/stored_twice.h"
#include "replicas/group_journal.h"
#include "replicas/missing_journal.h"

namespace dlog::replicas {

namespace raft = consensus::raft;
using port::Task;

namespace {

template <class T>
using OpenResult = std::expected<T, std::string>;

/// A larger file cannot be a valid journal.
constexpr std::uint64_t kJournalBytesMax = std::uint64_t{1} << 32;
/// No data directory ever reaches this many startups.
constexpr std::uint64_t kGenerationMax = std::uint64_t{1} << 62;
constexpr std::string_view kTemporary = ".tmp";

struct Generation {
    std::uint64_t number = 0;
    std::uint32_t cores = 0;
    auto operator<=>(const Generation&) const = default;
};

struct JournalName {
    Generation generation;
    std::uint32_t core = 0;
};

std::string file_name(const JournalName& name) {
    return "groups-" + std::to_string(name.generation.number) + "-" + std::to_string(name.core) +
           "-of-" + std::to_string(name.generation.cores) + ".journal";
}

/// Consumes the prefix `before` and a number from the front of `text`.
template <class Number>
bool take(std::string_view& text, std::string_view before, Number& number) {
    if (!text.starts_with(before)) return false;
    text.remove_prefix(before.size());
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc()) return false;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    return true;
}

std::optional<JournalName> parse(std::string_view text) {
    JournalName name;
    std::string_view rest = text;
    const bool is_ours = take(rest, "groups-", name.generation.number) &&
                         take(rest, "-", name.core) && take(rest, "-of-", name.generation.cores) &&
                         rest == ".journal" && name.core < name.generation.cores &&
                         name.generation.number <= kGenerationMax;
    // The name must round-trip, so that no journal has two names ("groups-01-...").
    if (!is_ours || file_name(name) != text) return {};
    return name;
}

struct Found {
    std::map<Generation, std::set<std::uint32_t>> generations;
    std::vector<std::string> names;  ///< All journal files, including temporary ones.
};

Found sort_out(const std::vector<std::string>& names) {
    Found found;
    for (const std::string& name : names) {
        std::string_view stem = name;
        const bool is_temporary = stem.ends_with(kTemporary);
        if (is_temporary) stem.remove_suffix(kTemporary.size());
        const auto parsed = parse(port::original_of(stem));
        if (!parsed) continue;
        found.names.push_back(name);
        if (!is_temporary) found.generations[parsed->generation].insert(parsed->core);
    }
    return found;
}

std::string corruption(const std::string& path, std::string_view what) {
    return "The file " + path + " " + std::string(what) +
           ". It holds this node's Raft votes, and a lost vote can cause two leaders in one term: "
           "do not delete it. If the partitions have other replicas, start this node with an empty "
           "data directory. Otherwise restore the whole data directory from a backup.";
}

/// Returns nullopt if the file is missing or damaged.
Task<OpenResult<std::optional<raft::JournalImage>>> read_copy(port::Disk& disk, std::string path) {
    const auto contents = co_await port::read_file(disk, path, kJournalBytesMax);
    if (!contents && !port::is_damage(contents.error()))
        co_return unexpected(port::disk_failure("Cannot read", path, contents.error()) + ".");
    if (!contents) co_return std::nullopt;
    auto image = raft::read_journal(contents->view());
    if (image) co_return *std::move(image);
    if (image.error() != consensus::Error::kUnsupportedVersion) co_return std::nullopt;
    co_return unexpected("The file " + path +
                         " was written by a later version of dlog. Start that version.");
}

Task<OpenResult<void>> read_part(port::Ports ports, std::string path, raft::Groups& groups) {
    const std::array<std::string, 2> paths = port::copies_of(path);
    std::array<std::optional<raft::JournalImage>, 2> copies;
    DLOG_CO_TRY_ASSIGN(copies[0], co_await read_copy(ports.disk, paths[0]));
    DLOG_CO_TRY_ASSIGN(copies[1], co_await read_copy(ports.disk, paths[1]));
    const std::optional<std::size_t> chosen = raft::choose_copy(copies);
    if (!chosen)
        co_return unexpected(corruption(path, "is corrupt or incomplete, and so is its copy"));
    std::optional<raft::JournalImage>& image = copies[*chosen];
    if (const auto& other = copies[1 - *chosen];
        !other || (other->rewrites == image->rewrites && !raft::is_complete(*other, *image))) {
        port::report_damaged_copy(ports.log, paths[1 - *chosen]);
    }
    const std::size_t count = groups.size() + image->groups.size();
    groups.merge(image->groups);
    if (groups.size() < count) {
        co_return unexpected(corruption(path, "contains a group that is also in another journal"));
    }
    co_return {};
}

/// Returns the highest generation that has all its files, or nullopt.
std::optional<Generation> whole_generation(const Found& found) {
    const auto whole =
        std::find_if(found.generations.rbegin(), found.generations.rend(),
                     [](const auto& one) { return one.second.size() == one.first.cores; });
    if (whole == found.generations.rend()) return std::nullopt;
    return whole->first;
}

/// Returns the name of a missing file of the highest generation, which must be incomplete.
std::string missing_file(const Found& found) {
    const auto& [generation, cores] = *found.generations.rbegin();
    std::uint32_t missing = 0;
    while (cores.contains(missing)) ++missing;
    return file_name({generation, missing});
}

/// Reads the newest complete generation. The result is empty if no journal exists yet.
Task<OpenResult<raft::Groups>> read_all(port::Ports ports, std::string data_dir, Found found) {
    raft::Groups groups;
    if (found.generations.empty()) co_return groups;
    const std::optional<Generation> whole = whole_generation(found);
    if (!whole) {
        co_return unexpected(
            corruption(data_dir + "/" + missing_file(found), "is missing, and so is its copy"));
    }
    for (std::uint32_t core = 0; core < whole->cores; ++core) {
        DLOG_CO_TRY(co_await read_part(ports, data_dir + "/" + file_name({*whole, core}), groups));
    }
    co_return groups;
}

/// Writes the files of one generation and makes them durable together.
Task<OpenResult<void>> write_parts(port::Disk& disk, std::vector<JournalPart>& parts) {
    std::vector<port::FileContents> files;
    for (JournalPart& part : parts) {
        files.push_back({part.path, raft::begin_journal(part.groups)});
        part.size_bytes = files.back().bytes.size();
    }
    const port::DiskResult<void> done = co_await port::replace_copies(disk, std::move(files));
    if (!done)
        co_return unexpected(port::disk_failure("Cannot write", parts.front().path, done.error()) +
                             ".");
    co_return {};
}

Task<OpenResult<void>> remove_all(port::Disk& disk, std::string data_dir,
                                  std::vector<std::string> names) {
    for (const std::string& name : names) {
        const std::string path = data_dir + "/" + name;
        const auto removed = co_await disk.remove(path);
        // A temporary file may have been reused for the new generation.
        if (!removed && removed.error() != port::DiskError::kNotFound)
            co_return unexpected(port::disk_failure("Cannot remove", path, removed.error()) + ".");
    }
    // Without fsync, an old file could reappear after a power loss and be used if a new one is
    // lost.
    std::vector<std::string> directories(1, data_dir);
    const auto synced = co_await disk.sync({}, std::move(directories));
    if (!synced)
        co_return unexpected(port::disk_failure("Cannot write", data_dir, synced.error()) + ".");
    co_return {};
}

}  // namespace

bool has_journal(const std::vector<std::string>& names) {
    return !sort_out(names).generations.empty();
}

std::string missing_journal(const std::vector<std::string>& names) {
    const Found found = sort_out(names);
    const bool is_whole = found.generations.empty() || whole_generation(found);
    return is_whole ? std::string() : missing_file(found);
}

Task<OpenResult<std::vector<JournalPart>>> open_group_journals(port::Ports ports,
                                                               std::string data_dir,
                                                               std::uint32_t cores,
                                                               GroupOwner owner) {
    DLOG_ASSERT(cores > 0);
    port::Disk& disk = ports.disk;
    const auto names = co_await disk.list(data_dir);
    if (!names)
        co_return unexpected(port::disk_failure("Cannot read", data_dir, names.error()) + ".");
    const Found found = sort_out(*names);
    DLOG_CO_TRY_ASSIGN(raft::Groups groups, co_await read_all(ports, data_dir, found));
    std::vector<std::string> old = found.names;
    std::uint64_t number = 1;
    if (found.generations.empty()) {
        // The first generation is a single file, so it is created atomically. If the first startup
        // crashed between several files, the next one would report the rest as lost.
        const JournalName first{.generation = {.number = number, .cores = 1}, .core = 0};
        std::vector<JournalPart> empty(1);
        empty[0].path = data_dir + "/" + file_name(first);
        DLOG_CO_TRY(co_await write_parts(disk, empty));
        for (const std::string& name : port::copies_of(file_name(first))) old.push_back(name);
    } else {
        number = found.generations.rbegin()->first.number;
    }
    std::vector<JournalPart> parts(cores);
    const Generation generation{.number = number + 1, .cores = cores};
    for (std::uint32_t core = 0; core < cores; ++core) {
        parts[core].path = data_dir + "/" + file_name({generation, core});
    }
    while (!groups.empty()) {
        auto group = groups.extract(groups.begin());
        const CoreId core = owner(group.key());
        DLOG_ASSERT(core.value < cores, core, cores);
        parts[core.value].groups.insert(std::move(group));
    }
    DLOG_CO_TRY(co_await write_parts(disk, parts));
    DLOG_CO_TRY(co_await remove_all(disk, data_dir, std::move(old)));
    co_return parts;
}

}  // namespace dlog::replicas
