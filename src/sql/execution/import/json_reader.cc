/// Reads JSON objects as rows. Scalars stay text until their conversion, so no number passes
/// through a DOUBLE.
#include <algorithm>
#include <map>
#include <set>

#include "base/ascii.h"
#include "base/text.h"
#include "duck/types/json_document.h"
#include "duck/types/json_fields.h"
#include "duck/types/json_values.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"
#include "import/conversion.h"
#include "import/file_reader.h"
#include "import/json_records.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;
using duckdb_yyjson::yyjson_val;

/// DuckDB recurses on each level of a JSON value.
constexpr int kImportedJsonDepthMax = 100;

bool exceeds_json_depth(yyjson_val* value, int levels) {
    if (!duckdb_yyjson::yyjson_is_ctn(value)) return false;
    return levels == 0 || !for_each_child(value, [&](yyjson_val* child) {
               return !exceeds_json_depth(child, levels - 1);
           });
}

/// Writes JSON values to vectors of the `text_form` of their types.
class JsonTextFiller {
  public:
    /// The path of a fault is relative to the value.
    std::optional<RowFault> fault;

    /// Sets the cell to NULL if `value` is null or a null pointer.
    void fill(yyjson_val* value, const LogicalType& type, Vector& to, std::size_t row) {
        using namespace duckdb_yyjson;
        const LogicalTypeId id = type.id();
        const bool takes_array = id == LogicalTypeId::LIST || id == LogicalTypeId::ARRAY;
        const bool takes_object = id == LogicalTypeId::STRUCT || id == LogicalTypeId::MAP;
        if (value == nullptr || yyjson_is_null(value) || fault) {
            duckdb::FlatVector::SetNull(to, row, true);
        } else if ((takes_array && !yyjson_is_arr(value)) ||
                   (takes_object && !yyjson_is_obj(value))) {
            fault = misfit_fault(JsonText(value).view(), column_type_text(type));
            duckdb::FlatVector::SetNull(to, row, true);
        } else if (id == LogicalTypeId::STRUCT) {
            fill_struct(value, type, to, row);
        } else if (takes_array || takes_object) {
            fill_list(value, type, to, row);
        } else if (yyjson_is_raw(value) || (yyjson_is_str(value) && !holds_json(type))) {
            set_text(to, row, text_of(value));
        } else {
            set_text(to, row, JsonText(value).view());
        }
    }

  private:
    void fill_struct(yyjson_val* object, const LogicalType& type, Vector& to, std::size_t row) {
        const auto& members = duckdb::StructType::GetChildTypes(type);
        std::vector<yyjson_val*> values(members.size());
        std::size_t at = 0;
        for_each_child(object, [&](yyjson_val* child) {
            const std::string_view name = text_of(child - 1);
            const auto has_name = [&](const auto& each) {
                return equal_ignoring_case(each.first, name);
            };
            if (at >= members.size() || !has_name(members[at]))
                at = static_cast<std::size_t>(std::ranges::find_if(members, has_name) -
                                              members.begin());
            if (at == members.size() && duckdb_yyjson::yyjson_is_null(child)) return true;
            if (at == members.size())
                fault = undeclared_member_fault("." + shortened(std::string(name)));
            else if (std::exchange(values[at++], child) != nullptr)
                fault = {.column = "." + std::string(name), .reason = "the member is repeated"};
            return !fault;
        });
        auto& vectors = duckdb::StructVector::GetEntries(to);
        for (std::size_t i = 0; i < members.size(); ++i) {
            const bool was_good = !fault;
            fill(values[i], members[i].second, *vectors[i], row);
            if (was_good && fault) fault->column.insert(0, "." + members[i].first);
        }
    }

    void fill_list(yyjson_val* value, const LogicalType& type, Vector& to, std::size_t row) {
        const std::size_t count = duckdb_yyjson::unsafe_yyjson_get_len(value);
        std::size_t at = duckdb::ListVector::GetListSize(to);
        duckdb::FlatVector::GetData<duckdb::list_entry_t>(to)[row] = {at, count};
        duckdb::ListVector::Reserve(to, at + count);
        duckdb::ListVector::SetListSize(to, at + count);
        for_each_child(value, [&](yyjson_val* child) {
            if (type.id() != LogicalTypeId::MAP) {
                fill(child, element_type_of(type), duckdb::ListVector::GetEntry(to), at++);
                return true;
            }
            set_text(duckdb::MapVector::GetKeys(to), at, text_of(child - 1));
            fill(child, duckdb::MapType::ValueType(type), duckdb::MapVector::GetValues(to), at++);
            return true;
        });
        if (fault) fault->column.insert(0, "[]");
    }
};

/// A file's only object is probably a document around the rows, if it has an array of objects.
std::optional<contract::Error> path_doubt(const std::vector<std::string>& names,
                                          const std::vector<ValueShape*>& shapes) {
    for (std::size_t i = 0; i < names.size(); ++i)
        if (shapes[i]->element && shapes[i]->element->kinds == ValueShape::kObject)
            return {{.message = "the whole document is one row",
                     .hint = "For a row for each element of its array, use --path " +
                             printable(names[i]) + " (in COPY: PATH)."}};
    return std::nullopt;
}

class JsonFileReader final : public FileReader {
  public:
    JsonFileReader(const UploadedFile& file, const contract::ImportCommand& command,
                   bool is_sampled)
        : command_(command), is_sampled_(is_sampled), records_(file, command.path) {}

