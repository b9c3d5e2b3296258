#include "backup/prune.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "port/clock.h"

namespace dlog::backup {

using port::Task;

namespace {

/// An unfinished backup counts as abandoned if its manifest is older than this. A running backup
/// writes its manifest every minute; the margin allows for clock skew.
constexpr Duration kSilenceMax = seconds(3'600);

Task<Result<Manifest>> read_kept(Destination at, Listed listed) {
    auto manifest = co_await read_manifest(at, listed);
    if (manifest || manifest.error().is_other_format) co_return manifest;
    co_return failed(manifest.error().text + "; cannot determine which files it needs",
                     "`dlog backup prune --backup " + listed.id + "` removes that backup");
}

/// The finished backups that have the same cluster and topic selection. Pruning visits them from
/// newest to oldest.
struct Series {
    std::size_t count = 0;
    std::size_t complete_count = 0;
    /// The topics that are incomplete in every backup visited so far.
    std::set<std::string> lacking;

    /// Returns true if `manifest` has the newest complete copy of a topic in `lacking`.
    bool add(const Manifest& manifest) {
        complete_count += manifest.incomplete.empty();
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
        // A damaged backup may be removed by name, but one of another format stays untouched.
        const auto manifest = co_await read_manifest(at, listed);
        if (!manifest && manifest.error().is_other_format)
            co_return std::unexpected(manifest.error());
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
            const std::size_t newer = options->cluster_id ? series.complete_count : series.count;
            const std::int64_t silent_ms = at.now().ms - manifest.written_at.ms;
            goes =
                options->keep && (listed.is_finished ? newer >= *options->keep
                                                     : newer > 0 && silent_ms > kSilenceMax.ms());
            if (listed.is_finished && series.add(manifest)) goes = false;
            if (listed.is_finished && options->keep_since &&
                manifest.started_at >= *options->keep_since)
                goes = false;
            if (options->cluster_id &&
                (manifest.cluster_id != *options->cluster_id || manifest.scope != "cluster"))
                goes = false;
        }
        if (goes) pruned.removed.insert(pruned.removed.begin(), listed);
        pruned.kept_count += !goes && listed.is_finished;
    }
    co_return pruned;
}

/// Returns the first two path components of `name`, with a trailing "/".
std::string top_dir(const std::string& name) {
    return name.substr(0, name.find('/', name.find('/') + 1) + 1);
}

/// Returns true if a backup wrote the file. Unrelated files in the destination are never removed.
bool is_ours(const std::string& name) {
    const std::string dir = top_dir(name);
    if (name.starts_with(kKeyringDir)) {
        return dir.size() == keyring_dir({}).size() &&
               is_id(name.substr(dir.size(), name.rfind(".keyring") - dir.size()));
    }
    return dir.size() > kDataDir.size() &&
           is_id(dir.substr(kDataDir.size(), dir.size() - kDataDir.size() - 1));
}

/// Files are listed before manifests are read, and a backup writes a manifest before its first
/// file. So a running backup's files are never mistaken for orphans.
Task<Result<FileSizes>> find_unused(Destination at, const Pruned* pruned) {
    DLOG_CO_TRY_ASSIGN(FileSizes unused, co_await list_data(at));
    DLOG_CO_TRY_ASSIGN(const auto keyrings, co_await at.store.list(std::string(kKeyringDir)));
    for (const objects::Entry& entry : keyrings) unused.emplace(entry.name, entry.size_bytes);
    DLOG_CO_TRY_ASSIGN(const std::vector<Listed> all, co_await list_backups(at));
    std::set<std::string> kept_dirs;
    for (const Listed& listed : all) {
        if (find_backup(pruned->removed, listed.id)) continue;
        DLOG_CO_TRY_ASSIGN(const Manifest manifest, co_await read_kept(at, listed));
        for (const File* const file : manifest.files()) unused.erase(file->name);
        for (const SavedTopic& topic : manifest.topics) {
            kept_dirs.insert(keyring_dir(topic.definition.id));
        }
        if (!listed.is_finished) kept_dirs.insert(dir_of(listed.id));
    }
    std::erase_if(unused, [&](const auto& file) {
        return !is_ours(file.first) || kept_dirs.contains(top_dir(file.first));
    });
    co_return unused;
}

}  // namespace

Task<Result<Pruned>> prune(Destination at, PruneOptions options) {
    DLOG_CO_TRY_ASSIGN(Pruned pruned, co_await choose(at, &options));
    for (const Listed& listed : options.is_dry ? std::vector<Listed>() : pruned.removed) {
        // A crash may have left a finished backup with both its in-progress and its final manifest.
        DLOG_CO_TRY(co_await at.store.remove(Listed{listed.id, false}.name()));
        DLOG_CO_TRY(co_await at.store.remove(listed.name()));
        DLOG_CO_TRY(co_await at.store.remove_unfinished(dir_of(listed.id)));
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
