/// Lets ORDER BY sort wide rows that do not fit in memory.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Register this after all other optimizer extensions, because it hides sorts from them.
void register_spilled_sorts(duckdb::DBConfig& config);

}  // namespace dlog::duck
