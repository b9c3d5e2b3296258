#include "sql_sessions.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/split.h"
#include "base/sqlstate.h"
#include "control/catalog_calls.h"
#include "kafka/internal_net.h"
#include "lockmanager/transaction.h"
#include "node/engine_directories.h"
#include "node/health.h"
#include "record/reader.h"
#include "snapshots/cuts.h"
#include "supervisor/requests/range_reader.h"
#include "supervisor/requests/writer.h"
#include "wire/ipc/log_messages.h"

namespace dlog::simtest {

using port::Task;

namespace {

constexpr const char* kAccountTables[] = {"checking", "savings"};
constexpr const char* kJournalTable = "journal";
/// A row that is only locked.
constexpr const char* kGateKey = "gate";
constexpr std::uint64_t kAccountsPerTable = 3;
constexpr std::size_t kMigratedTablesMax = 3;
constexpr Duration kSqlPatience = seconds(5);

std::unexpected<contract::Error> not_now() {
    return contract::fail(sqlstate::kCannotConnectNow, "unavailable");
}

struct TableRow {
    std::int64_t offset = -1;
    std::string value = "0";
};

/// The accounts, as "table/key", and the journal in one snapshot.
struct SqlSnapshot {
    std::map<std::string, TableRow> accounts;
    /// By label. An entry is "transfer FROM TO", "ticket N", "create T", "drop T" or "insert T".
    std::map<std::string, std::vector<std::string>> journal;

    [[nodiscard]] std::vector<std::string> arguments_of(std::string_view kind) const {
        std::vector<std::string> found;
        for (const auto& [label, words] : journal) {
            if (words.at(0) == kind) found.push_back(words.at(1));
        }
        return found;
    }
};

/// The parts of a node's SQL service that commit.
struct SqlNode {
    SqlNode(SqlHistory& shared, broker::Broker& node)
        : sql(shared),
          core(*node.cores().front()),
          access{.connect = std::bind_front(&broker::Broker::inner_net, &node),
                 .address_of = kafka::inner_address,
                 .append = std::bind_front(&broker::Broker::append, &node),
                 .has_produce_quota = [](CoreId, const access::Caller&) { return false; }},
          names(core.shared),
          committer(core, access, names, observed) {}

    [[nodiscard]] metadata::TopicPtr table(std::string_view name) const {
        return core.view->state().topic(name);
    }
    [[nodiscard]] Instant deadline() const { return core.ports.clock.now() + kSqlPatience; }
    [[nodiscard]] bool accepts_writes() const {
        const access::Caller user{.principal = {.name = "ann"}};
        return node::is_current_enough(core, user, access::Operation::kWrite, nullptr);
    }

