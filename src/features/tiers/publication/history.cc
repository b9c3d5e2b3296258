#include "tiers/publication/history.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <unordered_set>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/parse_number.h"

namespace dlog::publication {
namespace {

using iceberg::EntryStatus;

/// A commit rewrites the one page that is not full, and the pages that lose a file.
constexpr std::size_t kPageFiles = 200;
/// Every reader loads the metadata, so snapshots expire early if they take about this much of it.
constexpr std::size_t kSnapshotsBytesMax = 4 << 20;
constexpr std::size_t kSnapshotBytes = 1000;

std::string name_stem(std::int64_t version, std::uint64_t random) {
    return std::to_string(version) + '-' + hex(random, 16);
}

bool is_same_layer(const Layer& one, const Layer& other) {
    // A loaded layer lacks the last partitions if they have no files.
    return one.schema.id == other.schema.id &&
           std::ranges::equal(one.partitions | std::views::join,
                              other.partitions | std::views::join);
}

/// Returns the data files and manifests that a snapshot with these pages refers to.
std::set<std::string> iceberg_objects(const std::vector<Page>& pages) {
    std::set<std::string> names;
    for (const Page& page : pages) {
        names.insert(page.manifest.location);
        for (const Entry& entry : *page.entries) names.insert(entry.file->data.location);
    }
    names.erase("");
    return names;
}

class CommitWriter {
  public:
    CommitWriter(const State& before, Layers layers, const CommitContext& context)
        : before_(before), context_(context) {
        after_.location = context.location;
        after_.layers = std::move(layers);
        after_.snapshots = before.snapshots;
        after_.schemas = before.schemas;
        after_.pointer = before.pointer;
    }

    std::optional<Commit> run() && {
        const Layer& table = after_.layers.front();
        std::string offsets = iceberg::offsets_json(context_.topic, table.ends(context_.log));
        const bool has_snapshot = before_.layers.empty() || is_moved() ||
                                  !is_same_layer(table, before_.layers[0]) ||
                                  offsets != before_.snapshots.back().metadata.end_offsets;
        if (has_snapshot) {
            add_snapshot(std::move(offsets));
        } else {
            after_.pages = {before_.pages[0]};
        }
        if (expire() || has_snapshot) {
            write_metadata();
        } else if (std::ranges::equal(after_.layers, before_.layers, is_same_layer)) {
            return std::nullopt;
        }
        if (after_.layers.size() > 1) after_.pages.push_back(update_pages(1, 0).pages);
        after_.pointer.state = write(".state", encode(after_));
        std::ranges::set_difference(before_.objects(), after_.objects(),
                                    std::back_inserter(commit_.garbage));
        return std::move(commit_);
    }

  private:
    struct PageChange {
        std::vector<Page> pages = {};
        Entries removed = {};
    };

    /// The store may have been copied to another URL, which the manifests must follow.
    [[nodiscard]] bool is_moved() const { return before_.location != after_.location; }
    [[nodiscard]] std::string url_of(const std::string& name) const {
        return context_.location + '/' + name;
    }

    Reference write(std::string_view suffix, std::string contents) {
        Reference reference{"metadata/" + name_stem(context_.version, context_.random) + '-' +
                                std::to_string(commit_.objects.size()) + std::string(suffix),
                            merkle::blake3(as_bytes(contents))};
        commit_.objects.push_back({reference.name, std::move(contents)});
        return reference;
    }

    iceberg::Manifest write_manifest(const Entries& entries, std::int64_t id, bool are_deleted) {
        iceberg::Manifest manifest{.location = {}, .snapshot_id = id, .oldest_id = id};
        std::vector<iceberg::ManifestEntry> listed;
        for (const auto& [file, added_in] : entries) {
            if (file->data.location.empty()) continue;
            const EntryStatus live = added_in == id ? EntryStatus::kAdded : EntryStatus::kExisting;
            listed.push_back({&file->data, are_deleted ? EntryStatus::kDeleted : live, added_in});
            iceberg::Totals& totals = added_in == id ? manifest.added : manifest.existing;
            (are_deleted ? manifest.deleted : totals) += iceberg::totals_of({&file->data, 1});
            if (!are_deleted) manifest.oldest_id = std::min(manifest.oldest_id, added_in);
        }
        if (listed.empty()) return manifest;
        std::string bytes = iceberg::manifest_file(after_.layers[0].schema, listed, url_of(""));
        manifest.bytes = std::ssize(bytes);
        manifest.location = write(".avro", std::move(bytes)).name;
        return manifest;
    }

    /// New files get the snapshot `id`, which is 0 for an invisible layer.
    PageChange update_pages(std::size_t layer, std::int64_t id) {
        std::unordered_set<const File*> unplaced;
        auto files = after_.layers[layer].partitions | std::views::join;
        for (const FilePtr& file : files) unplaced.insert(file.get());
        PageChange change;
        Entries loose;
        for (std::size_t i = 0; layer < before_.pages.size() && i < before_.pages[layer].size();) {
            const Page& page = before_.pages[layer][i++];
            Entries kept;
            for (const Entry& entry : *page.entries)
                (unplaced.erase(entry.file.get()) == 1 ? kept : change.removed).push_back(entry);
            if (kept.size() == kPageFiles && !is_moved()) {
                change.pages.push_back(page);
            } else {
                loose.insert(loose.end(), kept.begin(), kept.end());
            }
        }
        for (const FilePtr& file : files)
            if (unplaced.contains(file.get())) loose.push_back({file, id});
        // Final files go first, so that later merges do not break up the full pages.
        std::ranges::partition(loose, [](const Entry& one) { return one.file->is_final; });
        for (std::span<const Entry> rest = loose; !rest.empty();) {
            const auto share = rest.first(std::min(rest.size(), kPageFiles));
            rest = rest.subspan(share.size());
            Page& page = change.pages.emplace_back();
            page.entries = std::make_shared<const Entries>(share.begin(), share.end());
            page.reference = write(".page", encode(*page.entries));
            if (id != 0) page.manifest = write_manifest(*page.entries, id, false);
        }
        return change;
    }

