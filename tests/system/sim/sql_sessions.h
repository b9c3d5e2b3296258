/// Sessions that do on each node what the SQL engine does there: they take locks, read snapshots,
/// and commit rows, DDL and roles. The engine itself is another process, and is not simulated.
///
/// Every transaction appends its label to a journal. The rules are:
/// - The journal has each acknowledged transaction once, and none that has definitely failed.
/// - In every snapshot, the accounts of two tables are the sums of the journal's transfers.
/// - Tickets are consecutive, although only a lock protects the read of the last one.
/// - A table and a role exist if and only if the journal has their creation and not their drop.
/// - No node accepts a write to a table after its drop has been acknowledged.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "clients.h"
#include "history.h"
#include "port/task.h"
#include "whole_nodes.h"

namespace dlog::simtest {

/// The state that the sessions of all nodes share.
struct SqlHistory {
    explicit SqlHistory(History& run_history) : history(run_history) {}

    History& history;
    Canary canary = Canary::kNone;
    bool is_writing = true;
    std::uint64_t next_label = 0;
    std::uint32_t busy_sessions = 0;
    std::set<std::string> committed;
    std::set<std::string> failed;
    std::set<std::string> dropped_tables;
    /// Raising this makes each node read and check everything.
    std::uint64_t wanted_audit = 0;
    std::map<NodeId, std::uint64_t> finished_audits;
};

/// Creates the tables. The sessions wait for them.
port::Task<void> make_sql_tables(Clients& clients);
[[nodiscard]] std::unique_ptr<NodeGuest> start_sql_sessions(SqlHistory& history,
                                                            broker::Broker& node);

}  // namespace dlog::simtest
