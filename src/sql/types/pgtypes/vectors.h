/// The text and binary formats of pgvector's type `vector`, with its errors (pgvector 0.8).
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "pgtypes/fields.h"

namespace dlog::pgtypes {

inline constexpr std::size_t kVectorDimensionsMax = 16'000;

/// Parses `[1,2,3]` into `elements`, which it clears first. The elements are not checked.
[[nodiscard]] contract::Result<void> parse_vector(std::string_view text,
                                                  std::vector<float>& elements);
/// Fails unless there are 1 to 16,000 finite elements, and `dimensions` of them if that is given.
[[nodiscard]] contract::Result<void> check_vector(std::span<const float> elements,
                                                  std::optional<std::size_t> dimensions);
/// Returns the shortest text that round-trips. For a valid vector, it is also valid JSON.
[[nodiscard]] std::string vector_text(std::span<const float> elements);

/// The binary format has a 16-bit element count, 16 zero bits, and the elements as `float4`.
[[nodiscard]] bool append_vector(std::string& to, std::string_view text);
[[nodiscard]] std::optional<std::string> vector_text(FieldReader& bytes);

}  // namespace dlog::pgtypes
