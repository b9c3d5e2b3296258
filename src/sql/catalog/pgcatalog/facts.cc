#include "pgcatalog/facts.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/parse_number.h"

namespace dlog::pgcatalog {
namespace {

/// Columns not listed here hold a scalar, which is a number if it parses as one.
constexpr std::array<std::string_view, 3> kNumberLists = {"proargtypes", "proallargtypes",
                                                          "protrftypes"};
constexpr std::array<std::string_view, 4> kTextLists = {"proargmodes", "proargnames", "proconfig",
                                                        "columns"};
/// Text columns whose values may look like numbers.
constexpr std::array<std::string_view, 2> kTexts = {"agginitval", "aggminitval"};

enum class Form : std::uint8_t { kPlain, kText, kNumbers, kTexts };

Form form_of(std::string_view column) {
    if (std::ranges::count(kNumberLists, column) > 0) return Form::kNumbers;
    if (std::ranges::count(kTextLists, column) > 0) return Form::kTexts;
    return std::ranges::count(kTexts, column) > 0 ? Form::kText : Form::kPlain;
}

Cell plain_cell(std::string_view text) {
    const auto number = parse_as<std::int64_t>(text);
    return number ? Cell(*number) : Cell(text);
}

Cell cell_of(std::string_view text, Form form) {
    if (text == "\\N") return {};
    if (text == "\\E") text = "";
    if (form == Form::kPlain) return plain_cell(text);
    if (form == Form::kText) return text;
    const auto items = text.empty() ? std::vector<std::string_view>() : parts_of(text, ',');
    if (form == Form::kTexts) return Texts(items.begin(), items.end());
    Numbers numbers;
    for (const std::string_view item : items) numbers.push_back(plain_cell(item).number());
    return numbers;
}

/// tools/postgres_facts.py describes the format.
Rows parse(std::string_view text, std::span<const std::string_view> added) {
    auto lines = parts_of(text.substr(0, text.size() - 1), '\n');
    lines.insert(lines.end(), added.begin(), added.end());
    Rows rows(lines.at(0));
    std::vector<Form> forms;
    std::vector<Cell> common;
    for (const std::string_view value : parts_of(lines.at(1), '\t')) {
        forms.push_back(form_of(rows.names().at(forms.size())));
        common.push_back(cell_of(value, forms.back()));
    }
    for (std::size_t line = 2; line < lines.size(); ++line) {
        std::vector<Cell> row = common;
        const auto values = parts_of(lines[line], '\t');
        for (std::size_t i = 0; i < values.size(); ++i)
            if (!values[i].empty()) row.at(i) = cell_of(values[i], forms.at(i));
        rows.add(std::move(row));
    }
    return rows;
}

constexpr std::array<std::string_view, 17> kFiles = {
    "pg_type",     "relations",    "pg_proc",  "pg_namespace",  "pg_opclass", "pg_operator",
    "pg_am",       "pg_aggregate", "pg_amop",  "pg_amproc",     "pg_cast",    "pg_collation",
    "pg_language", "pg_opfamily",  "pg_range", "pg_tablespace", "keywords"};

/// pgvector's types, which continue the file of `pg_type`.
constexpr std::array<std::string_view, 2> kVectorTypeRows = {
    "16100\tvector\t2200\t\t\t\t\tU\t\t\t\t\t\t\t16101\t0\t0\t0\t0\t\t\t\ti\te\t\t\t\t\t\t\tvector",
    "16101\t_"
    "vector\t2200\t\t\t\t\t\t\t\t\t\t6179\t16100\t\t\t\t\t\t\t\t3816\ti\t\t\t\t\t\t\t\tvector[]"};

/// Each file has its own static variable, initialized on first use.
template <std::size_t kFile>
const Rows& parsed() {
    static const Rows& rows = *new Rows(
        parse(fact_text(kFiles[kFile]),
              kFiles[kFile] == "pg_type" ? kVectorTypeRows : std::span<const std::string_view>()));
    return rows;
}

template <std::size_t... kFile>
constexpr auto parsers(std::index_sequence<kFile...> /*files*/) {
    return std::array{&parsed<kFile>...};
}

}  // namespace

const Rows& fixed_rows(std::string_view table) {
    static constexpr auto kParsers = parsers(std::make_index_sequence<kFiles.size()>());
    static const Rows kNone;
    const auto* const file = std::ranges::find(kFiles, table);
    return file == kFiles.end() ? kNone : kParsers.at(file - kFiles.begin())();
}

std::optional<Fact> find_fact(std::string_view table, Oid oid) {
    const Rows& rows = fixed_rows(table);
    const Rows::Column oids = rows.column(rows.names().at(0));
    std::size_t first = 0;
    for (std::size_t end = rows.size(); first < end;) {
        const std::size_t middle = first + (end - first) / 2;
        if (oids[middle].number() < oid)
            first = middle + 1;
        else
            end = middle;
    }
    if (first == rows.size() || oids[first].number() != oid) return std::nullopt;
    return Fact(rows, first);
}

std::optional<Fact> find_fact(std::string_view table, std::string_view column,
                              std::string_view text) {
    const Rows& rows = fixed_rows(table);
    const Rows::Column texts = rows.column(column);
    for (std::size_t row = 0; row < rows.size(); ++row)
        if (texts[row].text() == text) return Fact(rows, row);
    return std::nullopt;
}

}  // namespace dlog::pgcatalog
