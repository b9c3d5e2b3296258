// Several nodes' engines share one log, whose leader changes. Each fetches its column files from
// the others if it can, and builds them otherwise.
#include "columnstore/column_copies.h"

#include <doctest/doctest.h>
#include <stdlib.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <random>
#include <string>
#include <vector>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

constexpr std::int64_t kGroupRows = 100;
constexpr std::int64_t kTurnMs = 500;
using FileNames = std::vector<std::string>;
using Pieces = std::deque<std::string>;

class ListedCopy final : public TableCopy {
  public:
    explicit ListedCopy(Pieces pieces) : pieces_(std::move(pieces)) {}
    Result<std::optional<std::string_view>> next() override {
        if (next_ == pieces_.size()) return std::nullopt;
        return pieces_[next_++];
    }

  private:
    const Pieces pieces_;
    std::size_t next_ = 0;
};

/// The log shared by all nodes. `asker` is the node that is currently running.
struct ClusterLog : TestingLog {
    Result<std::vector<std::vector<OffsetRange>>> ranges(
        std::span<const TopicPtr> topics) override {
        auto found = TestingLog::ranges(topics);
        for (auto& topic : found.value()) topic.at(0).is_remote = asker != leader;
        return found;
    }
    std::unique_ptr<TableCopy> find_copy(const TopicPtr& topic, const std::string& version,
                                         std::int64_t least) override {
        Engine* best = nullptr;
        for (std::size_t i = 0; i < engines.size(); ++i) {
            const std::int64_t position = engines[i]->table_position(topic->id, version);
            if (i == asker || is_down[i] || position < least) continue;
            best = engines[i].get();
            least = position + 1;
        }
        const auto copy = best ? best->copy_table(topic->id, version, is_unwanted) : nullptr;
        if (!copy) return nullptr;
        Pieces pieces{""};  // The source is not ready at first.
        while (const auto piece = copy->next().value()) pieces.emplace_back(*piece);
        ++copy_count;
        spoil(pieces);
        return std::make_unique<ListedCopy>(std::move(pieces));
    }

    std::vector<std::unique_ptr<Engine>> engines;
    std::vector<bool> is_down;
    std::size_t asker = 0;
    std::size_t leader = 0;
    int copy_count = 0;
    std::function<void(Pieces&)> spoil = [](Pieces&) {};
    const std::atomic<bool> is_unwanted = false;
};

struct CopyingNodes {
    CopyingNodes(std::size_t count, ColumnPolicy policy) {
        REQUIRE(::mkdtemp(dir.data()) != nullptr);
        log->add_topic(
            {.name = "t", .fields = {{"n", "BIGINT"}}, .id = "topic", .columns = policy});
        for (std::size_t node = 0; node < count; ++node) {
            std::filesystem::create_directory(dir_of(node));
            log->engines.push_back(
                open_engine({.columns_dir = dir_of(node), .column_group_rows = kGroupRows})
                    .value());
        }
        log->is_down.resize(count);
    }
    ~CopyingNodes() {
        log->engines.clear();
        std::filesystem::remove_all(dir);
    }

    [[nodiscard]] std::string dir_of(std::size_t node) const {
        return dir + '/' + std::to_string(node);
    }
    [[nodiscard]] FileNames files(std::size_t node) const {
        FileNames names;
        for (const auto& entry : std::filesystem::directory_iterator(dir_of(node)))
            if (columnar::parse_file_name(entry.path().filename().string()))
                names.push_back(entry.path().filename());
        std::ranges::sort(names);
        return names;
    }
    [[nodiscard]] ColumnUsage usage(std::size_t node) const {
        return log->engines[node]->column_maintainer()->usage();
    }

