/// Type-checked queries: using an unknown field or a value of the wrong type does not compile. Not
/// included by <dlog/client.h>. Requires DLog brokers.
///
///     struct User {
///         std::int64_t id;
///         std::string name;
///         int age;
///     };
///     using namespace dlog::query;
///
///     auto adults = from<User>("users").filter([](auto u) { return u[&User::age] > 25; });
///     dlog::Result<std::vector<User>> found = adults.run(*client);
///     auto names = where(column(&User::age) > 25) | select(&User::name);
///     dlog::Result<std::vector<std::string>> few = (from<User>("users") | names).run(*client);
///
/// If the struct is a template over its field types, columns can be accessed by name:
///
///     template <template <class> class Of>
///     struct User {
///         Of<std::int64_t> id;
///         Of<std::string> name;
///         Of<int> age;
///     };
///     auto adults = from<User>("users").filter([](auto u) { return u.age > 25; });
///     dlog::Result<std::vector<User<Plain>>> found = adults.run(*client);
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "dlog/client.h"
#include "dlog/query/column.h"
#include "dlog/query/fields.h"
#include "dlog/query/functions.h"
#include "dlog/query/operators.h"
#include "dlog/query/rows.h"
#include "dlog/query/select.h"
#include "dlog/result.h"
#include "dlog/sql.h"
#include "dlog/time.h"

namespace dlog::query {

template <class Row>
class Query;

/// A forward-only cursor over typed rows, which are streamed from the broker. Not thread-safe. The
/// client must outlive it.
///
///     auto users = query.stream(*client);
///     if (!users) return fail(users.error().text.c_str());
///     for (const User& user : *users) use(user);
///     if (!users->is_complete()) return fail(users->error().text.c_str());
template <class Row>
class Answer {
  public:
    using Value = typename sdk::Shape<Row>::Value;
    explicit Answer(QueryRows rows) : reader_(std::move(rows)) {}

    /// Blocks until the next row arrives. Returns nullopt after the last row or an error. A value
    /// that does not fit its field is a kBadRequest error.
    [[nodiscard]] std::optional<Value> next() {
        if (!reader_.next()) return std::nullopt;
        Value value = sdk::Shape<Row>::read(reader_);
        if (!reader_.is_complete()) return std::nullopt;
        return value;
    }
    /// Returns false if the rows ended because of `error`. Call it after the last row.
    [[nodiscard]] bool is_complete() const { return reader_.is_complete(); }
    [[nodiscard]] const Error& error() const { return reader_.error(); }

    struct End {};
    class Iterator {
      public:
        explicit Iterator(Answer* answer) : answer_(answer), value_(answer->next()) {}
        [[nodiscard]] const Value& operator*() const { return *value_; }
        Iterator& operator++() {
            value_ = answer_->next();
            return *this;
        }
        friend bool operator==(const Iterator& at, End /*end*/) { return !at.value_; }

      private:
        Answer* answer_;
        std::optional<Value> value_;
    };
    /// Starts at the next unread row. The rows can be iterated only once.
    [[nodiscard]] Iterator begin() { return Iterator(this); }
    [[nodiscard]] End end() const { return {}; }

  private:
    sdk::RowReader reader_;
};

/// The grouped rows that `Query::group_by` returns.
template <class Key, class Row>
class Groups {
  public:
    Groups(sdk::Select select, std::vector<std::string> keys)
        : select_(std::move(select)), keys_(std::move(keys)) {}

    /// Returns a query with one row per group. `make` is called with the keys and the row. It may
    /// use the row's columns only inside aggregate functions such as `sum` and `count`.
    template <class Make>
    [[nodiscard]] auto map(Make make) const;

  private:
    sdk::Select select_;
    std::vector<std::string> keys_;
};

/// An immutable, lazily evaluated query. Thread-safe. Each step returns a new query; only functions
/// with a `Client` contact a broker. A step calls its function once, with column expressions
/// instead of values. After `join`, the functions take one argument per side.
template <class Row>
class Query {
  public:
    using Value = typename sdk::Shape<Row>::Value;
    explicit Query(sdk::Select select) : select_(std::move(select)) {}

    /// WHERE: keeps the rows for which `condition` is true, and drops those for which it is NULL.
    template <class Condition>
    [[nodiscard]] Query filter(Condition condition) const;
    /// SELECT: `make` returns a column, a constant, a struct's columns, or a `row` of these.
    template <class Make>
    [[nodiscard]] auto map(Make make) const;
    /// A lateral join: `make` returns a query for each row, and the result has the rows of all
    /// those queries.
    template <class Make>
    [[nodiscard]] auto flat_map(Make make) const;

