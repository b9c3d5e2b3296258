/// Replaces the bind callback of a DuckDB function, and keeps the original callable.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

struct ReplacedBind : duckdb::ScalarFunctionInfo {
    explicit ReplacedBind(duckdb::bind_scalar_function_t own) : bind(own) {}
    duckdb::bind_scalar_function_t bind;
};

/// Installs `bind` as the function's bind callback.
inline void replace_bind(duckdb::ScalarFunction& function, duckdb::bind_scalar_function_t bind) {
    function.SetExtraFunctionInfo<ReplacedBind>(function.GetBindCallback());
    function.SetBindCallback(bind);
}

/// Calls the original bind callback that `replace_bind` saved.
inline duckdb::unique_ptr<duckdb::FunctionData> bind_as_duckdb(
    duckdb::ClientContext& context, duckdb::ScalarFunction& function,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    const auto bind = function.GetExtraFunctionInfo().Cast<ReplacedBind>().bind;
    return bind == nullptr ? nullptr : bind(context, function, arguments);
}

}  // namespace dlog::duck