    void append(std::int64_t count) {
        for (std::int64_t i = 0; i < count; ++i) {
            values.push_back(++last_value);
            log->append("t", 0, R"({"n": )" + std::to_string(last_value) + "}");
        }
    }
    void lose_end(std::int64_t end) {
        log->lose_end("t", 0, end);
        values.resize(static_cast<std::size_t>(end));
    }
    /// The last node runs first, so that the initial leader is not also the first to run.
    void run(std::int64_t seconds) {
        for (const std::int64_t end = now_ms + seconds * 1000; now_ms < end; now_ms += kTurnMs) {
            for (std::size_t node = log->engines.size(); node-- > 0;) {
                if (log->is_down[node]) continue;
                log->asker = node;
                const auto kept =
                    log->engines[node]->column_maintainer()->keep({.log = *log, .now_ms = now_ms});
                REQUIRE_MESSAGE(kept.has_value(), kept.error().message);
            }
        }
    }
    /// Checks the node's query result, and returns how many records it read.
    std::int64_t ask(std::size_t node) {
        log->asker = node;
        const std::int64_t before = log->records_read();
        std::int64_t sum = 0;
        for (const std::int64_t value : values) sum += value;
        TestingSession sql(log, *log->engines[node]);
        CHECK(sql("SELECT coalesce(sum(n), 0)::BIGINT FROM t") == std::to_string(sum) + "\n");
        return log->records_read() - before;
    }

    std::string dir = std::filesystem::temp_directory_path() / "dlog-copies-XXXXXX";
    const std::shared_ptr<ClusterLog> log = std::make_shared<ClusterLog>();
    std::vector<std::int64_t> values;
    std::int64_t last_value = 0;
    std::int64_t now_ms = 0;
};

TEST_CASE("the leader makes column files, the others copy them, and a new leader goes on") {
    CopyingNodes nodes(3, ColumnPolicy::kAlways);
    nodes.append(1000);
    nodes.run(15);
    CHECK(nodes.log->records_read() == 1000);
    CHECK(nodes.usage(0).made_rows == 1000);
    CHECK(nodes.usage(1).copied_files == 2);
    CHECK(nodes.files(1) == nodes.files(0));

    nodes.log->is_down[0] = true;
    nodes.log->leader = 1;
    nodes.append(300);
    nodes.run(15);
    CHECK(nodes.usage(1).made_rows == 300);
    nodes.log->is_down[0] = false;
    nodes.run(15);
    CHECK(nodes.log->records_read() == 1300);
    for (const std::size_t node : {0U, 1U, 2U}) CHECK(nodes.ask(node) == 0);
}

TEST_CASE("a node makes its own column files if the leader's do not come, and waits only once") {
    CopyingNodes nodes(2, ColumnPolicy::kAlways);
    nodes.log->is_down[0] = true;
    nodes.append(2000);
    nodes.run(50);
    CHECK(nodes.files(1).empty());
    nodes.run(20);
    CHECK(nodes.usage(1).made_rows == 2000);
    // The leader does not rebuild the files.
    nodes.log->is_down[0] = false;
    nodes.run(10);
    CHECK(nodes.usage(0).made_rows == 0);
    CHECK(nodes.ask(0) == 0);
}

TEST_CASE("with columns=auto, one statement is enough to get another node's column file") {
    CopyingNodes nodes(3, ColumnPolicy::kAuto);
    nodes.append(500);
    for (int i = 0; i < 3; ++i) nodes.ask(0);
    nodes.run(5);
    CHECK(nodes.ask(1) == 500);
    nodes.run(5);
    CHECK(nodes.ask(1) == 0);
    CHECK(nodes.usage(1).made_rows == 0);
    CHECK(nodes.files(2).empty());
}

