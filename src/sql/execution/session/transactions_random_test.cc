/// Random interleavings of transactions with DDL, savepoints and locks, compared with a plain model
/// that says what each statement reads and whether each COMMIT succeeds.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <map>
#include <random>
#include <set>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// Only the last two are created and dropped.
constexpr std::array kNames = {"k", "l", "x", "y"};

struct StampedRow {
    int n = 0;
    int stamp = 0;  ///< changes with each commit that writes the row
};

/// The rows of a log have a new id each.
struct ModelTable {
    int identity = 0;
    bool is_keyed = false;
    int definition = 0;
    int stamp = 0;
    std::map<int, StampedRow> rows = {};

    int stamp_of(int id) const { return rows.contains(id) ? rows.at(id).stamp : 0; }
};
using Tables = std::map<std::string, ModelTable>;

/// The state that a savepoint saves.
struct Work {
    Tables tables;
    std::map<std::string, std::set<int>> written = {};
    std::map<std::string, std::set<int>> locked = {};
    /// The committed tables that are altered, emptied or dropped.
    std::set<std::string> staged = {};
    bool has_changes = false;
};

struct ModelClient {
    explicit ModelClient(const std::shared_ptr<Log>& log) : sql(log) {}

    TestingSession sql;
    bool is_open = false;
    bool is_serializable = false;
    Tables snapshot;
    Work work;
    std::vector<Work> savepoints;
};

class World {
  public:
    explicit World(unsigned seed) : random_(seed) {
        for (int i = 0; i < 3; ++i) clients_.push_back(std::make_unique<ModelClient>(log_));
        run(*clients_[0], "CREATE TABLE k (id BIGINT PRIMARY KEY, n BIGINT)");
        run(*clients_[0], "CREATE TABLE l (id BIGINT, n BIGINT)");
        tables_ = {{"k", {.identity = fresh(), .is_keyed = true}}, {"l", {.identity = fresh()}}};
    }

    void step() {
        ModelClient& client = *clients_[static_cast<std::size_t>(number(3))];
        if (!client.is_open) return begin(client);
        const int choice = number(20);
        if (choice < 4) return end(client);
        if (choice < 6) {
            run(client, "SAVEPOINT s" + std::to_string(client.savepoints.size()));
            return client.savepoints.push_back(client.work);
        }
        if (choice < 9 && !client.savepoints.empty()) return leave_savepoint(client);
        const std::string name = kNames.at(static_cast<std::size_t>(number(4)));
        if (is_redefined(client, name)) return;
        if (!client.work.tables.contains(name)) return create(client, name);
        choice < 12 && name >= "x" ? redefine(client, name) : write(client, name);
        if (client.work.tables.contains(name)) check(client, name, client.work.tables.at(name));
    }

    int commit_count = 0;
    int conflict_count = 0;

  private:
    int number(int end) { return static_cast<int>(random_() % static_cast<unsigned>(end)); }
    int fresh() { return ++last_; }

    void run(ModelClient& client, const std::string& statement,
             const std::string& expected = "ok") {
        const auto index = std::ranges::find(clients_, &client, &std::unique_ptr<ModelClient>::get);
        history_ += std::to_string(index - clients_.begin()) + ": " + statement + '\n';
        const Answer answer = client.sql.run(statement);
        REQUIRE_MESSAGE((answer.error ? answer.error->sqlstate : "ok") == expected,
                        history_ << answer.text());
    }

    void check(ModelClient& client, const std::string& name, const ModelTable& table) {
        std::string rows;
        for (const auto& [id, row] : table.rows)
            rows += std::to_string(id) + '|' + std::to_string(row.n) + '\n';
        REQUIRE_MESSAGE(client.sql("SELECT id, n FROM " + name + " ORDER BY id") == rows,
                        history_ << name);
    }

    static int identity_in(const Tables& tables, const std::string& name) {
        return tables.contains(name) ? tables.at(name).identity : 0;
    }

    /// Whether another transaction has changed the table's definition since the snapshot.
    bool is_redefined(const ModelClient& client, const std::string& name) const {
        if (identity_in(tables_, name) != identity_in(client.snapshot, name)) return true;
        return tables_.contains(name) &&
               tables_.at(name).definition != client.snapshot.at(name).definition;
    }

    void begin(ModelClient& client) {
        client.is_open = true;
        client.is_serializable = number(4) == 0;
        run(client,
            client.is_serializable ? "BEGIN ISOLATION LEVEL SERIALIZABLE" : kBeginRepeatableRead);
        client.snapshot = tables_;
        client.work = {.tables = tables_};
        client.savepoints.clear();
        REQUIRE_MESSAGE(log_->topics()->size() == tables_.size(), history_);
        for (const auto& [name, table] : tables_) check(client, name, table);
    }

    void leave_savepoint(ModelClient& client) {
        const auto depth =
            static_cast<std::size_t>(number(static_cast<int>(client.savepoints.size())));
        const std::string name = " s" + std::to_string(depth);
        if (number(3) == 0) {
            run(client, "RELEASE" + name);
            return client.savepoints.resize(depth);
        }
        if (number(2) == 0) run(client, "INSERT INTO k VALUES (99, 0), (99, 0)", "23505");
        run(client, "ROLLBACK TO" + name);
        client.savepoints.resize(depth + 1);
        client.work = client.savepoints.back();
    }

    void create(ModelClient& client, const std::string& name) {
        const bool is_keyed = number(2) == 0;
        run(client, "CREATE TABLE " + name + " (id BIGINT" + (is_keyed ? " PRIMARY KEY" : "") +
                        ", n BIGINT)");
        client.work.tables[name] = {.identity = fresh(), .is_keyed = is_keyed};
        client.work.has_changes = true;
    }

