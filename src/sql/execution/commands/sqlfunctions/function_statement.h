/// The statements that define SQL functions.
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// Returns null for other statements. Throws 0A000 for DO, procedures and triggers.
std::unique_ptr<contract::Statement> prepare_function_statement(DuckSession& session,
                                                                const std::string& text);

}  // namespace dlog::duck
