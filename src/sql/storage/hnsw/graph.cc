#include "hnsw/graph.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <mutex>
#include <new>
#include <numeric>
#include <unordered_map>
#include <utility>

#include <usearch/index.hpp>

#include "base/assert.h"
#include "hnsw/distance.h"

namespace dlog::hnsw {
namespace {

namespace usearch = unum::usearch;
using schema::VectorMetric;
using Slot = std::uint32_t;

/// USearch allocates in `noexcept` functions, and expects a null pointer when memory runs out.
template <class T>
struct NothrowAllocator {
    using value_type = T;
    static constexpr std::align_val_t kAlignment{std::max<std::size_t>(alignof(T), 16)};

    T* allocate(std::size_t count) const {
        return static_cast<T*>(operator new(count * sizeof(T), kAlignment, std::nothrow));
    }
    void deallocate(T* memory, std::size_t /*count*/) const { operator delete(memory, kAlignment); }
};

/// The links between nodes. A node's key is unused: its slot selects its vector and records.
using Links = usearch::index_gt<float, Slot, Slot, NothrowAllocator<usearch::byte_t>>;

/// Starts the serialized graph. README.md describes what follows it.
struct Header {
    std::uint32_t version = kGraphVersion;
    std::uint32_t metric = 0;
    std::uint32_t dimensions = 0;
    std::uint32_t nodes = 0;
    std::uint32_t records = 0;
};

/// The number of threads that can search one graph without waiting for each other.
constexpr std::size_t kSearchers = 8;
/// A graph search computes about this many distances per candidate. Scanning fewer is cheaper.
constexpr std::size_t kDistancesPerCandidate = 16;
/// The builder allocates vectors in blocks, so that growth neither copies them nor doubles memory.
constexpr std::size_t kBlockVectors = 64;

template <class T>
ByteView raw_bytes(const T* items, std::size_t count) {
    return {reinterpret_cast<const std::uint8_t*>(items), count * sizeof(T)};
}

/// Copies a vector as the graph stores it. Returns false if it has no distance to other vectors.
bool prepare_vector(std::span<const float> vector, const Header& header, std::vector<float>& out) {
    if (vector.size() != header.dimensions) return false;
    double squares = 0;
    for (const float element : vector)
        squares += static_cast<double>(element) * static_cast<double>(element);
    if (!std::isfinite(squares)) return false;
    out.assign(vector.begin(), vector.end());
    if (static_cast<VectorMetric>(header.metric) != VectorMetric::kCosine) return true;
    if (squares == 0) return false;
    const double scale = 1 / std::sqrt(squares);
    for (float& element : out) element = static_cast<float>(static_cast<double>(element) * scale);
    return true;
}

/// The metric and the prefetcher that USearch calls. `Store::vector_at` locates a node's vector.
template <class Store>
struct Measure {
    const Store& store;

    const std::uint8_t* locate(const std::uint8_t* query) const { return query; }
    const std::uint8_t* locate(const auto& node) const { return store.vector_at(get_slot(node)); }

