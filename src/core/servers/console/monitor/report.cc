#include "console/monitor/report.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "base/assert.h"

namespace dlog::monitor {

namespace {

/// Clients commit every five seconds by default. A group counts as behind if its lag exceeds three
/// such intervals.
constexpr double kBehindSeconds = 15;
constexpr Duration kNewFor = seconds(10);

double seconds_between(const Snapshot& before, const Snapshot& now) {
    return std::max((now.at - before.at).seconds(), 1e-9);
}

class Comparison {
  public:
    Comparison(const Snapshots& looks, VisibleScope& scope)
        : earlier_(looks.earlier),
          before_(*looks.before),
          now_(*looks.now),
          scope_(scope),
          is_seen_(scope.topics_of(now_)),
          seconds_(seconds_between(before_, now_)),
          read_(is_seen_.size()),
          report_{.span = now_.at - before_.at, .wall = now_.wall, .complaints = now_.complaints} {
        DLOG_ASSERT(now_.partitions->size() == now_.topics->partition_count(),
                    now_.partitions->size());
    }

    Report make(TopicRows rows) && {
        for (const NodeSnapshot& node : now_.nodes) add_node(node);
        add_groups();
        const std::vector<const Topic*> earlier = now_.topics->match(*before_.topics);
        for (std::size_t i = 0; i < earlier.size(); ++i) {
            if (is_seen_[i]) add_topic(i, earlier[i], rows);
        }
        for (auto& [api, counts] : requests_) add_requests(api, counts);
        return std::move(report_);
    }

  private:
    void add_node(const NodeSnapshot& node) {
        NodeRow& row = report_.nodes.emplace_back(node.id, node.address, node.is_heard);
        if (!scope_.sees_nodes()) return;
        row.size_bytes = node.size_bytes;
        row.free_bytes = node.free_bytes;
        report_.has_metrics = report_.has_metrics || node.counters;
        const auto earlier = std::ranges::find(before_.nodes, node.id, &NodeSnapshot::id);
        if (earlier == before_.nodes.end() || !earlier->counters || !node.counters) return;
        const Counters& before = *earlier->counters;
        const Counters& now = *node.counters;
        row.bytes_in = growth(before.bytes_in, now.bytes_in) / seconds_;
        row.bytes_out = growth(before.bytes_out, now.bytes_out) / seconds_;
        row.cpu_percent = growth(before.cpu_seconds, now.cpu_seconds) / seconds_ * 100;
        static const RequestCounts kNone;
        for (const RequestCounts& counts : now.requests) {
            const auto found = std::ranges::find(before.requests, counts.api, &RequestCounts::api);
            const RequestCounts& old = found == before.requests.end() ? kNone : *found;
            RequestCounts& sum = requests_[counts.api];
            sum.count += growth(old.count, counts.count);
            merge(sum.latencies, growth(old.latencies, counts.latencies));
        }
    }

    void add_requests(const std::string& api, const RequestCounts& counts) {
        if (counts.count <= 0) return;
        const auto milliseconds_at = [&](double share) -> std::optional<double> {
            const auto value = quantile(counts.latencies, share);
            return value ? std::optional(*value * 1e3) : std::nullopt;
        };
        report_.requests.push_back(
            {api, counts.count / seconds_, milliseconds_at(0.5), milliseconds_at(0.99)});
    }

    void add_groups() {
        for (const GroupSnapshot& group : *now_.groups) {
            if (!scope_.sees_group(group.id)) continue;
            GroupRow& row = report_.groups.emplace_back(group.id, group.state, group.members);
            for (const Commit& commit : group.commits) {
                if (is_seen_[commit.topic]) row.lag += now_.lag_of(commit).value_or(0);
            }
            for (const SnapshotPtr& look : earlier_) {
                const GroupSnapshot* const old = look->find_group(group.id);
                if (old == nullptr || old->commits.empty()) continue;
                add_progress(row, group, *look, *old);
                break;
            }
            report_.records_out += row.records_out;
        }
    }

    /// `old` is the group in the snapshot `older`.
    void add_progress(GroupRow& row, const GroupSnapshot& group, const Snapshot& older,
                      const GroupSnapshot& old) {
        row.is_new = now_.at - older.at < kNewFor;
        const double seconds = seconds_between(older, now_);
        for (const Commit& commit : group.commits) {
            const Commit* const was =
                is_seen_[commit.topic] ? find_commit(older, old, commit) : nullptr;
            // An offset reset counts neither as progress nor as falling behind.
            if (was == nullptr || commit.offset < was->offset) continue;
            const double rate = static_cast<double>(commit.offset.since(was->offset)) / seconds;
            row.records_out += rate;
            read_[commit.topic] += rate;
            const auto lag = now_.lag_of(commit);
            const auto old_lag = older.lag_of(*was);
            if (lag && old_lag) row.lag_change += static_cast<double>(*lag - *old_lag) / seconds;
        }
    }

