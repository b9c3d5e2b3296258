#include "cypher/links.h"

#include <algorithm>
#include <bit>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/assert.h"
#include "base/ids.h"

namespace dlog::cypher {

namespace {

/// How many nodes with the same value are compared with one that is to be added.
constexpr int kLooksMost = 8;

}  // namespace

std::size_t IdNumbers::slot_of(std::int64_t id) const {
    const std::size_t mask = slots_.size() - 1;
    std::size_t slot = mix_bits(static_cast<std::uint64_t>(id)) & mask;
    while (slots_[slot] != kNone && ids_[slots_[slot]] != id) slot = (slot + 1) & mask;
    return slot;
}

std::uint32_t IdNumbers::find(std::int64_t id) const {
    return slots_.empty() ? kNone : slots_[slot_of(id)];
}

std::uint32_t IdNumbers::add(std::int64_t id) {
    if (4 * (ids_.size() + 1) > 3 * slots_.size()) {
        slots_.assign(std::max<std::size_t>(16, 2 * slots_.size()), kNone);
        for (std::uint32_t number = 0; number < ids_.size(); ++number)
            slots_[slot_of(ids_[number])] = number;
    }
    // `slot_of` ends at a free slot, and uses the size as a mask.
    DLOG_ASSERT(std::has_single_bit(slots_.size()) && ids_.size() < slots_.size(), slots_.size());
    std::uint32_t& slot = slots_[slot_of(id)];
    if (slot == kNone) {
        slot = static_cast<std::uint32_t>(ids_.size());
        ids_.push_back(id);
    }
    return slot;
}

std::size_t IdNumbers::bytes() const {
    return ids_.capacity() * sizeof(ids_[0]) + slots_.capacity() * sizeof(slots_[0]);
}

void NodeValues::add(std::uint64_t hash, std::int64_t node) {
    const std::uint32_t number = hashes_.add(static_cast<std::int64_t>(hash));
    if (number == newest_.size()) newest_.push_back(IdNumbers::kNone);
    // A node that is written again and again mostly keeps its value.
    std::uint32_t at = newest_[number];
    for (int looks = 0; looks < kLooksMost && at != IdNumbers::kNone; ++looks) {
        if (nodes_[at].node == node) return;
        at = nodes_[at].next;
    }
    const auto entry = static_cast<std::uint32_t>(nodes_.size());
    nodes_.push_back({.node = node, .next = std::exchange(newest_[number], entry)});
}

bool NodeValues::find(std::uint64_t hash, std::size_t most,
                      std::vector<std::int64_t>& found) const {
    const std::uint32_t number = hashes_.find(static_cast<std::int64_t>(hash));
    if (number == IdNumbers::kNone) return true;
    for (std::uint32_t at = newest_[number]; at != IdNumbers::kNone; at = nodes_[at].next) {
        if (found.size() == most) return false;
        found.push_back(nodes_[at].node);
    }
    return true;
}

std::size_t NodeValues::bytes() const {
    return hashes_.bytes() + newest_.capacity() * sizeof(newest_[0]) +
           nodes_.capacity() * sizeof(nodes_[0]);
}

std::uint32_t Links::add_node(std::int64_t id) {
    const std::uint32_t number = nodes_.add(id);
    if (number == newest_.size()) newest_.push_back({IdNumbers::kNone, IdNumbers::kNone});
    return number;
}

bool Links::add(std::int64_t id, std::string_view type, std::int64_t from, std::int64_t to) {
    auto known = types_.find(type);
    if (known == types_.end())
        known = types_.emplace(type, static_cast<std::uint32_t>(types_.size())).first;
    Link link{.type = known->second, .nodes = {add_node(from), add_node(to)}};
    const std::uint32_t number = relationships_.add(id);
    if (number < links_.size())
        return links_[number].type == link.type && links_[number].nodes == link.nodes;
    DLOG_ASSERT(number == links_.size(), number, links_.size());
    for (const std::size_t end : {0U, 1U})
        link.next[end] = std::exchange(newest_[link.nodes[end]][end], number);
    links_.push_back(link);
    return true;
}

std::size_t Links::bytes() const {
    return nodes_.bytes() + relationships_.bytes() + newest_.capacity() * sizeof(newest_[0]) +
           links_.capacity() * sizeof(links_[0]);
}

/// Two areas grow, one around each end, always the one with the smaller border. When they touch,
/// the ways lead through the nodes that are on both borders.
class Links::Search {
  public:
    Search(const Links& links, const WayQuery& query)
        : links_(links), query_(query), without_(query.without.begin(), query.without.end()) {
        for (const std::string& type : query.types)
            if (const auto known = links.types_.find(type); known != links.types_.end())
                types_.push_back(known->second);
    }

