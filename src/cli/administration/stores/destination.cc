#include "cli/administration/stores/destination.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "cli/encryption_key.h"
#include "cli/exit_code.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "daemon/cloud_launcher.h"
#include "daemon/encryption.h"
#include "objects/location.h"
#include "objects/open.h"
#include "port/clock.h"
#include "protocol/copy_client.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

/// Prints notes to standard error, plus a progress line if it is a terminal.
class ProgressLine final : public stored::Observer {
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

port::Task<void> run_store_body(const port::Ports* ports, const Invocation* invocation,
                                StoreBody body, int* exit_code) {
    *exit_code = co_await run_on_destination(ports, invocation, std::move(body));
}

}  // namespace

int tell_error(const stored::Error& error) {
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
    DLOG_CO_TRY_ASSIGN(const auto keys, daemon::open_key_store(ports, store, master_keys));
    co_return daemon::with_encryption(ports, store, keys);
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
                                   StoreBody body) {
    objects::CloudProcess clouds(*ports, daemon::cloud_launcher(*ports));
    const auto store = co_await open_destination(*ports, invocation->arguments.front(),
                                                 master_keys_of(*invocation), {.clouds = &clouds});
    if (!store) co_return tell_error(store.error());
    ProgressLine progress(ports->clock, ::isatty(STDERR_FILENO) == 1);
    const StoreResult output = co_await body({*ports, **store, progress});
    co_await clouds.stop();
    progress.clear();
    if (!output) co_return tell_error(output.error());
    const bool is_written =
        write_out(invocation->is_on("json") ? output->json + '\n' : output->text);
    co_return is_written ? output->exit_code : kFailed;
}

int run_alone(const Invocation& invocation, StoreBody body) {
    int exit_code = kFailed;
    reactor::Reactor reactor({.core_count = 1, .compute_threads = 4});
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return run_store_body(&ports, &invocation, body, &exit_code);
    });
    reactor.stop();
    return exit_code;
}

port::Task<int> run_as_copier(Session& session, const Invocation* invocation, ClusterBody body) {
    client::ClusterConfig config = session.cluster.config();
    config.connection.client_id = protocol::kCopyClientId;
    client::Cluster cluster(session.cluster.ports(), std::move(config));
    co_return co_await run_on_destination(
        &session.ports, invocation, [&](stored::Destination at) { return body(at, cluster); });
}

}  // namespace dlog::cli
