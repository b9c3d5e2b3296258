/// Reads partitions and prints their records. Partitions may be added and removed meanwhile.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "cli/exit_code.h"
#include "cli/records/consume_plan.h"
#include "cli/records/record_printer.h"
#include "client/consumer/assignors.h"
#include "client/consumer/fetcher.h"
#include "client/admin/groups.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::cli {

/// Belongs to one core. One `step` at a time; `co_await close()` before it is destroyed.
class PartitionReader {
  public:
    PartitionReader(Session& session, const ConsumePlan& plan)
        : session_(session),
          plan_(plan),
          fetcher_(session.cluster, {.isolation = plan.isolation}),
          printer_(session.ports.spawn, plan) {}

    void add(const TopicPartition& partition, const PartitionRange& range);
    /// Removes partitions, once none of them is being printed, and returns up to which offsets they
    /// were printed.
    [[nodiscard]] port::Task<std::vector<client::CommittedOffset>> remove(
        client::TopicPartitions partitions);
    /// Up to which offset each partition was printed.
    [[nodiscard]] std::vector<client::CommittedOffset> printed() const;

    /// Prints the first answer that a broker sends; it may be empty. If one partition fails, that
    /// is reported and it is no longer read; the returned error is about all partitions.
    [[nodiscard]] port::Task<client::Result<void>> step();
    /// Makes a `step` that waits for brokers return.
    void interrupt() { fetcher_.interrupt(); }
    [[nodiscard]] port::Task<void> close() { return fetcher_.close(); }

    /// Nothing more will be printed, whatever partitions are added.
    [[nodiscard]] bool is_full() const { return printer_.is_done(); }
    /// True if a partition is not read to its end yet.
    [[nodiscard]] bool has_work() const { return fetcher_.has_work(); }
    /// kOk, or the exit code of the last failure.
    [[nodiscard]] int exit_code() const { return exit_code_; }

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
