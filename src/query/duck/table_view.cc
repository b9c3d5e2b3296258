#include "duck/table_view.h"

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <utility>

#include <duckdb/common/enums/database_modification_type.hpp>
#include <duckdb/common/types/hash.hpp>
#include <duckdb/main/appender.hpp>
#include <duckdb/transaction/meta_transaction.hpp>

#include "base/assert.h"
#include "duck/errors.h"
#include "duck/keyed_rows.h"
#include "duck/scan_plan.h"
#include "duck/transaction.h"
#include "duck/view_indexes.h"

namespace dlog::duck {
namespace {

using duckdb::KeywordHelper;

/// Changes with the tables of a view: older files are folded anew.
constexpr const char* kFormat = "3";
/// Records that are merged at a time while a long topic is read.
constexpr std::int64_t kFoldMost = std::int64_t{1} << 20;
/// A copy is worth asking for if it saves so many times the records that a view's file may lack
/// anyway: 0.7 s of reading.
constexpr std::int64_t kCopyFactor = 3;
/// Statements may still want what is just too old for others.
constexpr std::int64_t kSpareMs = 600'000;

std::string in_quotes(const std::string& name) {
    return KeywordHelper::WriteQuoted(name, '"');
}

std::string path_of(const std::string& database, const char* table) {
    return in_quotes(database) + ".main." + table;
}

std::string column_definitions(const KeyedTable& table) {
    std::string definitions;
    std::size_t i = 0;
    for (const auto& type : table.GetTypes())
        definitions += "c" + std::to_string(i++) + " " + type.ToString() + ", ";
    return definitions + "key VARCHAR, rest JSON, error VARCHAR, moment TIMESTAMPTZ, pos BIGINT";
}

/// The first offset that AT may still ask for, and somewhat before it.
std::int64_t history_start(engine::Log& log, const engine::TopicPtr& topic) {
    return value_or_raise(log.first_at(topic, now_ms() - topic->history_ms - kSpareMs)).at(0);
}

}  // namespace

std::string column_list(std::size_t own_count) {
    std::string list;
    for (std::size_t i = 0; i < own_count; ++i) list += "c" + std::to_string(i) + ", ";
    return list + "key, rest, error, moment, pos";
}

std::string rows_before(const ViewState& view, std::int64_t end, const std::string& keys) {
    const std::string columns = column_list(view.column_count);
    const std::string tail = path_of(view.databases()[1], "tail");
    const std::string limit = std::to_string(end);
    const bool is_old = end < view.merged;
    const bool has_tail = view.tail_count > 0 && end > view.merged;
    const std::string seen = " WHERE " + keys + (end < view.end ? " AND pos < " + limit : "");

    std::string sql;
    // A view without any rows is an empty `base`.
    if (view.base_count > 0 || (!is_old && !has_tail)) {
        sql = "SELECT " + columns + " FROM " + path_of(view.database, "base");
        if (has_tail)
            sql += " ANTI JOIN (SELECT DISTINCT key FROM " + tail + seen + ") USING (key)";
        if (is_old) sql += " WHERE pos < " + limit;
    }
    const auto add = [&](const std::string& rows) {
        sql += (sql.empty() ? "SELECT " : " UNION ALL SELECT ") + columns + " FROM " + rows;
    };
    if (is_old)
        add(path_of(view.database, "hist") + " WHERE pos < " + limit + " AND ended >= " + limit);
    if (has_tail)
        add(tail + " SEMI JOIN (SELECT max(pos) AS pos FROM " + tail + seen +
            " GROUP BY key) USING (pos) WHERE NOT gone");
    return sql;
}

std::string row_before(const ViewState& view, std::int64_t end) {
    if (view.tail_count == 0 || end <= view.merged) return rows_before(view, end);
    const std::string columns = column_list(view.column_count);
    std::string records =
        "SELECT " + columns + ", gone FROM " + path_of(view.databases()[1], "tail");
    if (end < view.end) records += " WHERE pos < " + std::to_string(end);
    if (view.base_count > 0)
        records +=
            " UNION ALL SELECT " + columns + ", false FROM " + path_of(view.database, "base");
    return "SELECT " + columns + " FROM (" + records + " ORDER BY pos DESC LIMIT 1) WHERE NOT gone";
}

TableView::TableView(duckdb::DatabaseInstance& database, const KeyedTable& table,
                     ViewOptions options)
    : database_(database),
      options_(std::move(options)),
      topic_id_(table.topic()->id),
      has_file_(!options_.file.empty()) {
    state_.database = kViewPrefix + topic_id_ + "-" + options_.version + options_.number;
    state_.column_count = table.sources().size();
}

TableView::~TableView() {
    give_back_file(options_.file);
}

bool TableView::read(duckdb::ClientContext& context, const KeyedTable& table,
                     engine::OffsetRange range, const std::function<void(const ViewState&)>& look) {
    std::unique_lock lock(mutex_, std::defer_lock);
    while (!lock.try_lock_for(std::chrono::milliseconds(20)))
        if (context.IsInterrupted()) throw duckdb::InterruptException();
    try {
        auto& log = LogTransaction::of(context, table.catalog).log();
        if (is_open_ && has_lost(log, table, range)) {
            distrust();
            return false;
        }
        if (!is_open_) open(context, table, range);
        if (may_miss_deletions(log, table, range)) {
            distrust();
            return false;
        }
        const auto began_at = std::chrono::steady_clock::now();
        const bool is_newest = range.end >= state_.end;
        fold(context, table, range);
        if (is_newest) read_at_ = began_at;
    } catch (...) {
        check();
        throw;
    }
    look(state_);
    return true;
}

bool TableView::has_lost(engine::Log& log, const KeyedTable& table,
                         const engine::OffsetRange& range) const {
    const bool is_told = range.epoch == engine::kNoEpoch || range.epoch == state_.epoch;
    if (is_told && range.end >= state_.first) return false;
    return !value_or_raise(
        log.still_has(table.topic(), 0, {.end = state_.end, .epoch = state_.epoch}));
}

bool TableView::may_miss_deletions(engine::Log& log, const KeyedTable& table,
                                   const engine::OffsetRange& range) const {
    const engine::Topic& topic = *table.topic();
    if (!topic.deletions_ms || state_.end == 0 || range.end <= state_.end || range.is_dense())
        return false;
    using std::chrono::milliseconds;
    if (read_at_ && duration_cast<milliseconds>(std::chrono::steady_clock::now() - *read_at_) <
                        milliseconds(*topic.deletions_ms))
        return false;
    const std::int64_t now = now_ms();
    const std::int64_t kept_ms =
        std::min(topic.history_ms, now) + std::min(*topic.deletions_ms, now);
    if (kept_ms >= now) return false;
    const std::int64_t young = value_or_raise(log.first_at(table.topic(), now - kept_ms)).at(0);
    return std::min(young, range.end) > state_.end;
}

void TableView::open(duckdb::ClientContext& context, const KeyedTable& table,
                     const engine::OffsetRange& range) {
    duckdb::Connection connection(database_);
    auto& log = LogTransaction::of(context, table.catalog).log();
    if (!attach(connection, log, table)) begin_anew(connection, log, table);
    take_copy(context, connection, table, range);
    const std::string tail = in_quotes(state_.databases()[1]);
    run(connection, "ATTACH IF NOT EXISTS ':memory:' AS " + tail + " (HIDDEN true)");
    run(connection, "CREATE OR REPLACE TABLE " + tail + ".main.tail(" + column_definitions(table) +
                        ", gone BOOLEAN)");
    begin_tail();
    is_open_ = true;
}

void TableView::begin_tail() {
    state_.tail_count = 0;
    state_.indexes = std::make_shared<ViewIndexes>(database_);
    merge_at_ = std::max(options_.tail_most, state_.base_count / 20);
    saved_ = has_file_ ? state_.merged : 0;
}

bool TableView::attach(duckdb::Connection& connection, engine::Log& log, const KeyedTable& table) {
    bool is_readable = true;
    try {
        read_file(connection, table);
    } catch (const std::exception&) {
        if (!has_file_) throw;
        is_readable = false;
    }
    if (is_readable &&
        value_or_raise(log.still_has(table.topic(), 0, {.end = state_.end, .epoch = state_.epoch})))
        return true;
    (void)connection.Query("ROLLBACK");
    (void)connection.Query("DETACH DATABASE IF EXISTS " + in_quotes(state_.database));
    remove_file(options_.file);
    return false;
}

void TableView::begin_anew(duckdb::Connection& connection, engine::Log& log,
                           const KeyedTable& table) {
    if (attach(connection, log, table)) return;
    has_file_ = false;
    read_file(connection, table);
}

void TableView::read_file(duckdb::Connection& connection, const KeyedTable& table) {
    const std::string name = in_quotes(state_.database);
    const std::string path = has_file_ ? options_.file : ":memory:";
    const std::string described = topic_id_ + "-" + options_.version;
    run(connection, "ATTACH IF NOT EXISTS " + KeywordHelper::WriteQuoted(path, '\'') + " AS " +
                        name + kAttached);
    const std::string columns = column_definitions(table);
    const std::string make = "CREATE TABLE IF NOT EXISTS " + name + ".main.";
    run(connection, "BEGIN");
    run(connection, make + "base(" + columns + ")");
    run(connection, make + "hist(" + columns + ", ended BIGINT)");
    run(connection, make + "merged AS SELECT 0::BIGINT AS pos, 0::BIGINT AS kept, " +
                        std::to_string(engine::kNoEpoch) + "::INTEGER AS epoch");
    run(connection,
        make + "about AS SELECT " + KeywordHelper::WriteQuoted(described, '\'') + " AS version");
    run(connection, "COMMIT");
    const auto found = run(connection, "SELECT pos, kept, (SELECT count(*) FROM " + name +
                                           ".main.base), version, epoch FROM " + name +
                                           ".main.merged, " + name + ".main.about");
    if (found->GetValue(3, 0).ToString() != described)
        throw duckdb::IOException("the file is of another table");
    state_.merged = state_.end = found->GetValue<std::int64_t>(0, 0);
    state_.first = found->GetValue<std::int64_t>(1, 0);
    state_.base_count = found->GetValue<std::int64_t>(2, 0);
    state_.epoch = found->GetValue<std::int32_t>(4, 0);
}

void TableView::take_copy(duckdb::ClientContext& context, duckdb::Connection& connection,
                          const KeyedTable& table, const engine::OffsetRange& range) {
    const std::int64_t least =
        std::max(state_.merged, range.first) + kCopyFactor * options_.tail_most;
    if (!has_file_ || !options_.takes_copies || range.end < least) return;
    auto& log = LogTransaction::of(context, table.catalog).log();
    const auto copy = log.find_copy(table.topic(), options_.version, least);
    if (!copy) return;
    const SpareFile spare(options_.file);
    if (!write_copy(context, *copy, spare.path())) return;
    run(connection, "DETACH " + in_quotes(state_.database));
    remove_file(options_.file);
    std::error_code failed;
    std::filesystem::rename(spare.path(), options_.file, failed);
    if (!attach(connection, log, table)) begin_anew(connection, log, table);
}

std::unique_ptr<engine::TableCopy> TableView::copy(const std::atomic<bool>& is_unwanted) const {
    return copy_view(database_, state_.database, options_.file, is_unwanted);
}

void TableView::fold(duckdb::ClientContext& context, const KeyedTable& table,
                     const engine::OffsetRange& range) {
    if (range.end <= state_.end) return;
    state_.epoch = range.epoch;
    auto& log = LogTransaction::of(context, table.catalog).log();
    const auto cursor =
        log.read({.topic = table.topic(),
                  .partition = 0,
                  .range = {.first = std::max(state_.end, range.first), .end = range.end}});
    while (extend_tail(context, table, *cursor)) merge(log, table);
    DLOG_ASSERT(state_.end <= range.end, state_.end, range.end);
    state_.end = range.end;
    if (state_.tail_count < merge_at_) return;
    try {
        merge(log, table);
    } catch (const std::exception&) {
        // The statement needs no file. Without one, as when the disk is full, `tail` may grow.
        check();
        if (is_broken_ || state_.tail_count >= kFoldMost) throw;
        merge_at_ = 2 * state_.tail_count;
    }
}

bool TableView::extend_tail(duckdb::ClientContext& context, const KeyedTable& table,
                            engine::Cursor& from) {
    engine::RecordsPtr records = value_or_raise(from.next());
    if (!records) return false;
    KeyedRows rows(context, table);
    std::int64_t count = 0;
    std::int64_t end = state_.end;
    const auto append = [&](duckdb::InternalAppender& appender) {
        for (; records; records = value_or_raise(from.next())) {
            if (context.IsInterrupted()) throw duckdb::InterruptException();
            for (const engine::Record& record : records->all()) {
                end = record.offset + 1;
                if (record.key.data() == nullptr) continue;
                ++count;
                rows.add(record);
                if (!rows.is_full()) continue;
                appender.AppendDataChunk(rows.chunk());
                rows.clear();
            }
            if (count >= kFoldMost) break;
        }
        if (rows.chunk().size() > 0) appender.AppendDataChunk(rows.chunk());
        appender.Close();
    };
    // Without SQL, which would take longer than a single record does.
    duckdb::Connection connection(database_);
    connection.context->RunFunctionInTransaction([&] {
        auto& catalog = duckdb::Catalog::GetCatalog(*connection.context, state_.databases()[1]);
        duckdb::MetaTransaction::Get(*connection.context)
            .ModifyDatabase(catalog.GetAttached(), duckdb::DatabaseModificationType::INSERT_DATA);
        duckdb::InternalAppender appender(*connection.context,
                                          catalog.GetEntry<duckdb::TableCatalogEntry>(
                                              *connection.context, DEFAULT_SCHEMA, "tail"));
        append(appender);
    });
    state_.tail_count += count;
    state_.end = end;
    return records != nullptr;
}

void TableView::merge(engine::Log& log, const KeyedTable& table) {
    const std::string columns = column_list(state_.column_count);
    const std::string base = path_of(state_.database, "base");
    const std::string hist = path_of(state_.database, "hist");
    const std::string tail = path_of(state_.databases()[1], "tail");
    const std::int64_t first =
        std::max(state_.first, std::min(history_start(log, table.topic()), state_.end));
    // Questions about facts name the property more often than anything else, so that its rows lie
    // together. Numbers are sorted many times as fast as names that begin alike, as IRIs do.
    std::string order = table.topic()->model == "facts" ? "hash(c1), pos" : "";
    if (order.empty())
        for (const std::size_t column : table.key_columns())
            order += (order.empty() ? "c" : ", c") + std::to_string(column);

    duckdb::Connection connection(database_);
    run(connection, "BEGIN");
    if (first < state_.end) {
        // A window copies all that it is given several times over: here it gets only the keys and
        // offsets of keys that have more than one record.
        std::string past = "SELECT " + columns + ", ended FROM " + tail +
                           " JOIN (SELECT pos, lead(pos) OVER (PARTITION BY key ORDER BY pos)"
                           " AS ended FROM " +
                           tail + " SEMI JOIN (SELECT key FROM " + tail +
                           " GROUP BY key HAVING count(*) > 1) USING (key)) USING (pos)"
                           " WHERE NOT gone";
        if (state_.base_count > 0)
            past += " UNION ALL SELECT " + columns + ", ended FROM " + base +
                    " JOIN (SELECT key, min(pos) AS ended FROM " + tail +
                    " GROUP BY key) USING (key)";
        run(connection, "INSERT INTO " + hist + " SELECT * FROM (" + past +
                            ") WHERE ended >= " + std::to_string(first));
    }
    run(connection, "DELETE FROM " + hist + " WHERE ended < " + std::to_string(first));
    if (state_.base_count > 0)
        run(connection, "DELETE FROM " + base + " WHERE key IN (SELECT key FROM " + tail + ")");
    run(connection, "INSERT INTO " + base + " SELECT " + columns + " FROM " + tail +
                        " SEMI JOIN (SELECT max(pos) AS pos FROM " + tail +
                        " GROUP BY key) USING (pos) WHERE NOT gone ORDER BY " + order);
    run(connection, "UPDATE " + path_of(state_.database, "merged") + " SET pos = " +
                        std::to_string(state_.end) + ", kept = " + std::to_string(first) +
                        ", epoch = " + std::to_string(state_.epoch));
    run(connection, "COMMIT");
    try {
        run(connection, "CREATE OR REPLACE TABLE " + tail + "(" + column_definitions(table) +
                            ", gone BOOLEAN)");
        state_.base_count =
            run(connection, "SELECT count(*) FROM " + base)->GetValue<std::int64_t>(0, 0);
        state_.merged = state_.end;
        state_.first = first;
        begin_tail();
    } catch (...) {
        // Records may be in both.
        is_broken_ = true;
        throw;
    }
}

void TableView::check() {
    if (!is_open_ || is_broken_) return;
    duckdb::Connection connection(database_);
    const auto answer = connection.Query(
        "SELECT (SELECT count(*) FROM " + path_of(state_.database, "merged") +
        ") + (SELECT count(*) FROM " + path_of(state_.databases()[1], "tail") + ")");
    is_broken_ = answer->HasError();
}

void TableView::distrust() {
    is_broken_ = true;
    saved_ = 0;
    remove_file(options_.file);
}

void TableView::discard() {
    const std::lock_guard lock(mutex_);
    duckdb::Connection connection(database_);
    for (const auto& name : state_.databases())
        (void)connection.Query("DETACH DATABASE IF EXISTS " + in_quotes(name));
    remove_file(options_.file);
    is_open_ = false;
    saved_ = 0;
    is_broken_ = true;
}

TableViews::TableViews(std::string folder, std::int64_t tail_most)
    : folder_(std::move(folder)), tail_most_(tail_most) {
    if (!folder_.empty()) clean_folder(folder_);
}

std::shared_ptr<TableView> TableViews::of(duckdb::ClientContext& context, const KeyedTable& table) {
    std::string described = kFormat;
    if (table.topic()->is_document()) described += "\tdocument";
    described += table.topic()->secrecy;
    for (const auto& field : table.topic()->fields)
        described += '\n' + field.name + '\t' + field.type + (field.is_key ? "\tkey" : "");
    std::array<char, 17> version{};
    (void)std::snprintf(
        version.data(), version.size(), "%016llx",
        static_cast<unsigned long long>(duckdb::Hash(described.data(), described.size())));

    std::shared_ptr<TableView> old;
    std::unique_lock lock(mutex_);
    Entry& entry = views_[table.topic()->id];
    if (entry.view && entry.version == version.data() && !entry.view->is_broken())
        return entry.view;
    old = std::move(entry.view);
    entry.version = version.data();
    ViewOptions options{.version = entry.version,
                        .number = kSpareMark + std::to_string(++made_),
                        .tail_most = tail_most_,
                        // A damaged file may have been a copy.
                        .takes_copies = !old || !old->is_broken()};
    if (!folder_.empty() && table.topic()->secrecy.empty())
        options.file = folder_ + "/" + table.topic()->id + "-" + entry.version + ".duckdb";
    // Another DuckDB of this process may still have it.
    while (!options.file.empty() && !take_file(options.file))
        options.file.insert(options.file.rfind('.'), options.number);
    entry.view = std::make_shared<TableView>(*context.db, table, std::move(options));
    const auto view = entry.view;
    lock.unlock();
    // It may be folding for another statement.
    if (old) old->discard();
    return view;
}

void TableViews::forget(const engine::Topic& topic) {
    std::unique_lock lock(mutex_);
    const auto found = views_.extract(topic.id);
    lock.unlock();
    if (!found.empty()) found.mapped().view->discard();
}

std::shared_ptr<TableView> TableViews::find(std::string_view topic_id, std::string_view version) {
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic_id);
    if (found == views_.end() || found->second.version != version) return nullptr;
    return found->second.view;
}

}  // namespace dlog::duck
