#include "session/streamsession/live_session.h"

#include <array>
#include <numeric>
#include <utility>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/json_column.h"
#include "duck/vectors.h"
#include "operators/keyed_scan.h"
#include "session/conflict_retries.h"
#include "session/running_query.h"
#include "session/statement.h"
#include "tables/keyed_rows.h"
#include "tables/row_records.h"

namespace dlog::duck {
namespace {

/// Each run can move further bad records into a LIMIT.
constexpr int kGuardedRunsMax = 16;

/// Collects the rows of a lookup one by one, and encodes them a chunk at a time.
class ImageWriter {
  public:
    /// Rows have the table's own columns, then those of `kParts`.
    static constexpr std::array kParts = {RowPart::kKey, RowPart::kRest, RowPart::kOffset,
                                          RowPart::kTimestamp, RowPart::kPartition};

    ImageWriter(duckdb::ClientContext& context, const KeyedTable& table, ImageNames names)
        : context_(context), places_(table.sources().size()) {
        std::iota(places_.begin(), places_.end(), 0);
        for (const std::string& name : table.GetColumns().GetColumnNames()) {
            const contract::Field* const field = table.topic()->find_field(name);
            columns_.emplace_back(field && names == ImageNames::kMembers ? field->member() : name);
        }
        for (const RowPart part : kParts)
            places_.push_back(columns_.size() + static_cast<duckdb::idx_t>(part));
        const auto all = KeyedRows::types(table);
        duckdb::vector<duckdb::LogicalType> types;
        for (const duckdb::idx_t place : places_) types.push_back(all[place]);
        chunk_.Initialize(duckdb::Allocator::DefaultAllocator(), types);
    }

    const std::vector<duckdb::idx_t>& places() const { return places_; }

    void add(duckdb::DataChunk& rows, duckdb::idx_t row) {
        for (duckdb::idx_t i = 0; i < chunk_.ColumnCount(); ++i)
            duckdb::VectorOperations::Copy(rows.data[i], chunk_.data[i], row + 1, row,
                                           chunk_.size());
        chunk_.SetCardinality(chunk_.size() + 1);
        if (chunk_.size() == STANDARD_VECTOR_SIZE) write();
    }

    std::vector<RowImage> finish() {
        if (chunk_.size() > 0) write();
        return std::move(images_);
    }

  private:
    void write() {
        const std::size_t own = columns_.size();
        for (std::size_t i = 0; i < own; ++i)
            columns_[i].read(context_, chunk_.data[i], chunk_.size());
        const Texts keys(chunk_.data[own], chunk_.size());
        const Texts rests(chunk_.data[own + 1], chunk_.size());
        const auto* const offsets = duckdb::FlatVector::GetData<std::int64_t>(chunk_.data[own + 2]);
        const auto* const times = duckdb::FlatVector::GetData<std::int64_t>(chunk_.data[own + 3]);
        const auto* const partitions =
            duckdb::FlatVector::GetData<std::int32_t>(chunk_.data[own + 4]);
        for (duckdb::idx_t row = 0; row < chunk_.size(); ++row) {
            std::string object;
            write_object(columns_, row, object);
            images_.push_back({.key = std::string(keys.at(row).value_or("")),
                               .value = join_objects(std::move(object), rests.at(row).value_or("")),
                               .partition = partitions[row],
                               .offset = offsets[row],
                               .timestamp_ms = milliseconds_before(times[row])});
        }
        chunk_.Reset();
    }

    duckdb::ClientContext& context_;
    std::vector<duckdb::idx_t> places_;
    std::vector<JsonColumn> columns_;
    duckdb::DataChunk chunk_;
    std::vector<RowImage> images_;
};

}  // namespace

std::string sqlstate_of(const std::exception& thrown) {
    return error_from(duckdb::ErrorData(thrown), {}).sqlstate;
}

bool has_lost_race(const std::exception& thrown) {
    const std::string state = sqlstate_of(thrown);
    return state == sqlstate::kSerializationFailure || state == sqlstate::kSnapshotTooOld;
}

contract::Result<std::unique_ptr<contract::Rows>> guarded(
    DuckSession& session, const std::function<std::unique_ptr<contract::Rows>()>& run) {
    try {
        session.expect_no_failure();
        session.context().ClearInterrupt();
        return run();
    } catch (const std::exception& thrown) {
        session.note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
    }
}

LiveSession::LiveSession(DuckSession& outer, std::shared_ptr<contract::Log> log)
    : log_(std::move(log)),
      pinned_(std::make_shared<PinnedLog>(log_)),
      session_(outer.open_inner(pinned_)) {}

void LiveSession::check_interrupt() {
    // Clear DuckDB's flag, which a failed query also sets.
    context().ClearInterrupt();
    if (session_->was_ever_interrupted()) throw duckdb::InterruptException();
}

void LiveSession::bind(const duckdb::QueryNode& query,
                       const std::function<void(duckdb::Planner&)>& look) {
    session_->state().has_plain_names = has_plain_names_;
    session_->state().is_describing = true;
    context().RunFunctionInTransaction([&] {
        duckdb::Planner planner(context());
        planner.CreatePlan(statement_of(query.Copy()));
        look(planner);
    });
}

std::optional<duckdb::vector<duckdb::LogicalType>> LiveSession::types_of(
    const duckdb::QueryNode& query) {
    std::optional<duckdb::vector<duckdb::LogicalType>> types;
    try {
        bind(query, [&](const duckdb::Planner& planner) { types = planner.types; });
    } catch (const std::exception&) {
        check_interrupt();
    }
    return types;
}

void LiveSession::skip_failed_records(std::set<std::string> topics, ResultCheck check) {
    guards_ = duckdb::make_shared_ptr<RecordGuards>(pinned_, std::move(topics), std::move(check));
    is_skipping_ = true;
}

void LiveSession::require_known_schemas() {
    // The guards own the log, so a strong reference would leak both after a failed refresh.
    const duckdb::weak_ptr<RecordGuards> guards = guards_;
    pinned_->on_unknown_schema([guards](SourceRecord record, std::int32_t id) {
        const auto active = guards.lock();
        if (active && active->may_skip(record.topic))
            return active->note(std::move(record), sqlstate::kInvalidBinaryRepresentation, false);
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "the record at offset " + std::to_string(record.offset) + " of partition " +
                  std::to_string(record.partition) + " has schema id " + std::to_string(id) +
                  ", which is not a version of subject " + record.topic + "-value",
              "Register or import that schema, or replace the query with on_error = 'skip'.");
    });
}

