#include "pgcatalog/rows.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/assert.h"

namespace dlog::pgcatalog {

Cell::Cell(char letter) : value_(std::string(letter == 0 ? 0 : 1, letter)) {}
Cell::Cell(const char* text) : value_(std::string(text)) {}
Cell::Cell(std::string_view text) : value_(std::string(text)) {}
Cell::Cell(std::string text) : value_(std::move(text)) {}
Cell::Cell(Numbers numbers) : value_(std::move(numbers)) {}
Cell::Cell(Texts texts) : value_(std::move(texts)) {}

std::int64_t Cell::number() const {
    const auto* const number = std::get_if<std::int64_t>(&value_);
    return number == nullptr ? 0 : *number;
}

std::string_view Cell::text() const {
    const auto* const text = std::get_if<std::string>(&value_);
    return text == nullptr ? std::string_view("") : *text;
}

const Numbers& Cell::numbers() const {
    static const Numbers kNone;
    const auto* const numbers = std::get_if<Numbers>(&value_);
    return numbers == nullptr ? kNone : *numbers;
}

const Texts& Cell::texts() const {
    static const Texts kNone;
    const auto* const texts = std::get_if<Texts>(&value_);
    return texts == nullptr ? kNone : *texts;
}

Cell unless_empty(std::string_view text) {
    return text.empty() ? Cell() : Cell(text);
}

Rows::Rows(std::string_view names) : names_(parts_of(names, names.contains('\t') ? '\t' : ' ')) {}

void Rows::add(std::initializer_list<Cell> row) {
    DLOG_ASSERT(row.size() == names_.size(), row.size(), names_.size());
    cells_.insert(cells_.end(), row);
}

void Rows::add(std::vector<Cell> row) {
    DLOG_ASSERT(row.size() == names_.size(), row.size(), names_.size());
    std::ranges::move(row, std::back_inserter(cells_));
}

void Rows::append(const Rows& other) {
    if (other.size() == 0) return;
    const std::initializer_list<const Rows*> parts = {this, &other};
    std::set<std::string_view> names;
    for (const Rows* part : parts) {
        names.insert(part->names_.begin(), part->names_.end());
        for (const auto& [name, value] : part->constants_) names.insert(name);
    }
    Rows all;
    all.names_.assign(names.begin(), names.end());
    for (const Rows* part : parts) {
        std::vector<Column> columns;
        for (const std::string_view name : names) columns.push_back(part->column(name));
        for (std::size_t row = 0; row < part->size(); ++row)
            for (const Column& values : columns) all.cells_.push_back(values[row]);
    }
    *this = std::move(all);
}

void Rows::fill(std::string_view names, const Cell& value) {
    for (const std::string_view name : parts_of(names, ' ')) constants_.emplace_back(name, value);
}

std::size_t Rows::size() const {
    return names_.empty() ? 0 : cells_.size() / names_.size();
}

Rows::Column Rows::column(std::string_view name) const {
    static const Cell kNull;
    const auto found = std::ranges::find(names_, name);
    if (found != names_.end() && !cells_.empty())
        return {cells_.data() + (found - names_.begin()), names_.size()};
    for (const auto& [constant_name, value] : constants_)
        if (constant_name == name) return {&value, 0};
    return {&kNull, 0};
}

std::vector<std::string_view> parts_of(std::string_view text, char sign) {
    std::vector<std::string_view> parts;
    for (std::size_t at = 0; at <= text.size();) {
        const std::size_t end = std::min(text.find(sign, at), text.size());
        parts.push_back(text.substr(at, end - at));
        at = end + 1;
    }
    return parts;
}

}  // namespace dlog::pgcatalog
