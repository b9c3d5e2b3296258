/// The state of a cluster, and its rates between two looks. Rates are per second and sizes in
/// bytes; a size is -1 if it is unknown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "monitor/snapshot.h"
#include "monitor/visible_scope.h"

namespace dlog::monitor {

struct NodeRow {
    NodeId id;
    std::string address;
    std::optional<bool> is_heard = {};
    std::size_t leads = 0;                   ///< partitions
    double records_in = 0;                   ///< of the partitions that it leads
    std::optional<double> bytes_in = {};     ///< of record batches, by its counters
    std::optional<double> bytes_out = {};    ///< of record batches sent, by its counters
    std::optional<double> cpu_percent = {};  ///< of one core, by its counters
    std::int64_t size_bytes = -1;
    std::int64_t free_bytes = -1;
};

struct TopicRow {
    std::string name;
    std::string model = {};  ///< empty if it is unknown, and `is_verified` too
    bool is_verified = false;
    std::size_t partitions = 0;
    std::int64_t records = 0;  ///< between the first and the last offsets
    double records_in = 0;
    double bytes_in = 0;           ///< by how much the leaders' files grew
    double records_out = 0;        ///< committed by consumer groups
    std::int64_t size_bytes = -1;  ///< all replicas
};

struct GroupRow {
    std::string id;
    std::string state;
    std::size_t members = 0;
    std::int64_t lag = 0;
    double lag_change = 0;   ///< below 0: it catches up
    double records_out = 0;  ///< committed by the group
    /// Its commits have not been watched for long enough to say how it goes.
    bool is_new = true;

    /// It has members, and they read less than is written. A lag that only waits for the next
    /// commit does not count.
    [[nodiscard]] bool falls_behind() const;
};

/// Sorts the groups by their lag, the greatest first, and then by their ids.
void sort_by_lag(std::vector<GroupRow>& groups);

/// Requests of one API, summed over all nodes that were asked.
struct RequestRow {
    std::string api;
    double rate = 0;
    /// From the last byte of a request to its answer; not set if none was answered.
    std::optional<double> p50_ms = {};
    std::optional<double> p99_ms = {};
};

struct Report {
    Duration span;  ///< between the two looks
    Timestamp wall;
    /// Of all topics together.
    double records_in = 0;
    double records_out = 0;
    std::vector<NodeRow> nodes;
    std::vector<TopicRow> topics;
    std::vector<GroupRow> groups;
    /// The APIs with requests since the first look; empty without counters.
    std::vector<RequestRow> requests;
    bool has_metrics = false;
    std::vector<std::string> complaints;
};

/// The looks that a report is made of. None is null, and they may be the same.
struct Looks {
    /// From the oldest on. A group is compared with the first one that has commits of it: clients
    /// commit every few seconds, so a short span says little.
    std::vector<LookPtr> earlier;
    LookPtr before;
    LookPtr now;
};

/// Whether a report has a row for each topic. Its sums have all topics in either case.
enum class TopicRows : std::uint8_t { kAll, kNone };

/// All records of a new partition count as written since `before`. New groups have no rates yet.
[[nodiscard]] Report compare(const Looks& looks, Sight& sight, TopicRows rows = TopicRows::kAll);
/// For a user who sees everything.
[[nodiscard]] Report compare(const LookPtr& before, const LookPtr& now);

}  // namespace dlog::monitor
