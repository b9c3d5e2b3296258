#include "tablefiles/mapped/refresher.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <vector>

#include "base/result.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "tablefiles/tablefile/latest_rows.h"
#include "tablefiles/tablefile/writer.h"

namespace dlog::mapped {

using files::OpenFile;
using port::Task;

namespace {

/// The number of hash seeds to try when building the file's hash table. Even with 2^32 keys, three
/// in five work.
constexpr std::uint64_t kSecretsMax = 32;
/// Retention may delete records during a build and force a restart, but it should not do so
/// repeatedly.
constexpr int kBuildsMax = 3;
constexpr RetryPolicy kRefreshRetry{milliseconds(200), seconds(10)};
/// The minimum lag at which a file counts as outdated, because even an idle refresher lags by up to
/// a second.
constexpr std::int64_t kAgeMinMs = 2'000;

constexpr std::string_view kMakeRoom = ": remove it, or choose another name";

bool needs_rebuild(const Result<void>& result) {
    return !result && (result.error().kind == ErrorKind::kOutdated ||
                       result.error().kind == ErrorKind::kCorrupt);
}

std::unexpected<Error> too_many_rows(const std::string& topic) {
    return unexpected(
        Error{ErrorKind::kUnfit, "topic " + topic + " has too many keys for a table file"});
}

}  // namespace

Result<void> check_topic(const MappedFile& file, std::string_view topic) {
    if (file.table.topic() == topic) return {};
    return unexpected(
        Error{ErrorKind::kUnfit, file.file.path() + " is the table file of another topic, " +
                                     std::string(file.table.topic()) + std::string(kMakeRoom)});
}

Task<Result<void>> Refresher::build() {
    DLOG_CO_TRY_ASSIGN(const auto lock, try_lock(config_.path));
    if (!lock) {
        co_return unexpected(Error{ErrorKind::kUnfit, "another process keeps " + config_.path +
                                                          " up to date, or is building it"});
    }
    DLOG_CO_TRY(check_old_file());
    Result<void> built = co_await rebuild();
    co_await close_reader();
    co_return built;
}

Task<Result<void>> Refresher::follow() {
    for (bool stands_by = false;;) {
        Result<void> kept;
        if (const auto lock = try_lock(config_.path); !lock) {
            kept = unexpected(lock.error());
        } else if (*lock) {
            kept = co_await keep();
            file_.reset();
            co_await close_reader();
        }
        // The lock is released during the backoff, so that another process can take over.
        if (cluster_.is_closed()) co_return {};
        if (kept && !stands_by) listener_.stands_by();
        stands_by = kept.has_value();
        if (!kept && !listener_.failed(kept.error())) co_return kept;
        if (kept) backoff_.reset();
        if (!co_await pause(backoff_.next(kRefreshRetry))) co_return {};
    }
}

/// Waits in short steps, because closing the cluster does not interrupt a wait. Returns false if
/// the cluster is closed.
Task<bool> Refresher::pause(Duration span) {
    constexpr Duration kStep = milliseconds(50);
    for (Duration waited; waited < span; waited = waited + kStep) {
        if (!co_await cluster_.wait(kStep, kNever)) co_return false;
    }
    co_return true;
}

Task<Result<void>> Refresher::read(TopicReader::Take take) {
    const bool has_warned = reader_->misplaced_count() > 0;
    DLOG_CO_TRY(co_await reader_->read(std::move(take)));
    if (!has_warned && reader_->misplaced_count() > 0) listener_.skips_misplaced();
    co_return {};
}

Task<void> Refresher::close_reader() {
    if (reader_ != nullptr) co_await reader_->close();
    reader_.reset();
}

/// Resumes or rebuilds the file, then appends the topic's new records. Returns only on an error.
Task<Result<void>> Refresher::keep() {
    DLOG_CO_TRY(check_old_file());
    Result<void> kept;
    if (files::identity_of(config_.path)) {
        kept = co_await resume();
        if (kept) kept = co_await follow_tail();
        if (!needs_rebuild(kept)) co_return kept;
    }
    do {
        if (!kept) listener_.rebuilds(kept.error());
        DLOG_CO_TRY(co_await rebuild());
        DLOG_CO_TRY(take_file());
        kept = co_await follow_tail();
    } while (needs_rebuild(kept));
    co_return kept;
}

/// Prevents a mistyped path from overwriting an unrelated file. A corrupt table file may be
/// replaced.
Result<void> Refresher::check_old_file() {
    if (!files::identity_of(config_.path)) return {};
    DLOG_TRY_ASSIGN(const OpenFile file,
                    converted(OpenFile::open(config_.path, OpenFile::Mode::kChange)));
    if (file.size() == 0) return {};
    const auto old = MappedFile::open(config_.path, OpenFile::Mode::kRead);
    if (!old && old.error().kind == ErrorKind::kCorrupt) return {};
    if (!old && old.error().kind == ErrorKind::kUnfit) {
        return unexpected(Error{ErrorKind::kUnfit, old.error().text + std::string(kMakeRoom)});
    }
    if (!old) return unexpected(old.error());
    if (!config_.builder) config_.builder = (*old)->table.header().builder;
    return check_topic(**old, config_.topic);
}

Task<Result<void>> Refresher::resume() {
    auto opened = MappedFile::open(config_.path, OpenFile::Mode::kChange);
    // After `check_old_file`, a file that fails to open is either corrupt or empty.
    if (!opened) co_return unexpected(Error{ErrorKind::kCorrupt, opened.error().text});
    tablefile::Table& table = (*opened)->table;
    DLOG_CO_TRY_ASSIGN(tablefile::Progress progress,
                       converted(table.tail().progress(), config_.path));
    reader_ = std::make_unique<TopicReader>(cluster_, config_.topic);
    DLOG_CO_TRY(co_await reader_->resume(table.header().topic_id, std::move(progress)));
    if (table.header().has_ranks != reader_->has_ranks()) {
        co_return unexpected(
            Error{ErrorKind::kOutdated,
                  config_.path + " was built without the topic's compaction.strategy"});
    }
    if (table.header().skips_misplaced != reader_->skips_misplaced()) {
        co_return unexpected(
            Error{ErrorKind::kOutdated,
                  config_.path + " was not built for the topic's current PRIMARY KEY"});
    }
    DLOG_CO_TRY_ASSIGN(const bool is_foreign, converted(table.tail().is_foreign(), config_.path));
    if (is_foreign || table.header().builder != config_.builder) co_return merge(**opened, {});
    DLOG_CO_TRY(converted(table.verify(), config_.path));
    DLOG_CO_TRY_ASSIGN(file_, LockedFile::take(*std::move(opened)));
    co_return {};
}

Task<Result<void>> Refresher::rebuild() {
    for (int count = 1;; ++count) {
        co_await close_reader();
        reader_ = std::make_unique<TopicReader>(cluster_, config_.topic);
        Result<void> built = co_await read_whole_topic();
        if (!needs_rebuild(built) || count == kBuildsMax) co_return built;
        listener_.rebuilds(built.error());
    }
}

Task<Result<void>> Refresher::read_whole_topic() {
    DLOG_CO_TRY(co_await reader_->begin());
    if (!reader_->knows_settings()) listener_.lacks_settings();
    DLOG_CO_TRY_ASSIGN(Spool spool, Spool::beside(config_.path));
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    std::uint64_t spooled_max = config_.spooled_bytes_min;
    // Check the size after each row, because a small compressed response can expand to gigabytes.
    const auto take = [&](const tablefile::Row& row) -> Result<void> {
        ++records;
        bytes += row.key.size() + row.value.value_or("").size();
        DLOG_TRY(spool.add(row));
        if (spool.bytes() < spooled_max) return {};
        DLOG_TRY(drop_replaced(spool));
        spooled_max = std::max(spooled_max, 2 * spool.bytes());
        return {};
    };
    while (!reader_->has_caught_up()) {
        DLOG_CO_TRY(co_await read(take));
        listener_.read(records, bytes);
    }
    DLOG_CO_TRY_ASSIGN(const tablefile::Rows rows, spool.rows());
    DLOG_CO_TRY_ASSIGN(const std::uint64_t spread_keys, write(rows));
    listener_.built(spread_keys);
    co_return {};
}

/// Keeps memory and disk usage proportional to the number of keys, not of records.
Result<void> Refresher::drop_replaced(Spool& spool) {
    DLOG_TRY_ASSIGN(const tablefile::Rows rows, spool.rows());
    if (rows.count > hashing::kKeysMax) return too_many_rows(config_.topic);
    auto latest = tablefile::find_latest(rows, secret_for(0), for_each());
    if (!latest || latest->rows.size() == rows.count) return {};
    std::ranges::sort(latest->rows, {}, &tablefile::LatestRow::number);
    DLOG_TRY_ASSIGN(Spool kept, Spool::beside(config_.path));
    for (const tablefile::LatestRow& row : latest->rows) DLOG_TRY(kept.add(rows.at(row.number)));
    spool = std::move(kept);
    return {};
}

/// Writes and publishes a new file. Returns the number of keys that occur in several partitions.
Result<std::uint64_t> Refresher::write(const tablefile::Rows& rows) {
    for (std::uint64_t attempt = 0; attempt < kSecretsMax && rows.count <= hashing::kKeysMax;
         ++attempt) {
        const auto writer = tablefile::TableWriter::plan(
            {.topic = config_.topic,
             .topic_id = reader_->topic_id(),
             .progress = reader_->progress(),
             .builder = config_.builder.value_or(hashing::Builder::kPtHash),
             .secret = secret_for(attempt),
             .has_ranks = reader_->has_ranks(),
             .skips_misplaced = reader_->skips_misplaced()},
            rows, for_each());
        if (!writer) continue;
        // Readers of a removed or renamed file must switch to the new file too.
        if (file_) static_cast<void>(file_->check_name());
        DLOG_TRY(publish(config_.path, *writer));
        return writer->spread_keys();
    }
    return too_many_rows(config_.topic);
}

Result<void> Refresher::take_file() {
    DLOG_TRY_ASSIGN(auto opened, MappedFile::open(config_.path, OpenFile::Mode::kChange));
    DLOG_TRY_ASSIGN(file_, LockedFile::take(std::move(opened)));
    return {};
}

/// Appends the topic's new records to the table file. Returns only on an error.
Task<Result<void>> Refresher::follow_tail() {
    const port::Clock& clock = cluster_.ports().clock;
    const Timestamp began = clock.wall_now();
    listener_.follows();
    for (;;) {
        const Timestamp fresh = std::max(began, reader_->progress().as_of);
        DLOG_CO_TRY(co_await read([this](const auto& row) { return append(row); }));
        if (clock.wall_now().ms - fresh.ms > std::max(reader_->delete_retention_ms(), kAgeMinMs)) {
            co_return unexpected(
                Error{ErrorKind::kOutdated,
                      config_.path + " lags by more than the topic's delete.retention.ms"});
        }
        const tablefile::Progress& progress = reader_->progress();
        for (std::size_t i = 0; i < progress.partitions.size(); ++i) {
            file_->tail().set_position(i, progress.partitions[i]);
        }
        file_->tail().set_as_of(progress.as_of);
        if (!file_->check_name()) DLOG_CO_TRY(merge(file_->file(), {}));
        backoff_.reset();
    }
}

Result<void> Refresher::append(const tablefile::Row& row) {
    DLOG_TRY_ASSIGN(const bool has_room, file_->append(row));
    if (!has_room) return merge(file_->file(), {1, [&](std::size_t) { return row; }});
    // Save the position after each row, so that the next refresher replays at most this row and no
    // key reverts to an older value.
    const std::uint32_t partition = row.origin.partition();
    file_->tail().set_position(partition, reader_->progress().partitions[partition]);
    return {};
}

/// Writes a new table file from all rows of `file`, including appended ones, followed by `more`.
Result<void> Refresher::merge(MappedFile& file, const tablefile::Rows& more) {
    DLOG_TRY_ASSIGN(tablefile::Rows rows, converted(file.table.checked_rows(), config_.path));
    DLOG_TRY(write(std::move(rows) + more));
    return take_file();
}

hashing::Secret Refresher::secret_for(std::uint64_t attempt) const {
    if (config_.secret) return {config_.secret->low + attempt, config_.secret->high};
    port::Entropy& entropy = cluster_.ports().entropy;
    return {entropy.next(), entropy.next()};
}

hashing::ForEach Refresher::for_each() const {
    return [threads = config_.threads](std::size_t count, const auto& work) {
        std::atomic<std::size_t> next = 0;
        const auto take_turns = [&] {
            for (std::size_t i = next++; i < count; i = next++) work(i);
        };
        std::vector<std::jthread> others;
        for (std::size_t i = 1; i < std::min<std::size_t>(threads, count); ++i) {
            others.emplace_back(take_turns);
        }
        take_turns();
    };
}

}  // namespace dlog::mapped
