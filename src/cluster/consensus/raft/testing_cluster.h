/// Whole groups for tests: replicas with clocks that drift, disks that take time and lose what they
/// had not finished, and a network that loses, repeats, delays and reorders; and the checks of what
/// Raft promises, made after every event.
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
/// Marks a value that only other nodes hold, where records are spread: here is its outline.
inline constexpr Value kOutlined = Value{1} << 63;

/// A promise of Raft, or of this harness, was broken.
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
        /// Counts its disks, and lives that answered from memory; what was under way from or to a
        /// node is lost with one.
        std::uint64_t disk = 0;
        Configuration refills_among;
        bool is_newcomer = false;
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

    /// The dead node starts with an empty disk, under its number. Nothing happens while one more
    /// loss than was promised to be survived would be too many.
    void replace_disk(NodeId id);

    /// A node that does not vote any more, and is not to again, forgets the group, as it does some
    /// time after it has left.
    void forget_group(NodeId id);

    /// The process dies; what it was writing is done in part: some writes, and of the next its
    /// first records.
    void crash(NodeId id);

    /// The log's writes fail. Votes are written elsewhere.
    void fail_writes(NodeId id);

    [[nodiscard]] Instant clock(const Node& node) const;

    void step(NodeId id, const Input& input, std::vector<Value> values = {});

    /// Appends one record at a leader; false when it is none.
    bool propose(NodeId id);

    /// Forgets records that are committed, as retention does.
    void trim(NodeId id);

    void run_for(Duration span);

    [[nodiscard]] std::vector<NodeId> leaders() const;
    /// The leader of the greatest term.
    [[nodiscard]] std::optional<NodeId> leader() const;
    [[nodiscard]] const Group& group(NodeId id) const { return *nodes.at(id).group; }

    /// A line a node, for a test that failed.
    [[nodiscard]] std::string describe() const;

    Instant now{1'000'000'000};
    Random random;
    FailureDetectorOptions detector_options;
    GroupOptions group_options;
    Faults faults;
    std::map<NodeId, Node> nodes;
    /// Directed links that carry nothing.
    std::set<std::pair<NodeId, NodeId>> cut;
    /// The committed entries by offset, with their terms.
    std::vector<std::pair<Value, LeaderEpoch>> committed;
    std::map<LeaderEpoch, NodeId> leader_of;
    Value last_value = 0;
    std::uint64_t messages = 0;
    /// Read for followers.
    std::uint64_t loaded_records = 0;
    std::uint64_t forgetful = 0;
    /// Planted bugs: what a disk says is done before it is.
    bool is_vote_forgotten = false;
    bool is_flush_skipped = false;
    /// A node with an empty disk takes part as if nothing had happened.
    bool is_refill_skipped = false;
    /// Outlines go to followers before what they stand for is committed.
    bool is_outlined_early = false;

    /// Replicas answer for what is in their memory, which goes with the power.
    bool answers_from_memory = false;
    /// Whether so many nodes lose power together that committed records may go.
    bool may_lose_committed = false;

    /// Each record lies with a write quorum and no more.
    bool spreads_records = false;
    /// On how many disks of those who vote at `node` the committed record at `offset` lies.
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

    static void begin_anew(std::optional<TestLog>& log, const Install& install);

    void load(NodeId id, const Load& load);
    void follow_start(NodeId id, NodeId waiting);
    void trim_to(NodeId id, Offset to);
    /// The value without its mark: of this node, or of any other that has it.
    [[nodiscard]] std::optional<Value> find_whole(const Node& reader, Offset offset) const;
    void send(Node& node, const Outgoing& outgoing, const std::vector<Value>& values);

    void deliver(NodeId from, NodeId to, std::function<void()> run);

    void answer_early(Node& node);
    void start_disk(Node& node);

    void finish_write(Node& node, bool is_alive);

    void report(Node& node, const DiskWrite& done);

    /// Sees to it that the node steps when its next deadline comes, by its own clock.
    void wake(Node& node);

    void tick(Node& node);

    void heartbeat(Node& node, const FailureDetector::Effects& effects);

    [[nodiscard]] bool may_lose_disk(NodeId id) const;
    /// As a cluster's metadata knows them: every node that may vote, or is to.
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
