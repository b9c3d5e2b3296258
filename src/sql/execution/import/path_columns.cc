#include "import/path_columns.h"

#include <utility>

#include "base/ascii.h"

namespace dlog::duck {
namespace {

/// Whether the value is NULL in a column that is not text. Older versions of DuckDB write `NULL`.
bool is_blank_directory(const std::optional<std::string>& value) {
    return !value || value->empty() || value == "NULL";
}

}  // namespace

void PathColumn::observe(TypeInference& inference) const {
    ValueShape& shape = inference.column(lower_ascii(name));
    if (!is_blank_directory(value)) TypeInference::observe_field(*value, shape);
}

duckdb::Value PathColumn::text_for(const duckdb::LogicalType& type) const {
    if (type.id() == duckdb::LogicalTypeId::VARCHAR ? !value : is_blank_directory(value))
        return duckdb::Value(duckdb::LogicalType::VARCHAR);
    std::string text = *value;
    // Paths pad numbers so that they sort, as in `month=03`.
    while (type.IsIntegral() && text.size() > 1 && text.starts_with('0')) text.erase(0, 1);
    return {std::move(text)};
}

duckdb::LogicalType PathColumn::inferred_type(duckdb::ClientContext& context,
                                              const TypeInference& inference,
                                              contract::DateOrder order) const {
    return inference.type_of(context, {lower_ascii(name)}, order);
}

std::string PathColumn::override_warning() const {
    return "column " + name + " is taken from the directories " + name + "=, not from the files";
}

PathColumns path_columns_of(std::string_view url) {
    const auto decoded = [](std::string_view text) {
        return duckdb::StringUtil::URLDecode(std::string(text));
    };
    PathColumns found;
    for (std::size_t end = 0; (end = url.find('/')) != url.npos; url.remove_prefix(end + 1)) {
        const std::string_view directory = url.substr(0, end);
        const std::size_t sign = directory.find('=');
        if (sign == 0 || sign == directory.npos) continue;
        const std::string_view value = directory.substr(sign + 1);
        PathColumn column{.name = decoded(directory.substr(0, sign)), .value = {}};
        if (value != "__HIVE_DEFAULT_PARTITION__") column.value = decoded(value);
        std::erase_if(found, [&](const PathColumn& outer) {
            return equal_ignoring_case(outer.name, column.name);
        });
        found.push_back(std::move(column));
    }
    return found;
}

}  // namespace dlog::duck