    /// An inner join. `condition` takes the parts of both rows.
    template <class Other, class Condition>
    [[nodiscard]] auto join(const Query<Other>& other, Condition condition) const;
    /// A left outer join. The right side is a `std::optional`, which is empty for unmatched rows.
    template <class Other, class Condition>
    [[nodiscard]] auto left_join(const Query<Other>& other, Condition condition) const;
    /// Pairs the rows of both queries by position, and stops at the end of the shorter one. One
    /// statement reads both sides, from the same snapshot.
    template <class Other>
    [[nodiscard]] auto zip(const Query<Other>& other) const;
    /// UNION ALL: returns the rows of both queries, including duplicates, in no defined order.
    [[nodiscard]] Query concat(const Query& other) const;

    /// GROUP BY. `key` returns one column, or several as a `row`. Call `map` on the result.
    template <class Key>
    [[nodiscard]] auto group_by(Key key) const;
    /// Aggregates all rows into one: `aggregate([](auto u) { return row(count(), max(u.age)); })`.
    template <class Make>
    [[nodiscard]] auto aggregate(Make make) const;

    /// ORDER BY, ascending unless a key is wrapped in `descending`. Replaces any earlier order.
    template <class... Keys>
    [[nodiscard]] Query order_by(Keys... keys) const;
    /// LIMIT: keeps the first `count` rows. Steps apply in call order, so call `skip` first to
    /// page.
    [[nodiscard]] Query limit(std::uint64_t count) const;
    /// OFFSET: drops the first `count` rows.
    [[nodiscard]] Query skip(std::uint64_t count) const;
    /// Removes duplicate rows. Discards any earlier order, as `group_by` does.
    [[nodiscard]] Query distinct() const;
    /// Time travel: reads the topics as of `time`, except for inputs with their own `as_of`.
    [[nodiscard]] Query as_of(TimePoint time) const;
    /// Maps the columns to the fields of a plain struct by position. A mismatch does not compile.
    template <class Struct>
    [[nodiscard]] Query<sdk::Columns<Struct>> as() const;
    /// Returns an equivalent query after algebraic rewrites, which `explain` and `sql` show:
    /// predicate pushdown, join conditions instead of filtered cross joins, limit pushdown into
    /// `concat`, and column pruning. The node optimizes each statement in any case.
    [[nodiscard]] Query optimize() const;

    /// Runs the query, and blocks until the first rows arrive. Each client checks a struct against
    /// its topic on first use, and fails with kBadRequest if a column is missing or has an
    /// incompatible type. Other errors are those of `Client::query_sql`.
    [[nodiscard]] Result<Answer<Row>> stream(Client& client) const;
    /// Like `stream`, but blocks until all rows are in memory. Returns no rows after an error.
    [[nodiscard]] Result<std::vector<Value>> run(Client& client) const;
    /// A synonym of `run`, as in DataFrame libraries.
    [[nodiscard]] Result<std::vector<Value>> collect(Client& client) const { return run(client); }
    /// Runs the query with LIMIT 1. Returns nullopt if there is no row.
    [[nodiscard]] Result<std::optional<Value>> first(Client& client) const;
    /// Returns the SQL statement that the query runs.
    [[nodiscard]] std::string sql() const { return select_.text(sdk::output_of<Row>()); }
    /// Returns the logical plan: one operator per line, above its indented inputs.
    [[nodiscard]] std::string explain() const { return select_.plan(); }
    /// Returns the physical plan that the node would run (EXPLAIN). Fails like `stream`.
    [[nodiscard]] Result<std::string> explain(Client& client) const {
        return sdk::explain_select(client, select_, sdk::output_of<Row>());
    }

    /// Internal to the library.
    [[nodiscard]] const sdk::Select& select() const { return select_; }

  private:
    sdk::Select select_;
};

/// Returns a query over all rows of a topic. The struct has 1 to 26 fields, which are matched to
/// columns by name and may be a subset. Use `std::optional` for a nullable column.
template <class Struct>
[[nodiscard]] Query<sdk::Columns<Struct>> from(std::string_view topic);
template <template <template <class> class> class Struct>
[[nodiscard]] Query<Struct<Column>> from(std::string_view topic);

}  // namespace dlog::query

// The definitions of the templates declared above.
#include "dlog/query/stages.h"  // IWYU pragma: export
#include "dlog/query/steps.h"   // IWYU pragma: export
