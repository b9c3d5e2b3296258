#include "tables/row_records.h"

#include <optional>

#include "base/assert.h"
#include "base/row_id.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "builtins/json_parts.h"
#include "duck/errors.h"
#include "duck/types/json_values.h"
#include "schema/generated.h"
#include "schema/user_types.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::string_t;
using duckdb::UnifiedVectorFormat;

std::string_view unified_text_at(const UnifiedVectorFormat& cells, idx_t cell) {
    const string_t& text = UnifiedVectorFormat::GetData<string_t>(cells)[cell];
    return {text.GetData(), text.GetSize()};
}

}  // namespace

void add_headers(contract::NewRecord& record, const duckdb::Value& headers) {
    for (const duckdb::Value& entry : duckdb::MapValue::GetChildren(headers)) {
        const auto& pair = duckdb::StructValue::GetChildren(entry);
        record.headers.emplace_back(pair[0].ToString(), pair[1].IsNull()
                                                            ? std::nullopt
                                                            : std::optional(pair[1].ToString()));
    }
}

std::string join_objects(std::string first, std::string_view second) {
    if (first.size() <= 2) return second.empty() ? "{}" : std::string(second);
    if (second.size() <= 2) return first;
    DLOG_ASSERT(first.ends_with('}'), first);
    first.back() = ',';
    return first.append(second.substr(1));
}

std::string without_member(std::string_view object, std::string_view name) {
    std::string others;
    for (const auto& [key, value] : builtins::children_of(object))
        if (builtins::string_in(key) != name)
            others.append(others.empty() ? "{" : ",").append(key).append(":").append(value);
    return others.empty() ? others : others + '}';
}

void reject_null_in(const LogTable& table, std::size_t column) {
    raise(sqlstate::kNotNullViolation,
          "null value in column \"" +
              table.GetColumns().GetColumn(duckdb::LogicalIndex(column)).Name() +
              "\" of relation \"" + table.name + "\" violates not-null constraint");
}

JsonRows::JsonRows(const LogTable& table)
    : table_(table), is_document_(table.topic()->is_document()) {
    const auto& sources = table.sources();
    for (std::size_t i = 0; i < sources.size(); ++i) {
        if (sources[i] < Source::kField) continue;
        const contract::Field& field = table.topic()->fields[field_index(sources[i])];
        if (is_document_ && field.is_key) continue;
        columns_.push_back({.index = i,
                            .is_required = field.is_required,
                            .is_virtual = field.is_generated() && !field.is_stored,
                            .cells = JsonColumn(field.member())});
    }
}

void JsonRows::read(duckdb::ClientContext& context, duckdb::DataChunk& rows) {
    if (is_document_ && rows.data[columns_.front().index].GetType().InternalType() !=
                            duckdb::PhysicalType::VARCHAR) {
        raise(sqlstate::kDatatypeMismatch, "a document's column must be JSON or text",
              "Create the table without model = 'document'.");
    }
    for (Column& column : columns_)
        column.cells.read(context, rows.data[column.index], rows.size());
}

void JsonRows::check(idx_t row) const {
    for (const Column& column : columns_)
        if (column.is_required && column.cells.is_null(row)) reject_null_in(table_, column.index);
}

void JsonRows::write_document(idx_t row, std::string& to) const {
    const JsonColumn& document = columns_.front().cells;
    // A NULL document would be written as a tombstone, which deletes the row.
    if (document.is_null(row))
        raise(sqlstate::kNotNullViolation, "a document cannot be NULL", "Use DELETE to remove it.");
    if (document.is_json()) expect_valid_json(document.text(row));
    to += document.text(row);
}

void JsonRows::write(idx_t row, std::string& to) const {
    if (is_document_) return write_document(row, to);
    const std::size_t begin = to.size();
    for (const Column& column : columns_) {
        if (column.is_virtual || column.cells.is_null(row)) continue;
        to += to.size() == begin ? '{' : ',';
        column.cells.write(row, to);
    }
    if (to.size() > begin) to += '}';
}

void RawRecordCheck::check_key(std::string_view key) const {
    if (topic_->is_keyless_table() && is_row_id(key))
        raise(sqlstate::kCheckViolation, std::string(kReservedKeyText));
}

void RawRecordCheck::check_value(std::string_view value) {
    using enum schema::ValueRules::Undeclared;
    if (!topic_->is_keyless_table() || topic_->declared_validation == false) return;
    if (!rules_) rules_.emplace(schema::Schema{topic_->fields, topic_->dropped});
    const bool keeps = topic_->declared_rejection == false || topic_->subjects.encodes_values;
    if (const auto error = rules_->find_value_error(value, keeps ? kKeep : kReject))
        raise(sqlstate::kCheckViolation,
              "new row for relation \"" + topic_->name + "\" is invalid: " + *error);
}

RowRecords::RowRecords(const LogTable& table) : table_(table), json_(table), raw_(table.topic()) {
    const auto& sources = table.sources();
    for (std::size_t i = 0; i < sources.size(); ++i) {
        if (sources[i] >= Source::kField) continue;
        Column& column = columns_.emplace_back();
        column.index = i;
        column.source = sources[i];
    }
}

void RowRecords::read(duckdb::ClientContext& context, duckdb::DataChunk& rows) {
    rows_ = &rows;
    json_.read(context, rows);
    for (Column& column : columns_)
        rows.data[column.index].ToUnifiedFormat(rows.size(), column.cells);
}

contract::NewRecord RowRecords::record(idx_t row) {
    contract::NewRecord record{.topic = table_.topic()};
    for (const Column& column : columns_) set(record, column, row);
    if (record.key) raw_.check_key(*record.key);
    record.value ? raw_.check_value(*record.value) : json_.check(row);
    buffer_.clear();
    json_.write(row, buffer_);
    if (buffer_.empty()) return record;
    if (record.value)
        raise(sqlstate::kSyntaxError,
              "a row cannot set both _value and the topic's declared columns");
    record.value = buffer_;
    return record;
}

void RowRecords::set(contract::NewRecord& record, const Column& column, idx_t row) const {
    const UnifiedVectorFormat& cells = column.cells;
    const idx_t cell = cells.sel->get_index(row);
    if (!cells.validity.RowIsValid(cell)) return;
    switch (column.source) {
        case Source::kPartition: {
            const auto partition = UnifiedVectorFormat::GetData<std::int32_t>(cells)[cell];
            if (partition < 0 || partition >= table_.topic()->partition_count)
                raise(
                    sqlstate::kInvalidParameterValue,
                    "topic \"" + table_.name + "\" has no partition " + std::to_string(partition));
            record.partition = partition;
            return;
        }
        case Source::kTimestamp: {
            const auto time = UnifiedVectorFormat::GetData<duckdb::timestamp_t>(cells)[cell];
            if (!duckdb::Timestamp::IsFinite(time))
                raise(sqlstate::kDatetimeFieldOverflow, "a record's timestamp must be finite");
            record.timestamp_ms = duckdb::Timestamp::GetEpochMs(time);
            return;
        }
        case Source::kKey:
            record.key = unified_text_at(cells, cell);
            return;
        case Source::kValue:
            record.value = unified_text_at(cells, cell);
            return;
        case Source::kHeaders:
            add_headers(record, rows_->GetValue(column.index, row));
            return;
        default:
            raise(sqlstate::kGeneratedAlways, "cannot set a record's offset: the log assigns it");
    }
}

}  // namespace dlog::duck
