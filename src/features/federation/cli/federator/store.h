/// Writes a member's blocks and journal to its cluster, and recovers its state from there.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "federation/cli/federator/archive.h"
#include "federation/cli/federator/topics.h"
#include "federation/member/member.h"

namespace dlog::federator {

struct Recovered {
    chain::StatePtr state;
    member::Journal journal;
};

/// One call at a time.
class Store {
  public:
    Store(client::Cluster& cluster, chain::CharterPtr genesis);

    /// Sets up the topics, fences any earlier process, and returns the state after the last block
    /// that is stored completely. With `is_restored`, begins an abstention, and verifies every
    /// block and record.
    [[nodiscard]] Task<Result<Recovered>> recover(bool is_restored);

    /// Appends that make some writes durable.
    struct Plan {
        std::vector<client::CopyAppend> appends;
        std::size_t write_count = 0;
        bool is_journal = false;
        /// The append starts with a checkpoint, which replaces the earlier entries.
        bool is_checkpoint = false;
    };
    /// Removes the first writes of one kind from `writes`, which must not be empty. The plan must
    /// succeed before the next one is made.
    [[nodiscard]] Plan plan(std::deque<member::Write>& writes);
    /// May be repeated after an error that is not fatal.
    [[nodiscard]] Task<Result<void>> perform(Plan plan);

  private:
    /// The offset ranges of the topics that blocks are written to.
    struct Ranges {
        client::CopyRange records;
        client::CopyRange ledger;
        client::CopyRange blocks;
    };

    [[nodiscard]] client::CopyAppend journal_append(const std::vector<Buffer>& entries);
    [[nodiscard]] Task<Result<member::Journal>> take_over_journal(bool is_restored);
    [[nodiscard]] Task<Result<void>> read_journal(member::Journal* journal, Offset* next);
    [[nodiscard]] Task<Result<Ranges>> read_ranges(bool is_restored);
    [[nodiscard]] Task<Result<chain::State>> replay(chain::State state, Ranges ranges,
                                                    bool verifies);
    [[nodiscard]] Task<Result<void>> verify(const chain::State* state, const StoredBlock* stored,
                                            const Ranges* ranges);

    client::Cluster& cluster_;
    const chain::CharterPtr genesis_;
    const Topics topics_;
    const std::string source_;
    Archive archive_;
    Offset journal_end_;
    record::ReaderScratch scratch_;
};

}  // namespace dlog::federator