    /// Reads past the sample, because any row may have a new member.
    FileColumns describe(TypeInference& inference) override {
        std::vector<std::string> names;
        std::vector<ValueShape*> shapes;
        std::map<std::string, std::size_t, std::less<>> positions;
        std::vector<std::uint64_t> counts;
        const auto position_of = [&](std::string_view name) {
            const auto [entry, is_new] = positions.emplace(name, names.size());
            if (is_new) {
                shapes.push_back(&inference.column(name));
                names.emplace_back(name);
                counts.push_back(0);
            }
            return entry->second;
        };
        std::uint64_t object_count = 0;
        for (std::uint64_t rows = 0; const auto text = records_.next(); ++rows) {
            const bool is_in_sample = command_.sample_rows == 0 || rows < command_.sample_rows;
            if (is_sampled_ && !is_in_sample) break;
            std::optional<RowFault> fault;
            const JsonDocument document = parse(*text, fault);
            if (fault) continue;
            ++object_count;
            std::size_t at = 0;
            for_each_child(document->root, [&](yyjson_val* value) {
                const std::string_view name = text_of(value - 1);
                if (at >= names.size() || names[at] != name) at = position_of(name);
                ++counts[at];
                inference.observe_json(value, *shapes[at++], is_in_sample);
                return true;
            });
        }
        FileColumns columns{.names = names};
        for (std::size_t i = 0; i < names.size(); ++i)
            if (counts[i] < object_count) columns.sparse_names.push_back(names[i]);
        if (object_count == 1 && command_.path.empty()) columns.doubt = path_doubt(names, shapes);
        return columns;
    }

    duckdb::vector<LogicalType> start(const std::vector<ColumnPlan>& columns) override {
        columns_ = &columns;
        duckdb::vector<LogicalType> types;
        for (const ColumnPlan& column : columns) {
            positions_.emplace(column.name_in_file, types.size());
            if (is_sampled_) positions_.emplace(lower_ascii(column.name_in_file), types.size());
            types.push_back(text_form(column.type));
        }
        return types;
    }

    void read(FileBatch& batch) override {
        std::size_t bytes = 0;
        while (batch.lines.size() < STANDARD_VECTOR_SIZE && bytes < TextWindow::kBatchBytes) {
            const auto text = records_.next();
            if (!text) break;
            bytes += text->size();
            batch.faults.push_back(read_row(*text, batch.values, batch.lines.size()));
            batch.lines.push_back(records_.line());
            if (command_.keeps_rejects) batch.records.emplace_back(*text);
        }
        batch.values.SetCardinality(batch.lines.size());
    }

  private:
    /// Sets `fault` unless the text is an object.
    JsonDocument parse(std::string_view text, std::optional<RowFault>& fault) {
        duckdb_yyjson::yyjson_read_err error;
        JsonDocument document = reader_.read(text, error, duckdb_yyjson::YYJSON_READ_NUMBER_AS_RAW);
        if (!document) {
            fault = encoding_fault(text).value_or(
                RowFault{.column = {},
                         .reason = std::string("invalid JSON: ") + error.msg + ", at byte " +
                                   std::to_string(error.pos + 1) + " of the row"});
        } else if (!duckdb_yyjson::yyjson_is_obj(document->root)) {
            fault = {.column = {}, .reason = "the row is not a JSON object"};
        } else if (document->val_read > kImportedJsonDepthMax &&
                   exceeds_json_depth(document->root, kImportedJsonDepthMax)) {
            fault = {.column = {}, .reason = "the row is nested more than 100 levels deep"};
        }
        return document;
    }

    std::optional<RowFault> read_row(std::string_view text, duckdb::DataChunk& to,
                                     std::size_t row) {
        const std::vector<ColumnPlan>& columns = *columns_;
        JsonTextFiller filler;
        const JsonDocument document = parse(text, filler.fault);
        values_.assign(columns.size(), nullptr);
        std::size_t at = 0;
        const auto place = [&](yyjson_val* value) {
            const std::string_view name = text_of(value - 1);
            if (at >= columns.size() || columns[at].name_in_file != name) {
                // The statement's column list may leave out a member.
                auto found = positions_.find(name);
                if (found == positions_.end() && is_sampled_)
                    found = positions_.find(lower_ascii(name));
                if (found == positions_.end()) return true;
                at = found->second;
            }
            if (std::exchange(values_[at++], value) != nullptr)
                filler.fault = {.column = std::string(name), .reason = "the member is repeated"};
            return !filler.fault;
        };
        if (!filler.fault) for_each_child(document->root, place);
        for (std::size_t i = 0; i < columns.size(); ++i) {
            const bool was_good = !filler.fault;
            filler.fill(values_[i], columns[i].type, to.data[i], row);
            if (was_good && filler.fault) filler.fault->column.insert(0, columns[i].name);
        }
        return std::move(filler.fault);
    }

    const contract::ImportCommand& command_;
    const bool is_sampled_;
    JsonRecords records_;
    JsonReader reader_;
    const std::vector<ColumnPlan>* columns_ = nullptr;
    std::map<std::string, std::size_t, std::less<>> positions_;
    std::vector<yyjson_val*> values_;
};

}  // namespace

std::unique_ptr<FileReader> open_json(const UploadedFile& file,
                                      const contract::ImportCommand& command, bool is_sampled) {
    return std::make_unique<JsonFileReader>(file, command, is_sampled);
}

}  // namespace dlog::duck
