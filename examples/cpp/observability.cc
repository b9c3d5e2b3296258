// observability [BOOTSTRAP]: writes an order, queries its trace, and verifies that the traces are
// unmodified. Start the node with --observe --observe-verification.

#include <dlog/proof.h>
#include <dlog/sql.h>

#include <chrono>
#include <cstdio>
#include <string>
#include <thread>

using namespace std::chrono_literals;

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "observability: %s\n", error.text.c_str());
    return 1;
}

/// Selects the spans of the shop's first trace since $1, once the node has added its own spans.
constexpr const char* kTrace = R"(
    WITH spans AS (SELECT * FROM dlog_traces WHERE trace_id =
        (SELECT trace_id FROM dlog_traces WHERE service = 'shop' AND epoch_ms(timestamp) >= $1
         ORDER BY timestamp LIMIT 1))
    SELECT service, span_name, duration_ms FROM spans
    WHERE EXISTS (SELECT 1 FROM spans WHERE service = 'dlog')
    ORDER BY timestamp, duration_ms DESC)";

}  // namespace

int main(int argc, char** argv) {
    const char* const bootstrap = argc > 1 ? argv[1] : "127.0.0.1:9092";
    auto client = dlog::Client::new_with_observability({.bootstrap = bootstrap, .service = "shop"});
    if (!client) return fail(client.error());

    const long long began_ms = std::chrono::system_clock::now().time_since_epoch() / 1ms;
    dlog::Result<dlog::Producer> producer = client->producer();
    if (!producer) return fail(producer.error());
    const auto sent = producer->send({.topic = "orders", .key = "42", .value = "paid"});
    if (!sent) return fail(sent.error());
    if (const auto flushed = producer->flush(30s); !flushed) return fail(flushed.error());

    // The client and the node each write their spans once a second.
    for (int tries = 0, spans = 0; spans == 0; ++tries) {
        if (tries == 120) return fail({.text = "no spans; was the node started with --observe?"});
        std::this_thread::sleep_for(250ms);
        auto rows = client->query_sql(kTrace, {began_ms});
        if (!rows) return fail(rows.error());
        for (; rows->next(); ++spans) {
            std::printf("%s: %s took %.3f ms\n", rows->get<std::string>(0).c_str(),
                        rows->get<std::string>(1).c_str(), rows->get<double>(2));
        }
        if (!rows->is_complete()) return fail(rows->error());
    }
    // → ...shop: send orders took ... ms

    // This reads the log, and compares each record with the one that was signed.
    const auto verified = client->verify_log("dlog_traces");
    if (!verified) return fail(verified.error());
    std::printf("%lld spans are unmodified\n", static_cast<long long>(verified->records));
    // → ... spans are unmodified
}
