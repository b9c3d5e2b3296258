/// Transactions in a replicated partition without broker and coordinator: producers end their own
/// transactions with markers, and readers of committed records must see all of a committed one and
/// nothing of others.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "history.h"
#include "partition/partition.h"
#include "port/task.h"
#include "record/end_marker.h"

namespace dlog::port {
class Clock;
class Disk;
}  // namespace dlog::port

namespace dlog::simtest {

/// The transactions of one partition, as far as the run knows them.
class MarkedHistory {
  public:
    /// A record: its transaction and its place in that.
    using Name = std::pair<std::uint64_t, std::uint32_t>;

    explicit MarkedHistory(History& history) : history_(history) {}

    [[nodiscard]] std::uint64_t begin() { return ++begun_; }
    /// How a transaction of `count` records ends. Its marker has not been written yet.
    void decide(std::uint64_t transaction, std::uint32_t count, bool is_commit);
    /// Everything before `end` is committed in the log.
    void reached(Offset end) { known_end_ = std::max(known_end_, end); }
    [[nodiscard]] Offset known_end() const { return known_end_; }
    /// A reader of committed records got it.
    void seen(Name record);
    /// All committed records of the log, in order.
    void check(const std::vector<Name>& records);
    void fail(std::string what) { history_.fail(std::move(what)); }

  private:
    History& history_;
    std::uint64_t begun_ = 0;
    std::map<std::uint64_t, std::uint32_t> committed_;  ///< records, by transaction
    Offset known_end_{0};
};

/// A producer that outlives the crashes of the nodes, and is its own coordinator.
struct MarkingProducer {
    ProducerId id;
    ProducerEpoch epoch{0};
    std::int32_t sequence = 0;
    std::uint64_t transaction = 0;  ///< 0: none is open
    std::uint32_t written = 0;
    std::uint32_t planned = 0;
    std::optional<record::EndMarker> marker;  ///< once it is decided how the transaction ends
    Random random{0};
};

/// Writes the next record or marker. False when that is not committed: it is then tried again,
/// maybe on another node.
port::Task<bool> write_next(MarkingProducer* producer, partition::PartitionPtr partition,
                            MarkedHistory* history, port::Clock* clock, Duration patience);

/// The position of a reader of committed records, and the records that it got.
struct MarkedReader {
    Offset offset{0};
    std::vector<MarkedHistory::Name> records;
};
port::Task<partition::Result<void>> read_committed(port::Disk* disk,
                                                   partition::PartitionPtr partition,
                                                   std::size_t max_bytes, MarkedHistory* history,
                                                   MarkedReader* reader);

}  // namespace dlog::simtest
