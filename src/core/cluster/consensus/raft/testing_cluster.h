/// Simulated Raft groups for tests: drifting clocks, slow disks that lose unfinished writes, and a
/// network that drops, duplicates, delays and reorders. Raft's invariants are checked after every
/// event.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <queue>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "consensus/raft/group.h"

namespace dlog::consensus::raft {

inline const Configuration kThreeVoters =
    make_configuration(std::vector{NodeId(1), NodeId(2), NodeId(3)});

[[nodiscard]] inline Epoch make_epoch(std::int32_t term, std::int64_t start) {
    return {.term = LeaderEpoch(term), .start = Offset(start), .configuration = kThreeVoters};
}

using Value = std::uint64_t;
/// Marks a placeholder under record-level replication: only other nodes hold the value.
inline constexpr Value kOutlined = Value{1} << 63;

/// An invariant of Raft or of this harness was violated.
struct Broken : std::runtime_error {
    using std::runtime_error::runtime_error;
};

inline void ensure(bool holds, const char* promise) {
    if (!holds) throw Broken(promise);
}

/// A log with its records: `values` of [start, end).
struct TestLog {
    History history;
    std::vector<Value> values;

    [[nodiscard]] Value at(Offset offset) const {
        return values.at(static_cast<std::size_t>(offset.since(history.start().end)));
    }
    void cut(LogPosition keep) {
        history.truncate(keep);
        values.resize(static_cast<std::size_t>(keep.end.since(history.start().end)));
    }
    void add(std::span<const Epoch> epochs, std::span<const Value> more) {
        const Offset end = history.end().end + static_cast<std::int64_t>(more.size());
        for (const Epoch& epoch : epochs) {
            if (epoch.start > end) break;
            history.extend(epoch.start);
            history.begin_epoch(epoch);
        }
        history.extend(end);
        values.insert(values.end(), more.begin(), more.end());
    }
    void trim(Offset start) {
        const auto gone = start.since(history.start().end);
        history.trim(start);
        values.erase(values.begin(), values.begin() + gone);
    }
};

struct Faults {
    std::uint64_t lost_percent = 0;
    std::uint64_t repeated_percent = 0;
    std::int64_t delay_ms_max = 2;
    std::int64_t disk_ms_max = 2;
};

class TestCluster {
  public:
    struct DiskWrite {
        std::optional<Ballot> ballot;
        std::optional<WriteLog> write;
        std::vector<Value> values;
        std::optional<Install> install;
        std::optional<Offset> trim;
    };
    struct Node {
        NodeId id;
        std::uint64_t incarnation = 0;
        bool is_up = false;
        /// Incremented for each new disk and each run that acknowledged before fsync. That drops
        /// the node's messages in flight.
        std::uint64_t disk = 0;
        Configuration refills_among;
        bool is_newcomer = false;
        /// The journal says that the log is suspect, and whether it has really lost records.
        bool is_suspect = false;
        bool has_lost_tail = false;
        /// Local clock: `skew` + simulated time, which runs `drift` parts in a thousand faster.
        std::int64_t skew_ns = 0;
        std::int64_t drift = 0;
        Ballot durable_ballot;
        std::optional<TestLog> durable;
        std::optional<TestLog> log;
        std::optional<FailureDetector> failure_detector;
        std::optional<Group> group;
        std::deque<DiskWrite> writing;
        bool is_disk_busy = false;
        Instant wakes_at;
    };

    explicit TestCluster(std::uint64_t seed) : random(seed) {}

    /// Nodes 1 to `count`, of which the first `voters` vote.
    void start(int count, int voters, std::size_t write_quorum = 0);

    void restart(NodeId id);

    /// Restarts a crashed node with an empty disk and the same id. Does nothing if that would
    /// exceed the tolerated number of lost disks.
    void replace_disk(NodeId id);

    /// Cuts off the end of a crashed node's log, as recovery does at a corrupt batch. Does nothing
    /// if that would exceed the tolerated number of lost disks.
    void lose_tail(NodeId id);

    /// Deletes the group on a node that has permanently left it, as a real node eventually does.
    void forget_group(NodeId id);

