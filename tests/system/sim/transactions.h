/// Transactions against simulated nodes (KIP-98), and what must be true of them: applications write
/// several records for each step, and commit with them how many steps they took. However nodes,
/// connections and the applications themselves fail, each step is there once, whole, or not at all.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "clients.h"
#include "history.h"
#include "port/task.h"

namespace dlog::simtest {

/// A record of a transaction: its value says all of this.
struct StepRecord {
    std::uint32_t application = 0;
    std::int64_t step = 0;      ///< the offset that the application's group had committed before
    std::uint64_t attempt = 0;  ///< no two transactions of a run have the same
    std::uint32_t index = 0;
    std::uint32_t count = 0;  ///< records of the transaction, in all partitions
    auto operator<=>(const StepRecord&) const = default;
};
[[nodiscard]] std::string to_text(const StepRecord& record);
[[nodiscard]] std::optional<StepRecord> parse_step(std::string_view text);

/// The committed records that readers have seen, and the rules that they must keep.
class StepHistory {
  public:
    explicit StepHistory(History& history) : history_(history) {}

    std::uint64_t next_attempt() { return ++attempts_; }
    /// A reader of committed records got it.
    void seen(const StepRecord& record) {
        seen_.insert(record);
        known_commits_.insert(record.attempt);
    }
    void unreadable(std::string_view text);
    void committed(std::uint64_t attempt) {
        ++committed_;
        known_commits_.insert(attempt);
    }
    /// The attempts whose commit was acknowledged, or whose records were read.
    [[nodiscard]] const std::set<std::uint64_t>& known_commits() const { return known_commits_; }
    void note_snapshot() { ++snapshots_; }
    [[nodiscard]] std::uint64_t snapshots() const { return snapshots_; }
    [[nodiscard]] std::uint64_t commits() const { return committed_; }
    /// All committed records of a topic, and how many steps each application has committed.
    void check(const std::vector<StepRecord>& all,
               const std::map<std::uint32_t, std::int64_t>& steps);

  private:
    History& history_;
    std::uint64_t attempts_ = 0;
    std::uint64_t committed_ = 0;
    std::uint64_t snapshots_ = 0;
    std::set<StepRecord> seen_;
    std::set<std::uint64_t> known_commits_;
};

struct ApplicationsPlan {
    std::string topic;
    std::int32_t partitions = 1;
    std::uint32_t applications = 1;
    std::uint64_t seed = 0;
    /// One more application leaves a transaction open until the final checks.
    bool has_idler = false;
    TopicConfigs configs = {{"internal.segment.bytes", "16384"}};
};

/// Makes the topic and runs the applications until the clients stop producing.
port::Task<void> run_applications(Clients& clients, StepHistory& steps, ApplicationsPlan plan);
/// Reads all that is committed and checks it; one of the readings that are missing.
port::Task<void> check_applications(Clients& clients, StepHistory& steps, ApplicationsPlan plan);

}  // namespace dlog::simtest
