#include "hnsw/graph.h"

#include <algorithm>
#include <cmath>
#include <random>
#include <set>
#include <stdexcept>
#include <thread>

#include <doctest/doctest.h>

namespace dlog::hnsw {
namespace {

using schema::VectorMetric;
using Vectors = std::vector<std::vector<float>>;

Vectors random_vectors(std::size_t count, std::size_t dimensions, unsigned seed) {
    std::mt19937 random(seed);
    std::normal_distribution<float> normal;
    Vectors vectors(count, std::vector<float>(dimensions));
    for (auto& vector : vectors) std::ranges::generate(vector, [&] { return normal(random); });
    return vectors;
}

/// A vector's offset is its position.
std::vector<std::uint8_t> serialized(const Vectors& vectors, schema::HnswOptions options = {}) {
    Builder builder(vectors[0].size(), options);
    for (std::size_t i = 0; i < vectors.size(); ++i)
        builder.add(static_cast<std::int64_t>(i), vectors[i]);
    std::vector<std::uint8_t> bytes;
    builder.finish([&](ByteView piece) { bytes.insert(bytes.end(), piece.begin(), piece.end()); });
    CHECK(bytes.size() <= builder.memory_bytes());
    return bytes;
}

double true_distance(VectorMetric metric, std::span<const float> a, std::span<const float> b) {
    double dot = 0, aa = 0, bb = 0, l1 = 0;
    for (std::size_t i = 0; i < a.size(); ++i) {
        const double x = static_cast<double>(a[i]), y = static_cast<double>(b[i]);
        dot += x * y, aa += x * x, bb += y * y, l1 += std::abs(x - y);
    }
    if (metric == VectorMetric::kL2) return std::sqrt(aa + bb - 2 * dot);
    if (metric == VectorMetric::kCosine) return 1 - dot / std::sqrt(aa * bb);
    return metric == VectorMetric::kL1 ? l1 : -dot;
}

/// The share of hits that are no farther than the true tenth neighbour.
double recall_of(const Graph& graph, const Vectors& vectors, VectorMetric metric) {
    int near = 0;
    const Vectors queries = random_vectors(20, vectors[0].size(), 2);
    for (const auto& query : queries) {
        std::vector<double> all;
        for (const auto& vector : vectors) all.push_back(true_distance(metric, query, vector));
        const auto hits = graph.search(query, 10, 40);
        CHECK(std::ranges::is_sorted(hits, {}, &Hit::distance));
        std::vector<double> best(10);
        std::ranges::partial_sort_copy(all, best);
        for (const Hit& hit : hits) {
            const double distance = all.at(static_cast<std::size_t>(hit.offset));
            CHECK(static_cast<double>(hit.distance) == doctest::Approx(distance).epsilon(1e-4));
            near += distance <= best.back();
        }
    }
    return near / (10.0 * static_cast<double>(queries.size()));
}

TEST_CASE("each metric finds 95% of the ten nearest vectors, with pgvector's distances") {
    const Vectors vectors = random_vectors(1500, 11, 1);
    for (const auto metric : {VectorMetric::kL2, VectorMetric::kInnerProduct, VectorMetric::kCosine,
                              VectorMetric::kL1}) {
        const auto bytes = serialized(vectors, {.metric = metric});
        CHECK(recall_of(*Graph::open(bytes).value(), vectors, metric) >= 0.95);
    }
}

TEST_CASE("many copies of each vector do not trap a search") {
    Vectors vectors;
    for (const auto& vector : random_vectors(700, 8, 1)) vectors.insert(vectors.end(), 40, vector);
    const auto bytes = serialized(vectors);
    const auto graph = Graph::open(bytes).value();
    CHECK(graph->size() == vectors.size());
    CHECK(recall_of(*graph, vectors, VectorMetric::kL2) >= 0.95);
}

TEST_CASE("a search is short only if the filter accepts no more, even in a disconnected graph") {
    const Vectors vectors = random_vectors(1000, 20, 1);
    const auto bytes = serialized(vectors, {.m = 2, .ef_construction = 4});
    const auto graph = Graph::open(bytes).value();
    for (std::int64_t rest = 0; rest < 100; ++rest) {
        std::set<std::int64_t> offsets;
        const auto filter = [&](std::int64_t offset) { return offset % 100 == rest; };
        for (const Hit& hit : graph->search(vectors[0], 11, 1, filter)) offsets.insert(hit.offset);
        CHECK(offsets.size() == 10);
        CHECK(std::ranges::all_of(offsets, filter));
    }
    CHECK(graph->search(vectors[0], SIZE_MAX, 40).size() == vectors.size());
}

TEST_CASE("vectors without a distance are skipped, and huge ones are not") {
    const Vectors vectors = {{0, 0}, {NAN, 1}, {INFINITY, 1}, {1, 2, 3}, {3e38F, 3e38F}};
    const auto bytes = serialized(vectors, {.metric = VectorMetric::kCosine});
    const auto graph = Graph::open(bytes).value();
    for (std::size_t i = 0; i < 4; ++i) CHECK(graph->search(vectors[i], 9, 40).empty());
    const auto hits = graph->search(std::vector<float>{1, 1}, 9, 40);
    REQUIRE(hits.size() == 1);
    CHECK(static_cast<double>(hits[0].distance) == doctest::Approx(0));

    const auto empty = serialized({{NAN, 1}});
    CHECK(Graph::open(empty).value()->search(vectors[0], 9, 40).empty());
}

TEST_CASE("a damaged graph is rejected, or is safe to search") {
    const Vectors vectors = random_vectors(60, 2, 1);
    auto bytes = serialized(vectors, {.m = 2, .ef_construction = 4});
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        CHECK_FALSE(Graph::open(ByteView(bytes).first(i)));
        for (const std::uint8_t mask : {0x01, 0x20, 0xFF}) {
            bytes[i] ^= mask;
            if (const auto graph = Graph::open(bytes))
                CHECK((*graph)->search(vectors[i % 60], 2, 2).size() == 2);
            bytes[i] ^= mask;
        }
    }
}

TEST_CASE("a failed write stops the serialization with its exception") {
    Builder builder(1, {});
    builder.add(0, std::vector<float>{1});
    int pieces = 0;
    builder.finish([&](ByteView) { ++pieces; });
    for (int failing = 0; failing < pieces; ++failing) {
        const auto write = [left = failing](ByteView) mutable {
            if (left-- == 0) throw std::length_error("the disk is full");
        };
        CHECK_THROWS_AS(builder.finish(write), std::length_error);
    }
}

TEST_CASE("threads that search at once get the hits of a single thread") {
    const Vectors vectors = random_vectors(800, 4, 1);
    const auto bytes = serialized(vectors);
    const auto graph = Graph::open(bytes).value();
    const auto search_all = [&] {
        std::vector<std::int64_t> offsets;
        for (std::size_t i = 0; i < 100; ++i)
            for (const Hit& hit : graph->search(vectors[i], 3, 10)) offsets.push_back(hit.offset);
        return offsets;
    };
    std::vector<std::vector<std::int64_t>> results(12);
    {
        std::vector<std::jthread> threads;
        for (auto& result : results) threads.emplace_back([&] { result = search_all(); });
    }
    CHECK(std::ranges::count(results, search_all()) == 12);
}

}  // namespace
}  // namespace dlog::hnsw
