/// Which arguments a `Builtin` takes, by rules like PostgreSQL's (PostgreSQL 15 §10.3).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "functions/builtin.h"

namespace dlog::duck {

class Signature {
  public:
    /// See `Builtin::signature`.
    explicit Signature(std::string_view text);

    /// Returns nothing if the arguments do not fit. The less it is, the better they do.
    [[nodiscard]] std::optional<int> cost_of(const BoundArguments& arguments) const;
    /// Gives the function the types of its parameters and of its result.
    void apply(duckdb::ClientContext& context, duckdb::ScalarFunction& function,
               BoundArguments& arguments) const;

    /// These two are for signatures that name all types.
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

/// Returns the name that `pg_typeof` gives the type.
std::string postgres_name(const duckdb::LogicalType& type);

}  // namespace dlog::duck
