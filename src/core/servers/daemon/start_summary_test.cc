#include "daemon/start_summary.h"

#include <doctest/doctest.h>

namespace dlog::daemon {

TEST_CASE("the start summary omits disabled listeners and the default bootstrap address") {
    const StartSummary summary{.program = "/bin/dlog", .kafka = {node::Listener()}};
    CHECK(summary.text() ==
          "\nDLog is running.\n  Kafka       127.0.0.1:9092\n"
          "Try this in another terminal:\n  /bin/dlog cluster status\n\n");
}

TEST_CASE("the start summary of a secured node suggests the owner's socket") {
    const node::Listener secured{.protocol = protocol::SecurityProtocol::kSaslSsl,
                                 .listen = {"0.0.0.0", 7}};
    const node::Listener owner{.listen = {"unix:/my data/dlog.sock"}, .is_for_owner = true};
    const std::string text =
        StartSummary{.program = "/ann's/dlog", .kafka = {secured, owner}, .http = secured}.text();
    CHECK(text.contains("0.0.0.0:7 (SASL_SSL)\n"));
    CHECK(text.contains("https://127.0.0.1:7/\n"));
    CHECK(text.contains("'/ann'\\''s/dlog' cluster status --bootstrap 'unix:/my data/dlog.sock'"));
}

}  // namespace dlog::daemon
