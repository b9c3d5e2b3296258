#include "graphs/cypher/interpreter/shortest_paths.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/assert.h"
#include "base/sorted.h"

namespace dlog::cypher {

namespace {

/// Number of nodes whose relationships are read per call. A single path is usually found long
/// before the frontier is exhausted.
constexpr std::size_t kBatchNodes = 16;

/// The nodes visited from one end of the search.
struct Area {
    /// A relationship that leads back to a node closer to this search's start node.
    struct Back {
        std::int64_t relationship = 0;
        std::int64_t node = 0;
    };
    struct Reached {
        std::int64_t distance = 0;
        std::vector<Back> backs = {};
    };

    Area(std::int64_t center, Direction towards)
        : direction(towards), nodes{{center, {}}}, border{center} {}

    Direction direction;
    std::unordered_map<std::int64_t, Reached> nodes;
    /// The frontier: the nodes at distance `radius`.
    std::vector<std::int64_t> border;
    std::int64_t radius = 0;
};

/// Bidirectional search. Each round expands the area with the smaller frontier. When the areas
/// meet, the shortest paths pass through the nodes on both frontiers.
class Search {
  public:
    Search(const PathQuery& query, const ReadLinks& read)
        : query_(query), read_(read), without_(query.without.begin(), query.without.end()) {}

    ShortestPaths run() {
        // A meeting is detected only during expansion, so the two ends must differ.
        DLOG_ASSERT(query_.from != query_.to, query_.from);
        Area ahead(query_.from, query_.direction);
        Area behind(query_.to, flipped(query_.direction));
        while (met_.empty() && !has_given_up() && !ahead.border.empty() && !behind.border.empty() &&
               ahead.radius + behind.radius < query_.most) {
            if (ahead.border.size() <= behind.border.size())
                grow(ahead, behind);
            else
                grow(behind, ahead);
        }
        if (met_.empty() || has_given_up()) return std::move(ways_);
        if (!query_.finds_all) met_.resize(1);
        ways_.length = ahead.radius + behind.radius;
        trace(ahead);
        trace(behind);
        sort_unique(ways_.relationships);
        return std::move(ways_);
    }

  private:
    bool has_given_up() const { return ways_.steps > query_.steps_max; }

    void grow(Area& area, const Area& other) {
        const std::vector<std::int64_t> border = std::exchange(area.border, {});
        ++area.radius;
        std::span<const std::int64_t> rest = border;
        while (!rest.empty() && !has_given_up() && (met_.empty() || query_.finds_all)) {
            const auto batch = rest.first(std::min(rest.size(), kBatchNodes));
            rest = rest.subspan(batch.size());
            const auto follow = [&](std::int64_t link, std::int64_t near, std::int64_t far) {
                if (std::ranges::find(batch, near) == batch.end()) return;
                if (reach(area, far, {.relationship = link, .node = near}) &&
                    other.nodes.contains(far))
                    met_.push_back(far);
            };
            for (const Link& link : read_(batch, area.direction)) {
                ++ways_.steps;
                if (without_.contains(link.id)) continue;
                if (area.direction != Direction::kLeft) follow(link.id, link.from, link.to);
                if (area.direction != Direction::kRight) follow(link.id, link.to, link.from);
            }
        }
    }

    /// Returns whether the node is new in the area.
    bool reach(Area& area, std::int64_t node, Area::Back back) const {
        const auto [place, is_new] = area.nodes.try_emplace(node, Area::Reached{area.radius});
        if (is_new) area.border.push_back(node);
        if (is_new || (query_.finds_all && place->second.distance == area.radius))
            place->second.backs.push_back(back);
        return is_new;
    }

    /// Collects the relationships on the paths from the meeting nodes back to the area's start
    /// node.
    void trace(const Area& area) {
        std::vector<std::int64_t> nodes = met_;
        for (std::int64_t distance = area.radius; distance > 0; --distance) {
            std::vector<std::int64_t> nearer;
            for (const std::int64_t node : nodes) {
                const Area::Reached& reached = area.nodes.at(node);
                DLOG_ASSERT(reached.distance == distance, reached.distance, distance);
                for (const Area::Back& back : reached.backs) {
                    ways_.relationships.push_back(back.relationship);
                    nearer.push_back(back.node);
                }
            }
            sort_unique(nearer);
            nodes = std::move(nearer);
        }
    }

    const PathQuery& query_;
    const ReadLinks& read_;
    const std::unordered_set<std::int64_t> without_;
    std::vector<std::int64_t> met_;
    ShortestPaths ways_;
};

}  // namespace

ShortestPaths search_paths(const PathQuery& query, const ReadLinks& read) {
    return query.from == query.to ? ShortestPaths() : Search(query, read).run();
}

}  // namespace dlog::cypher