FailedRecords LiveSession::take_failed_records() {
    stop_skipping();
    pinned_->on_unknown_schema(nullptr);
    const auto ended = std::exchange(guards_, nullptr);
    return ended ? ended->take_failed() : FailedRecords();
}

Collected LiveSession::run(QueryTree query) {
    if (!is_skipping_) return execute(std::move(query));
    try {
        // A query that fails for no record needs no guards, unless they must check its rows.
        if (!checks_results()) return execute(query->Copy());
    } catch (const std::exception& thrown) {
        if (!is_data_error(sqlstate_of(thrown))) throw;
    }
    const RecordGuards::Scope scope(context(), guards_);
    for (int runs = 0; runs < kGuardedRunsMax; ++runs) {
        Collected rows = execute(query->Copy());
        if (!guards_->omit_counted()) return rows;
    }
    raise(sqlstate::kProgramLimitExceeded,
          "too many successive records fail after a window function or LIMIT",
          "Run the query to see the error, and exclude such records with WHERE or TRY.");
}

Collected LiveSession::execute(QueryTree query) {
    session_->state().has_plain_names = has_plain_names_;
    session_->state().is_describing = false;
    session_->state().read_stores.clear();
    check_interrupt();
    duckdb::QueryParameters parameters;
    parameters.memory_type = duckdb::QueryResultMemoryType::BUFFER_MANAGED;
    const auto pending = context().PendingQuery(statement_of(std::move(query)), parameters);
    const auto result = pending->HasError() ? nullptr : result_of(*pending);
    if (result && !result->HasError())
        return result->Cast<duckdb::MaterializedQueryResult>().TakeCollection();
    const duckdb::ErrorData error = result ? result->GetErrorObject() : pending->GetErrorObject();
    session_->discard_corrupt_stores(error);
    error.Throw();
}

std::vector<RowImage> LiveSession::look_up(const contract::TopicPtr& topic,
                                           std::span<const std::vector<std::string>> keys,
                                           const PinnedLog::Ranges& earlier, ImageNames names) {
    check_interrupt();
    std::vector<RowImage> images;
    if (std::ranges::all_of(keys, &std::vector<std::string>::empty)) return images;
    session_->state().is_describing = false;
    read_in_transaction(*session_, [&] {
        KeyedTable* const table = find_keyed_table(context(), "", topic->name);
        if (table == nullptr) reject('"' + topic->name + "\" cannot be read as a table");
        ImageWriter writer(context(), *table, names);
        std::optional<PointInTime> at;
        if (!earlier.empty()) at = point_of(earlier);
        for (std::size_t i = 0; i < keys.size(); ++i) {
            if (keys[i].empty()) continue;
            const auto partition = static_cast<std::int32_t>(i);
            RowLookup lookup = open_lookup(context(), *table, writer.places(), at, {&partition, 1});
            lookup.include_invalid_keys();
            lookup.search_keys(
                {keys[i].begin(), keys[i].end()},
                [&](duckdb::DataChunk& rows, duckdb::idx_t row) { writer.add(rows, row); });
        }
        images = writer.finish();
    });
    return images;
}

std::vector<RowImage> LiveSession::rows_of(const contract::TopicPtr& topic, std::int32_t partition,
                                           std::span<const contract::Record> records) {
    check_interrupt();
    std::vector<RowImage> images;
    session_->state().is_describing = false;
    read_in_transaction(*session_, [&] {
        KeyedTable* const table = find_keyed_table(context(), "", topic->name);
        if (table == nullptr) reject('"' + topic->name + "\" cannot be read as a table");
        ImageWriter writer(context(), *table, ImageNames::kColumns);
        KeyedRows rows(context(), RowShape(*table, partition),
                       std::max<std::size_t>(records.size(), 1));
        for (const contract::Record& record : records) rows.add(record);
        duckdb::DataChunk chosen;
        for (const duckdb::idx_t place : writer.places())
            chosen.data.emplace_back(rows.chunk().data[place]);
        for (duckdb::idx_t row = 0; row < records.size(); ++row) writer.add(chosen, row);
        images = writer.finish();
    });
    return images;
}

}  // namespace dlog::duck