    /// Returns the earlier commit for the same partition, or null.
    const Commit* find_commit(const Snapshot& older, const GroupSnapshot& old,
                              const Commit& commit) const {
        Commit least{.topic = commit.topic, .partition = commit.partition, .offset = Offset{0}};
        if (older.topics != now_.topics) {
            const Topic& topic = now_.topics->all()[commit.topic];
            const auto place = older.topics->find(topic.name);
            if (!place || older.topics->all()[*place].id != topic.id) return nullptr;
            least.topic = static_cast<std::uint32_t>(*place);
        }
        const auto found = std::ranges::lower_bound(old.commits, least);
        const bool is_there = found != old.commits.end() && found->topic == least.topic &&
                              found->partition == least.partition;
        return is_there ? &*found : nullptr;
    }

    void add_topic(std::size_t place, const Topic* earlier, TopicRows rows) {
        const Topic& topic = now_.topics->all()[place];
        const std::span<const PartitionSnapshot> partitions = now_.partitions_of(topic);
        std::span<const PartitionSnapshot> before;
        if (earlier != nullptr) before = before_.partitions_of(*earlier);
        TopicRow row{.name = {}, .partitions = partitions.size(), .records_out = read_[place]};
        // All records of a new partition were written since the previous snapshot.
        const PartitionSnapshot empty{.end = Offset{0}};
        for (std::size_t i = 0; i < partitions.size(); ++i)
            add_partition(row, i < before.size() ? before[i] : empty, partitions[i]);
        report_.records_in += row.records_in;
        if (rows == TopicRows::kNone) return;
        row.name = topic.name;
        row.model = topic.model;
        row.is_verified = topic.is_verified;
        row.has_columns = topic.has_columns;
        report_.topics.push_back(std::move(row));
    }

    void add_partition(TopicRow& row, const PartitionSnapshot& before,
                       const PartitionSnapshot& now) {
        if (now.first != kNoOffset && now.end != kNoOffset) row.records += now.end.since(now.first);
        const bool has_grown = before.end != kNoOffset && now.end > before.end;
        const double written =
            has_grown ? static_cast<double>(now.end.since(before.end)) / seconds_ : 0;
        row.records_in += written;
        const auto leader = std::ranges::lower_bound(report_.nodes, now.leader, {}, &NodeRow::id);
        if (leader != report_.nodes.end() && leader->id == now.leader) {
            ++leader->leads;
            leader->records_in += written;
        }
        if (!scope_.sees_nodes() || now.size_bytes < 0) return;
        row.size_bytes = std::max<std::int64_t>(row.size_bytes, 0) + now.size_bytes;
        row.remote_bytes += now.remote_bytes;
        // Ignore shrinking files: that is caused by retention or compaction, not by writes.
        if (before.leader == now.leader && before.leader_bytes >= 0 &&
            now.leader_bytes > before.leader_bytes) {
            row.bytes_in += static_cast<double>(now.leader_bytes - before.leader_bytes) / seconds_;
        }
    }

    const std::vector<SnapshotPtr>& earlier_;
    const Snapshot& before_;
    const Snapshot& now_;
    const VisibleScope& scope_;
    const std::vector<bool>& is_seen_;  ///< Indexed by topic.
    const double seconds_;
    std::vector<double> read_;  ///< Consume rate by topic, summed over all groups.
    std::map<std::string, RequestCounts> requests_;
    Report report_;
};

}  // namespace

bool GroupRow::falls_behind() const {
    const double written = records_out + lag_change;
    return members > 0 && !is_new && lag_change > written / 20 && lag_change > 0 &&
           static_cast<double>(lag) > written * kBehindSeconds;
}

void sort_by_lag(std::vector<GroupRow>& groups) {
    std::ranges::sort(groups, [](const GroupRow& left, const GroupRow& right) {
        return std::tie(right.lag, left.id) < std::tie(left.lag, right.id);
    });
}

Report compare(const Snapshots& looks, VisibleScope& scope, TopicRows rows) {
    return Comparison(looks, scope).make(rows);
}

Report compare(const SnapshotPtr& before, const SnapshotPtr& now) {
    VisibleScope everything;
    return compare({.earlier = {before}, .before = before, .now = now}, everything);
}

}  // namespace dlog::monitor
