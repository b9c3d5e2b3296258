#include "tablefiles/tablefile/latest_rows.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <tuple>

#include "base/assert.h"
#include "tablefiles/tablefile/entries.h"

namespace dlog::tablefile {

namespace {

constexpr std::size_t kRowsTogether = 1 << 14;
/// Hashes are grouped by this many leading bits, and each group is sorted separately.
constexpr unsigned kGroupBits = 10;
constexpr std::size_t kGroups = 1 << kGroupBits;

std::vector<LatestRow> hash_all(const Rows& rows, hashing::Secret secret,
                                const hashing::ForEach& for_each) {
    std::vector<LatestRow> hashed(rows.count);
    for_each((rows.count + kRowsTogether - 1) / kRowsTogether, [&](std::size_t piece) {
        const std::size_t end = std::min(rows.count, (piece + 1) * kRowsTogether);
        for (std::size_t i = piece * kRowsTogether; i < end; ++i) {
            const Row row = rows.at(i);
            const std::size_t bytes = row.value ? entry_bytes(row) : 0;
            DLOG_ASSERT(bytes <= UINT32_MAX, bytes);
            hashed[i] = {.hash = hashing::hash_key(row.key, secret),
                         .number = static_cast<std::uint32_t>(i),
                         .entry_bytes = static_cast<std::uint32_t>(bytes)};
        }
    });
    return hashed;
}

struct Group {
    std::span<LatestRow> rows;
    std::uint64_t spread_keys = 0;
    bool has_collision = false;
};

std::vector<Group> spread(const std::vector<LatestRow>& hashed, std::vector<LatestRow>& into) {
    const auto group_of = [](const LatestRow& row) { return row.hash >> (64 - kGroupBits); };
    std::vector<std::size_t> starts(kGroups + 1);
    for (const LatestRow& row : hashed) ++starts[group_of(row)];
    std::partial_sum(starts.begin(), starts.end(), starts.begin());
    into.resize(hashed.size());
    for (const LatestRow& row : hashed) into[--starts[group_of(row)]] = row;
    std::vector<Group> groups;
    for (std::size_t i = 0; i < kGroups; ++i) {
        groups.push_back({.rows = std::span(into).subspan(starts[i], starts[i + 1] - starts[i])});
    }
    return groups;
}

/// The rows in `same` have equal hashes and are in read order.
LatestRow winner_of(std::span<const LatestRow> same, const Rows& rows, Group& group) {
    LatestRow winner = same.front();
    if (same.size() == 1) return winner;
    Row held = rows.at(winner.number);
    bool is_spread = false;
    for (const LatestRow& later : same.subspan(1)) {
        const Row row = rows.at(later.number);
        group.has_collision |= row.key != held.key;
        is_spread |= row.origin.partition() != held.origin.partition();
        if (!row.replaces(held)) continue;
        winner = later;
        held = row;
    }
    group.spread_keys += is_spread ? 1 : 0;
    return winner;
}

void keep_winners(Group& group, const Rows& rows) {
    const std::span<LatestRow> all = group.rows;
    std::ranges::sort(all, {}, [](const LatestRow& row) { return std::tie(row.hash, row.number); });
    std::size_t kept = 0;
    for (std::size_t first = 0; first < all.size();) {
        std::size_t end = first + 1;
        while (end < all.size() && all[end].hash == all[first].hash) ++end;
        all[kept++] = winner_of(all.subspan(first, end - first), rows, group);
        first = end;
    }
    group.rows = all.first(kept);
}

}  // namespace

std::optional<LatestRows> find_latest(const Rows& rows, hashing::Secret secret,
                                      const hashing::ForEach& for_each) {
    DLOG_ASSERT(rows.count <= hashing::kKeysMax, rows.count);
    LatestRows latest;
    std::vector<Group> groups = spread(hash_all(rows, secret, for_each), latest.rows);
    for_each(groups.size(), [&](std::size_t i) { keep_winners(groups[i], rows); });
    std::size_t kept = 0;
    for (const Group& group : groups) {
        if (group.has_collision) return std::nullopt;
        latest.spread_keys += group.spread_keys;
        for (const LatestRow& row : group.rows) latest.rows[kept++] = row;
    }
    latest.rows.resize(kept);
    return latest;
}

}  // namespace dlog::tablefile
