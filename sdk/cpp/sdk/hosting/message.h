/// Addresses, and the messages that a shard reads and writes (docs/formats/actors.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dlog/actor/json.h"

namespace dlog::hosting {

using NullableBytes = std::optional<std::string>;
using Headers = std::vector<std::pair<std::string, NullableBytes>>;
using Members = sdk::JsonReader::Children;

/// Returns valid UTF-8 without NUL that is not empty, and has at most `bytes_max` bytes.
[[nodiscard]] std::string bounded(std::string_view text, std::size_t bytes_max = 1024);
/// Takes compact JSON. A value that is not an object has no members.
[[nodiscard]] Members members_of(std::string_view json);

[[nodiscard]] bool is_topic_name(std::string_view name);
/// The names of a type's other topics are excluded, so that a forged address cannot reach them.
[[nodiscard]] bool is_type_name(std::string_view name);
/// Returns a message for the user, or nothing if the type's name and the key are valid.
[[nodiscard]] std::optional<std::string> address_problem(std::string_view type,
                                                         std::string_view key);
[[nodiscard]] bool is_reply_topic(std::string_view type, std::string_view topic);
/// Returns the type and the key of a valid "TYPE/KEY".
[[nodiscard]] std::optional<std::pair<std::string, std::string>> split_address(
    std::string_view address);

/// A record to write.
struct Output {
    std::string topic;
    /// -1 is chosen by the key. Any other is taken modulo the topic's partitions.
    std::int32_t partition = -1;
    NullableBytes key = {};
    NullableBytes value = {};
    Headers headers = {};
    /// The topic must be a mailbox.
    bool is_message = false;
};

/// The code and the text of a dead letter.
struct Fault {
    std::string code;
    std::string text;
};

/// Identifies a message in its shard by its key, and its offset or timer. The message's id cannot,
/// because any sender can set actor-origin.
using Owner = std::pair<std::string, std::string>;

struct Envelope {
    std::string id;
    /// Both are present and valid unless there is a `fault`.
    NullableBytes key = {};
    NullableBytes value = {};
    std::int64_t offset = -1;  ///< -1 for a timer
    // These three are empty without their header.
    std::string request = {};
    std::string reply_to = {};
    std::string sender = {};
    Headers headers = {};
    /// The type and the body of a system message.
    std::string system = {};
    Json body = {};
    std::optional<Fault> fault = {};
    /// It is too large for a row, so the shard's position waits for it.
    bool is_held = false;

    [[nodiscard]] Owner owner() const;
    [[nodiscard]] std::size_t size() const;
    [[nodiscard]] Headers all_headers() const;
};

/// Validates a mailbox record, whose `id`, `key`, `value`, `offset` and raw `headers` are set.
[[nodiscard]] Envelope open_envelope(std::string_view type, Envelope envelope);

}  // namespace dlog::hosting
