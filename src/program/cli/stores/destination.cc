#include "cli/backup/destination.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/hybrid_conversions.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "objects/location.h"
#include "objects/open.h"
#include "port/clock.h"
#include "reactor/reactor.h"
#include "server/cloud_launcher.h"
#include "server/encryption.h"

namespace dlog::cli {

namespace {

/// Prints notes to standard error, plus a progress line if it is a terminal.
class ProgressLine final : public backup::Observer {
  public:
    ProgressLine(const port::Clock& clock, bool is_shown) : clock_(clock), is_shown_(is_shown) {}

    void began(std::string_view step, std::int64_t record_count) override {
        step_ = step;
        total_ = record_count;
        done_ = 0;
        bytes_ = 0;
        began_ = drawn_ = clock_.now();
    }

    void advanced(std::int64_t record_count, std::uint64_t bytes) override {
        done_ += static_cast<double>(record_count);
        bytes_ += bytes;
        if (!is_shown_ || clock_.now() - drawn_ < milliseconds(200)) return;
        drawn_ = clock_.now();
        std::string line = step_ + ": ";
        if (total_ > 0) {
            const double share = std::min(1.0, done_ / static_cast<double>(total_));
            line += std::to_string(static_cast<int>(100 * share)) + "%, ";
        }
        const double rate = static_cast<double>(bytes_) / (drawn_ - began_).seconds();
        line += size_text(bytes_) + ", " + size_text(static_cast<std::uint64_t>(rate)) + "/s";
        std::fprintf(stderr, "\r%-60s", line.c_str());
        is_drawn_ = true;
    }

    void noted(std::string note) override {
        clear();
        static_cast<void>(tell(kOk, "note: " + note));
    }

    void clear() {
        if (std::exchange(is_drawn_, false)) std::fprintf(stderr, "\r%60s\r", "");
    }

  private:
    const port::Clock& clock_;
    const bool is_shown_;
    bool is_drawn_ = false;
    std::string step_;
    std::int64_t total_ = 0;
    double done_ = 0;
    std::uint64_t bytes_ = 0;
    Instant began_;
    Instant drawn_;
};

/// Returns the first symbolic link under `top`. Skips unreadable directories, because the store
/// cannot list them either.
std::optional<std::filesystem::path> find_link(const std::filesystem::path& top) {
    std::error_code error;
    if (std::filesystem::is_symlink(top, error)) return top;
    std::vector<std::filesystem::path> dirs(1, top);
    while (!dirs.empty()) {
        std::filesystem::directory_iterator entry(dirs.back(), error);
        dirs.pop_back();
        for (; entry != std::filesystem::directory_iterator(); entry.increment(error)) {
            if (entry->is_symlink(error)) return entry->path();
            if (entry->is_directory(error)) dirs.push_back(entry->path());
        }
    }
    return std::nullopt;
}

port::Task<void> run_backup_body(const port::Ports* ports, const Invocation* invocation,
                                 BackupBody body, int* exit_code) {
    *exit_code = co_await run_on_destination(ports, invocation, std::move(body));
}

}  // namespace

int tell_error(const backup::Error& error) {
    const std::string hint = error.hint.empty() ? "" : "\n  " + error.hint;
    if (!error.of_cluster) return tell(kFailed, error.text + hint);
    const int exit_code = tell(*error.of_cluster);
    if (!hint.empty()) std::fprintf(stderr, "  %s\n", error.hint.c_str());
    return exit_code;
}

port::Task<objects::Result<objects::StorePtr>> open_destination(port::Ports ports, std::string url,
                                                                std::string master_keys,
                                                                objects::OpenOptions options) {
    DLOG_CO_TRY_ASSIGN(const std::shared_ptr<objects::Store> store,
                       co_await objects::open_store(ports, std::move(url),
                                                    objects::process_environment(), options));
    DLOG_CO_TRY_ASSIGN(const auto keys, server::open_key_store(ports, store, master_keys));
    co_return server::with_encryption(ports, store, keys);
}

std::expected<void, std::string> check_no_links(const Invocation& invocation) {
    const auto location = objects::parse_location(invocation.arguments.front());
    if (!location || !location->scheme.empty()) return {};
    for (const char* const name :
         {"backups", "unfinished", "data", "keyrings", "encryption-keys", ".lock~"}) {
        const auto link = find_link(std::filesystem::path(location->text) / name);
        if (!link) continue;
        return unexpected(
            printable(link->string()) +
            " is a symbolic link, so nothing was changed\n  DLog never creates links, and would "
            "write or remove files at this one's target: find out who created it, and remove it");
    }
    return {};
}

port::Task<int> run_on_destination(const port::Ports* ports, const Invocation* invocation,
                                   BackupBody body) {
    objects::CloudProcess clouds(*ports, server::cloud_launcher(*ports));
    const auto store = co_await open_destination(*ports, invocation->arguments.front(),
                                                 master_keys_of(*invocation), {.clouds = &clouds});
    if (!store) co_return tell_error(store.error());
    ProgressLine progress(ports->clock, ::isatty(STDERR_FILENO) == 1);
    const BackupResult output = co_await body({*ports, **store, progress});
    co_await clouds.stop();
    progress.clear();
    if (!output) co_return tell_error(output.error());
    const bool is_written =
        write_out(invocation->is_on("json") ? output->json + '\n' : output->text);
    co_return is_written ? output->exit_code : kFailed;
}

int run_alone(const Invocation& invocation, BackupBody body) {
    int exit_code = kFailed;
    reactor::Reactor reactor({.core_count = 1, .compute_threads = 4});
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return run_backup_body(&ports, &invocation, body, &exit_code);
    });
    reactor.stop();
    return exit_code;
}

