/// Parses the messages of clients (PostgreSQL's documentation, chapter 55.7, protocol 3.0). All
/// views point into the bytes that were given.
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

/// The fault of a message: "it ends too early".
template <class T>
using Parsed = std::expected<T, std::string_view>;

/// The most bytes of a connection's first message, which has no type. Longer ones stay unread.
inline constexpr std::size_t kStartupBytesMax = 10'000;
/// A type and a length.
inline constexpr std::size_t kHeadBytes = 5;
/// Longer messages are refused unread.
inline constexpr std::size_t kMessageBytesMax = std::size_t{64} << 20;

/// The first messages of a connection, by the number in them.
enum class Opening : std::int32_t {
    kCancel = 80877102,
    kTls = 80877103,
    kGss = 80877104,
};

/// Asks to end what another connection does.
struct CancelRequest {
    std::int32_t process = 0;
    std::int32_t secret = 0;
};

struct Startup {
    std::uint16_t major = 0;
    std::uint16_t minor = 0;
    std::string_view user;
    std::string_view database;
    /// All other parameters, in their order.
    std::vector<std::pair<std::string_view, std::string_view>> parameters;
    /// Names that begin with "_pq_.": extensions of the protocol.
    std::vector<std::string_view> extensions;
};

/// The number behind the length of the first message.
[[nodiscard]] Parsed<std::int32_t> parse_opening(ByteView body);
[[nodiscard]] Parsed<CancelRequest> parse_cancel(ByteView body);
[[nodiscard]] Parsed<Startup> parse_startup(ByteView body);

/// Types of clients' messages.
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

/// The message that `bytes` begin with; nothing when it has not come whole. Refuses a type that no
/// client sends, and a length that is impossible or above the most.
[[nodiscard]] Parsed<std::optional<Message>> first_message(ByteView bytes);
/// All whole messages that `bytes` begin with. If one of them is refused, these are all bytes: it
/// is not known where the next one begins.
[[nodiscard]] ByteView whole_messages(ByteView bytes);
/// Whether these bytes of a server end with ReadyForQuery: then the client knows what became of
/// all that it has asked before.
[[nodiscard]] bool ends_ready(ByteView answer);

struct Parse {
    std::string_view name;
    std::string_view text;
    /// OIDs of the first parameters; 0 where the server is to find out.
    std::vector<std::int32_t> types;
};
[[nodiscard]] Parsed<Parse> parse_parse(ByteView body);

struct Bind {
    std::string_view portal;
    std::string_view statement;
    /// Whether each is binary: none: all are text; one: it is for all.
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
    /// 0: all.
    std::uint32_t row_count_max = 0;
};
[[nodiscard]] Parsed<Execute> parse_execute(ByteView body);

/// Parses Query, CopyFail and a password, which are nothing but a text.
[[nodiscard]] Parsed<std::string_view> parse_text(ByteView body);

struct SaslInitialResponse {
    std::string_view mechanism;
    std::string_view message;
};
[[nodiscard]] Parsed<SaslInitialResponse> parse_sasl_initial(ByteView body);

}  // namespace dlog::wire