    Ways run(std::uint32_t from, std::uint32_t to) {
        // The areas meet where one grows into the other, not where both begin.
        DLOG_ASSERT(from != to, from);
        Area ahead(from, query_.direction);
        Area behind(to, flipped(query_.direction));
        std::vector<std::uint32_t> met;
        while (met.empty() && !has_given_up() && !ahead.border.empty() && !behind.border.empty() &&
               ahead.radius + behind.radius < query_.most)
            met = ahead.border.size() <= behind.border.size() ? grow(ahead, behind)
                                                              : grow(behind, ahead);
        if (met.empty() || has_given_up()) return std::move(ways_);
        if (!query_.finds_all) met.resize(1);
        ways_.length = ahead.radius + behind.radius;
        trace(ahead, met);
        trace(behind, std::move(met));
        return std::move(ways_);
    }

  private:
    /// The nodes around one of the ends, with their distances from it.
    struct Area {
        Area(std::uint32_t center, Direction towards)
            : direction(towards), distances{{center, 0}}, border{center} {}

        Direction direction;
        std::unordered_map<std::uint32_t, std::int64_t> distances;
        /// The nodes whose distance is `radius`.
        std::vector<std::uint32_t> border;
        std::int64_t radius = 0;
    };

    bool has_given_up() const { return ways_.steps > query_.steps_most; }

    /// Calls `use` with the relationships of a node, and with the nodes at their other ends, until
    /// it returns false.
    template <class Use>
    void follow(std::uint32_t node, Direction direction, const Use& use) {
        for (const std::size_t end : {0U, 1U}) {
            if (direction == (end == 0 ? Direction::kLeft : Direction::kRight)) continue;
            for (std::uint32_t at = links_.newest_[node][end]; at != IdNumbers::kNone;
                 at = links_.links_[at].next[end]) {
                ++ways_.steps;
                if (has_given_up()) return;
                if (fits(at) && !use(at, links_.links_[at].nodes[1 - end])) return;
            }
        }
    }

    bool fits(std::uint32_t number) const {
        const bool has_type = query_.types.empty() ||
                              std::ranges::find(types_, links_.links_[number].type) != types_.end();
        return has_type &&
               (without_.empty() || !without_.contains(links_.relationships_.id_at(number)));
    }

    /// Returns the nodes that the other area has reached too.
    std::vector<std::uint32_t> grow(Area& area, const Area& other) {
        std::vector<std::uint32_t> met;
        std::vector<std::uint32_t> border;
        ++area.radius;
        for (const std::uint32_t node : area.border)
            follow(node, area.direction, [&](std::uint32_t /*link*/, std::uint32_t next) {
                if (!area.distances.try_emplace(next, area.radius).second) return true;
                border.push_back(next);
                if (other.distances.contains(next)) met.push_back(next);
                return true;
            });
        area.border = std::move(border);
        return met;
    }

    /// Notes the relationships on the ways from nodes of the border to the area's center.
    void trace(const Area& area, std::vector<std::uint32_t> nodes) {
        for (std::int64_t distance = area.radius - 1; distance >= 0; --distance) {
            std::vector<std::uint32_t> nearer;
            for (const std::uint32_t node : nodes)
                follow(node, flipped(area.direction), [&](std::uint32_t link, std::uint32_t next) {
                    const auto found = area.distances.find(next);
                    if (found == area.distances.end() || found->second != distance) return true;
                    ways_.relationships.push_back(links_.relationships_.id_at(link));
                    nearer.push_back(next);
                    return query_.finds_all;
                });
            std::ranges::sort(nearer);
            nearer.erase(std::ranges::unique(nearer).begin(), nearer.end());
            nodes = std::move(nearer);
        }
    }

    const Links& links_;
    const WayQuery& query_;
    const std::unordered_set<std::int64_t> without_;
    std::vector<std::uint32_t> types_;
    Ways ways_;
};

Ways Links::shortest(const WayQuery& query) const {
    const std::uint32_t from = nodes_.find(query.from);
    const std::uint32_t to = nodes_.find(query.to);
    if (from == to || from == IdNumbers::kNone || to == IdNumbers::kNone) return {};
    return Search(*this, query).run(from, to);
}

}  // namespace dlog::cypher
