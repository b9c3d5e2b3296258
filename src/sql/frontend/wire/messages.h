/// Parses client messages (PostgreSQL documentation, chapter 55.7, protocol 3.0). All string views
/// point into the input bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace dlog::wire {

/// The error describes why a message is malformed, such as "it is truncated".
template <class T>
using Parsed = std::expected<T, std::string_view>;

/// The size limit for the startup message, which has no type byte. Longer ones are not read.
inline constexpr std::size_t kStartupBytesMax = 10'000;
/// A message header: the type byte and the length.
inline constexpr std::size_t kHeadBytes = 5;
/// Longer messages are rejected without being read.
inline constexpr std::size_t kMessageBytesMax = std::size_t{64} << 20;

/// The request codes that can replace the protocol version in a connection's first message.
enum class Opening : std::int32_t {
    kCancel = 80877102,
    kTls = 80877103,
    kGss = 80877104,
};

/// A request to cancel another connection's statement.
struct CancelRequest {
    std::int32_t process = 0;
    std::int32_t secret = 0;
};

struct Startup {
    std::uint16_t major = 0;
    std::uint16_t minor = 0;
    std::string_view user;
    std::string_view database;
    /// All other parameters, in the order received.
    std::vector<std::pair<std::string_view, std::string_view>> parameters;
    /// Protocol extensions: parameter names that start with "_pq_.".
    std::vector<std::string_view> extensions;
};

/// Returns the protocol version or request code that follows the first message's length.
[[nodiscard]] Parsed<std::int32_t> parse_opening(ByteView body);
[[nodiscard]] Parsed<CancelRequest> parse_cancel(ByteView body);
[[nodiscard]] Parsed<Startup> parse_startup(ByteView body);

/// Client message types.
namespace from_client {
inline constexpr char kQuery = 'Q';
inline constexpr char kParse = 'P';
inline constexpr char kBind = 'B';
inline constexpr char kDescribe = 'D';
inline constexpr char kExecute = 'E';
inline constexpr char kClose = 'C';
inline constexpr char kSync = 'S';
inline constexpr char kFlush = 'H';
inline constexpr char kTerminate = 'X';
inline constexpr char kFunctionCall = 'F';
inline constexpr char kCopyData = 'd';
inline constexpr char kCopyDone = 'c';
inline constexpr char kCopyFail = 'f';
inline constexpr char kPassword = 'p';
}  // namespace from_client

struct Message {
    char type = 0;
    ByteView body;
};

/// Returns the first message in `bytes`, or nullopt if it is incomplete. Rejects unknown types, and
/// lengths that are invalid or exceed `kMessageBytesMax`.
[[nodiscard]] Parsed<std::optional<Message>> first_message(ByteView bytes);
/// Returns the prefix of `bytes` that holds complete messages. If a message is malformed, returns
/// all bytes, because the next message boundary is unknown.
[[nodiscard]] ByteView whole_messages(ByteView bytes);
/// Returns whether the server output ends with ReadyForQuery, after which the client knows the
/// outcome of all its earlier requests.
[[nodiscard]] bool ends_ready(ByteView answer);

struct Parse {
    std::string_view name;
    std::string_view text;
    /// Type OIDs of the leading parameters. 0 means that the server infers the type.
    std::vector<std::int32_t> types;
};
[[nodiscard]] Parsed<Parse> parse_parse(ByteView body);

struct Bind {
    std::string_view portal;
    std::string_view statement;
    /// True means binary. An empty list means all text, and a single entry applies to all values.
    std::vector<bool> parameter_formats;
    std::vector<std::optional<std::string_view>> values;
    std::vector<bool> result_formats;
};
[[nodiscard]] Parsed<Bind> parse_bind(ByteView body);

/// The target of Describe and Close.
struct Target {
    bool is_portal = false;  ///< Otherwise it is a statement.
    std::string_view name;
};
[[nodiscard]] Parsed<Target> parse_target(ByteView body);

struct Execute {
    std::string_view portal;
    /// 0 means no limit.
    std::uint32_t row_count_max = 0;
};
[[nodiscard]] Parsed<Execute> parse_execute(ByteView body);

/// Parses a message that holds a single string: Query, CopyFail or PasswordMessage.
[[nodiscard]] Parsed<std::string_view> parse_text(ByteView body);

struct SaslInitialResponse {
    std::string_view mechanism;
    std::string_view message;
};
[[nodiscard]] Parsed<SaslInitialResponse> parse_sasl_initial(ByteView body);

}  // namespace dlog::wire