    SqlHistory& sql;
    node::Core& core;
    supervisor::InternalAccess access;
    supervisor::TransactionNames names;
    supervisor::ObservedTimes observed{1};
    supervisor::Committer committer;
    const std::shared_ptr<std::atomic<bool>> is_stopping = std::make_shared<std::atomic<bool>>();
};

// --- Reading

void add_rows(SqlNode& node, const supervisor::RecordRange& range, ByteView bytes,
              SqlSnapshot& snapshot) {
    record::BatchSplitter batches(bytes);
    record::ReaderScratch scratch;
    for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
        if ((*batch)->header.is_control()) continue;
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        for (record::Record one; reader && reader->next(one).value_or(false);) {
            if (one.offset.value < range.first || one.offset.value >= range.end) continue;
            const std::string key(as_text(*one.key));
            const std::string value(as_text(*one.value));
            if (range.topic != kJournalTable) {
                snapshot.accounts[range.topic + '/' + key] = {one.offset.value, value};
                continue;
            }
            const auto [entry, is_new] = snapshot.journal.try_emplace(key);
            if (!is_new) node.sql.history.fail("transaction " + key + " has committed twice");
            for (const std::string_view word : split_at(value, ' '))
                entry->second.emplace_back(word);
        }
    }
}

Task<bool> read_sql_range(SqlNode* node, supervisor::RecordRange range, SqlSnapshot* snapshot) {
    if (range.first >= range.end) co_return true;
    supervisor::InternalClient client(node->core, node->access, {.is_owner = true},
                                      node->is_stopping);
    bool is_complete = false;
    {
        const supervisor::EndAtInterrupt watch(client);
        supervisor::RangeReader reader(client, range);
        while (!is_complete) {
            const auto piece = co_await reader.next();
            if (!piece) break;
            for (const Buffer& bytes : piece->batches)
                add_rows(*node, range, bytes.view(), *snapshot);
            is_complete = piece->is_end;
        }
        co_await reader.close();
    }
    co_await client.close();
    co_return is_complete;
}

void check_snapshot(SqlHistory& sql, const SqlSnapshot& snapshot,
                    const std::set<std::string>& acknowledged) {
    for (const std::string& label : acknowledged) {
        if (!snapshot.journal.contains(label))
            sql.history.fail("a snapshot lacks the acknowledged transaction " + label);
    }
    std::map<std::string, std::int64_t> balances;
    for (const auto& [account, row] : snapshot.accounts) balances[account] = std::stoll(row.value);
    for (const auto& [label, words] : snapshot.journal) {
        if (sql.failed.contains(label))
            sql.history.fail("transaction " + label + " has failed, but is committed");
        if (words.at(0) != "transfer") continue;
        ++balances[words.at(1)];
        --balances[words.at(2)];
    }
    for (const auto& [account, difference] : balances) {
        if (difference != 0)
            sql.history.fail("the account " + account + " differs from the journal");
    }
    const std::vector<std::string> tickets = snapshot.arguments_of("ticket");
    if (std::set(tickets.begin(), tickets.end()).size() != tickets.size())
        sql.history.fail("a ticket was issued twice: a commit has outlived its lock");
}

Task<contract::Result<SqlSnapshot>> read_sql_snapshot(SqlNode* node) {
    const std::set<std::string> acknowledged = node->sql.committed;
    snapshots::CutsRequest request{.deadline = node->deadline()};
    request.is_cancelled = [node] { return node->is_stopping->load(); };
    std::vector<supervisor::RecordRange> ranges;
    for (const char* const name : {kAccountTables[0], kAccountTables[1], kJournalTable}) {
        const metadata::TopicPtr table = node->table(name);
        for (std::int32_t i = 0; i < std::ssize(table->partitions); ++i) {
            request.partitions.push_back({table->id, PartitionId(i)});
            ranges.push_back({name, table->id, i});
        }
    }
    const auto found = co_await snapshots::find_cuts(&node->core, std::move(request));
    if (!found) co_return not_now();
    node->observed.observe(node->core.id(), found->snapshot.time);
    SqlSnapshot snapshot;
    for (std::size_t i = 0; i < found->cuts.size(); ++i) {
        const snapshots::Cut& cut = found->cuts[i];
        ranges[i].first = cut.range.first.value;
        ranges[i].end = cut.range.end.value;
        for (const auto& one : cut.excluded)
            ranges[i].excluded.push_back({.first = one.first_offset, .producer = one.producer_id});
        if (!co_await read_sql_range(node, ranges[i], &snapshot)) co_return not_now();
    }
    check_snapshot(node->sql, snapshot, acknowledged);
    co_return snapshot;
}

/// Compares the journal with this node's metadata. Returns false if it must be tried again.
Task<bool> audit_catalog(SqlNode* node) {
    if (!co_await control::catch_up_with_controller(&node->core, node->deadline())) co_return false;
    const node::MetadataPtr before = node->core.view;
    const auto snapshot = co_await read_sql_snapshot(node);
    if (!snapshot || !co_await control::catch_up_with_controller(&node->core, node->deadline()))
        co_return false;
    const metadata::State& state = node->core.view->state();
    if (!state.pending_changes().empty() ||
        !std::ranges::equal(state.finished_changes(), before->state().finished_changes()))
        co_return false;
    std::set<std::string> expected, tables, roles;
    for (const std::string& name : snapshot->arguments_of("create")) expected.insert(name);
    for (const std::string& name : snapshot->arguments_of("drop")) expected.erase(name);
    for (const auto& [name, topic] : state.topics()) {
        if (name.starts_with("migrated")) tables.insert(name);
    }
    state.rules().roles().visit_all([&](std::string_view name, const auto& /*members*/) {
        if (name.starts_with("migrated")) roles.emplace(name);
        return true;
    });
    if (tables != expected) node->sql.history.fail("the tables differ from the journal");
    if (roles != expected) node->sql.history.fail("the roles differ from the journal");
    co_return true;
}

// --- Writing

class SqlTransaction {
  public:
    SqlTransaction(SqlNode& node, Random& random)
        : node_(node),
          random_(random),
          label_(std::to_string(++node.sql.next_label)),
          locks_(node.core.part<lockmanager::LockManager>(),
                 {.process = static_cast<std::int32_t>(node.sql.next_label),
                  .user = "User:ann",
                  .is_interrupted = node.is_stopping}) {
        ++node_.sql.busy_sessions;
        message_.is_commit = true;
    }
    ~SqlTransaction() { --node_.sql.busy_sessions; }