    void add_snapshot(std::string offsets) {
        const iceberg::Schema& schema = after_.layers[0].schema;
        const std::int64_t parent =
            after_.snapshots.empty() ? 0 : after_.snapshots.back().metadata.id;
        Snapshot snapshot{{.id = std::max(parent + 1, context_.now_ms),
                           .manifest_list = {},
                           .totals = {},
                           .end_offsets = std::move(offsets),
                           .schema_id = schema.id,
                           .parent_id = parent}};
        iceberg::Snapshot& added = snapshot.metadata;
        PageChange change = update_pages(0, added.id);
        // Only readers of the table's changes need the entries of deleted files.
        std::vector<iceberg::Manifest> manifests{write_manifest(change.removed, added.id, true)};
        if (manifests[0].bytes > 0) snapshot.objects.push_back(manifests[0].location);
        for (const Page& page : change.pages) manifests.push_back(page.manifest);
        std::erase_if(manifests, [](const iceberg::Manifest& one) { return one.bytes == 0; });
        for (iceberg::Manifest& manifest : manifests) {
            manifest.location = url_of(manifest.location);
            added.totals += manifest.added;
            added.totals += manifest.existing;
            added.deleted += manifest.deleted;
            if (manifest.snapshot_id == added.id) added.added += manifest.added;
        }
        const bool keeps_rows = context_.is_merge && schema.id == before_.layers.at(0).schema.id;
        added.operation = added.deleted.files == 0 ? "append"
                          : added.added.files == 0 ? "delete"
                          : keeps_rows             ? "replace"
                                                   : "overwrite";
        snapshot.objects.push_back(
            write(".list.avro", iceberg::manifest_list_file(added.id, manifests)).name);
        added.manifest_list = url_of(snapshot.objects.back());
        if (parent != 0) {
            std::ranges::set_difference(iceberg_objects(before_.pages[0]),
                                        iceberg_objects(change.pages),
                                        std::back_inserter(after_.snapshots.back().objects));
        }
        if (std::ranges::count(after_.schemas, schema.id, &iceberg::Schema::id) == 0)
            after_.schemas.push_back(schema);
        after_.snapshots.push_back(std::move(snapshot));
        after_.pages = {std::move(change.pages)};
    }

    /// Returns whether a snapshot has expired. They expire in order, and the last one never does.
    bool expire() {
        std::vector<Snapshot>& all = after_.snapshots;
        auto kept = all.end() - 1;
        for (std::size_t bytes = 0; kept != all.begin(); --kept) {
            bytes += kSnapshotBytes + kept->metadata.end_offsets.size();
            if (kept->metadata.id <= context_.now_ms - context_.retention_ms) break;
            if (bytes > kSnapshotsBytesMax) break;
        }
        if (kept == all.begin()) return false;
        all.erase(all.begin(), kept);
        std::erase_if(after_.schemas, [&](const iceberg::Schema& schema) {
            return std::ranges::none_of(
                all, [&](const Snapshot& one) { return one.metadata.schema_id == schema.id; });
        });
        return true;
    }

    void write_metadata() {
        iceberg::Table table{context_.topic_id, context_.location, after_.schemas, {}};
        for (const Snapshot& one : after_.snapshots) table.snapshots.push_back(one.metadata);
        after_.pointer.metadata = write(".metadata.json", iceberg::metadata_json(table));
        after_.snapshots.back().objects.push_back(after_.pointer.metadata.name);
    }

    const State& before_;
    const CommitContext& context_;
    Commit commit_;
    State& after_ = commit_.state;
};

}  // namespace

std::set<std::string> State::objects() const {
    std::set<std::string> names;
    if (!pointer.state.name.empty()) names.insert(pointer.state.name);
    for (const std::vector<Page>& layer : pages) {
        names.merge(iceberg_objects(layer));
        for (const Page& page : layer) names.insert(page.reference.name);
    }
    for (const Snapshot& one : snapshots) names.insert(one.objects.begin(), one.objects.end());
    return names;
}

std::optional<Commit> prepare_commit(const State& before, Layers layers,
                                     const CommitContext& context) {
    DLOG_ASSERT(layers.size() <= 2 && (!layers.empty() || before.layers.empty()), layers.size());
    if (layers.empty()) return std::nullopt;
    return CommitWriter(before, std::move(layers), context).run();
}

std::string data_file_name(std::int64_t version, std::uint64_t random) {
    return "data/" + name_stem(version, random) + ".parquet";
}

bool is_written_by(std::string_view name, std::int64_t version) {
    name.remove_prefix(name.find('/') + 1);
    std::int64_t written = 0;
    return parse_into(name.substr(0, name.find('-')), written) && written <= version;
}

}  // namespace dlog::publication
