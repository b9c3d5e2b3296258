/// Protobuf decoding helpers for protozero, which throws on malformed input.
#pragma once

#include <cstdint>
#include <optional>
#include <protozero/pbf_reader.hpp>
#include <string_view>

namespace dlog::telemetry {

using Message = protozero::pbf_reader;

// Case labels for `switch (message.tag_and_type())`. A field with an unexpected wire type matches
// no case, and is skipped like an unknown field.

[[nodiscard]] constexpr std::uint32_t varint_field(std::uint32_t number) {
    return protozero::tag_and_type(number, protozero::pbf_wire_type::varint);
}
[[nodiscard]] constexpr std::uint32_t fixed64_field(std::uint32_t number) {
    return protozero::tag_and_type(number, protozero::pbf_wire_type::fixed64);
}
/// The wire type of strings, bytes, messages and packed numbers.
[[nodiscard]] constexpr std::uint32_t bytes_field(std::uint32_t number) {
    return protozero::tag_and_type(number, protozero::pbf_wire_type::length_delimited);
}

[[nodiscard]] inline Message open_message(std::string_view bytes) {
    return {bytes.data(), bytes.size()};
}

[[nodiscard]] inline std::string_view take_bytes(Message& message) {
    const protozero::data_view view = message.get_view();
    return {view.data(), view.size()};
}

/// Calls `take` with the bytes of each occurrence of the field.
template <class Take>
void for_each_field(std::string_view bytes, std::uint32_t number, Take take) {
    Message message = open_message(bytes);
    while (message.next(number, protozero::pbf_wire_type::length_delimited)) {
        take(take_bytes(message));
    }
}

/// Returns the bytes of the field's last occurrence, or an empty view if it is absent.
[[nodiscard]] inline std::string_view last_field(std::string_view bytes, std::uint32_t number) {
    std::string_view last;
    for_each_field(bytes, number, [&last](std::string_view field) { last = field; });
    return last;
}

/// Returns the last occurrence of the field with this number and wire type, decoded by `get`.
template <class Number>
[[nodiscard]] std::optional<Number> last_number(std::string_view bytes, std::uint32_t field,
                                                Number (Message::*get)()) {
    std::optional<Number> last;
    for (Message message = open_message(bytes); message.next();) {
        if (message.tag_and_type() == field) {
            last = (message.*get)();
        } else {
            message.skip();
        }
    }
    return last;
}

[[nodiscard]] inline std::uint64_t varint_of(std::string_view bytes, std::uint32_t number) {
    return last_number(bytes, varint_field(number), &Message::get_uint64).value_or(0);
}

[[nodiscard]] inline std::uint64_t fixed64_of(std::string_view bytes, std::uint32_t number) {
    return last_number(bytes, fixed64_field(number), &Message::get_fixed64).value_or(0);
}

[[nodiscard]] inline std::int32_t sint32_of(std::string_view bytes, std::uint32_t number) {
    return last_number(bytes, varint_field(number), &Message::get_sint32).value_or(0);
}

[[nodiscard]] inline std::optional<double> double_of(std::string_view bytes, std::uint32_t number) {
    return last_number(bytes, fixed64_field(number), &Message::get_double);
}

}  // namespace dlog::telemetry