    Task<void> run(bool may_migrate) {
        static constexpr decltype(&SqlTransaction::transfer) kKinds[] = {
            &SqlTransaction::transfer,    &SqlTransaction::transfer, &SqlTransaction::take_ticket,
            &SqlTransaction::take_ticket, &SqlTransaction::insert,   &SqlTransaction::migrate};
        const auto kind = kKinds[random_.below(std::size(kKinds) - (may_migrate ? 0 : 1))];
        const Instant began = node_.core.ports.clock.now();
        const contract::Result<void> done = co_await (this->*kind)();
        co_await locks_.release();
        if (const Duration took = node_.core.ports.clock.now() - began; took > seconds(1)) {
            node_.core.ports.log.info("an SQL transaction was slow",
                                      {{"took_ms", took.ms()},
                                       {"is_ddl", !change_.topics.empty()},
                                       {"result", done ? "committed" : done.error().message}});
        }
        if (done) {
            node_.sql.committed.insert(label_);
        } else if (done.error().sqlstate != sqlstate::kTransactionResolutionUnknown) {
            node_.sql.failed.insert(label_);
        }
    }

  private:
    using Done = Task<contract::Result<void>>;

    /// Returns the offset of the key's latest record.
    Task<contract::Result<std::int64_t>> lock(std::string table, std::string key) {
        const lockmanager::LockCall call{
            .topic = node_.table(table)->id,
            .options = {.mode = locking::kNoKeyExclusive, .timeout_ms = kSqlPatience.ms()}};
        const ByteView keys[] = {as_bytes(key)};
        DLOG_CO_TRY_ASSIGN(const auto progress, co_await locks_.lock_rows(call, keys));
        co_return progress.grants.at(0).latest;
    }

    void add(const metadata::TopicState& table, std::string key, std::string value,
             std::int64_t expected = ipc::kNoExpectation) {
        auto& record = message_.records.emplace_back();
        record.topic = static_cast<std::int32_t>(message_.topics.size());
        record.partition = -1;
        record.timestamp_ms = -1;
        record.key = protocol::Bytes(as_bytes(texts_.emplace_back(std::move(key))));
        record.value = protocol::Bytes(as_bytes(texts_.emplace_back(std::move(value))));
        record.expected = expected;
        message_.topics.push_back({.name = table.name,
                                   .id = node::id_text(table.id),
                                   .version = table.catalog.current.version});
    }

    Done commit(std::string entry, bool guards_reads = false) {
        add(*node_.table(kJournalTable), label_, std::move(entry));
        DLOG_CO_TRY(co_await locks_.confirm());
        // The engine builds its records between these two steps.
        co_await port::sleep_for(node_.core.ports.clock, milliseconds(random_.between(0, 100)));
        supervisor::TopicWriter writer(node_.committer, {{.is_owner = true}, node_.is_stopping});
        if (guards_reads && node_.sql.canary != Canary::kOutlivesLock)
            writer.rely_on_locks([this] { return locks_.confirm(); });
        const auto done =
            co_await writer.write(&message_, change_.topics.empty() ? nullptr : &change_);
        co_await writer.close();
        if (!done) co_return std::unexpected(done.error());
        co_return {};
    }

    /// The locks are taken in either order, so some transfers deadlock.
    Done transfer() {
        const std::uint64_t first = random_.below(2);
        std::string keys[2], accounts[2];
        std::int64_t latest[2] = {};
        for (const std::uint64_t i : {first, 1 - first}) {
            keys[i] = std::to_string(random_.below(kAccountsPerTable));
            accounts[i] = kAccountTables[i] + ('/' + keys[i]);
            DLOG_CO_TRY_ASSIGN(latest[i], co_await lock(kAccountTables[i], keys[i]));
        }
        DLOG_CO_TRY_ASSIGN(SqlSnapshot snapshot, co_await read_sql_snapshot(&node_));
        for (const std::uint64_t i : {first, 1 - first}) {
            const TableRow& row = snapshot.accounts[accounts[i]];
            if (row.offset < latest[i])
                node_.sql.history.fail("a snapshot lacks the latest record of a locked row");
            add(*node_.table(kAccountTables[i]), keys[i],
                std::to_string(std::stoll(row.value) + (i == first ? -1 : 1)), row.offset);
        }
        co_return co_await commit("transfer " + accounts[first] + ' ' + accounts[1 - first]);
    }

    Done take_ticket() {
        DLOG_CO_TRY_ASSIGN(const std::int64_t gate, co_await lock(kAccountTables[0], kGateKey));
        if (gate < 0) {
            add(*node_.table(kAccountTables[0]), kGateKey, "0", gate);
            co_return co_await commit("insert " + std::string(kAccountTables[0]));
        }
        DLOG_CO_TRY_ASSIGN(const SqlSnapshot snapshot, co_await read_sql_snapshot(&node_));
        const std::size_t issued = snapshot.arguments_of("ticket").size();
        co_return co_await commit("ticket " + std::to_string(issued), true);
    }

    [[nodiscard]] std::vector<metadata::TopicPtr> migrated_tables() const {
        std::vector<metadata::TopicPtr> tables;
        for (const auto& [name, topic] : node_.core.view->state().topics()) {
            if (name.starts_with("migrated")) tables.push_back(topic);
        }
        return tables;
    }

