/// Counters in a compacted topic, which clients increment by a read and a conditional write
/// (docs/guides/models/conditional-records.md), and what must be true of them: however nodes and
/// connections fail, no increment is lost, and none counts twice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "clients.h"
#include "history.h"
#include "port/task.h"

namespace dlog::simtest {

struct CountersPlan {
    std::string topic;
    std::size_t counters = 1;
    std::uint64_t clients = 1;
    std::uint64_t seed = 0;
};

/// The increments that clients have made, and the rules that the counters must keep.
class CounterHistory {
  public:
    explicit CounterHistory(History& history) : history_(history) {}

    void incremented(std::size_t counter);
    [[nodiscard]] std::uint64_t increments() const { return increments_; }
    /// A record that is committed, read in order.
    void found(std::size_t counter, std::int64_t value);
    /// Everything was found.
    void check();

  private:
    struct Counter {
        std::int64_t increments = 0;
        std::int64_t value = 0;
    };
    [[nodiscard]] Counter& at(std::size_t counter);

    History& history_;
    std::vector<Counter> counters_;
    std::uint64_t increments_ = 0;
};

/// Makes the topic and increments until the clients stop producing.
port::Task<void> run_counters(Clients& clients, CounterHistory& history, CountersPlan plan);
/// Reads the topic and checks it; one of the readings that are missing.
port::Task<void> check_counters(Clients& clients, CounterHistory& history, CountersPlan plan);

}  // namespace dlog::simtest
