#include <doctest/doctest.h>

#include <cmath>
#include <limits>
#include <string>
#include <vector>

#include "cli/administration/top/key.h"
#include "cli/administration/top/metrics_text.h"
#include "cli/administration/top/testing_keys.h"
#include "cli/administration/top/top_collect.h"
#include "cli/administration/top/top_tables.h"
#include "cli/administration/top/top_view.h"
#include "cli/text.h"

namespace dlog::cli {
namespace {

TEST_CASE("keys are read from what terminals send for them") {
    KeyReader keys;
    CHECK(keys.read("qP") == std::vector{letter('q'), letter('P')});
    CHECK(keys.read("\x1b[A\x1bOB\x1b[5~\x1b[Z\t") ==
          std::vector{Key{Key::Kind::kUp}, Key{Key::Kind::kDown}, Key{Key::Kind::kPageUp},
                      Key{Key::Kind::kBackTab}, Key{Key::Kind::kTab}});
    // Unknown keys and non-ASCII characters are ignored.
    CHECK(keys.read("\x1b[15~\xc3\xa9z") == std::vector{letter('z')});
    CHECK_FALSE(keys.is_waiting());
}

TEST_CASE("a key that comes in two pieces is one key, an escape alone the key of that name") {
    KeyReader keys;
    CHECK(keys.read("\x1b").empty());
    CHECK(keys.is_waiting());
    CHECK(keys.read("[").empty());
    CHECK(keys.read("D") == std::vector{Key{Key::Kind::kLeft}});
    CHECK(keys.read("\x1b").empty());
    CHECK(keys.give_up() == std::vector{Key{Key::Kind::kEscape}});
    CHECK_FALSE(keys.is_waiting());
    // An overlong sequence is discarded, and the input after it is still read.
    CHECK(keys.read("\x1b[" + std::string(100, ';') + "x").back() == letter('x'));
    CHECK_FALSE(keys.is_waiting());
}

TEST_CASE("metrics are read line by line, what is none is left out") {
    const Metrics metrics = parse_metrics(
        "# HELP a b\n# TYPE a counter\na 12\nb{api=\"Fetch\"} 1.5e3\n\n<html>\nc NaN\nd x\n 7\n"
        "e +Inf");
    CHECK(metrics.size() == 3);
    CHECK(metrics.at("a") == 12);
    CHECK(metrics.at("b{api=\"Fetch\"}") == 1500);
    CHECK(std::isinf(metrics.at("e")));
    CHECK(parse_metrics("").empty());
}

TEST_CASE("a node's counters are found among its metrics") {
    const monitor::Counters counters = counters_of(parse_metrics(
        "dlog_produce_bytes_total 7\nprocess_cpu_seconds_total 0.5\n"
        "dlog_requests_total{api=\"Fetch\"} 2\ndlog_requests_total{api=\"Produce\"} 9\n"
        "dlog_request_latency_seconds_bucket{api=\"Produce\",le=\"+Inf\"} 9\n"
        "dlog_request_latency_seconds_bucket{api=\"Produce\",le=\"10\"} 8\n"
        "dlog_request_latency_seconds_bucket{api=\"Produce\",le=\"2\"} 1\n"));
    CHECK(counters.bytes_in == 7);
    CHECK(counters.bytes_out == 0);
    CHECK(counters.cpu_seconds == 0.5);
    REQUIRE(counters.requests.size() == 2);
    CHECK(counters.requests[0].latencies.empty());
    CHECK(counters.requests[1].api == "Produce");
    CHECK(counters.requests[1].count == 9);
    const double infinity = std::numeric_limits<double>::infinity();
    CHECK(counters.requests[1].latencies ==
          std::vector<monitor::Bucket>{{2, 1}, {10, 8}, {infinity, 9}});
}

TEST_CASE("where a node answers HTTP is an address, after the node's number if there are several") {
    const auto one = parse_metrics_address("127.0.0.1:9644");
    REQUIRE(one);
    CHECK_FALSE(one->node);
    CHECK(one->endpoint.port == 9644);
    CHECK(parse_metrics_address("3=host:80")->node == NodeId{3});
    for (const char* wrong : {"", "host", "x=host:80", "-1=host:80", "1=", "host:0"}) {
        CAPTURE(wrong);
        CHECK_FALSE(parse_metrics_address(wrong));
    }
}

TEST_CASE("text is cut by its columns") {
    CHECK(columns_of("caf\xc3\xa9") == 4);
    CHECK(clipped("caf\xc3\xa9s", 4) == "caf\xc3\xa9");
    CHECK(clipped("ab", 5) == "ab");
    CHECK(clipped("ab", 0).empty());
}

}  // namespace
}  // namespace dlog::cli
