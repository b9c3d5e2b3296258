// BDZ (Botelho, Pagh and Ziviani, 2007): each key is an edge between three vertices. If the graph
// can be peeled, each edge is assigned a unique vertex, selected by the sum of its vertex values.
#include <array>

#include "tablefiles/hashing/part.h"
#include "tablefiles/hashing/ranked_words.h"

namespace dlog::hashing {

namespace {

/// Each vertex has two bits. This value marks an unassigned vertex, and is 0 modulo 3.
constexpr std::uint64_t kUnused = 3;
constexpr std::size_t kWordVertices = 32;

std::uint64_t used_vertices(std::uint64_t word) {
    return ~(word & word >> 1) & 0x5555555555555555ULL;
}
using Values = RankedWords<4, used_vertices>;

/// The vertices form three equal sets. Peeling a random graph needs 1.222 vertices per edge.
std::uint32_t set_size_of(std::size_t key_count) {
    return static_cast<std::uint32_t>(key_count * 41 / 100 + 4);
}

using Edge = std::array<std::uint32_t, 3>;

Edge edge_of(std::uint64_t hash, std::uint32_t set_size) {
    const auto vertex = [&](std::uint32_t set) {
        return set * set_size + static_cast<std::uint32_t>(scale(hash << (21 * set), set_size));
    };
    return {vertex(0), vertex(1), vertex(2)};
}

std::uint64_t value_in(std::uint64_t word, std::uint32_t vertex) {
    return word >> (vertex % kWordVertices * 2) & 3;
}

struct Peeled {
    std::uint64_t hash = 0;
    /// The vertex assigned to this edge. No edge that is removed later contains it.
    std::uint32_t vertex = 0;
};

/// Repeatedly removes edges that have a vertex of degree 1.
std::vector<Peeled> peel(Hashes hashes, std::uint32_t set_size) {
    // Each vertex holds the XOR of the key hashes of its edges, which identifies its last remaining
    // edge.
    std::vector<std::uint64_t> sums(3 * std::size_t{set_size});
    std::vector<std::uint32_t> degrees(sums.size());
    for (const std::uint64_t hash : hashes) {
        for (const std::uint32_t vertex : edge_of(hash, set_size)) {
            sums[vertex] ^= hash;
            ++degrees[vertex];
        }
    }
    std::vector<std::uint32_t> leaves;
    for (std::uint32_t vertex = 0; vertex < degrees.size(); ++vertex) {
        if (degrees[vertex] == 1) leaves.push_back(vertex);
    }
    std::vector<Peeled> peeled;
    peeled.reserve(hashes.size());
    for (std::size_t next = 0; next < leaves.size(); ++next) {
        const std::uint32_t leaf = leaves[next];
        if (degrees[leaf] != 1) continue;
        const std::uint64_t hash = sums[leaf];
        peeled.push_back({.hash = hash, .vertex = leaf});
        for (const std::uint32_t vertex : edge_of(hash, set_size)) {
            sums[vertex] ^= hash;
            if (--degrees[vertex] == 1) leaves.push_back(vertex);
        }
    }
    return peeled;
}

std::optional<PartBytes> build_bdz(Hashes hashes) {
    const std::uint32_t set_size = set_size_of(hashes.size());
    std::vector<Peeled> peeled = peel(hashes, set_size);
    if (peeled.size() < hashes.size()) return std::nullopt;

    std::vector<std::uint64_t> words(3 * std::size_t{set_size} / kWordVertices + 1, UINT64_MAX);
    for (; !peeled.empty(); peeled.pop_back()) {
        const auto [hash, own] = peeled.back();
        std::uint64_t sum = 0;
        for (const std::uint32_t vertex : edge_of(hash, set_size)) {
            sum += value_in(words[vertex / kWordVertices], vertex);
        }
        const std::uint64_t value = (own / set_size + 9 - sum) % 3;
        words[own / kWordVertices] ^= (kUnused ^ value) << (own % kWordVertices * 2);
    }
    PartBytes bytes;
    Values::append(bytes, words);
    return bytes;
}

std::uint32_t find_in_bdz(Part part, std::uint64_t hash) {
    const Values values(part, 0);
    const Edge edge = edge_of(hash, set_size_of(part.key_count));
    std::uint64_t sum = 0;
    for (const std::uint32_t vertex : edge) {
        sum += value_in(values.word(vertex / kWordVertices), vertex);
    }
    return values.rank(2 * std::size_t{edge[sum % 3]});
}

}  // namespace

const Algorithm kBdzAlgorithm{"bdz", build_bdz, look_up<find_in_bdz>};

}  // namespace dlog::hashing
