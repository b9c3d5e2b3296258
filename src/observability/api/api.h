/// Where an API gets its rows from.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "api/request.h"
#include "contract/engine.h"

namespace dlog::api {

/// A larger response is refused.
inline constexpr std::size_t kBodyBytesMax = std::size_t{128} << 20;

/// Gets the rows of a statement chunk by chunk. An error ends the statement, and is its result.
using TakeRows = std::function<contract::Result<void>(const contract::Chunk&)>;

/// Runs statements with the rights of the user who asks. For one thread.
class Source {
  public:
    virtual ~Source() = default;
    /// `take` must not start another statement. Fails with 42501 if the user may not read a table,
    /// whether it exists or not; with 42P01 if it does not exist; and with 57014 if cancelled.
    [[nodiscard]] virtual contract::Result<void> query(std::string_view sql,
                                                     const TakeRows& take) = 0;
    /// The client has gone, or the time is up. Long computations must ask often: an engine that
    /// goes on for two more seconds is ended.
    [[nodiscard]] virtual bool is_cancelled() const = 0;
};

/// Like `Source::query`, but a table that does not exist yet has no rows.
[[nodiscard]] contract::Result<void> read_rows(Source& source, std::string_view sql,
                                             const TakeRows& take);

/// Fails as a cancelled statement does, if the source is cancelled.
[[nodiscard]] contract::Result<void> check_cancelled(const Source& source);

/// The value of a column of text or JSON. It is empty for NULL.
[[nodiscard]] inline std::string_view text_at(const contract::Chunk& chunk, std::size_t column,
                                              std::size_t row) {
    const contract::Values& values = chunk.columns[column];
    return values.is_null_at(row) ? std::string_view() : values.at<std::string_view>(row);
}

/// The value of a column of numbers, which lie in memory as `T`. It is 0 for NULL.
template <class T>
[[nodiscard]] T number_at(const contract::Chunk& chunk, std::size_t column, std::size_t row) {
    const contract::Values& values = chunk.columns[column];
    return values.is_null_at(row) ? T() : values.at<T>(row);
}

}  // namespace dlog::api