    float operator()(const auto& a, const auto& b) const {
        return store.distance(locate(a), locate(b), store.header.dimensions);
    }
    auto prefetcher() const {
        return [this](auto node, auto end) {
            for (; node != end; ++node) __builtin_prefetch(this->locate(node));
        };
    }
};

/// Checks USearch's serialized form, which `view` trusts: a header, the level of each node, and
/// then each node's key, level, and one list of neighbours per level.
bool are_links_valid(ByteView bytes, std::size_t nodes) {
    using Level = std::int16_t;
    using LinksHeader = usearch::index_serialized_header_t;
    std::size_t at = sizeof(LinksHeader) + nodes * sizeof(Level);
    if (bytes.size() < at) return false;
    const auto header = load_little_endian<LinksHeader>(bytes.data());
    const auto level_of = [&](std::size_t slot) {
        return load_little_endian<Level>(&bytes[sizeof(LinksHeader) + slot * sizeof(Level)]);
    };
    if (header.size != nodes || header.connectivity < 2 || header.connectivity > UINT16_MAX ||
        header.connectivity_base != 2 * header.connectivity)
        return false;
    if (nodes > 0 && (header.entry_slot >= nodes ||
                      std::cmp_not_equal(header.max_level, level_of(header.entry_slot))))
        return false;
    const auto take_neighbours = [&](int level) {
        const std::size_t capacity = level == 0 ? header.connectivity_base : header.connectivity;
        const std::uint8_t* const list = bytes.data() + at;
        at += (1 + capacity) * sizeof(Slot);
        if (at > bytes.size() || load_little_endian<Slot>(list) > capacity) return false;
        for (std::size_t i = load_little_endian<Slot>(list); i > 0; --i) {
            const auto neighbour = load_little_endian<Slot>(list + i * sizeof(Slot));
            if (neighbour >= nodes || level_of(neighbour) < level) return false;
        }
        return true;
    };
    for (std::size_t slot = 0; slot < nodes; ++slot) {
        at += sizeof(Slot) + sizeof(Level);
        if (at > bytes.size() || level_of(slot) < 0 ||
            load_little_endian<Level>(&bytes[at - sizeof(Level)]) != level_of(slot))
            return false;
        for (int level = 0; level <= level_of(slot); ++level)
            if (!take_neighbours(level)) return false;
    }
    return at == bytes.size();
}

}  // namespace

struct Builder::State {
    Header header;
    schema::HnswOptions options;
    Distance distance = distance_of(options.metric);
    Links links{usearch::index_config_t(options.m, 2 * options.m)};
    std::vector<std::vector<float>> blocks = {};
    std::unordered_map<std::size_t, Slot> slot_by_hash = {};
    std::vector<std::pair<Slot, std::int64_t>> records = {};
    std::vector<float> prepared = {};

    const std::uint8_t* vector_at(std::size_t slot) const {
        const float& first = blocks[slot / kBlockVectors][slot % kBlockVectors * header.dimensions];
        return raw_bytes(&first, 1).data();
    }

    /// Returns the node of the prepared vector. Equal vectors share a node: as separate nodes they
    /// would fill each other's neighbour lists, and a search could not leave them.
    Slot find_or_insert() {
        const ByteView bytes = raw_bytes(prepared.data(), prepared.size());
        const Slot slot = header.nodes;
        const auto [known, is_new] =
            slot_by_hash.emplace(std::hash<std::string_view>()(as_text(bytes)), slot);
        if (!is_new && std::memcmp(vector_at(known->second), bytes.data(), bytes.size()) == 0)
            return known->second;
        if (slot % kBlockVectors == 0)
            blocks.emplace_back().reserve(kBlockVectors * header.dimensions);
        blocks.back().insert(blocks.back().end(), prepared.begin(), prepared.end());
        if (slot == links.capacity() && !links.reserve({2 * std::size_t{slot} + 1024, 1}))
            throw std::bad_alloc();
        usearch::index_update_config_t config;
        config.expansion = options.ef_construction;
        const Measure<State> measure{*this};
        auto added = links.add(slot, bytes.data(), measure, config, usearch::dummy_callback_t(),
                               measure.prefetcher());
        if (added.error.release() != nullptr) throw std::bad_alloc();
        DLOG_ASSERT(added.slot == slot, added.slot, slot);
        return header.nodes++;
    }
};

Builder::Builder(std::size_t dimensions, schema::HnswOptions options)
    : state_(new State{.header = {.metric = std::to_underlying(options.metric),
                                  .dimensions = static_cast<std::uint32_t>(dimensions)},
                       .options = options}) {
    DLOG_ASSERT(dimensions >= 1 && dimensions <= schema::kHnswDimensionsMax, dimensions);
}

Builder::~Builder() = default;

bool Builder::add(std::int64_t offset, std::span<const float> vector) {
    if (!prepare_vector(vector, state_->header, state_->prepared)) return false;
    DLOG_ASSERT(state_->header.records < UINT32_MAX);
    state_->records.emplace_back(state_->find_or_insert(), offset);
    ++state_->header.records;
    return true;
}

std::size_t Builder::memory_bytes() const {
    const Header& header = state_->header;
    // A node has 2m links at level 0 and on average at most m above it. The constants cover the
    // hash table, the allocator's overhead, and the temporary arrays of `finish`.
    const std::size_t node_bytes =
        (header.dimensions + 3 * state_->options.m) * sizeof(float) + 128;
    return (header.nodes + kBlockVectors) * node_bytes + std::size_t{header.records} * 40;
}

void Builder::finish(const std::function<void(ByteView)>& write) const {
    const State& state = *state_;
    write(raw_bytes(&state.header, 1));
    for (const auto& block : state.blocks) write(raw_bytes(block.data(), block.size()));

    // This counting sort by node turns each node's end position into its start position.
    std::vector<std::uint32_t> starts(state.header.nodes + 1);
    for (const auto& [slot, offset] : state.records) ++starts[slot];
    std::partial_sum(starts.begin(), starts.end(), starts.begin());
    std::vector<std::int64_t> offsets(state.records.size());
    for (const auto& [slot, offset] : state.records) offsets[--starts[slot]] = offset;
    write(raw_bytes(starts.data(), starts.size()));
    write(raw_bytes(offsets.data(), offsets.size()));

    // USearch's callback is called from a `noexcept` function.
    std::exception_ptr thrown;
    auto saved = state.links.save_to_stream([&](const void* data, std::size_t size) {
        try {
            write({static_cast<const std::uint8_t*>(data), size});
        } catch (...) {
            thrown = std::current_exception();
        }
        return !thrown;
    });
    if (saved.error.release() != nullptr) std::rethrow_exception(thrown);
}

struct Graph::State {
    using Filter = std::function<bool(std::int64_t)>;
    /// A distance and a slot.
    using Node = std::pair<float, Slot>;

