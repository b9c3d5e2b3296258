/// PostgreSQL's SQL in the engine's words.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "contract/engine.h"

namespace dlog::backend {

/// Says otherwise what the engine does not know, or takes for something else:
///
/// - Names in `pg_catalog` stand without it: the engine's session has them by themselves.
/// - A parameter has the type that the client said, by its OID. Text, which can be any type, and
///   lists of decimals, which would lose digits, are left to the engine.
///
/// Everything else stays as it stands, blanks and comments included.
[[nodiscard]] std::string in_engine_words(std::string_view text,
                                          std::span<const std::int32_t> parameter_types = {});

/// Prepares a statement that a client wrote, whichever listener received it. An error has no
/// position if `in_engine_words` changed the text.
[[nodiscard]] contract::Result<std::unique_ptr<contract::Statement>> prepare_client_sql(
    contract::Session& session, std::string_view text,
    std::span<const std::int32_t> parameter_types = {});

}  // namespace dlog::backend
