#include "streaming/live_state.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/cast_expression.hpp>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "ddl/errors.h"
#include "ddl/tables.h"
#include "duck/vectors.h"
#include "schema/live.h"
#include "streaming/live_stages.h"
#include "streaming/row_writer.h"

namespace dlog::duck {
namespace {

/// Above this many changed rows, their keys are not held in memory.
constexpr duckdb::idx_t kChangedRowsMax = 500'000;

duckdb::vector<std::string> change_names(const LivePlan& first) {
    duckdb::vector<std::string> names(first.names.begin(), first.names.end());
    names.insert(names.end(), {"changed_key", "is_live"});
    return names;
}

}  // namespace

std::vector<contract::Field> state_fields_of(const LivePlan& plan) {
    std::vector<contract::Field> fields = {
        {.name = std::string(schema::kStateKeyColumn), .type = "TEXT", .is_key = true}};
    for (std::size_t i = 0; i < plan.state->names.size(); ++i)
        fields.push_back({.name = plan.state->names[i], .type = plan.state->stored_types[i]});
    return fields;
}

ddl::Done create_view_state(ddl::Database& database, const LivePlan& plan) {
    if (!plan.state) return {};
    DLOG_TRY(ddl::check_free(database, plan.state_table));
    ddl::Settings settings = ddl::keyed_settings();
    // Its rows change often, and only a closed segment is compacted.
    settings.emplace("segment.ms", settings.at("min.compaction.lag.ms"));
    return database.create({.name = plan.state_table,
                            .fields = state_fields_of(plan),
                            .settings = std::move(settings)});
}

QueryTree empty_state(const LivePlan& first) {
    SelectTree select = select_of("SELECT 1 WHERE false");
    select->select_list.clear();
    for (const duckdb::LogicalType& type : first.types)
        select->select_list.push_back(
            duckdb::make_uniq<duckdb::CastExpression>(type, expression_of("NULL")));
    return select;
}

StateStore::StateStore(LiveSession& session, const LivePlan& plan, LiveStore& table,
                       LiveStore& view, const live::Progress& progress)
    : session_(session),
      plan_(plan),
      first_(*plan.state),
      table_(table),
      view_(view),
      progress_(progress),
      was_closed_(progress.closed),
      has_new_shape_(progress.shape != plan.shape) {
    auto types = first_.types;
    types.insert(types.end(), {duckdb::LogicalType::VARCHAR, duckdb::LogicalType::BOOLEAN});
    changes_ = duckdb::make_uniq<duckdb::ColumnDataCollection>(session.context(), types);
}

std::vector<RowImage> StateStore::find(const std::vector<std::string>& keys) {
    std::vector<RowImage> rows = table_.find(keys);
    // The table adds its key column, without which an unchanged row has the same value.
    const std::string first_member = ",\"" + first_.names.front() + "\":";
    for (RowImage& row : rows)
        if (const auto at = row.value.find(first_member); at != std::string::npos)
            row.value.erase(1, at);
    return rows;
}

void StateStore::note(const std::vector<RowImage>& rows, bool exists, duckdb::DataChunk& decoded) {
    decoded.Initialize(duckdb::Allocator::DefaultAllocator(), changes_->Types());
    decode_rows(session_.context(), first_, rows, decoded);
    const std::size_t key = first_.names.size();
    for (std::size_t i = 0; i < rows.size(); ++i) set_text(decoded.data[key], i, rows[i].key);
    decoded.data[key + 1].Reference(duckdb::Value::BOOLEAN(exists));
    changes_->Append(decoded);
}

void StateStore::put(std::vector<contract::NewRecord> records) {
    std::vector<RowImage> rows;
    rows.reserve(records.size());
    for (contract::NewRecord& record : records)
        rows.push_back({.key = *std::move(record.key), .value = *std::move(record.value)});
    duckdb::DataChunk decoded;
    note(rows, true, decoded);
    duckdb::Vector& window_ends = decoded.data[first_.names.size() - 1];
    records.clear();
    for (std::size_t i = 0; i < rows.size(); ++i)
        if (!plan_.definition.is_final ||
            duckdb::FlatVector::GetData<std::int64_t>(window_ends)[i] > progress_.closed)
            records.push_back({.topic = nullptr,
                               .key = std::move(rows[i].key),
                               .value = std::move(rows[i].value)});
    table_.put(std::move(records));
}

void StateStore::remove(std::vector<RowImage> rows) {
    duckdb::DataChunk decoded;
    note(rows, false, decoded);
    table_.remove(std::move(rows));
}

void StateStore::keep_only(const std::vector<std::int64_t>& offsets, const KeyFilter& among) {
    is_rebuilt_ = true;
    const auto is_gone = [&](duckdb::DataChunk& rows, duckdb::idx_t row) {
        return !std::ranges::binary_search(
                   offsets, duckdb::FlatVector::GetData<std::int64_t>(rows.data[1])[row]) &&
               among(Texts(rows.data[0], rows.size()).at(row).value_or(""));
    };
    remove_stored(stored("_key, _offset"), is_gone, *this);
}

void StateStore::set_aside(std::vector<contract::NewRecord> rows) {
    view_.set_aside(std::move(rows));
}

void StateStore::remove_stored(
    SelectTree keys, const std::function<bool(duckdb::DataChunk&, duckdb::idx_t)>& is_gone,
    LiveStore& from) {
    const Collected all = session_.run(std::move(keys));
    for (duckdb::DataChunk& chunk : all->Chunks()) {
        chunk.Flatten();
        const Texts texts(chunk.data[0], chunk.size());
        std::vector<RowImage> gone;
        for (duckdb::idx_t row = 0; row < chunk.size(); ++row)
            if (is_gone(chunk, row))
                gone.push_back({.key = std::string(texts.at(row).value_or("")), .value = "{}"});
        from.remove(std::move(gone));
    }
}

SelectTree StateStore::stored(const std::string& columns) const {
    return select_of("SELECT " + columns + " FROM public." + ddl::quoted(plan_.state_table) +
                     " AS s WHERE " + std::string(schema::kStateKeyColumn) + " <> " +
                     in_quotes(kStateProgressKey, '\''));
}

SelectTree StateStore::changed_rows() const {
    return select_of("SELECT " + joined(first_.names) + " WHERE is_live",
                     as_table(*changes_, "changes", change_names(first_)));
}

SelectTree StateStore::all_rows() const {
    std::vector<SelectTree> parts;
    parts.push_back(changed_rows());
    parts.push_back(
        stored(joined(first_.names, ", ", [](const std::string& name) { return "s." + name; })));
    add_join(*parts.back(), as_table(*changes_, "changes", change_names(first_)),
             duckdb::JoinRefType::REGULAR, duckdb::JoinType::ANTI,
             expression_of("changed_key = " + std::string(schema::kStateKeyColumn)));
    return select_of("SELECT *", as_table(union_of(std::move(parts)), "rows"));
}

Collected StateStore::second_stage(QueryTree state) const {
    return session_.run(reading_state(*plan_.rows, std::move(state), plan_.state_types));
}

void StateStore::write_closed() {
    const std::string is_closed = first_.names.back() + " <= " + std::to_string(progress_.closed);
    SelectTree closed = all_rows();
    closed->where_clause = expression_of(is_closed);
    LiveRowWriter(session_, plan_, view_).add(*second_stage(std::move(closed)));
    SelectTree keys = stored("_key");
    add_condition(keys->where_clause, expression_of(is_closed));
    remove_stored(std::move(keys), [](auto& /*rows*/, auto /*row*/) { return true; }, table_);
}

bool StateStore::write_view() {
    if (plan_.definition.is_final) {
        const bool has_closed = first_.has_window_end_in(was_closed_, progress_.closed);
        if (has_closed) write_closed();
        return has_closed;
    }
    const bool is_whole = has_new_shape_ || is_rebuilt_;
    if (!is_whole && changes_->Count() == 0) return false;
    LiveRowWriter writer(session_, plan_, view_);
    if (plan_.is_row_wise && !is_whole && changes_->Count() <= kChangedRowsMax) {
        writer.exchange(*second_stage(changed_rows()), changes_.get());
    } else {
        writer.replace_all(*second_stage(all_rows()));
    }
    return true;
}

}  // namespace dlog::duck
