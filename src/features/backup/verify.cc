#include "backup/verify.h"

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>
#include <utility>

#include "backup/saved_index.h"
#include "client/partition_text.h"
#include "transfer/cluster_state.h"
#include "transfer/stored/background.h"

namespace dlog::backup {

using port::Task;

namespace {

/// A file, and the backups that share it.
struct SharedFile {
    const File* file = nullptr;
    /// Null for other kinds of files.
    const Segment* segment = nullptr;
    std::string topic;
    /// Null for other kinds of files.
    const IndexFile* index = nullptr;
    std::set<std::string> backups = {};
};

/// A partition of a verified topic in one backup.
struct Tree {
    const std::string* backup = nullptr;
    const SavedTopic* topic = nullptr;
    const SavedPartition* saved = nullptr;
};

/// One partition's Merkle trees in several backups, sorted by end offset. Each is a prefix of the
/// next, so one pass over the last tree's records checks them all.
using TreeLine = std::vector<Tree>;

bool begins_with(const Tree& longer, const Tree& shorter) {
    const auto& all = longer.saved->segments;
    const auto& some = shorter.saved->segments;
    return longer.saved->early_leaves == shorter.saved->early_leaves && !some.empty() &&
           some.back().contents.end() == shorter.saved->end && some.size() <= all.size() &&
           std::equal(some.begin(), some.end(), all.begin());
}

Task<Result<void>> grow(Destination at, transfer::TreeCheck* tree, const SavedPartition* saved,
                        Buffer batches, Offset end) {
    for (Offset lacking = kNoOffset;;) {
        client::Result<bool> is_whole = false;
        co_await at.ports.spawn.offload([&] { is_whole = tree->add(batches.view(), end); });
        if (!is_whole) co_return failed(is_whole.error().text());
        if (*is_whole) co_return {};
        if (lacking == tree->end()) co_return failed("a Merkle leaf file is missing a leaf");
        lacking = tree->end();
        DLOG_CO_TRY_ASSIGN(Buffer piece, co_await read_leaves_at(at, saved, lacking));
        DLOG_CO_TRY(tree->take_piece(std::move(piece)));
    }
}

class Checker {
  public:
    explicit Checker(Destination at) : at_(at) {}

    Task<Report> run(const std::vector<Manifest>* manifests) {
        for (const Manifest& manifest : *manifests) add(manifest);
        at_.observer.began("checking", record_count_);
        static_cast<void>(
            co_await stored::run_each(at_.ports.spawn, files_.size(),
                                      [this](std::size_t i) { return check_file(&files_[i]); }));
        std::ranges::sort(report_.findings, {}, &Finding::file);
        for (const auto& [dir, keyring] : keyrings_) {
            const auto read = co_await read_keyring(at_, keyring.first);
            if (read) continue;
            report_.findings.push_back(
                {dir, keyring.first->definition.name, read.error(), keyring.second});
        }
        const std::vector<TreeLine> lines = tree_lines();
        if (!lines.empty()) at_.observer.began("hashing", 0);
        static_cast<void>(co_await stored::run_each(
            at_.ports.spawn, lines.size(), [&](std::size_t i) { return check_line(&lines[i]); }));
        co_return std::move(report_);
    }

  private:
    void add(const Manifest& manifest) {
        report_.backups.push_back(manifest.id);
        if (manifest.state) add(manifest.id, {.file = &*manifest.state});
        for (const SavedTopic& topic : manifest.topics) {
            const transfer::TopicDefinition& definition = topic.definition;
            for (const SavedPartition& saved : topic.partitions) {
                for (const Segment& segment : saved.segments) {
                    add(manifest.id, {&segment.file, &segment, definition.name});
                }
                for (const IndexFile& index : saved.index) {
                    add(manifest.id, {&index.file, {}, definition.name, &index});
                }
                for (const File* file : saved.files())
                    add(manifest.id, {file, {}, definition.name});
                if (!definition.is_verified() || saved.end == Offset{0}) continue;
                trees_[{definition.id, saved.number}].push_back({&manifest.id, &topic, &saved});
            }
            if (definition.is_encrypted() && manifest.has_secrets) {
                auto& keyring = keyrings_[keyring_dir(definition.id)];
                keyring.first = &topic;
                keyring.second.insert(manifest.id);
            }
        }
    }

    void add(const std::string& backup, SharedFile shared) {
        const auto [place, is_new] = places_.emplace(*shared.file, files_.size());
        if (is_new) {
            report_.file_count += 1;
            report_.size_bytes += shared.file->size_bytes;
            // A count that a hostile manifest has inflated would overflow the sum.
            const auto count = shared.segment ? shared.segment->contents.record_count : 0;
            record_count_ += std::min<std::int64_t>(count, INT32_MAX);
            files_.push_back(std::move(shared));
        }
        files_[place->second].backups.insert(backup);
    }

