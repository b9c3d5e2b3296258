/// The types point, line, lseg, box, path, polygon and circle (PostgreSQL 15 §8.8), selected by
/// name. The functions follow the conventions of `binary.h`.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "pgtypes/fields.h"

namespace dlog::pgtypes {

[[nodiscard]] bool append_shape(std::string& to, std::string_view type, std::string_view text);
[[nodiscard]] std::optional<std::string> shape_text(std::string_view type, FieldReader& bytes);

}  // namespace dlog::pgtypes