    Done insert() {
        const std::vector<metadata::TopicPtr> tables = migrated_tables();
        if (tables.empty()) co_return not_now();
        const metadata::TopicPtr table = tables[random_.below(tables.size())];
        if (!node_.accepts_writes()) co_return not_now();
        add(*table, label_, "0");
        co_return co_await commit("insert " + table->name);
    }

    /// Creates or drops a table, and a role of the same name.
    Done migrate() {
        const std::vector<metadata::TopicPtr> tables = migrated_tables();
        if (random_.below(kMigratedTablesMax) < tables.size()) {
            const metadata::TopicPtr table = tables[random_.below(tables.size())];
            change_.topics.push_back(
                {table->id, table->catalog.current.version, metadata::Visibility::kDeleted});
            change_.access.emplace_back(metadata::RoleRecord{table->name, true});
            DLOG_CO_TRY(co_await commit("drop " + table->name));
            node_.sql.dropped_tables.insert(table->name);
            co_return {};
        }
        const std::string name = "migrated" + label_;
        const TopicId id = control::random_id(node_.core);
        metadata::CreateHidden creation;
        creation.topics.push_back({id, {.name = name, .partition_count = 1}});
        (void)co_await control::create_hidden(&node_.core, std::move(creation), node_.deadline());
        const metadata::TopicPtr table = node_.core.view->state().topic(id);
        if (table == nullptr) co_return not_now();
        add(*table, label_, "0");
        change_.topics.push_back({id});
        change_.access.emplace_back(metadata::RoleRecord{name});
        co_return co_await commit("create " + name);
    }

    SqlNode& node_;
    Random& random_;
    const std::string label_;
    lockmanager::Transaction locks_;
    std::deque<std::string> texts_;  ///< The message points into them.
    ipc::WriteRecords message_;
    metadata::Prepare change_;
};

class SqlSessions final : public NodeGuest {
  public:
    SqlSessions(SqlHistory& history, broker::Broker& node) : node_(history, node) {
        for (const bool audits : {true, false}) node_.core.ports.spawn.spawn(run_session(audits));
        node_.core.ports.spawn.spawn(watch_dropped_tables());
    }

    Task<void> stop() override {
        *node_.is_stopping = true;
        while (sessions_.held() > 0) co_await sessions_.left().wait();
        co_await node_.committer.close();
    }

  private:
    /// The sessions of a faulty node mostly wait, so they would rarely meet a dropped table.
    Task<void> watch_dropped_tables() {
        const port::Gate::Hold hold = sessions_.enter();
        while (!*node_.is_stopping) {
            for (const std::string& name : node_.sql.dropped_tables) {
                if (node_.table(name) != nullptr && node_.accepts_writes())
                    node_.sql.history.fail("a node serves the dropped table " + name);
            }
            co_await port::sleep_for(node_.core.ports.clock, milliseconds(50));
        }
    }

    Task<void> run_session(bool audits) {
        const port::Gate::Hold hold = sessions_.enter();
        SqlHistory& sql = node_.sql;
        Random random(node_.core.ports.entropy.next());
        while (true) {
            co_await port::sleep_for(node_.core.ports.clock, milliseconds(random.between(10, 400)));
            if (*node_.is_stopping) co_return;
            // The journal is created last.
            if (node_.table(kJournalTable) == nullptr) continue;
            if (sql.is_writing) {
                SqlTransaction transaction(node_, random);
                // DDL may wait for a faulty node's lease, and one session must show progress.
                co_await transaction.run(!audits);
            }
            const std::uint64_t wanted = sql.wanted_audit;
            std::uint64_t& finished = sql.finished_audits[node_.core.config.node_id];
            if (audits && finished < wanted && co_await audit_catalog(&node_)) finished = wanted;
        }
    }

    SqlNode node_;
    port::Gate sessions_;
};

}  // namespace

Task<void> make_sql_tables(Clients& clients) {
    ++clients.busy_producers;
    // Snapshots need the superseded records, and a wrong clock must not expire the journal.
    TopicToMake table{.partitions = 2,
                      .configs = {{"cleanup.policy", "compact"},
                                  {"min.compaction.lag.ms", "3600000"},
                                  {"internal.segment.bytes", "16384"}}};
    for (const char* const name : kAccountTables) {
        table.name = name;
        co_await make_topic(clients, table);
    }
    table.name = kJournalTable;
    table.configs = {{"retention.ms", "-1"}};
    co_await make_topic(clients, table);
    --clients.busy_producers;
}

std::unique_ptr<NodeGuest> start_sql_sessions(SqlHistory& history, broker::Broker& node) {
    return std::make_unique<SqlSessions>(history, node);
}

}  // namespace dlog::simtest