    Header header;
    Distance distance = nullptr;
    const std::uint8_t* vectors = nullptr;
    const std::uint8_t* starts = nullptr;
    const std::uint8_t* offsets = nullptr;
    Links links;
    /// Each guards one of USearch's scratch buffers.
    std::array<std::mutex, kSearchers> searchers;

    const std::uint8_t* vector_at(std::size_t slot) const {
        return vectors + slot * header.dimensions * sizeof(float);
    }
    std::size_t start_of(std::size_t slot) const {
        return load_little_endian<std::uint32_t>(starts + slot * sizeof(std::uint32_t));
    }
    std::int64_t offset_at(std::size_t record) const {
        return load_little_endian<std::int64_t>(offsets + record * sizeof(std::int64_t));
    }
    bool accepts(const Filter& filter, std::size_t slot) const {
        if (!filter) return true;
        for (std::size_t record = start_of(slot); record < start_of(slot + 1); ++record)
            if (filter(offset_at(record))) return true;
        return false;
    }

    std::vector<Node> scan(const std::uint8_t* query, std::size_t count, const Filter& filter) {
        std::vector<Node> nodes;
        for (Slot slot = 0; slot < header.nodes; ++slot)
            if (accepts(filter, slot))
                nodes.emplace_back(distance(query, vector_at(slot), header.dimensions), slot);
        count = std::min(count, nodes.size());
        std::ranges::partial_sort(nodes, nodes.begin() + static_cast<std::ptrdiff_t>(count));
        nodes.resize(count);
        return nodes;
    }

    std::vector<Node> walk(const std::uint8_t* query, std::size_t count, std::size_t ef_search,
                           const Filter& filter) {
        usearch::index_search_config_t config;
        config.expansion = ef_search;
        while (config.thread + 1 < kSearchers && !searchers[config.thread].try_lock())
            ++config.thread;
        if (config.thread + 1 == kSearchers) searchers.back().lock();
        const std::lock_guard lock(searchers[config.thread], std::adopt_lock);
        const Measure<State> measure{*this};
        const auto passes = [&](const auto& node) { return accepts(filter, node.slot); };
        auto found = links.search(query, count, measure, config, passes, measure.prefetcher());
        if (found.error.release() != nullptr) throw std::bad_alloc();
        std::vector<Node> nodes;
        for (std::size_t i = 0; i < found.size(); ++i)
            nodes.emplace_back(found[i].distance, found[i].member.slot);
        return nodes;
    }