port::Task<int> run_as_copier(Session& session, const Invocation* invocation, ClusterBody body) {
    client::ClusterConfig config = session.cluster.config();
    config.connection.client_id = transfer::kCopyClientId;
    client::Cluster cluster(session.cluster.ports(), std::move(config));
    co_return co_await run_on_destination(
        &session.ports, invocation, [&](backup::Destination at) { return body(at, cluster); });
}

BackupTotals totals_of(const backup::Manifest& manifest) {
    BackupTotals totals;
    for (const backup::SavedTopic& topic : manifest.topics) {
        totals.partition_count += topic.partitions.size();
        for (const backup::SavedPartition& partition : topic.partitions) {
            for (const backup::Segment& segment : partition.segments) {
                totals.record_count += static_cast<std::uint64_t>(segment.contents.record_count);
            }
        }
    }
    const std::string own_dir = backup::dir_of(manifest.id);
    for (const backup::File* const file : manifest.files()) {
        totals.size_bytes += file->size_bytes;
        if (file->name.starts_with(own_dir)) totals.own_bytes += file->size_bytes;
    }
    return totals;
}

std::string summary_json(const backup::Manifest& manifest, bool is_finished) {
    const BackupTotals totals = totals_of(manifest);
    const auto name_of = [](const auto& topic) { return json_string(topic.definition.name); };
    const bool has_snapshot = manifest.snapshot_time > HybridTime{};
    return json_object(
        {{"id", json_string(manifest.id)},
         {"started_at", json_string(utc_text(manifest.started_at))},
         {"finished_at", is_finished ? json_string(utc_text(manifest.written_at)) : "null"},
         {"snapshot",
          has_snapshot ? json_string(utc_text(timestamp_of(manifest.snapshot_time))) : "null"},
         {"cluster", json_string(manifest.cluster_id)},
         {"scope", json_string(manifest.scope)},
         {"topics", json_array(manifest.topics, name_of)},
         {"incomplete", json_array(manifest.incomplete, json_string)},
         {"partitions", std::to_string(totals.partition_count)},
         {"records", std::to_string(totals.record_count)},
         {"groups", std::to_string(manifest.groups.size())},
         {"bytes", std::to_string(totals.size_bytes)},
         {"new_bytes", std::to_string(totals.own_bytes)},
         {"secrets", json_bool(manifest.has_secrets)},
         {"whole_transactions", json_bool(manifest.has_whole_transactions)}});
}

}  // namespace dlog::cli
