#include "import/converted_rows.h"

#include <utility>

#include "base/json.h"
#include "base/text.h"
#include "duck/errors.h"
#include "duck/types/json_fields.h"
#include "import/conversion.h"

namespace dlog::duck {

duckdb::vector<duckdb::LogicalType> FilePlan::types() const {
    duckdb::vector<duckdb::LogicalType> types;
    for (const ColumnPlan& column : columns) types.push_back(column.type);
    return types;
}

ConvertedRows::ConvertedRows(duckdb::ClientContext& context, const contract::ImportCommand& command,
                             const FilePlan& plan, std::size_t earlier_reject_bytes)
    : context_(context),
      command_(command),
      plan_(plan),
      earlier_reject_bytes_(earlier_reject_bytes),
      stored_(plan.columns.begin(), plan.columns.end() - std::ssize(plan.path_values)),
      reader_(open_file_reader(*plan.file, command)),
      rejects_(*context.db, ImportReport::Kind::kRejects),
      examples_(plan.columns.size()) {
    const auto types = reader_->start(stored_);
    // The directories may supply all columns.
    if (!types.empty()) batch_.values.Initialize(context, types);
    batch_.values.SetCapacity(STANDARD_VECTOR_SIZE);
}

void ConvertedRows::read(duckdb::DataChunk& out) {
    while (out.size() == 0) {
        plan_.file->source->check_cancel();
        batch_.values.Reset();
        batch_.values.SetCardinality(0);
        batch_.lines.clear();
        batch_.faults.clear();
        batch_.records.clear();
        reader_->read(batch_);
        const std::size_t count = batch_.values.size();
        if (count == 0) return;
        for (std::size_t i = 0; i < plan_.columns.size(); ++i) {
            std::optional<duckdb::Vector> constant;
            duckdb::Vector& source = i < stored_.size()
                                         ? batch_.values.data[i]
                                         : constant.emplace(plan_.path_values[i - stored_.size()]);
            out.data[i].Reference(convert_exactly(context_, source, plan_.columns[i],
                                                  command_.date_order, batch_.faults));
        }
        duckdb::SelectionVector good(count);
        std::size_t good_count = 0;
        for (std::size_t row = 0; row < count; ++row) {
            if (batch_.faults[row])
                reject_row(row);
            else
                good.set_index(good_count++, row);
        }
        if (good_count < count) out.Slice(good, good_count);
        out.SetCardinality(good_count);
    }
    if (!std::exchange(has_examples_, true)) keep_examples(out);
}

void ConvertedRows::reject_row(std::size_t row) {
    const RowFault& fault = *batch_.faults[row];
    const std::string& file = plan_.file->name;
    if (command_.keeps_rejects && earlier_reject_bytes_ + rejects_.size_bytes() < kRejectBytesMax) {
        rejects_.add({printable(file),
                      duckdb::Value::BIGINT(static_cast<std::int64_t>(batch_.lines[row])),
                      printable(fault.column), printable(fault.reason), record_of(row)});
        return;
    }
    std::string place = file.empty() ? "" : file + ": ";
    place += (reader_->has_lines() ? "line " : "row ") + std::to_string(batch_.lines[row]);
    if (!fault.column.empty()) place += ", column " + fault.column;
    raise({.sqlstate = fault.sqlstate,
           .message = printable(place + ": " + fault.reason),
           .detail = command_.keeps_rejects ? "The rejected rows exceed 128 MiB." : "",
           .hint = command_.keeps_rejects
                       ? fault.hint
                       : fault.hint + (fault.hint.empty() ? "" : " ") +
                             "To set bad rows aside, use --rejects FILE (in COPY: REJECTS)."});
}

std::string ConvertedRows::record_of(std::size_t row) {
    if (reader_->has_lines()) {
        const std::string& text = batch_.records[row];
        return is_utf8(text) ? text : printable(text);
    }
    // The values are JSON strings, so that they keep their digits.
    std::string object;
    for (std::size_t i = 0; i < stored_.size(); ++i) {
        const duckdb::Value value = batch_.values.GetValue(i, row);
        object += (i == 0 ? "{" : ",") + json_string(plan_.columns[i].name_in_file) + ":" +
                  (value.IsNull() ? "null" : json_string(value.ToString()));
    }
    return object + "}";
}

void ConvertedRows::keep_examples(duckdb::DataChunk& rows) {
    for (std::size_t i = 0; i < examples_.size(); ++i)
        for (std::size_t row = 0; row < rows.size() && examples_[i].IsNull(); ++row)
            if (const duckdb::Value value = rows.GetValue(i, row); !value.IsNull())
                examples_[i] = printable(shortened(value.ToString()));
}

}  // namespace dlog::duck
