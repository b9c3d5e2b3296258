#include "dlog/table_file.h"

#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/time_text.h"
#include "sdk/convert.h"
#include "sdk/table_file_core.h"

namespace dlog {

namespace sdk {

namespace {

/// The polling interval. The refresher may be another process, which cannot wake this one.
constexpr std::chrono::milliseconds kLookAgain{10};

std::unexpected<Error> table_file_error(const mapped::Error& error) {
    if (error.kind == mapped::ErrorKind::kCluster)
        return std::unexpected(public_error(error.cause));
    const bool is_corrupt = error.kind == mapped::ErrorKind::kCorrupt;
    return std::unexpected(
        error_of(is_corrupt ? ErrorKind::kCorrupt : ErrorKind::kBadRequest, error.text));
}

mapped::Result<mapped::MappedTable> open_table_of(std::string_view topic, const std::string& path) {
    DLOG_TRY_ASSIGN(mapped::MappedTable table, mapped::MappedTable::open(path));
    DLOG_TRY_ASSIGN(const mapped::MappedFile* const file, table.current());
    DLOG_TRY(mapped::check_topic(*file, topic));
    return table;
}

}  // namespace

Ref<Follower> Follower::start(Core& core, mapped::RefresherConfig config) {
    Ref<Follower> follower(new Follower());
    const bool is_running = core.run_part(
        Ref<Part>(follower.get()), [follower, &core, config = std::move(config)](port::Ports&) {
            return run(follower, &core, config);
        });
    DLOG_ASSERT(is_running);
    return follower;
}

port::Task<void> Follower::run(Ref<Follower> self, Core* core, mapped::RefresherConfig config) {
    mapped::Refresher keeper(core->cluster(), std::move(config), *self);
    // `follow` returns an error only if `failed` tells it to stop, which it never does.
    static_cast<void>(co_await keeper.follow());
    self->has_ended_ = true;
}

Follower::State Follower::state() {
    const std::lock_guard lock(mutex_);
    return state_;
}

void Follower::set(State state) {
    const std::lock_guard lock(mutex_);
    state_ = std::move(state);
}

bool Follower::failed(const mapped::Error& error) {
    set({.failure = table_file_error(error).error()});
    return true;
}

Result<std::unique_ptr<TableFileCore>> TableFileCore::follow(const Core& client,
                                                             std::string_view topic,
                                                             std::string_view path) {
    const std::string whole = mapped::absolute(std::string(path));
    auto core = std::make_unique<TableFileCore>();
    DLOG_TRY_ASSIGN(core->own_client, client.open_another());
    core->follower =
        Follower::start(*core->own_client, {.topic = std::string(topic), .path = whole});
    const Instant deadline = monotonic_now() + client.request_timeout();
    for (;; std::this_thread::sleep_for(kLookAgain)) {
        auto table = open_table_of(topic, whole);
        if (table) {
            core->table = *std::move(table);
            return core;
        }
        // A build has no time limit, but an existing file may be unreadable for this process.
        Follower::State state = core->follower->state();
        if (state.failure) return std::unexpected(*std::move(state.failure));
        if (state.stands_by && monotonic_now() > deadline && files::identity_of(whole)) {
            return table_file_error(table.error());
        }
    }
}

TableFileCore::~TableFileCore() {
    if (own_client.get() != nullptr) own_client->shut_down();
}

}  // namespace sdk

TableFile::TableFile(std::unique_ptr<sdk::TableFileCore> core) : core_(std::move(core)) {}
TableFile::TableFile(TableFile&& other) noexcept = default;
TableFile& TableFile::operator=(TableFile&& other) noexcept = default;
TableFile::~TableFile() = default;

Result<TableFile> TableFile::open(std::string_view path) {
    auto table = mapped::MappedTable::open(std::string(path));
    if (!table) return sdk::table_file_error(table.error());
    auto core = std::make_unique<sdk::TableFileCore>();
    core->table = *std::move(table);
    return TableFile(std::move(core));
}

Result<std::optional<std::string_view>> TableFile::get(std::string_view key) {
    const auto value = core_->table->get(key);
    if (!value) return sdk::table_file_error(value.error());
    return *value;
}

Result<TableProgress> TableFile::progress() {
    const auto found = core_->table->progress();
    if (!found) return sdk::table_file_error(found.error());
    TableProgress progress{.as_of = TimePoint{found->as_of.ms}, .lag = found->lag()};
    for (const tablefile::Position& one : found->partitions) {
        progress.offsets.push_back(one.next.value);
    }
    return progress;
}

Result<void> TableFile::wait_until_current(TimeSpan timeout) {
    const Timestamp called_at = sdk::wall_now();
    const Instant deadline = sdk::monotonic_now() + sdk::duration_of(timeout);
    for (;; std::this_thread::sleep_for(sdk::kLookAgain)) {
        DLOG_TRY_ASSIGN(const TableProgress now, progress());
        if (now.as_of.ms > called_at.ms) return {};
        if (sdk::monotonic_now() < deadline) continue;
        if (core_->follower.get() != nullptr) {
            if (auto failure = core_->follower->state().failure) return std::unexpected(*failure);
        }
        return std::unexpected(sdk::error_of(
            ErrorKind::kTimedOut, "the table file is still as of " +
                                      utc_text(Timestamp{now.as_of.ms}) +
                                      ": it is lagging, or no process is refreshing it"));
    }
}

}  // namespace dlog
