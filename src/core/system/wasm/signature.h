/// The argument and result types of a scalar SQL function.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::wasm {

enum class SqlType : std::uint8_t { kBoolean, kInteger, kBigint, kReal, kDouble, kText, kBytea };

struct Signature {
    std::vector<SqlType> arguments;
    SqlType result = SqlType::kText;
};

/// Parses a text such as "(bigint, text) RETURNS text". The error is a message for the user.
[[nodiscard]] std::expected<Signature, std::string> parse_signature(std::string_view text);

}  // namespace dlog::wasm
