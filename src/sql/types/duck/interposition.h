/// Where DuckDB has no hook, the engine defines one of its functions again. The dynamic linker then
/// binds libduckdb's own calls to that definition. Each use needs a test that fails if a new build
/// of DuckDB binds the function internally.
#pragma once

#include <dlfcn.h>

#include "base/assert.h"

namespace dlog::duck {

/// Finds libduckdb's definition by its mangled name. A member function takes `this` first.
template <class Function>
Function* interposed(const char* symbol) {
    void* const address = dlsym(RTLD_NEXT, symbol);
    DLOG_ASSERT(address != nullptr, symbol);
    return reinterpret_cast<Function*>(address);
}

}  // namespace dlog::duck
