#include "streaming/live_rows.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/row_key.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/json_fields.h"
#include "duck/vectors.h"
#include "statements/live/time_index.h"
#include "tables/row_records.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;

/// A column of any type, cast to strings.
class CastTexts {
  public:
    CastTexts(duckdb::Vector& vector, idx_t count)
        : cells_(cast(vector, count)), texts_(cells_, count) {}
    std::optional<std::string_view> at(idx_t row) const { return texts_.at(row); }

  private:
    static duckdb::Vector cast(duckdb::Vector& vector, idx_t count) {
        duckdb::Vector cells(LogicalType::VARCHAR, count);
        duckdb::VectorOperations::DefaultCast(vector, cells, count);
        return cells;
    }

    duckdb::Vector cells_;
    Texts texts_;
};

void copy_headers(duckdb::Vector& maps, std::vector<contract::NewRecord>& records) {
    maps.Flatten(records.size());
    for (idx_t row = 0; row < records.size(); ++row) {
        if (duckdb::FlatVector::IsNull(maps, row) ||
            duckdb::ListVector::GetData(maps)[row].length == 0)
            continue;
        add_headers(records[row], maps.GetValue(row));
        // Drop DLog's control headers, which the target's log would treat as write conditions.
        std::erase_if(records[row].headers,
                      [](const auto& header) { return header.first.starts_with("dlog-"); });
    }
}

}  // namespace

const std::vector<contract::Field>& late_fields() {
    static const std::vector<contract::Field> fields = {
        {.name = "source_partition", .type = "INTEGER", .is_key = true},
        {.name = "source_offset", .type = "BIGINT", .is_key = true},
        {.name = "source_timestamp", .type = "TIMESTAMPTZ"}};
    return fields;
}

std::vector<std::string> keys_in(duckdb::DataChunk& rows, std::size_t first, std::size_t count) {
    std::vector<std::string> keys(rows.size(), count == 0 ? "[" : "");
    for (std::size_t column = first; column < first + count; ++column) {
        const LogicalType& type = rows.data[column].GetType();
        const bool is_number = type.IsNumeric() || type.id() == duckdb::LogicalTypeId::BOOLEAN;
        const CastTexts texts(rows.data[column], rows.size());
        for (idx_t row = 0; row < rows.size(); ++row) {
            auto text = texts.at(row);
            // SQL groups -0.0 with 0.0.
            if (is_number && text == "-0.0") text = "0.0";
            if (count == 1)
                keys[row] = !text                     ? "\\N"
                            : text->starts_with('\\') ? '\\' + std::string(*text)
                                                      : std::string(*text);
            else if (text)
                append_key_column(keys[row], *text, is_number);
            else
                keys[row] += keys[row].empty() ? "[null" : ",null";
        }
    }
    if (count != 1)
        for (std::string& key : keys) key += ']';
    return keys;
}

std::vector<std::string> keys_in(duckdb::DataChunk& rows, std::size_t first, const LivePlan& plan) {
    if (plan.key_order.empty()) return keys_in(rows, first, plan.key_count);
    duckdb::DataChunk ordered;
    for (std::size_t i = 0; i < plan.key_order.size(); ++i) {
        duckdb::Vector& column = rows.data[first + plan.key_order[i]];
        if (duckdb::VectorOperations::HasNull(column, rows.size()))
            raise(sqlstate::kNotNullViolation,
                  "the query returns NULL in the key column \"" + plan.names[plan.key_columns[i]] +
                      '"',
                  "Exclude such rows with WHERE, or use coalesce.");
        ordered.data.emplace_back(column);
    }
    ordered.SetCardinality(rows.size());
    std::vector<std::string> keys = keys_in(ordered, 0, plan.key_count);
    // Without NULLs, a single column needs no escape.
    for (std::string& key : keys)
        if (key.starts_with('\\')) key.erase(0, 1);
    return keys;
}

std::int64_t window_start_in(std::string_view key, const LivePlan& plan) {
    // The window is the last of the plan's own keys.
    std::size_t position = plan.key_count - 1;
    if (!plan.key_order.empty())
        position = static_cast<std::size_t>(std::ranges::find(plan.key_order, position) -
                                            plan.key_order.begin());
    std::string text(plan.key_count == 1 ? key : "");
    bool is_quoted = false;
    for (std::size_t i = 1, column = 0; plan.key_count > 1 && i < key.size(); ++i) {
        if (key[i] == '\\')
            ++i;
        else if (key[i] == '"')
            is_quoted = !is_quoted;
        else if (!is_quoted && key[i] == ',')
            ++column;
        else if (is_quoted && column == position)
            text += key[i];
    }
    duckdb::Value start(text);
    return start.DefaultTryCastAs(LogicalType::TIMESTAMP) ? start.GetValueUnsafe<std::int64_t>()
                                                          : live::kNoTime;
}

