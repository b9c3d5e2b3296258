/// The names and records of an actor type (docs/formats/actors.md).
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::actors {

// These suffixes follow the type's name, which is also the name of its mailbox.
inline constexpr char kStateSuffix[] = "_state";
inline constexpr char kShardsSuffix[] = "_shards";
inline constexpr char kRepliesSuffix[] = ".replies";
inline constexpr char kDeadSuffix[] = ".dead";
inline constexpr char kHostsSuffix[] = ".hosts";
inline constexpr char kReplaySuffix[] = ".replay";

inline constexpr std::string_view kRequestHeader = "actor-request";

/// Returns the JSON without whitespace, and with terminal control characters escaped. Numbers keep
/// their digits. Returns nothing if `text` is not JSON.
[[nodiscard]] std::optional<std::string> compact_json(std::string_view text);

/// The members of a JSON object, without those that are null.
struct Members {
    /// Text that is not a JSON object has no members.
    explicit Members(std::string_view object = {});

    /// Each returns `otherwise`, an empty string or zero if the member is missing.
    [[nodiscard]] std::string json(std::string_view name, std::string_view otherwise = {}) const;
    [[nodiscard]] std::string text(std::string_view name) const;
    [[nodiscard]] std::int64_t number(std::string_view name) const;

    bool operator==(const Members&) const = default;

    /// Compact JSON, by name.
    std::map<std::string, std::string, std::less<>> values;
};

/// Checks an actor's key. The error is a message for the user.
[[nodiscard]] std::expected<void, std::string> check_key(std::string_view key);
/// Returns the value of a mailbox record, or a message for the user if `body` is not JSON.
[[nodiscard]] std::expected<std::string, std::string> message_value(std::string_view type,
                                                                    std::string_view body);

struct Reply {
    std::string json;  ///< the whole reply
    /// The handler's result as JSON. Unset if the reply is an error.
    std::optional<std::string> result = {};
    std::string error_code = {};
    std::string error_message = {};
};

/// Returns nothing if the value is not a reply.
[[nodiscard]] std::optional<Reply> parse_reply(std::string_view value);

/// A row of the state table.
struct ActorRow {
    std::string fields = "{}";  ///< a JSON object
    std::int64_t version = 1;
    /// Timers, queue and supervision.
    Members runtime = Members();

    bool operator==(const ActorRow&) const = default;
};

/// Returns nothing if the value is not a JSON object.
[[nodiscard]] std::optional<ActorRow> parse_actor_row(std::string_view value);

/// Whether a replayed dead letter keeps the header.
[[nodiscard]] bool is_replayed_header(std::string_view name);

}  // namespace dlog::actors
