/// The interface through which the Prometheus, Jaeger and Loki APIs run SQL queries.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "contract/engine.h"
#include "wire/api/request.h"

namespace dlog::api {

/// Maximum size of a response body. A request that would exceed it fails.
inline constexpr std::size_t kBodyBytesMax = std::size_t{128} << 20;

/// Receives a statement's rows chunk by chunk. Returning an error fails the statement with it.
using TakeRows = std::function<contract::Result<void>(const contract::Chunk&)>;

/// Runs statements with the privileges of the requesting user. Not thread-safe.
class Source {
  public:
    virtual ~Source() = default;
    /// `take` must not start another statement. Fails with 42501 if the user may not read a table,
    /// whether it exists or not; with 42P01 if it does not exist; and with 57014 if cancelled.
    [[nodiscard]] virtual contract::Result<void> query(std::string_view sql,
                                                       const TakeRows& take) = 0;
    /// True if the client has disconnected or the request has timed out. Long computations must
    /// poll this often: an engine process that runs for two more seconds is killed.
    [[nodiscard]] virtual bool is_cancelled() const = 0;
};

/// Like `Source::query`, but a table that does not exist yet has no rows.
[[nodiscard]] contract::Result<void> read_rows(Source& source, std::string_view sql,
                                               const TakeRows& take);

/// Fails with SQLSTATE 57014 (query_canceled) if the source is cancelled.
[[nodiscard]] contract::Result<void> check_cancelled(const Source& source);

/// Returns a value of a text or JSON column, or an empty string for NULL.
[[nodiscard]] inline std::string_view text_at(const contract::Chunk& chunk, std::size_t column,
                                              std::size_t row) {
    const contract::Values& values = chunk.columns[column];
    return values.is_null_at(row) ? std::string_view() : values.at<std::string_view>(row);
}

/// Returns a value of a numeric column stored as `T`, or 0 for NULL.
template <class T>
[[nodiscard]] T number_at(const contract::Chunk& chunk, std::size_t column, std::size_t row) {
    const contract::Values& values = chunk.columns[column];
    return values.is_null_at(row) ? T() : values.at<T>(row);
}

}  // namespace dlog::api
