/// Matches arguments against a `Builtin` signature, by rules like those of PostgreSQL 15 §10.3.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "builtins/engine/builtin.h"

namespace dlog::duck {

class Signature {
  public:
    /// See `Builtin::signature`.
    explicit Signature(std::string_view text);

    /// Returns the conversion cost (lower is better), or nullopt if the arguments do not match.
    [[nodiscard]] std::optional<int> cost_of(const BoundArguments& arguments) const;
    /// Sets the function's parameter types and result type.
    void apply(duckdb::ClientContext& context, duckdb::ScalarFunction& function,
               BoundArguments& arguments) const;

    /// These two require a signature without polymorphic types.
    [[nodiscard]] duckdb::vector<duckdb::LogicalType> parameter_types() const;
    [[nodiscard]] duckdb::LogicalType result_type() const;

  private:
    [[nodiscard]] std::string_view parameter(std::size_t i) const;
    [[nodiscard]] duckdb::LogicalType element_type(duckdb::ClientContext& context,
                                                   const BoundArguments& arguments) const;

    std::vector<std::string_view> parameters_;
    std::string_view result_;
    std::size_t required_count_ = 0;
    bool is_variadic_ = false;
};

}  // namespace dlog::duck