TEST_CASE("a copy of a column file that is not what it should be is refused") {
    CopyingNodes nodes(2, ColumnPolicy::kAlways);
    const auto rename = [&](void (*change)(columnar::FileName&)) {
        nodes.log->spoil = [change](Pieces& pieces) {
            columnar::FileName name = columnar::parse_file_name(pieces[1]).value();
            change(name);
            pieces[1] = name.text();
        };
    };
    auto& spoil = nodes.log->spoil;
    SUBCASE("a flipped bit") {
        spoil = [](Pieces& pieces) { pieces[2][100] ^= 1; };
    }
    SUBCASE("a missing end") {
        spoil = [](Pieces& pieces) { pieces[2].pop_back(); };
    }
    SUBCASE("no bytes") {
        spoil = [](Pieces& pieces) { pieces.pop_back(); };
    }
    SUBCASE("a path") {
        spoil = [](Pieces& pieces) { pieces[1] = "../" + pieces[1]; };
    }
    SUBCASE("another topic") {
        rename([](columnar::FileName& name) { name.topic_id = "b"; });
    }
    SUBCASE("another partition") {
        rename([](columnar::FileName& name) { ++name.partition; });
    }
    SUBCASE("other columns") {
        rename([](columnar::FileName& name) { ++name.columns; });
    }
    SUBCASE("offsets beyond the log") {
        rename([](columnar::FileName& name) { ++name.offsets.end; });
    }
    SUBCASE("another epoch") {
        rename([](columnar::FileName& name) { ++name.epoch; });
    }
    nodes.append(200);
    nodes.run(70);
    CHECK(nodes.log->copy_count > 0);
    CHECK(nodes.usage(1).copied_files == 0);
    CHECK(nodes.usage(1).made_rows == 200);
    CHECK(nodes.ask(1) == 0);
}

TEST_CASE("a node whose column files end elsewhere than the leader's finds back to copies") {
    CopyingNodes nodes(2, ColumnPolicy::kAlways);
    nodes.append(200);
    nodes.log->is_down[1] = true;
    nodes.run(10);
    // Node 1 builds a file for the offsets before 300 while it cannot reach node 0.
    nodes.append(100);
    nodes.log->is_down = {true, false};
    nodes.run(70);
    nodes.append(100);
    nodes.log->is_down = {false, true};
    nodes.run(10);
    nodes.log->is_down[1] = false;
    nodes.run(5);
    nodes.append(100);
    nodes.run(70);
    CHECK(nodes.usage(1).made_rows == 400);
    CHECK(nodes.usage(1).copied_files == 1);
    CHECK(nodes.log->copy_count == 2);
    CHECK(nodes.ask(1) == 0);
}

TEST_CASE("column files stay right while leaders change, nodes fail and the log loses its end") {
    for (std::uint32_t seed = 1; seed <= 3; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        CopyingNodes nodes(3, ColumnPolicy::kAlways);
        for (int step = 0; step < 25; ++step) {
            const std::size_t node = random() % 3;
            const auto event = random() % 6;
            if (event == 0) nodes.log->leader = node;
            if (event == 1) nodes.log->is_down[node] = !nodes.log->is_down[node];
            if (event == 2) nodes.lose_end(std::ssize(nodes.values) * 3 / 4);
            nodes.append(static_cast<std::int64_t>(random() % 300));
            nodes.run(static_cast<std::int64_t>(random() % 40));
            nodes.ask(node);
        }
        nodes.log->is_down.assign(3, false);
        nodes.run(300);
        const int copy_count = nodes.log->copy_count;
        for (const std::size_t node : {0U, 1U, 2U}) CHECK(nodes.ask(node) == 0);
        nodes.run(100);
        CHECK(nodes.log->copy_count == copy_count);
    }
}

TEST_CASE("files from before a compaction that no engine has seen are neither read nor copied") {
    CopyingNodes nodes(2, ColumnPolicy::kAlways);
    nodes.append(500);
    nodes.run(15);
    REQUIRE(nodes.ask(0) == 0);
    nodes.log->erase("t", 0, 7);
    nodes.values[7] = 0;
    REQUIRE(nodes.log->alter(nodes.log->find("t").value(),
                             {.settings = {{"cleanup.policy", "delete"}}}));
    CHECK(nodes.ask(0) == 499);
    nodes.run(15);
    CHECK(nodes.ask(0) + nodes.ask(1) == 0);
    CHECK(nodes.files(1).size() == 1);
}

}  // namespace
}  // namespace dlog::contract
