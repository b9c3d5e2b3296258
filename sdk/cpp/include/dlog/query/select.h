/// Builds a SELECT statement step by step, and reads its rows. Internal to <dlog/query.h>, which
/// adds the types.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "dlog/client.h"
#include "dlog/query/column.h"
#include "dlog/result.h"
#include "dlog/sql.h"

namespace dlog::sdk {

enum class FieldKind : std::uint8_t { kBool, kSigned, kUnsigned, kFloat, kDecimal, kText, kTime };

/// A struct field, which must be able to hold the values of its column.
struct Field {
    std::string_view name = {};
    FieldKind kind = FieldKind::kText;
    std::uint8_t bytes = 0;  ///< The size of a numeric type.
    bool is_list = false;
};

struct OrderKey {
    std::string sql;
    bool is_descending = false;
};

/// The columns are expressions over the tables in the FROM clause. Tables have placeholder aliases
/// ("marks") until `text` names them, so that one statement can be nested in another.
class Select {
  public:
    Select(std::string_view topic, std::vector<Field> fields);
    Select(const Select& other);
    Select(Select&& other) noexcept;
    Select& operator=(const Select& other);
    Select& operator=(Select&& other) noexcept;
    ~Select();

    [[nodiscard]] const std::vector<std::string>& columns() const { return columns_; }

    /// Wraps the statement in a subquery if necessary. Call it before columns are used in
    /// expressions or replaced.
    void open_columns();
    void set_columns(std::vector<std::string> columns) { columns_ = std::move(columns); }
    /// Like `open_columns`. Call it before rows are filtered, joined or grouped.
    void open_rows();
    /// Wraps the statement in a subquery if necessary. Call it before `order`.
    void open_order();
    void where(std::string_view condition);
    void order(std::vector<OrderKey> keys);
    /// Without keys all rows are one group.
    void group(const std::vector<std::string>& keys, std::vector<std::string> columns);
    void limit(std::uint64_t count);
    void skip(std::uint64_t count);
    void make_distinct();
    /// Reads all topics as of `time`, except those that already have a time.
    void set_time(TimePoint time);

    // The joins append the columns of `right` to those of this query.

    /// A cross join.
    void join(Select right);
    /// A left outer join. Call `on` next, with a condition over the columns of both sides.
    void join_left(Select right);
    void on(std::string_view condition);
    /// Pairs the rows of both queries by position.
    void zip(Select right);
    /// A lateral join: `inner` may refer to the columns of this query. The result has only the
    /// columns of `inner`.
    void expand(Select inner);
    /// UNION ALL.
    void append(Select other);

    /// Gives all tables new placeholder aliases, so that they differ from those of any copy of this
    /// query.
    void renew();
    /// Applies the rewrites of `Query::optimize`.
    void optimize();
    /// Returns the logical plan, one operator per line.
    [[nodiscard]] std::string plan() const;
    /// Returns the SQL. `output` has the column types; timestamps are selected as milliseconds.
    [[nodiscard]] std::string text(const std::vector<Field>& output) const;

    struct Topic {
        std::string name;
        std::vector<Field> fields;
    };
    /// The topics that the statement reads, each with the struct fields that it must provide.
    [[nodiscard]] const std::vector<Topic>& topics() const { return topics_; }

  private:
    struct Source;
    struct Optimizer;

    Select();
    /// Makes `source` the only source, and selects all its columns.
    void read(Source source);
    /// Calls `visit` for this statement and all its subqueries.
    template <class Visit>
    void for_each_select(const Visit& visit);
    [[nodiscard]] std::string body(const std::vector<std::string>& columns) const;
    void add_plan(std::string indent, std::string& plan) const;
    /// Adds the plan of the join of the first `count` sources.
    void add_join_plan(std::size_t count, const std::string& indent, std::string& plan) const;
    /// Turns the statement into a subquery of a new statement.
    void nest();
    /// Selects all columns of a subquery, or of the UNION ALL of several.
    void nest_as(std::vector<Select> branches);
    /// Appends a row_number() column.
    void number_rows();
    /// Cross joins the sources of `other`, and takes over its conditions.
    void adopt(Select& other);