    Task<Result<void>> check_small(const SharedFile* shared) {
        if (shared->index != nullptr) {
            DLOG_CO_TRY(co_await read_index_file(at_, *shared->index));
            co_return {};
        }
        DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await read_small(at_, *shared->file));
        if (!shared->topic.empty()) co_return {};
        const auto state = transfer::parse_cluster_state(as_text(bytes.view()));
        if (!state) co_return failed(shared->file->name + " is corrupt: " + state.error().text());
        co_return {};
    }

    Task<Result<void>> check_file(const SharedFile* shared) {
        auto check = shared->segment ? read_segment(at_, shared->segment, {}) : check_small(shared);
        const auto checked = co_await std::move(check);
        if (checked) co_return {};
        corrupt_.insert(shared->file->name);
        report_.findings.push_back(
            {shared->file->name, shared->topic, checked.error(), shared->backups});
        co_return {};
    }

    /// Skips trees with a corrupt file, which has already been reported.
    std::vector<TreeLine> tree_lines() {
        std::vector<TreeLine> lines;
        const auto is_corrupt = [&](const File* file) { return corrupt_.contains(file->name); };
        for (auto& [partition, trees] : trees_) {
            std::ranges::sort(
                trees, {}, [](const Tree& one) { return std::tie(one.saved->end, *one.backup); });
            const std::size_t lines_before = lines.size();
            for (const Tree& tree : trees) {
                if (std::ranges::any_of(tree.saved->files(), is_corrupt)) continue;
                if (lines.size() == lines_before || !begins_with(tree, lines.back().back())) {
                    lines.emplace_back();
                }
                lines.back().push_back(tree);
            }
        }
        return lines;
    }

    /// Extends `tree`, which covers the first `done` segments, to the end of `saved`, and checks
    /// its signature.
    Task<Result<void>> check_tree(transfer::TreeCheck* tree, const SavedPartition* saved,
                                  std::size_t done) {
        const BatchSink sink = [=, at = at_](Buffer batches, Offset end) {
            return grow(at, tree, saved, std::move(batches), end);
        };
        for (std::size_t i = done; i < saved->segments.size(); ++i) {
            DLOG_CO_TRY(co_await read_segment(at_, &saved->segments[i], sink));
        }
        DLOG_CO_TRY(co_await sink({}, saved->end));
        if (!saved->tree) co_return failed("the manifest has no signed checkpoint");
        DLOG_CO_TRY_ASSIGN(std::string signer, tree->check(*saved->tree));
        report_.signers.insert(std::move(signer));
        report_.tree_count += 1;
        co_return {};
    }

    Task<Result<void>> check_line(const TreeLine* line) {
        auto tree = std::make_unique<transfer::TreeCheck>();
        std::size_t done = 0;
        for (const auto& [backup, topic, saved] : *line) {
            const auto checked = co_await check_tree(tree.get(), saved, done);
            done = saved->segments.size();
            if (checked) continue;
            const std::string& name = topic->definition.name;
            const Error error(client::partition_text(name, saved->number) +
                              " is not the log that was signed: " + checked.error().text);
            report_.findings.push_back({.topic = name, .error = error, .backups = {*backup}});
            tree = std::make_unique<transfer::TreeCheck>();
            done = 0;
        }
        co_return {};
    }

    const Destination at_;
    Report report_;
    std::vector<SharedFile> files_;
    std::map<File, std::size_t> places_;
    std::int64_t record_count_ = 0;
    std::map<std::string, std::pair<const SavedTopic*, std::set<std::string>>> keyrings_;
    std::map<std::pair<TopicId, std::int32_t>, std::vector<Tree>> trees_;
    std::set<std::string> corrupt_;
};

}  // namespace

Task<Report> check_files(Destination at, const std::vector<Manifest>* manifests) {
    Checker checker(at);
    co_return co_await checker.run(manifests);
}

Task<Result<Report>> verify(Destination at, std::vector<std::string> ids) {
    DLOG_CO_TRY_ASSIGN(const std::vector<Listed> all, co_await list_finished(at));
    std::vector<Listed> chosen = ids.empty() ? all : std::vector<Listed>();
    for (const std::string& id : ids) {
        DLOG_CO_TRY_ASSIGN(chosen.emplace_back(), find_backup(all, id));
    }
    std::vector<Manifest> manifests;
    std::vector<Finding> unreadable;
    for (const Listed& listed : chosen) {
        auto manifest = co_await read_manifest(at, listed);
        if (manifest) {
            manifests.push_back(*std::move(manifest));
        } else {
            unreadable.push_back({listed.name(), "", manifest.error(), {listed.id}});
        }
    }
    Report report = co_await check_files(at, &manifests);
    for (const Finding& one : unreadable) report.backups.push_back(*one.backups.begin());
    report.findings.insert(report.findings.begin(), unreadable.begin(), unreadable.end());
    std::ranges::sort(report.backups);
    co_return report;
}

}  // namespace dlog::backup
