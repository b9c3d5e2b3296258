/// Rows of a catalog table, before conversion to its column types.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace dlog::pgcatalog {

using Oid = std::int64_t;
using Numbers = std::vector<std::int64_t>;
using Texts = std::vector<std::string>;

/// One value, or NULL. A boolean is stored as 0 or 1, and a `char` as a one-character string.
class Cell {
  public:
    Cell() = default;
    Cell(std::integral auto number) : value_(static_cast<std::int64_t>(number)) {}
    Cell(char letter);
    Cell(const char* text);
    Cell(std::string_view text);
    Cell(std::string text);
    Cell(Numbers numbers);
    Cell(Texts texts);
    template <class T>
    Cell(const std::optional<T>& value) {
        if (value) *this = Cell(*value);
    }

    [[nodiscard]] bool is_null() const { return value_.index() == 0; }
    /// These four accessors return zero or an empty value if the cell holds another type.
    [[nodiscard]] std::int64_t number() const;
    [[nodiscard]] std::string_view text() const;
    [[nodiscard]] const Numbers& numbers() const;
    [[nodiscard]] const Texts& texts() const;
    [[nodiscard]] bool is_number() const { return std::holds_alternative<std::int64_t>(value_); }

  private:
    std::variant<std::monostate, std::int64_t, std::string, Numbers, Texts> value_;
};

/// NULL for an empty text.
[[nodiscard]] Cell unless_empty(std::string_view text);

/// A set of rows that may omit some of its table's columns. An omitted column is NULL, or zero if
/// it is NOT NULL.
class Rows {
  public:
    /// The values of one column.
    class Column {
      public:
        Column(const Cell* first, std::size_t step) : first_(first), step_(step) {}
        [[nodiscard]] const Cell& operator[](std::size_t row) const { return first_[row * step_]; }

      private:
        const Cell* first_;
        std::size_t step_;
    };

    Rows() = default;
    /// `names` is space-separated, and must outlive this object.
    explicit Rows(std::string_view names);

    /// Takes a value for each of the names.
    void add(std::initializer_list<Cell> row);
    void add(std::vector<Cell> row);
    /// Adds the other rows, and those of their columns that these rows lack.
    void append(const Rows& other);
    /// Adds columns that have this value in all rows.
    void fill(std::string_view names, const Cell& value);

    [[nodiscard]] std::size_t size() const;
    [[nodiscard]] const std::vector<std::string_view>& names() const { return names_; }
    /// Valid until the next change. All its values are NULL if there is no such column.
    [[nodiscard]] Column column(std::string_view name) const;

  private:
    std::vector<std::string_view> names_;
    std::vector<Cell> cells_;
    std::vector<std::pair<std::string_view, Cell>> constants_;
};

/// Splits `text` at each occurrence of the separator `sign`.
[[nodiscard]] std::vector<std::string_view> parts_of(std::string_view text, char sign);

}  // namespace dlog::pgcatalog
