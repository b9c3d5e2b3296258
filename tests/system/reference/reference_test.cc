#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>

#include "backup/node/backuprunner/runner.h"
#include "base/testing_files.h"
#include "broker/testing_node.h"
#include "cli/program/features.h"
#include "cli/testing_commands.h"
#include "console/topic_metrics.h"
#include "control/cluster_metrics.h"
#include "daemon/config_keys.h"
#include "daemon/process_metrics.h"
#include "metadata/backupplan/plan.h"
#include "node/tier_settings.h"
#include "objects/directory.h"
#include "pipelines/service.h"
#include "supervisor/engine_service.h"
#include "telemetry/node/otlp/counts.h"
#include "tiers/node/publisher/publisher.h"
#include "tunnel/gateway_process.h"

namespace {

std::string read_file(const std::string& path) {
    std::ifstream file(path);
    REQUIRE_MESSAGE(file.good(), path);
    std::stringstream text;
    text << file.rdbuf();
    return text.str();
}

/// Compares the text between the two markers of `name` with `wanted`. With DLOG_UPDATE_DOCS,
/// rewrites it.
void check_part(const std::string& page, const std::string& name, const std::string& wanted) {
    const std::string path = dlog::source_path(page);
    std::string text = read_file(path);
    const std::size_t marker = text.find("<!-- " + name + ":begin");
    const std::size_t end = text.find("<!-- " + name + ":end -->");
    REQUIRE(marker != std::string::npos);
    REQUIRE(end != std::string::npos);
    const std::size_t begin = text.find('\n', marker) + 1;
    if (std::getenv("DLOG_UPDATE_DOCS") != nullptr) {
        text.replace(begin, end - begin, "\n" + wanted + "\n");
        std::ofstream(path) << text;
        return;
    }
    CHECK_MESSAGE(text.substr(begin, end - begin) == "\n" + wanted + "\n",
                  "run test_reference with DLOG_UPDATE_DOCS=1 and commit the file");
}

/// Builds a table of metric names, types and help from the Prometheus text format.
std::string metrics_table(const std::string& text) {
    std::string table = "| metric | type | what it counts |\n| --- | --- | --- |\n";
    std::stringstream lines(text);
    std::string help;
    for (std::string line; std::getline(lines, line);) {
        std::stringstream words(line);
        std::string mark;
        std::string kind;
        std::string name;
        words >> mark >> kind >> name;
        std::string rest;
        std::getline(words >> std::ws, rest);
        if (mark == "#" && kind == "HELP") help = rest;
        if (mark == "#" && kind == "TYPE") {
            table += "| `" + name + "` | " + rest + " | " + help + " |\n";
        }
    }
    return table;
}

}  // namespace

TEST_CASE("docs/reference/settings.md has the table of all configuration keys as they are") {
    check_part("docs/reference/settings.md", "config", dlog::daemon::config_table_markdown());
}

TEST_CASE("docs/guides/cluster/operations.md has the table of all metrics as they are") {
    // This standalone node has no SQL or cluster metrics, so they are added separately.
    dlog::node::NodeConfig config;
    config.tier = std::make_shared<dlog::node::TierSettings>(dlog::node::TierSettings{
        .make_store = [](const auto& ports) { return dlog::objects::open_dir(ports, "/tier"); }});
    config.backups = std::make_shared<dlog::backupplan::Settings>(dlog::backupplan::Settings{
        .url = "/backups", .schedule = *dlog::backupplan::Schedule::parse("1h")});
    dlog::broker::testing::Cluster node(1, config);
    const dlog::supervisor::EngineService service(node.program().node->cores(), {}, {});
    dlog::node::MetricSums sql;
    service.measure(dlog::CoreId(0), sql);
    dlog::pipelines::Service(*node.program().node->cores().front(), {}).measure(sql);
    dlog::publisher::Publisher(*node.program().node->cores().front(), {}, {}).measure(sql);
    const dlog::tunnel::GatewayProcess gateway(*node.program().node->cores().front(), {});
    check_part(
        "docs/guides/cluster/operations.md", "metrics",
        metrics_table(
            node.metrics() + sql.text() +
            dlog::backuprunner::metrics_text(*node.program().node->cores().front()) +
            gateway.metrics_text() + dlog::otlp::Counts().text() +
            dlog::control::render_cluster_metrics({}) + dlog::daemon::process_metrics_text() +
            dlog::console::render_disk_metrics({}) + dlog::console::render_topic_metrics({}, {})));
}

TEST_CASE("docs/architecture.md shows a part of a node as it is in the source") {
    const std::string page = read_file(dlog::source_path("docs/architecture.md"));
    const std::string mark = "```cpp\n";
    const std::size_t begin = page.find(mark);
    REQUIRE(begin != std::string::npos);
    const std::size_t first = begin + mark.size();
    const std::string example = page.substr(first, page.find("```", first) - first);
    CHECK(example.contains("node::Part"));
    CHECK(read_file(dlog::source_path("src/sql/node/supervisor/service_part.h")).contains(example));
}

TEST_CASE("the commands of all features are well defined") {
    for (const dlog::cli::CommandSet& set : dlog::cli::feature_commands())
        dlog::cli::check_definitions(set);
}

TEST_CASE("a renamed mirror command is still found by its earlier name") {
    std::vector<dlog::cli::Command> all;
    for (const auto& set : dlog::cli::feature_commands())
        all.insert(all.end(), set.commands.begin(), set.commands.end());
    CHECK(dlog::cli::find_command(all, "mirror takeover")->name == "mirror failover");
    CHECK(dlog::cli::find_command(all, "mirror return")->name == "mirror failback");
}
