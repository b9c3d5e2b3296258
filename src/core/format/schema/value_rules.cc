#include "schema/value_rules.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/row_key.h"
#include "base/text.h"
#include "schema/generated.h"
#include "schema/text_cast.h"
#include "schema/written_text.h"

namespace dlog::schema {

namespace {

constexpr std::size_t kShownBytes = 100;

bool is_in_range(std::int64_t number, const ColumnType& type) {
    return number >= type.least &&
           (number < 0 || static_cast<std::uint64_t>(number) <= type.greatest);
}

/// Returns true if the number neither overflows nor underflows the type.
template <class T>
bool has_room(std::string_view number) {
    T value = 0;
    const auto read = std::from_chars(number.data(), number.data() + number.size(), value);
    return read.ec == std::errc() && std::isfinite(value);
}

/// `number` has a fraction, an exponent, or more than 64 bits.
bool fits_real(std::string_view number, const ColumnType& type) {
    switch (type.kind) {
        case TypeKind::kInteger:
            return is_whole_number(number, type.least, type.greatest);
        case TypeKind::kFloat:
            return type.name == "FLOAT" ? has_room<float>(number) : has_room<double>(number);
        case TypeKind::kText:
            return true;
        case TypeKind::kDecimal:
            return fits_text(number, type);
        default:
            return false;
    }
}

/// `number` is an integer in text form.
bool fits_whole(std::string_view number, bool is_in_type_range, const ColumnType& type) {
    switch (type.kind) {
        case TypeKind::kInteger:
            return is_in_type_range;
        case TypeKind::kFloat:
        case TypeKind::kText:
            return true;
        default:
            return fits_text(number, type);
    }
}

bool is_number(const ColumnType& type) {
    return type.kind == TypeKind::kBoolean || type.kind == TypeKind::kInteger ||
           type.kind == TypeKind::kFloat || type.kind == TypeKind::kDecimal;
}

std::string shown_text(std::string_view text) {
    std::string shown = "\"";
    append_json_text(shown, text.substr(0, kShownBytes));
    return shown + (text.size() > kShownBytes ? "..." : "\"");
}

}  // namespace

/// A SAX handler for nlohmann's parser (json_sax). Columns are the elements of an array or the
/// members of the top-level object. If a member name repeats, the first one is used, as in SQL.
class ValueRules::Reader {
  public:
    Reader(const std::vector<TypedColumn>& columns, bool is_list)
        : columns_(columns), is_list_(is_list), was_met_(columns.size()) {}

    [[nodiscard]] std::optional<std::string> misfit() const {
        // The parser closes every object and array that it opens, unless it reports an error.
        DLOG_ASSERT(depth_ == 0 || !error_.empty(), depth_);
        if (is_list_ && (!error_.empty() || !is_well_ || next_ != columns_.size())) {
            return "the key is not a JSON array of length " + std::to_string(columns_.size());
        }
        if (!error_.empty()) return "the value is not valid JSON: " + error_;
        if (!is_well_) return "the value is not a JSON object";
        if (!misfit_.empty()) return misfit_;
        for (std::size_t i = 0; i < columns_.size(); ++i) {
            if (columns_[i].is_required && !was_met_[i])
                return columns_[i].name + ": the column is NOT NULL, and the member is missing";
        }
        return std::nullopt;
    }

    /// The array in SQL's canonical form. Non-canonical elements are omitted, so it then differs
    /// from the input.
    [[nodiscard]] std::string written() const { return written_ + ']'; }

    // NOLINTBEGIN(readability-identifier-naming): the library's names
    bool null() {
        begin_value();
        // A JSON column reads this as the JSON value null.
        if (has_column() && column().is_required && !column().type.name.starts_with("JSON"))
            judge(false, "null", " NOT NULL");
        return end_value();
    }
    bool boolean(bool value) {
        begin_value();
        const std::string_view text = value ? "true" : "false";
        if (has_column()) {
            const ColumnType& type = column().type;
            judge(type.kind == TypeKind::kText || type.kind == TypeKind::kBoolean, text);
            write(text);
        }
        return end_value();
    }
    bool number_integer(std::int64_t value) {
        begin_value();
        const std::string text = std::to_string(value);
        if (has_column()) {
            judge(fits_whole(text, is_in_range(value, column().type), column().type), text);
            write(text);
        }
        return end_value();
    }
    bool number_unsigned(std::uint64_t value) {
        begin_value();
        const std::string text = std::to_string(value);
        if (has_column()) {
            judge(fits_whole(text, value <= column().type.greatest, column().type), text);
            write(text);
        }
        return end_value();
    }
    bool number_float(double /*value*/, const std::string& text) {
        begin_value();
        if (has_column()) judge(fits_real(text, column().type), text);
        write(text);
        return end_value();
    }
    bool string(std::string& value) {
        begin_value();
        if (has_column()) judge(fits_text(value, column().type), shown_text(value));
        write(value);
        return end_value();
    }
    bool binary(std::vector<std::uint8_t>& /*value*/) { return false; }
    bool start_object(std::size_t /*size*/) { return begin("an object", true); }
    bool end_object() { return end(); }
    bool start_array(std::size_t /*size*/) { return begin("a list", false); }
    bool end_array() { return end(); }
    bool key(std::string& name) {
        if (depth_ != 1 || is_list_) return true;
        const auto found = std::ranges::find(columns_, name, &TypedColumn::name);
        const auto at = static_cast<std::size_t>(found - columns_.begin());
        column_ = found == columns_.end() || was_met_[at] ? kNone : at;
        if (column_ != kNone) was_met_[at] = true;
        return true;
    }
    bool parse_error(std::size_t position, const std::string& /*token*/,
                     const nlohmann::detail::exception& /*error*/) {
        error_ = "byte " + std::to_string(position) + " is not expected";
        return false;
    }
    // NOLINTEND(readability-identifier-naming)

