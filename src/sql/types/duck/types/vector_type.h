/// pgvector's type `vector`: a LIST of FLOAT with the alias VECTOR.
///
/// DuckDB omits a cast between lists of equal element types, so the element type carries the
/// number of dimensions. `real[]`, `vector` and each `vector(n)` then differ, and every conversion
/// between them is a cast that checks the value.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

#include "contract/error.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// The names of the distance functions in a bound plan: `<->`, `<=>`, `<#>` and `<+>`.
inline constexpr const char* kL2Distance = "l2_distance";
inline constexpr const char* kCosineDistance = "cosine_distance";
inline constexpr const char* kNegativeInnerProduct = "vector_negative_inner_product";
inline constexpr const char* kL1Distance = "l1_distance";

/// Returns `vector(dimensions)`, or `vector` for 0.
duckdb::LogicalType vector_type(std::size_t dimensions = 0);
/// Returns a type that equals every vector type. Use it only to register casts and overloads.
duckdb::LogicalType any_vector_type();
/// Also returns true after `TypeVisitor::VisitReplace`, which drops the alias of a list.
bool is_vector(const duckdb::LogicalType& type);
/// Returns the n of `vector(n)`, and nothing for all other types.
std::optional<std::size_t> vector_dimensions(const duckdb::LogicalType& type);
/// Returns the type with every vector replaced by `real[]`, as used in files.
duckdb::LogicalType with_plain_vectors(const duckdb::LogicalType& type);

/// Read access to the cells of a column of vectors, or of `real[]`.
class VectorCells {
  public:
    VectorCells(duckdb::Vector& column, std::size_t count);

    /// Returns nothing if the cell is NULL. Throws 22004 if one of its elements is.
    std::optional<std::span<const float>> at(std::size_t row) const;
    bool has_null_element(std::size_t row) const;

  private:
    duckdb::UnifiedVectorFormat lists_;
    duckdb::Vector& elements_;
};

/// Sets a cell of a flat column. Stores nothing unless the elements fit the column's type.
contract::Result<void> store_vector(std::span<const float> elements, duckdb::Vector& column,
                                    std::size_t row);
contract::Result<void> store_vector(std::string_view text, duckdb::Vector& column, std::size_t row);

/// Returns the session's `hnsw.ef_search`, from 1 to 1000.
std::size_t hnsw_ef_search(duckdb::ClientContext& context);

/// Registers the type, its casts and its setting. Needs a transaction.
void add_vector_type(duckdb::ClientContext& context);

}  // namespace dlog::duck
