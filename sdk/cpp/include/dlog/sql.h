/// SQL queries over topics, and their results. Included by <dlog/query.h>, but not by
/// <dlog/client.h>. Requires DLog brokers.
///
///     auto rows = client.query_sql(
///         "SELECT user_id, COUNT(*) AS event_count FROM events WHERE action = $1 GROUP BY
///         user_id",
///         {"login"});
///     if (!rows) return fail(rows.error().text.c_str());
///     while (rows->next()) use(rows->get<std::int64_t>(0), rows->get<std::int64_t>(1));
///     if (!rows->is_complete()) return fail(rows->error().text.c_str());
///
/// `client.query_jsonpath("orders", "$.items[?@.price > 100].sku")` gives its matches as such rows.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dlog/client.h"
#include "dlog/result.h"

namespace dlog {

namespace sdk {
struct RowsCore;
}

/// A parameter for `$1`, `$2` and so on, sent in text format. `std::nullopt` is NULL.
class SqlValue {
  public:
    SqlValue(std::nullopt_t) {}                         // NOLINT(google-explicit-constructor)
    SqlValue(std::string_view text) : text_(text) {}    // NOLINT(google-explicit-constructor)
    SqlValue(const char* text) : text_(text) {}         // NOLINT(google-explicit-constructor)
    SqlValue(const std::string& text) : text_(text) {}  // NOLINT(google-explicit-constructor)
    SqlValue(bool value) : text_(value ? "t" : "f") {}  // NOLINT(google-explicit-constructor)
    template <std::integral Number>
    SqlValue(Number value) : text_(std::to_string(value)) {}  // NOLINT(google-explicit-constructor)
    SqlValue(double value);                                   // NOLINT(google-explicit-constructor)

    [[nodiscard]] const std::optional<std::string>& text() const { return text_; }

  private:
    std::optional<std::string> text_;
};

/// The name and type of a result column.
struct QueryColumn {
    std::string name;
    /// The PostgreSQL type OID (`pg_type.oid`): 20 for BIGINT, 25 for TEXT.
    std::int32_t type = 25;
};

/// Options for `Client::stream_sql`.
struct StreamOptions {
    /// Continues after this `QueryRows::token` of the same query, unless it is empty.
    std::string resume = {};
    /// While there are no changes, `next` calls this with a current token every few seconds.
    std::function<void(std::string_view token)> on_idle = {};
};

/// A forward-only cursor over a query result, which is streamed from the broker. Not thread-safe.
/// The client must outlive it.
class QueryRows {
  public:
    explicit QueryRows(sdk::RowsCore* core) : core_(core) {}
    QueryRows(QueryRows&& other) noexcept;
    QueryRows& operator=(QueryRows&& other) noexcept;
    /// Closes the session. If rows are unread, the broker cancels the statement.
    ~QueryRows();

    /// Returns the result columns in order. Empty for a statement that returns no result set.
    [[nodiscard]] const std::vector<QueryColumn>& columns() const;
    /// Advances to the next row, blocking until it arrives. Call it before reading the first row.
    /// Returns false after the last row or an error.
    [[nodiscard]] bool next();
    /// Returns false if the rows ended because of `error`. Call it after `next` has returned false.
    [[nodiscard]] bool is_complete() const;
    [[nodiscard]] const Error& error() const;
    /// For `stream_sql`: the token that resumes after the current row, if that is the last of a
    /// batch, and otherwise an empty string. The view is valid until the next call to `next`.
    [[nodiscard]] std::string_view token() const;

    // Tests a value of the current row. Columns are numbered from 0.

    [[nodiscard]] bool is_null(std::size_t column) const { return !text(column).has_value(); }
    /// Returns the value in PostgreSQL's text format, or nullopt for NULL or an invalid column. The
    /// view is valid until the next call to `next`.
    [[nodiscard]] std::optional<std::string_view> text(std::size_t column) const;
    /// Like `text`, but keeps the quotes of a string in a JSON column of `query_cypher`. Use it to
    /// distinguish the string "1" from the number 1.
    [[nodiscard]] std::optional<std::string_view> raw(std::size_t column) const;
    /// Converts the value to a number, a bool or a string. NULL yields 0, false or an empty string,
    /// and so does a value that cannot be parsed as `T`.
    template <class T>
    [[nodiscard]] T get(std::size_t column) const {
        const std::string_view value = text(column).value_or("");
        if constexpr (std::same_as<T, bool>) {
            return value == "t" || value == "true";
        } else if constexpr (std::integral<T>) {
            return static_cast<T>(integer(value));
        } else if constexpr (std::floating_point<T>) {
            return static_cast<T>(number(value));
        } else {
            return T(value);
        }
    }

  private:
    friend class Client;
    [[nodiscard]] static std::int64_t integer(std::string_view text);
    [[nodiscard]] static double number(std::string_view text);
    sdk::RowsCore* core_ = nullptr;
};

/// A query result in the Arrow IPC streaming format (schema, record batches, end marker), streamed
/// from the broker in chunks. Not thread-safe. The client must outlive it.
///
///     auto result = client.query_arrow("SELECT * FROM events");
///     if (!result) return fail(result.error().text.c_str());
///     arrow::ipc::StreamDecoder decoder(listener);
///     while (const auto bytes = result->next()) decoder.Consume(bytes->data(), bytes->size());
///     if (!result->is_complete()) return fail(result->error().text.c_str());
class QueryBytes {
  public:
    explicit QueryBytes(QueryRows pieces) : pieces_(std::move(pieces)) {}

    /// Blocks until more bytes arrive. They are valid until the next call. Returns nullopt at the
    /// end of the stream or after an error.
    [[nodiscard]] std::optional<std::string_view> next() {
        return pieces_.next() ? pieces_.text(0) : std::nullopt;
    }
    /// Returns false if the stream ended because of `error`. Call it after the last `next`.
    [[nodiscard]] bool is_complete() const { return pieces_.is_complete(); }
    [[nodiscard]] const Error& error() const { return pieces_.error(); }

  private:
    QueryRows pieces_;
};

}  // namespace dlog
