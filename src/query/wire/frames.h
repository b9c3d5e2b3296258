/// The frames in which a node's doors and the SQL engine exchange the bytes of clients. They are
/// plain data, so that the engine can run in a process of its own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/request.h"
#include "base/buffer.h"
#include "base/time.h"
#include "contract/pause.h"
#include "sparql/results.h"
#include "wire/error.h"
#include "wire/messages.h"

namespace dlog::wire {

/// A client that speaks PostgreSQL's protocol, and has signed in. Its messages are the input of the
/// session, which greets it first.
struct PostgresClient {
    /// The parameters of its first message, which `Settings::start` has accepted.
    std::vector<std::pair<std::string, std::string>> parameters;
    /// The client is told this key, by which another connection can cancel its statements.
    CancelRequest cancel_key;
};

enum class RowFormat : std::uint8_t {
    kJson,       ///< an array with an object for each row
    kJsonLines,  ///< an object a line
    kCsv,
    kParquet,
    kArrow,  ///< a stream of Arrow's IPC format
    /// A line with the columns, an array for each row, and a line that says how the statement
    /// ended.
    kRows,
    kEvents,  ///< server-sent events, each with an object for a row
};

/// One of SPARQL's formats for results.
struct SparqlFormat {
    sparql::ResultFormat format = sparql::ResultFormat::kJson;
    /// The names of the columns. Those of SQL may be others, since it takes ?x and ?X for the same.
    std::vector<std::string> variables = {};
};

/// The response needs no rows, only `Answer::changed_rows`.
struct NoRows {};

/// A statement that came by HTTP, whose rows are the body of the response. It takes no input.
struct HttpStatement {
    std::string text;
    std::variant<RowFormat, SparqlFormat, NoRows> format;
    /// The statement reads all tables as they were at this time, and changes nothing.
    Timestamp at = kNoTimestamp;
};

/// A request to the API of another product. The answer is its response. It takes no input.
struct ApiRequest {
    api::Request request;
    /// The node interrupts the request if its response is not made by then.
    Duration time_limit;
};

/// The client, the statement or the request that a session is opened for.
using SessionKind = std::variant<PostgresClient, HttpStatement, ApiRequest>;

/// The next step of a session after a piece of its answer.
enum class Next : std::uint8_t {
    kInput,   ///< It needs whole messages of its client.
    kOutput,  ///< It has more of the answer, and needs no input.
    kEnd,     ///< It has ended.
};

/// A piece of a session's answer, with what the node has to know of the session.
struct Answer {
    /// The client gets these bytes as they are. They are not empty if more of the answer follows.
    Buffer bytes = {};
    Next next = Next::kEnd;
    /// A transaction is open after these bytes. A COMMIT that is under way has no mark here: the
    /// node knows of it, since it carries it out for `contract::Writer`.
    bool is_in_transaction = false;
    /// The most time that the next answer may take. Zero means no limit.
    Duration statement_timeout = {};
    /// The error of an HttpStatement, which comes without bytes: the door makes a response of it. A
    /// PostgresClient finds its errors in the bytes.
    std::optional<Error> error = {};
    /// The number of rows that a statement with the format NoRows has changed. It is missing if the
    /// statement returns rows, as a SELECT does.
    std::optional<std::uint64_t> changed_rows = {};
    /// The next piece is due after this wait. `bytes` may be empty then. No door sees it: the
    /// session waits.
    std::optional<contract::Pause> pause = {};
    /// The status of the response to an ApiRequest.
    int http_status = 200;
};

/// The state in which the engine gives back a connection that it was lent.
struct Returned {
    /// Bytes of the client that the session has not taken.
    Buffer unread = {};
    /// The session owes a piece of an answer. Otherwise it needs input.
    bool is_answering = false;
    /// How long it has worked on that piece.
    Duration worked = {};
    /// As in the last `Answer`.
    Duration statement_timeout = {};
};

/// Why a statement is interrupted.
enum class Interrupt : std::uint8_t {
    kRequested,
    kTimedOut,  ///< Its client is told that it has taken too long.
    kUnwanted,  ///< Its client has gone, so the session begins nothing more.
};

}  // namespace dlog::wire