    std::vector<Topic> topics_;
    std::vector<Source> sources_;
    std::vector<std::string> where_;
    std::vector<std::string> group_;
    std::vector<OrderKey> order_;
    std::optional<std::uint64_t> limit_;
    std::uint64_t skip_ = 0;
    bool is_distinct_ = false;
    bool is_grouped_ = false;
    std::vector<std::string> columns_;
};

/// Checks the query's structs against their topics, once per client, and runs the query. `output`
/// has the column types.
[[nodiscard]] Result<QueryRows> run_select(Client& client, const Select& select,
                                           const std::vector<Field>& output);
/// Like `run_select`, but returns the node's physical plan instead of running the query.
[[nodiscard]] Result<std::string> explain_select(Client& client, const Select& select,
                                                 const std::vector<Field>& output);

// Each parses a value in PostgreSQL's text format, and returns false if it does not fit the type.
[[nodiscard]] bool read_value(std::string_view text, bool& value);
[[nodiscard]] bool read_value(std::string_view text, std::int64_t& value);
[[nodiscard]] bool read_value(std::string_view text, std::uint64_t& value);
[[nodiscard]] bool read_value(std::string_view text, double& value);
[[nodiscard]] bool read_value(std::string_view text, std::string& value);
[[nodiscard]] bool read_value(std::string_view text, TimePoint& value);
[[nodiscard]] bool read_value(std::string_view text, query::Decimal& value);
/// Splits an array in PostgreSQL's text format into its elements. NULL becomes nullopt.
[[nodiscard]] std::vector<std::optional<std::string>> list_items(std::string_view text);

/// Reads typed values from a result, column by column and row by row.
class RowReader {
  public:
    explicit RowReader(QueryRows rows) : rows_(std::move(rows)) {}

    [[nodiscard]] bool next();
    /// Reads the next column of the current row.
    template <class T>
    [[nodiscard]] T read() {
        const std::optional<std::string_view> text = rows_.text(column_++);
        T value{};
        if constexpr (kIsOptional<T>) {
            if (text && !convert(*text, value.emplace())) reject(kMisfit);
        } else if (!text) {
            reject("is NULL: make its field a std::optional, or use value_or in the query");
        } else if (!convert(*text, value)) {
            reject(kMisfit);
        }
        return value;
    }
    void skip_values(std::size_t count) { column_ += count; }
    [[nodiscard]] bool is_complete() const { return !error_ && rows_.is_complete(); }
    [[nodiscard]] const Error& error() const { return error_ ? *error_ : rows_.error(); }

  private:
    template <class T>
    [[nodiscard]] static bool convert(std::string_view text, T& value);
    static constexpr std::string_view kMisfit = "has a value that its field cannot hold";
    void reject(std::string_view why);

    QueryRows rows_;
    std::size_t column_ = 0;
    std::optional<Error> error_;
};

template <class T>
bool RowReader::convert(std::string_view text, T& value) {
    if constexpr (kFamilyOf<T> == Family::kList) {
        for (const std::optional<std::string>& item : list_items(text)) {
            typename T::value_type element{};
            if constexpr (kIsOptional<typename T::value_type>) {
                if (item && !convert(*item, element.emplace())) return false;
            } else {
                if (!item || !convert(*item, element)) return false;
            }
            value.push_back(std::move(element));
        }
        return true;
    } else if constexpr (std::integral<T> && !std::same_as<T, bool>) {
        std::conditional_t<std::is_signed_v<T>, std::int64_t, std::uint64_t> number = 0;
        if (!read_value(text, number) || !std::in_range<T>(number)) return false;
        value = static_cast<T>(number);
        return true;
    } else if constexpr (std::same_as<T, float>) {
        double number = 0;
        if (!read_value(text, number)) return false;
        value = static_cast<float>(number);
        return true;
    } else {
        return read_value(text, value);
    }
}

}  // namespace dlog::sdk