    std::vector<Hit> hits_of(std::span<const Node> nodes, std::size_t count, const Filter& filter) {
        const auto metric = static_cast<VectorMetric>(header.metric);
        std::vector<Hit> hits;
        for (auto [value, slot] : nodes) {
            if (metric == VectorMetric::kL2) value = std::sqrt(value);
            if (metric == VectorMetric::kCosine) value = std::clamp(1 + value, 0.0F, 2.0F);
            for (auto i = start_of(slot); i < start_of(slot + 1) && hits.size() < count; ++i)
                if (!filter || filter(offset_at(i))) hits.push_back({offset_at(i), value});
        }
        return hits;
    }
};

Graph::Graph() : state_(std::make_unique<State>()) {}
Graph::~Graph() = default;

std::expected<std::unique_ptr<Graph>, std::string> Graph::open(ByteView bytes) {
    if (bytes.size() < sizeof(Header)) return std::unexpected("the graph has no header");
    std::unique_ptr<Graph> graph(new Graph);
    State& state = *graph->state_;
    const Header header = state.header = load_little_endian<Header>(bytes.data());
    if (header.version != kGraphVersion ||
        header.metric >= std::size(schema::kVectorOperatorClasses) || header.dimensions == 0 ||
        header.dimensions > schema::kHnswDimensionsMax)
        return std::unexpected("the graph's header is not valid");
    const std::size_t nodes = header.nodes;
    const std::size_t starts_at = sizeof(Header) + nodes * header.dimensions * sizeof(float);
    const std::size_t offsets_at = starts_at + (nodes + 1) * sizeof(std::uint32_t);
    const std::size_t links_at = offsets_at + header.records * sizeof(std::int64_t);
    if (bytes.size() < links_at) return std::unexpected("the graph is truncated");
    state.distance = distance_of(static_cast<VectorMetric>(header.metric));
    state.vectors = bytes.data() + sizeof(Header);
    state.starts = bytes.data() + starts_at;
    state.offsets = bytes.data() + offsets_at;
    bool is_sorted = state.start_of(0) == 0 && state.start_of(nodes) == header.records;
    for (std::size_t slot = 0; slot < nodes; ++slot)
        is_sorted &= state.start_of(slot) < state.start_of(slot + 1);
    if (!is_sorted) return std::unexpected("the graph's record lists are not valid");

    const ByteView links = bytes.subspan(links_at);
    if (!are_links_valid(links, nodes)) return std::unexpected("the graph's links are not valid");
    // USearch takes a mutable pointer, but does not write to a view.
    char* const data = const_cast<char*>(as_text(links).data());
    if (!state.links.reserve({0, kSearchers}) ||
        state.links.view({data, links.size()}).error.release() != nullptr)
        throw std::bad_alloc();
    return graph;
}

std::size_t Graph::size() const {
    return state_->header.records;
}

std::vector<Hit> Graph::search(std::span<const float> query, std::size_t count,
                               std::size_t ef_search, const State::Filter& filter) const {
    State& state = *state_;
    std::vector<float> prepared;
    if (count == 0 || !prepare_vector(query, state.header, prepared)) return {};
    const std::uint8_t* const vector = raw_bytes(prepared.data(), 1).data();
    if (std::max(count, ef_search) < state.header.nodes / kDistancesPerCandidate) {
        auto hits = state.hits_of(state.walk(vector, count, ef_search, filter), count, filter);
        // Pruning may leave nodes that no link leads to, so only a scan proves a shortage.
        if (hits.size() == count) return hits;
    }
    return state.hits_of(state.scan(vector, count, filter), count, filter);
}

}  // namespace dlog::hnsw
