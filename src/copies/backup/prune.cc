#include "backup/prune.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "port/clock.h"

namespace dlog::backup {

using port::Task;

namespace {

/// An unfinished backup counts as stopped if its manifest is older than this. A running backup
/// writes its manifest every minute; the margin allows for clocks that differ.
constexpr Duration kSilenceMost = seconds(3'600);

Task<Result<Manifest>> read_kept(Destination at, Listed listed) {
    auto manifest = co_await read_manifest(at, listed);
    if (manifest) co_return manifest;
    co_return failed(manifest.error().text + "; so it is not known which files it needs",
                     "`dlog backup prune --backup " + listed.id + "` removes that backup");
}

/// The finished backups of one cluster and scope, visited from the newest to the oldest.
struct Series {
    std::size_t count = 0;
    /// The topics that are incomplete in all of them.
    std::set<std::string> lacking;

    /// Returns true if `manifest` has the newest complete copy of such a topic.
    bool add(const Manifest& manifest) {
        if (count++ == 0) lacking = manifest.incomplete;
        return std::erase_if(lacking, [&](const std::string& name) {
                   return !manifest.incomplete.contains(name);
               }) > 0;
    }
};

Task<Result<Pruned>> choose(Destination at, const PruneOptions* options) {
    DLOG_CO_TRY_ASSIGN(std::vector<Listed> all, co_await list_backups(at));
    if (all.empty()) DLOG_CO_TRY(co_await list_finished(at));
    std::set<std::string> named;
    for (const std::string& id : options->backups) {
        DLOG_CO_TRY_ASSIGN(const Listed listed, find_backup(all, id));
        named.insert(listed.id);
    }
    std::ranges::reverse(all);
    Pruned pruned;
    std::map<std::pair<std::string, std::string>, Series> all_series;
    for (const Listed& listed : all) {
        bool goes = named.contains(listed.id);
        if (!goes) {
            DLOG_CO_TRY_ASSIGN(const Manifest manifest, co_await read_kept(at, listed));
            Series& series = all_series[{manifest.cluster_id, manifest.scope}];
            const std::size_t newer = series.count;
            const std::int64_t silent_ms = at.ports.clock.wall_now().ms - manifest.written_at.ms;
            goes =
                options->keep && (listed.is_finished ? newer >= *options->keep
                                                     : newer > 0 && silent_ms > kSilenceMost.ms());
            if (listed.is_finished && series.add(manifest)) goes = false;
        }
        if (goes) pruned.removed.insert(pruned.removed.begin(), listed);
        pruned.kept_count += !goes && listed.is_finished;
    }
    co_return pruned;
}

/// The folder two levels down that `name` lies in, with its "/".
std::string top_folder(const std::string& name) {
    return name.substr(0, name.find('/', name.find('/') + 1) + 1);
}

/// Other people's files in the destination stay.
bool is_ours(const std::string& name) {
    const std::string folder = top_folder(name);
    if (name.starts_with(kKeyringFolder)) {
        return folder.size() == keyring_folder({}).size() &&
               is_id(name.substr(folder.size(), name.rfind(".keyring") - folder.size()));
    }
    return folder.size() > kDataFolder.size() &&
           is_id(folder.substr(kDataFolder.size(), folder.size() - kDataFolder.size() - 1));
}

/// Files are listed before manifests are read, and a backup writes a manifest before its first
/// file. So no file of a backup that runs is taken for a leftover.
Task<Result<FileSizes>> find_unused(Destination at, const Pruned* pruned) {
    DLOG_CO_TRY_ASSIGN(FileSizes unused, co_await list_data(at));
    DLOG_CO_TRY_ASSIGN(const auto keyrings, co_await at.store.list(std::string(kKeyringFolder)));
    for (const objects::Entry& entry : keyrings) unused.emplace(entry.name, entry.size_bytes);
    DLOG_CO_TRY_ASSIGN(const std::vector<Listed> all, co_await list_backups(at));
    std::set<std::string> kept_folders;
    for (const Listed& listed : all) {
        if (find_backup(pruned->removed, listed.id)) continue;
        DLOG_CO_TRY_ASSIGN(const Manifest manifest, co_await read_kept(at, listed));
        for (const File* const file : manifest.files()) unused.erase(file->name);
        for (const SavedTopic& topic : manifest.topics) {
            kept_folders.insert(keyring_folder(topic.definition.id));
        }
        if (!listed.is_finished) kept_folders.insert(folder_of(listed.id));
    }
    std::erase_if(unused, [&](const auto& file) {
        return !is_ours(file.first) || kept_folders.contains(top_folder(file.first));
    });
    co_return unused;
}

}  // namespace

Task<Result<Pruned>> prune(Destination at, PruneOptions options) {
    DLOG_CO_TRY_ASSIGN(Pruned pruned, co_await choose(at, &options));
    for (const Listed& listed : options.is_dry ? std::vector<Listed>() : pruned.removed) {
        // A kill may have left a finished backup with both manifests.
        DLOG_CO_TRY(co_await at.store.remove(Listed{listed.id, false}.name()));
        DLOG_CO_TRY(co_await at.store.remove(listed.name()));
        DLOG_CO_TRY(co_await at.store.remove_unfinished(folder_of(listed.id)));
    }
    DLOG_CO_TRY_ASSIGN(const FileSizes unused, co_await find_unused(at, &pruned));
    for (const auto& [name, size_bytes] : unused) {
        if (!options.is_dry) DLOG_CO_TRY(co_await at.store.remove(name));
        pruned.file_count += 1;
        pruned.size_bytes += size_bytes;
    }
    co_return pruned;
}

}  // namespace dlog::backup
