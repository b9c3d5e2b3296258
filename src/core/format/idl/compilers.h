/// The compilers of the schema languages. Internal to this module.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "idl/compile.h"
#include "serde/table.h"

namespace dlog::idl {

using serde::Result;

[[nodiscard]] Result<Compiled> compile_avro(std::string_view text,
                                            std::span<const Reference> references);
[[nodiscard]] Result<Compiled> compile_protobuf(std::string_view text,
                                                std::span<const Reference> references);

/// Returns the source of a well-known Protobuf file that libprotobuf does not contain.
[[nodiscard]] std::optional<std::string> well_known_source(std::string_view name);

}  // namespace dlog::idl
