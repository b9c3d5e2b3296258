/// The types in which a node's listeners and the SQL engine exchange client bytes. They are plain
/// data, so that the engine can run in a separate process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "contract/pause.h"
#include "wire/api/request.h"
#include "wire/error.h"
#include "wire/messages.h"

namespace dlog::wire {

/// An authenticated PostgreSQL client. Its messages are the session's input. The session first
/// sends the startup response.
struct PostgresClient {
    /// The startup parameters, already validated by `Settings::start`.
    std::vector<std::pair<std::string, std::string>> parameters;
    /// Sent to the client as BackendKeyData, so that another connection can cancel its statements.
    CancelRequest cancel_key;
    std::string database = {};  ///< a created database, or empty for the default one
};

enum class RowFormat : std::uint8_t {
    kJson,       ///< an array with an object for each row
    kJsonLines,  ///< one object per line
    kCsv,
    kParquet,
    kArrow,  ///< an Arrow IPC stream
    /// One line with the columns, one array per row, and a final line with the statement's status.
    kRows,
    kEvents,  ///< server-sent events, one object per row
};

enum class SparqlSyntax : std::uint8_t { kJson, kXml, kCsv, kTsv, kNTriples };

/// A SPARQL result format.
struct SparqlFormat {
    SparqlSyntax format = SparqlSyntax::kJson;
    /// The result variables. The SQL column names may differ, because SQL treats ?x and ?X as
    /// equal.
    std::vector<std::string> variables = {};
};

/// The response needs no rows, only `Response::changed_rows`.
struct NoRows {};

/// A statement received over HTTP. Its rows form the response body. It takes no input.
struct HttpStatement {
    std::string text;
    std::variant<RowFormat, SparqlFormat, NoRows> format;
    /// If set, the statement is read-only and sees all tables as of this time.
    Timestamp at = kNoTimestamp;
    /// Time travel compares record timestamps instead of commit timestamps.
    bool uses_record_time = false;
    std::string database = {};  ///< as in `PostgresClient`
    /// The node has written the statement with topic names, so it runs in the default database,
    /// even for a tenant's user.
    bool names_topics = false;
};

/// A Prometheus, Jaeger or Loki API request. The session returns its response and takes no input.
struct ApiRequest {
    api::Request request;
    /// The node interrupts the request if the response is not ready within this time.
    Duration time_limit;
    std::string database = {};  ///< as in `PostgresClient`
};

/// The client, the statement or the request that a session is opened for.
using SessionKind = std::variant<PostgresClient, HttpStatement, ApiRequest>;

[[nodiscard]] inline std::string database_of(const SessionKind& kind) {
    return std::visit([](const auto& one) { return one.database; }, kind);
}

/// The state of a session after a response chunk.
enum class Next : std::uint8_t {
    kInput,   ///< It needs complete client messages.
    kOutput,  ///< It has more output, and needs no input.
    kEnd,     ///< It has ended.
};

/// The limit on the saved state of a suspended session.
constexpr std::size_t kSavedSessionBytesMax = 256 << 10;

/// The limit of `Response::warnings`. Proxies reject responses with large headers.
constexpr std::size_t kWarningBytesMax = 2048;

/// One chunk of a session's response, with the session state that the node needs.
struct Response {
    /// Sent to the client unchanged. Not empty if more of the response follows.
    Buffer bytes = {};
    Next next = Next::kEnd;
    /// Whether a transaction is open after these bytes. A COMMIT in progress is not flagged here:
    /// the node executes commits itself (`contract::Writer`), so it already knows about them.
    bool is_in_transaction = false;
    /// The timeout for the next response. Zero means no limit.
    Duration statement_timeout = {};
    /// The session ends if the client now sends nothing for this long. Zero means the default.
    Duration idle_timeout = {};
    /// The error of an HttpStatement, sent without bytes. The listener turns it into an HTTP
    /// response. A PostgresClient receives its errors in `bytes`.
    std::optional<Error> error = {};
    /// The number of rows affected by a statement with the format NoRows. Empty if the statement
    /// returns rows, as a SELECT does.
    std::optional<std::uint64_t> changed_rows = {};
    /// The wait before the next chunk. `bytes` may then be empty. The session handles the wait, so
    /// listeners never see it.
    std::optional<contract::Pause> pause = {};
    /// The HTTP status for an ApiRequest.
    int http_status = 200;
    /// The warnings of an HttpStatement, one per line. Only its first chunk has any.
    std::string warnings = {};
};

/// The session state when the engine returns a handed-off socket.
struct Returned {
    /// Client input that the session has read but not consumed.
    Buffer unread = {};
    /// A response chunk is pending. If false, the session needs input.
    bool is_answering = false;
    /// The time spent on the pending chunk so far.
    Duration worked = {};
    /// The value from the last `Response`.
    Duration statement_timeout = {};
};

/// Why a statement is interrupted.
enum class Interrupt : std::uint8_t {
    kRequested,
    kTimedOut,  ///< The client receives a timeout error.
    kUnwanted,  ///< The client has disconnected, so the session starts no more work.
};

}  // namespace dlog::wire