    /// Crashes the process. Some pending writes complete, and the next one partly.
    void crash(NodeId id);

    /// The log's writes fail. Votes are written elsewhere.
    void fail_writes(NodeId id);

    [[nodiscard]] Instant clock(const Node& node) const;

    void step(NodeId id, const Input& input, std::vector<Value> values = {});

    /// Appends one record. Returns false if the node is not a leader.
    bool propose(NodeId id);

    /// Deletes committed records, as retention does.
    void trim(NodeId id);

    void run_for(Duration span);

    [[nodiscard]] std::vector<NodeId> leaders() const;
    /// The leader of the greatest term.
    [[nodiscard]] std::optional<NodeId> leader() const;
    [[nodiscard]] const Group& group(NodeId id) const { return *nodes.at(id).group; }

    /// Returns one line per node, for failure output.
    [[nodiscard]] std::string describe() const;

    Instant now{1'000'000'000};
    Random random;
    FailureDetectorOptions detector_options;
    GroupOptions group_options;
    Faults faults;
    std::map<NodeId, Node> nodes;
    /// Directed links that drop all messages.
    std::set<std::pair<NodeId, NodeId>> cut;
    /// The committed entries by offset, with their terms.
    std::vector<std::pair<Value, LeaderEpoch>> committed;
    std::map<LeaderEpoch, NodeId> leader_of;
    Value last_value = 0;
    std::uint64_t messages = 0;
    /// The number of records read for followers.
    std::uint64_t loaded_records = 0;
    std::uint64_t forgetful = 0;
    /// Injected bugs: the disk reports a write as done too early.
    bool is_vote_forgotten = false;
    bool is_flush_skipped = false;
    /// A node that has lost records votes without a rebuild.
    bool is_refill_skipped = false;
    /// Followers get placeholders before the records are committed.
    bool is_outlined_early = false;

    /// Replicas acknowledge before fsync, so a power failure loses records.
    bool answers_from_memory = false;
    /// Whether enough nodes lose power together that committed records can be lost.
    bool may_lose_committed = false;

    /// Each record is stored on a write quorum only.
    bool spreads_records = false;
    /// Counts the voters, in the configuration of `node`, that store the committed record at
    /// `offset`.
    [[nodiscard]] std::size_t copies_of(Offset offset, NodeId node) const;

  private:
    struct Event {
        Instant at;
        std::uint64_t order = 0;
        std::function<void()> run;
        bool operator<(const Event& other) const {
            return std::pair(at, order) > std::pair(other.at, other.order);
        }
    };

    void at(Instant when, std::function<void()> run);

    void perform(Node& node, const Effects& effects, const std::vector<Value>& values);

    static void restart_empty(std::optional<TestLog>& log, const Install& install);

    void load(NodeId id, const Load& load);
    void follow_start(NodeId id, NodeId waiting);
    void trim_to(NodeId id, Offset to);
    /// Returns the full value from this node or from any other that has it.
    [[nodiscard]] std::optional<Value> find_whole(const Node& reader, Offset offset) const;
    void send(Node& node, const Outgoing& outgoing, const std::vector<Value>& values);

    void deliver(NodeId from, NodeId to, std::function<void()> run);

    void answer_early(Node& node);
    void start_disk(Node& node);

    void finish_write(Node& node, bool is_alive);

    void report(Node& node, const DiskWrite& done);

    /// Schedules a step for the node's next deadline, by its own clock.
    void wake(Node& node);

    void tick(Node& node);

    void heartbeat(Node& node, const FailureDetector::Effects& effects);

    [[nodiscard]] bool may_lose_disk(NodeId id) const;
    /// Returns every current or future voter, as the cluster metadata would list them.
    [[nodiscard]] Configuration all_voters() const;

    void check(Node& node, Role before, LogPosition committed_before);

    /// Checks that a node which may serve reads knows all committed records.
    void check_lease(const Node& node) const;

    void check_leader(Node& node);

    void check_commit(Node& node, Offset from);

    std::priority_queue<Event> events_;
    std::uint64_t order_ = 0;
};

}  // namespace dlog::consensus::raft
