/// An approximate nearest neighbour index of vectors (Malkov and Yashunin, "Efficient and robust
/// approximate nearest neighbor search using Hierarchical Navigable Small World graphs", 2018).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "schema/indexes.h"

namespace dlog::hnsw {

/// Changes whenever the serialized form does.
inline constexpr std::uint32_t kGraphVersion = 1;

/// Builds a graph on one thread. Its functions throw `std::bad_alloc`.
class Builder {
  public:
    /// `dimensions` is between 1 and `schema::kHnswDimensionsMax`.
    Builder(std::size_t dimensions, schema::HnswOptions options);
    ~Builder();

    /// Adds a record. Skips a vector that has no distance to any query, and returns false: one of
    /// another length, one with an element that is not finite, and a zero vector under cosine.
    bool add(std::int64_t offset, std::span<const float> vector);

    /// The heap memory in use, which also bounds the size of the serialized graph.
    [[nodiscard]] std::size_t memory_bytes() const;
    /// Passes the serialized graph to `write` in pieces. An exception of `write` propagates.
    void finish(const std::function<void(ByteView)>& write) const;

  private:
    struct State;
    std::unique_ptr<State> state_;
};

struct Hit {
    std::int64_t offset = 0;
    /// The value of pgvector's operator, in single precision.
    float distance = 0;
};

/// A read-only view of a serialized graph. Any number of threads may search it at once.
class Graph {
  public:
    /// Checks every length and link, so that no input makes a search read out of bounds. `bytes`
    /// must outlive the graph, and need no alignment. Allocates 8 bytes per vector.
    [[nodiscard]] static std::expected<std::unique_ptr<Graph>, std::string> open(ByteView bytes);
    ~Graph();

    /// The number of records.
    [[nodiscard]] std::size_t size() const;

    /// Returns about the `count` nearest records that `filter` accepts, nearest first. Fewer than
    /// `count` hits are all that it accepts. A larger `ef_search` is slower and misses fewer; the
    /// search is exact if that or `count` is a large part of the graph. `filter` may be empty, and
    /// must not throw. A query that `Builder::add` would skip has no hits.
    [[nodiscard]] std::vector<Hit> search(
        std::span<const float> query, std::size_t count, std::size_t ef_search,
        const std::function<bool(std::int64_t offset)>& filter = {}) const;

  private:
    Graph();

    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace dlog::hnsw
