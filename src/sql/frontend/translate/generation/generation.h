/// The expressions of generated columns, bound for evaluation.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "contract/topic.h"
#include "duck/duckdb.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {

/// Returns a text that changes with a generated column's values: its expression and the columns
/// that it reads. Caches include it in their version. For other columns it is their domain, which
/// turns some values into NULL.
std::string generation_version(const contract::Topic& topic, const contract::Field& field);

/// Throws 42P17 (generation expression is not immutable). `part` names the cause.
[[noreturn]] void reject_mutable(const std::string& part);
/// Calls `reject_mutable` if the plan depends on the time, the time zone or random numbers.
void check_immutable(duckdb::LogicalOperator& plan);

/// Thread-safe.
class Generation {
  public:
    /// Returns a projection of the expression, over a projection of the fields at `inputs`.
    using Bind = std::function<duckdb::unique_ptr<duckdb::LogicalOperator>(
        duckdb::ClientContext& own_context, const std::vector<std::size_t>& inputs)>;

    /// Returns the generation of `topic.fields[field]`, which is cached in `context`. Throws if the
    /// expression is invalid.
    static std::shared_ptr<const Generation> of(duckdb::ClientContext& context,
                                                const contract::Topic& topic, std::size_t field,
                                                const Bind& bind);
    /// It must not outlive `caller`, whose interrupts cancel it.
    Generation(duckdb::ClientContext& caller, const contract::Topic& topic, std::size_t field,
               const Bind& bind);

    /// The positions in `Topic::fields` of the columns that the expression reads.
    const std::vector<std::size_t>& inputs() const { return inputs_; }

    /// Computes the given `rows` of the flat vector `result`, and leaves its other rows unchanged.
    /// `fields` has a vector for each input, at its position in `Topic::fields`; null means NULL.
    /// If `errors` is null, a failing row throws. Otherwise the row becomes NULL, and gets the
    /// reason in that flat vector unless it already has one. A value that is much larger than its
    /// inputs fails its row. Without a client that could cancel it, a slow call throws 54000.
    void compute(std::span<duckdb::Vector* const> fields, std::span<const duckdb::sel_t> rows,
                 duckdb::Vector& result, duckdb::Vector* errors) const;

  private:
    /// Runs `work`, which uses `connection_`, until it is cancelled or has taken too long.
    void run_watched(const std::function<void()>& work) const;
    void evaluate(std::span<duckdb::Vector* const> fields, std::span<const duckdb::sel_t> rows,
                  duckdb::Vector& values) const;
    void compute_or_bisect(std::span<duckdb::Vector* const> fields,
                           std::span<const duckdb::sel_t> rows, duckdb::Vector& result,
                           duckdb::Vector* errors) const;

    duckdb::ClientContext& caller_;
    duckdb::Connection connection_;
    std::string name_;
    std::vector<std::size_t> inputs_;
    duckdb::vector<duckdb::LogicalType> types_;
    BoundPtr expression_;
};
using GenerationPtr = std::shared_ptr<const Generation>;

}  // namespace dlog::duck
