/// Finds the commit timestamps of one partition's records.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "contract/log.h"
#include "serde/cdc/event_writer.h"

namespace dlog::duck {

/// Reads the commit index on demand. Not thread-safe. Throws on error.
class CommitClock {
  public:
    /// No record precedes the offset `from`. `log` must outlive this object.
    CommitClock(contract::Log& log, contract::TopicPtr topic, std::int32_t partition,
                std::int64_t from)
        : log_(log), topic_(std::move(topic)), partition_(partition), end_(from) {}

    /// The record must be committed. If the index lacks its timestamp, returns the record's own.
    cdc::CommitTime time_of(const contract::Record& record);

  private:
    [[nodiscard]] std::optional<cdc::CommitTime> find(const contract::Record& record) const;

    contract::Log& log_;
    const contract::TopicPtr topic_;
    const std::int32_t partition_;
    std::int64_t end_;  ///< of the runs
    bool is_at_end_ = false;
    std::vector<contract::CommitTimes::Run> runs_;
    /// By producer and marker offset.
    std::map<std::pair<std::int64_t, std::int64_t>, contract::CommitTimes::Transaction>
        transactions_;
};

}  // namespace dlog::duck