    static void stage(ModelClient& client, const std::string& name) {
        if (identity_in(client.work.tables, name) == identity_in(client.snapshot, name))
            client.work.staged.insert(name);
        client.work.has_changes = true;
    }

    void redefine(ModelClient& client, const std::string& name) {
        stage(client, name);
        if (number(2) == 0) {
            run(client, "DROP TABLE " + name);
            client.work.tables.erase(name);
            client.work.written.erase(name);
            return;
        }
        const int definition = client.work.tables.at(name).definition = fresh();
        run(client,
            "ALTER TABLE " + name + " ADD COLUMN c" + std::to_string(definition) + " BIGINT");
    }

    void write(ModelClient& client, const std::string& name) {
        Work& work = client.work;
        ModelTable& table = work.tables.at(name);
        const int id = table.is_keyed ? number(4) : fresh();
        const int n = fresh();
        const std::string key = " WHERE id = " + std::to_string(id);
        const int choice = number(6);
        if (!table.is_keyed && choice == 0) {
            run(client, "DELETE FROM " + name);
            stage(client, name);
            return table.rows.clear();
        }
        if (table.rows.contains(id) && choice < 2) {
            run(client, "SELECT n FROM " + name + key + " FOR UPDATE");

            work.locked[name].insert(id);
            return;
        }
        if (!table.rows.contains(id)) {
            run(client, "INSERT INTO " + name + " (id, n) VALUES (" + std::to_string(id) + ", " +
                            std::to_string(n) + ')');
            table.rows[id].n = n;
        } else if (choice == 2) {
            run(client, "DELETE FROM " + name + key);
            table.rows.erase(id);
        } else {
            run(client, "UPDATE " + name + " SET n = " + std::to_string(n) + key);
            table.rows[id].n = n;
        }
        work.written[name].insert(id);
        work.has_changes = true;
    }

    /// The rows of a committed table that the commit writes or has locked.
    static std::set<int> touched_rows(ModelClient& client, const std::string& name) {
        std::set<int> ids = client.work.written[name];
        ids.insert(client.work.locked[name].begin(), client.work.locked[name].end());
        std::erase_if(ids, [&](int id) {
            return !client.work.tables.at(name).rows.contains(id) &&
                   !client.snapshot.at(name).rows.contains(id);
        });
        return ids;
    }

    bool has_conflict(ModelClient& client, const std::string& name) const {
        const int seen = identity_in(client.snapshot, name);
        const int own = identity_in(client.work.tables, name);
        if (seen == 0) return own != 0 && tables_.contains(name);
        const bool checks_reads = client.is_serializable && client.work.has_changes;
        if (is_redefined(client, name))
            return checks_reads || client.work.staged.contains(name) ||
                   !touched_rows(client, name).empty();
        const ModelTable& before = client.snapshot.at(name);
        const ModelTable& now = tables_.at(name);
        if (checks_reads || own != seen) return before.stamp != now.stamp;
        return before.is_keyed && std::ranges::any_of(touched_rows(client, name), [&](int id) {
                   return before.stamp_of(id) != now.stamp_of(id);
               });
    }

    void apply(ModelClient& client, const std::string& name) {
        if (identity_in(client.work.tables, name) != identity_in(client.snapshot, name)) {
            tables_.erase(name);
            if (!client.work.tables.contains(name)) return;
            for (auto& [id, row] : (tables_[name] = client.work.tables.at(name)).rows)
                row.stamp = fresh();
            return;
        }
        if (!client.snapshot.contains(name) ||
            identity_in(tables_, name) != identity_in(client.snapshot, name))
            return;
        const ModelTable& own = client.work.tables.at(name);
        ModelTable& table = tables_.at(name);
        if (client.work.staged.contains(name)) table.definition = fresh();
        for (const auto& [id, row] : client.snapshot.at(name).rows)
            if (!own.rows.contains(id)) table.rows.erase(id);
        for (const int id : touched_rows(client, name)) {
            table.stamp = fresh();
            if (own.rows.contains(id)) table.rows[id] = {own.rows.at(id).n, table.stamp};
        }
    }

    void end(ModelClient& client) {
        client.is_open = false;
        if (number(6) == 0) return run(client, "ROLLBACK");
        const bool fails = std::ranges::any_of(
            kNames, [&](const char* name) { return has_conflict(client, name); });
        run(client, "COMMIT", fails ? "40001" : "ok");
        ++(fails ? conflict_count : commit_count);
        if (fails || !client.work.has_changes) return;
        for (const char* const name : kNames) apply(client, name);
    }

    std::minstd_rand random_;
    int last_ = 10;
    std::string history_;
    /// One thread runs all clients, so the model is that of COMMIT's validation alone.
    const std::shared_ptr<TestingLog> log_ = [] {
        auto log = std::make_shared<TestingLog>();
        log->disable_locks();
        return log;
    }();
    std::vector<std::unique_ptr<ModelClient>> clients_;
    Tables tables_;
};

TEST_CASE("random transactions read and commit as a plain model says") {
    int commits = 0;
    int conflicts = 0;
    for (unsigned seed = 1; seed <= 6; ++seed) {
        CAPTURE(seed);
        World world(seed);
        for (int i = 0; i < 250; ++i) world.step();
        commits += world.commit_count;
        conflicts += world.conflict_count;
    }
    CHECK(commits > 50);
    CHECK(conflicts > 20);
}

}  // namespace
}  // namespace dlog::contract
