/// Reads partitions and prints their records. Partitions may be added and removed while reading.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "cli/exit_code.h"
#include "cli/records/consume_plan.h"
#include "cli/records/record_printer.h"
#include "client/admin/groups.h"
#include "client/consumer/assignors.h"
#include "client/consumer/fetcher.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::cli {

/// Owned by one core. Only one `step` may run at a time. Call `co_await close()` before
/// destruction.
class PartitionReader {
  public:
    PartitionReader(Session& session, const ConsumePlan& plan)
        : session_(session),
          plan_(plan),
          fetcher_(session.cluster, {.isolation = plan.isolation, .keeps_key_order = true}),
          printer_(session, plan) {}

    void add(const TopicPartition& partition, const PartitionRange& range);
    /// Adds the children of later splits and merges, from partition `first` on.
    void watch_partitions(const std::string& topic, std::int32_t first) {
        fetcher_.watch_partitions(topic, first);
    }
    /// Waits until none of these partitions is being printed, removes them, and returns their
    /// offsets to commit.
    [[nodiscard]] port::Task<std::vector<client::CommittedOffset>> remove(
        client::TopicPartitions partitions);
    /// Returns the offset after the last printed record of each partition.
    [[nodiscard]] std::vector<client::CommittedOffset> printed() const;

    /// Polls once and prints the first fetch response, which may be empty. A failing partition is
    /// reported and unassigned. A returned error affects all partitions.
    [[nodiscard]] port::Task<client::Result<void>> step();
    /// Wakes up a `step` that is waiting for brokers.
    void interrupt() { fetcher_.interrupt(); }
    [[nodiscard]] port::Task<void> close() { return fetcher_.close(); }

    /// Whether output has ended, even if more partitions are added.
    [[nodiscard]] bool is_full() const { return printer_.is_done(); }
    /// Whether any partition has not yet been read to its end.
    [[nodiscard]] bool has_work() const { return fetcher_.has_work(); }
    /// kOk, or the exit code of the last failure.
    [[nodiscard]] int exit_code() const { return exit_code_; }
    [[nodiscard]] std::string vlsn_failure() const { return printer_.vlsn_failure(); }

  private:
    struct Place {
        Offset next;
        Offset end;
    };
    port::Task<void> print(const client::Fetched* fetched);
    port::Task<client::Result<Offset>> go_on(const client::Fetched* fetched);

    Session& session_;
    const ConsumePlan& plan_;
    client::Fetcher fetcher_;
    RecordPrinter printer_;
    std::map<TopicPartition, Place> places_;
    std::optional<TopicPartition> printing_;
    port::Notifier printed_;
    int exit_code_ = kOk;
};

}  // namespace dlog::cli