void decode_rows(duckdb::ClientContext& context, const LivePlan& plan,
                 const std::vector<RowImage>& rows, duckdb::DataChunk& chunk) {
    DLOG_ASSERT(rows.size() <= STANDARD_VECTOR_SIZE, rows.size());
    std::vector<JsonFields::Target> columns;
    for (std::size_t i = 0; i < plan.names.size(); ++i)
        columns.push_back({plan.names[i], plan.types[i], &chunk.data[i]});
    JsonFields reader(context);
    for (std::size_t row = 0; row < rows.size(); ++row)
        reader.read(rows[row].value, columns, row, nullptr);
    chunk.SetCardinality(rows.size());
}

RowEncoder::RowEncoder(const LivePlan& plan)
    : plan_(&plan), first_key_(plan.names.size()), key_count_(plan.key_count) {
    if (plan.is_continuous()) {
        add_record_parts(plan);
        return;
    }
    for (std::size_t i = 0; i < plan.names.size(); ++i) add_member(plan.names[i], i);
    for (std::size_t i = 0; plan.merge && i < plan.merge->hidden_names.size(); ++i)
        add_member(plan.merge->hidden_names[i], first_key_ + key_count_ + i);
}

RowEncoder::RowEncoder(const std::vector<contract::Field>& fields)
    : key_count_(
          static_cast<std::size_t>(std::ranges::count_if(fields, &contract::Field::is_key))) {
    for (std::size_t i = 0; i < fields.size(); ++i) add_member(fields[i].name, i);
}

void RowEncoder::add_member(const std::string& name, std::size_t place) {
    members_.emplace_back(name);
    places_.push_back(place);
}

void RowEncoder::add_record_parts(const LivePlan& plan) {
    parts_ = {.key = first_key_, .timestamp = first_key_ + 1};
    // A topic without a schema has these columns without the underscore.
    const bool has_plain = plan.sources.size() == 1 && plan.sources[0].topic->fields.empty() &&
                           std::ranges::count(plan.names, "value") > 0;
    for (std::size_t i = 0; i < plan.names.size(); ++i) {
        const std::string name =
            has_plain && !plan.names[i].starts_with('_') ? '_' + plan.names[i] : plan.names[i];
        if (name == "_key")
            parts_->key = i;
        else if (name == "_value")
            parts_->value = i;
        else if (name == "_timestamp" && plan.types[i] == LogicalType::TIMESTAMP_TZ)
            parts_->timestamp = i;
        else if (name == "_headers" && plan.types[i].id() == duckdb::LogicalTypeId::MAP)
            parts_->headers = i;
        else if (!has_plain || (name != "_partition" && name != "_offset"))
            add_member(plan.names[i], i);
    }
    if (parts_->value.has_value() == !members_.empty())
        reject("a continuous query must select either the record value or columns, but not both");
}

void RowEncoder::set_record_parts(duckdb::DataChunk& rows,
                                  std::vector<contract::NewRecord>& records) const {
    const CastTexts keys(rows.data[parts_->key], rows.size());
    const CastTexts values(rows.data[parts_->value.value_or(parts_->key)], rows.size());
    duckdb::UnifiedVectorFormat times;
    rows.data[parts_->timestamp].ToUnifiedFormat(rows.size(), times);
    for (idx_t row = 0; row < rows.size(); ++row) {
        if (const auto key = keys.at(row)) records[row].key = *key;
        if (const auto value = values.at(row); value && parts_->value) records[row].value = *value;
        const idx_t cell = times.sel->get_index(row);
        const auto time = duckdb::UnifiedVectorFormat::GetData<duckdb::timestamp_t>(times)[cell];
        if (times.validity.RowIsValid(cell) && duckdb::Timestamp::IsFinite(time) && time.value >= 0)
            records[row].timestamp_ms = milliseconds_before(time.value);
    }
    if (parts_->headers) copy_headers(rows.data[*parts_->headers], records);
}

std::vector<contract::NewRecord> RowEncoder::encode(duckdb::ClientContext& context,
                                                    duckdb::DataChunk& rows) {
    std::vector<contract::NewRecord> records(rows.size());
    if (parts_) {
        set_record_parts(rows, records);
    } else {
        std::vector<std::string> keys =
            plan_ ? keys_in(rows, first_key_, *plan_) : keys_in(rows, first_key_, key_count_);
        for (idx_t row = 0; row < rows.size(); ++row) records[row].key = std::move(keys[row]);
    }
    if (members_.empty()) return records;
    for (std::size_t i = 0; i < members_.size(); ++i)
        members_[i].read(context, rows.data[places_[i]], rows.size());
    std::string object;
    for (idx_t row = 0; row < rows.size(); ++row) {
        object.clear();
        write_object(members_, row, object);
        records[row].value = object;
    }
    return records;
}

}  // namespace dlog::duck