  private:
    static constexpr std::size_t kNone = std::numeric_limits<std::size_t>::max();

    [[nodiscard]] bool has_column() const { return depth_ == 1 && column_ != kNone; }
    [[nodiscard]] const TypedColumn& column() const {
        DLOG_ASSERT(has_column());
        return columns_[column_];
    }

    /// If several columns are invalid, only the first in column order is reported.
    void judge(bool fits, std::string_view shown, const char* constraint = "") {
        if (fits || column_ >= misfit_at_) return;
        misfit_at_ = column_;
        misfit_ = column().name + ": " + std::string(shown.substr(0, 2 * kShownBytes)) +
                  " is not a valid " + column().type.name + constraint;
    }
    void write(std::string_view element) {
        if (!is_list_ || !has_column() || !is_written(element, column().type)) return;
        append_key_column(written_, element, is_number(column().type));
    }
    void begin_value() {
        if (depth_ != 1 || !is_list_) return;
        column_ = next_ < columns_.size() ? next_ : kNone;
        ++next_;
    }
    bool begin(std::string_view what, bool is_object) {
        if (depth_ == 0) is_well_ = is_object != is_list_;
        begin_value();
        if (has_column()) judge(column().type.kind == TypeKind::kText, what);
        ++depth_;
        return true;
    }
    bool end() {
        DLOG_ASSERT(depth_ > 0);
        --depth_;
        return end_value();
    }
    bool end_value() {
        if (depth_ == 1) column_ = kNone;
        return true;
    }

    const std::vector<TypedColumn>& columns_;
    const bool is_list_;
    std::size_t next_ = 0;  ///< the index of the next array element
    std::vector<bool> was_met_;
    std::size_t depth_ = 0;
    std::size_t column_ = kNone;  ///< the column of the next value
    bool is_well_ = false;        ///< The top-level value is the expected object or array.
    std::string written_;         ///< the array without its closing bracket
    std::string error_;
    std::string misfit_;
    std::size_t misfit_at_ = kNone;
};

std::expected<ValueRules, std::string> ValueRules::of(const std::vector<Column>& columns) {
    ValueRules rules;
    for (const Column& column : columns) {
        // SQL ignores the member of a generated column. With NOT NULL it cannot be checked here.
        if (is_generated(column) && !column.is_required) continue;
        auto type = parse_type(column.type);
        if (!type || is_generated(column)) {
            return std::unexpected("values of the column " + column.name + " " + column.type +
                                   " cannot be checked");
        }
        rules.columns_.push_back({.name = column.member(),
                                  .type = *std::move(type),
                                  .is_required = column.is_required && !column.is_key});
        if (!column.is_key) continue;
        rules.key_.push_back(rules.columns_.back());
        // Column types treat `char(n)` like other string types, but record keys must handle it
        // separately.
        const std::string declared = lower_ascii(column.type);
        if (declared.starts_with("char") || declared.starts_with("bpchar"))
            rules.key_.back().type.name = "CHAR";
    }
    return rules;
}

std::optional<std::string> ValueRules::find_value_error(std::string_view value) const {
    // The JSON library would skip a byte order mark and stop at a zero byte.
    if (value.starts_with("\xEF\xBB\xBF") || value.contains('\0')) {
        return "the value is not valid JSON: byte " +
               std::to_string(value.starts_with("\xEF\xBB\xBF") ? 1 : value.find('\0') + 1) +
               " is not expected";
    }
    Reader reader(columns_, false);
    (void)nlohmann::json::sax_parse(value.begin(), value.end(), &reader);
    return reader.misfit();
}

std::optional<std::string> ValueRules::find_key_error(std::string_view key) const {
    if (key_.empty()) return std::nullopt;
    if (!is_utf8(key)) return "the key is not valid UTF-8";
    if (key_.size() == 1) {
        const TypedColumn& column = key_.front();
        const bool fits = fits_text(key, column.type);
        if (fits && is_written(key, column.type)) return std::nullopt;
        return column.name + ": the key " + shown_text(key) + " is not a valid " +
               column.type.name + (fits ? " in canonical form" : "");
    }
    Reader reader(key_, true);
    (void)nlohmann::json::sax_parse(key.begin(), key.end(), &reader);
    auto misfit = reader.misfit();
    if (!misfit && reader.written() != key) misfit = "the key is not a canonical JSON array";
    return misfit;
}

const Column* find_null_violation(const std::vector<Column>& columns, std::string_view object) {
    if (std::ranges::none_of(columns, &Column::is_required)) return nullptr;
    const auto members = nlohmann::json::parse(object, nullptr, /*allow_exceptions=*/false);
    for (const Column& column : columns) {
        const auto member = members.find(column.member());
        if (!column.is_required || is_generated(column)) continue;
        if (member == members.end() || member->is_null()) return &column;
    }
    return nullptr;
}

}  // namespace dlog::schema
