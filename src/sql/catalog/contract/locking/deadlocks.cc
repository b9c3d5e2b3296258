#include "contract/locking/deadlocks.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include "base/sorted.h"

namespace dlog::locking {

namespace {

template <class T>
std::vector<T> in_both(std::vector<T> first, std::vector<T> second) {
    sort_unique(first);
    sort_unique(second);
    std::vector<T> both;
    std::ranges::set_intersection(first, second, std::back_inserter(both));
    return both;
}

/// A depth-first search over waits, which are numbered from the oldest to the youngest.
class CycleSearch {
  public:
    CycleSearch(const WaitGraph& graph, bool has_queue_edges) : waits_(graph.waits) {
        std::ranges::sort(waits_, {}, [](const Wait& wait) {
            return std::tuple(wait.start_ms, wait.process, wait.sequence);
        });
        std::multimap<Process, std::size_t> numbers;
        for (std::size_t i = 0; i < waits_.size(); ++i) numbers.emplace(waits_[i].process, i);
        vertices_.resize(waits_.size());
        for (const Edge& edge : graph.edges) {
            if (!edge.is_holder && !has_queue_edges) continue;
            for (auto [from, last] = numbers.equal_range(edge.waiter); from != last; ++from) {
                if (waits_[from->second].sequence != edge.sequence) continue;
                for (auto [to, end] = numbers.equal_range(edge.blocker); to != end; ++to)
                    vertices_[from->second].arcs.push_back({to->second, edge.is_holder});
            }
        }
    }

    /// Breaks every cycle, and returns how.
    [[nodiscard]] std::vector<Resolution> run() {
        std::vector<Resolution> resolutions;
        for (std::size_t start = 0; start < vertices_.size(); ++start) {
            if (!vertices_[start].is_finished()) enter(start);
            while (!path_.empty()) {
                Vertex& last = vertices_[path_.back()];
                if (last.is_finished()) {
                    leave();
                } else if (const std::size_t to = last.arcs.back().to; vertices_[to].is_on_path) {
                    resolutions.push_back(break_cycle(to));
                } else if (vertices_[to].is_finished()) {
                    last.arcs.pop_back();
                } else {
                    enter(to);
                }
            }
        }
        return resolutions;
    }

  private:
    struct Arc {
        std::size_t to = 0;
        bool is_holder = false;
    };
    struct Vertex {
        /// The arcs that may still lead to a cycle. The path follows the last one.
        std::vector<Arc> arcs;
        bool is_on_path = false;

        [[nodiscard]] bool is_finished() const { return arcs.empty(); }
    };

    void enter(std::size_t wait) {
        vertices_[wait].is_on_path = true;
        path_.push_back(wait);
    }
    void leave() {
        vertices_[path_.back()].is_on_path = false;
        path_.pop_back();
    }

    /// Breaks the cycle that the path forms from `first` on, and shortens the path to the break.
    [[nodiscard]] Resolution break_cycle(std::size_t first) {
        std::vector<std::size_t> cycle(std::ranges::find(path_, first), path_.end());
        const auto is_queued = [this](std::size_t wait) {
            return !vertices_[wait].arcs.back().is_holder;
        };
        const auto chosen = std::ranges::max_element(
            cycle, {}, [&](std::size_t wait) { return std::pair(is_queued(wait), wait); });
        std::ranges::rotate(cycle, chosen);
        const std::size_t wait = cycle.front();
        while (path_.back() != wait) leave();
        Resolution resolution{waits_[wait].process, waits_[wait].sequence, {}};
        if (is_queued(wait)) {
            std::erase_if(vertices_[wait].arcs, [](const Arc& arc) { return !arc.is_holder; });
        } else {
            for (const std::size_t one : cycle) resolution.cycle.push_back(waits_[one].process);
            vertices_[wait].arcs.clear();
        }
        return resolution;
    }

    std::vector<Wait> waits_;
    std::vector<Vertex> vertices_;  ///< one for each wait
    std::vector<std::size_t> path_;
};

}  // namespace

WaitGraph confirmed(WaitGraph first, WaitGraph second) {
    return {.waits = in_both(std::move(first.waits), std::move(second.waits)),
            .edges = in_both(std::move(first.edges), std::move(second.edges))};
}

std::vector<Resolution> resolve_cycles(const WaitGraph& graph) {
    std::vector<Resolution> victims = CycleSearch(graph, false).run();
    // A deadlock also puts everybody who queues behind it on a cycle. They keep their order.
    return victims.empty() ? CycleSearch(graph, true).run() : victims;
}

}  // namespace dlog::locking
