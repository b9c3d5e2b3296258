#include "duck/types/frame_fields.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>

#include "base/sorted.h"
#include "duck/types/jsonb_type.h"

namespace dlog::duck {
namespace {

using CellKind = serde::Cell::Kind;

/// The years 1 to 9999, in days since 1970. Outside them, the cast from text decides.
constexpr std::int64_t kPlainDayMin = -719'162;
constexpr std::int64_t kPlainDayMax = 2'932'896;

std::vector<std::string> distinct_members(const std::vector<JsonFields::Target>& targets) {
    std::vector<std::string> members;
    for (const JsonFields::Target& target : targets) members.push_back(target.name);
    sort_unique(members);
    return members;
}

/// `field_type` is the SQL type of the schema's field. A declared column may have another one.
CellKind direct_cell_kind(const JsonFields::Target& target, std::string_view field_type) {
    const auto if_field_is = [&](std::string_view type, CellKind kind) {
        return field_type == type ? kind : CellKind::kNull;
    };
    switch (target.type.id()) {
        case duckdb::LogicalTypeId::BOOLEAN:
            return CellKind::kBoolean;
        case duckdb::LogicalTypeId::INTEGER:
        case duckdb::LogicalTypeId::BIGINT:
            return CellKind::kInteger;
        case duckdb::LogicalTypeId::FLOAT:
            return if_field_is("REAL", CellKind::kReal);
        case duckdb::LogicalTypeId::DOUBLE:
            return if_field_is("DOUBLE", CellKind::kReal);
        case duckdb::LogicalTypeId::VARCHAR:
            return holds_json(target.type) || target.is_padded ? CellKind::kNull : CellKind::kText;
        case duckdb::LogicalTypeId::DATE:
            return CellKind::kDate;
        case duckdb::LogicalTypeId::TIMESTAMP:
        case duckdb::LogicalTypeId::TIMESTAMP_TZ:
            // Both are in UTC, and the field's type may have a precision.
            return field_type.starts_with("TIMESTAMP") ? CellKind::kTimestamp : CellKind::kNull;
        default:
            return CellKind::kNull;
    }
}

template <class T, class Number>
bool put_direct_cell(duckdb::Vector& vector, std::size_t row, Number number) {
    duckdb::FlatVector::GetDataUnsafe<T>(vector)[row] = static_cast<T>(number);
    return true;
}

/// The cell has the target's `direct_cell_kind`. Returns false if it is out of range.
bool store_direct_cell(const serde::Cell& cell, const JsonFields::Target& target, std::size_t row) {
    duckdb::Vector& vector = *target.vector;
    const auto is_plain_day = [](std::int64_t day) {
        return day > kPlainDayMin && day <= kPlainDayMax;
    };
    switch (target.type.id()) {
        case duckdb::LogicalTypeId::BOOLEAN:
            return put_direct_cell<bool>(vector, row, cell.integer);
        case duckdb::LogicalTypeId::INTEGER:
            return std::in_range<std::int32_t>(cell.integer) &&
                   put_direct_cell<std::int32_t>(vector, row, cell.integer);
        case duckdb::LogicalTypeId::BIGINT:
            return put_direct_cell<std::int64_t>(vector, row, cell.integer);
        case duckdb::LogicalTypeId::FLOAT:
            return put_direct_cell<float>(vector, row, cell.real);
        case duckdb::LogicalTypeId::DOUBLE:
            return put_direct_cell<double>(vector, row, cell.real);
        case duckdb::LogicalTypeId::VARCHAR:
            return put_direct_cell<duckdb::string_t>(
                vector, row,
                duckdb::StringVector::AddString(vector, cell.text.data(), cell.text.size()));
        case duckdb::LogicalTypeId::DATE:
            return is_plain_day(cell.integer) &&
                   put_direct_cell<std::int32_t>(vector, row, cell.integer);
        default:
            return is_plain_day(cell.integer / duckdb::Interval::MICROS_PER_DAY) &&
                   put_direct_cell<std::int64_t>(vector, row, cell.integer);
    }
}

}  // namespace

FrameFields::FrameFields(const decoding::TopicSchemasPtr& schemas,
                         const std::vector<JsonFields::Target>& targets)
    : decoder_(schemas, {.members = distinct_members(targets)}) {
    const std::vector<std::string> members = distinct_members(targets);
    const std::vector<schema::Column> fields = schemas->value.latest().codec.columns();
    cells_.resize(members.size());
    for (const JsonFields::Target& target : targets) {
        const auto field = std::ranges::find(fields, target.name, &schema::Column::member);
        const auto cell = std::ranges::lower_bound(members, target.name) - members.begin();
        sources_.push_back({.cell = static_cast<std::size_t>(cell),
                            .kind = direct_cell_kind(
                                target, field == fields.end() ? std::string_view() : field->type)});
    }
}

bool FrameFields::read(std::string_view value, JsonFields& json,
                       std::vector<JsonFields::Target>& targets, std::size_t row) {
    if (decoder_.read_cells(value, cells_) && store_cells(json, targets, row)) return true;
    return json.read(decoder_.decode({}, value).value, targets, row, nullptr);
}

bool FrameFields::store_cells(JsonFields& json, std::vector<JsonFields::Target>& targets,
                              std::size_t row) {
    // NULLs and nested values are stored last, because they cannot be overwritten.
    bool has_more = false;
    for (std::size_t i = 0; i < targets.size(); ++i) {
        const serde::Cell& cell = cells_[sources_[i].cell];
        if (cell.kind == CellKind::kNull && holds_json(targets[i].type)) return false;
        if (cell.kind == CellKind::kNull || cell.kind == CellKind::kJson)
            has_more = true;
        else if (cell.kind != sources_[i].kind || !store_direct_cell(cell, targets[i], row))
            return false;
    }
    for (std::size_t i = 0; has_more && i < targets.size(); ++i) {
        const serde::Cell& cell = cells_[sources_[i].cell];
        if (cell.kind == CellKind::kNull)
            duckdb::FlatVector::SetNull(*targets[i].vector, row, true);
        if (cell.kind == CellKind::kJson) json.read_member(cell.text, targets[i], row);
    }
    return true;
}

}  // namespace dlog::duck
