/// Translates PostgreSQL's SQL to the engine's dialect.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "contract/engine.h"

namespace dlog::backend {

/// Rewrites constructs that the engine does not support or interprets differently:
///
/// - The `pg_catalog` qualifier is removed, because the engine session resolves these names itself.
/// - A parameter is cast to the type OID that the client declared. The engine infers the type for
///   text, which can stand for any type, and for decimal arrays, which would lose digits.
///
/// All other text is preserved, including whitespace and comments.
[[nodiscard]] std::string to_engine_dialect(std::string_view text,
                                            std::span<const std::int32_t> parameter_types = {});

/// Prepares a statement that a client wrote, whichever listener received it. An error has no
/// position if `to_engine_dialect` changed the text.
[[nodiscard]] contract::Result<std::unique_ptr<contract::Statement>> prepare_client_sql(
    contract::Session& session, std::string_view text,
    std::span<const std::int32_t> parameter_types = {});

}  // namespace dlog::backend
