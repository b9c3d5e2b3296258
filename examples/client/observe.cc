// observe BOOTSTRAP: writes an order, and queries its trace from a node started with --observe.

#include <dlog/query.h>

#include <chrono>
#include <cstdio>
#include <string>
#include <thread>

using namespace std::chrono_literals;

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "observe: %s\n", error.text.c_str());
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
    if (argc != 2) {
        std::fprintf(stderr, "usage: observe BOOTSTRAP\n");
        return 2;
    }
    dlog::Result<dlog::Client> client =
        dlog::Client::new_with_observability({.bootstrap = argv[1], .service = "shop"});
    if (!client) return fail(client.error());

    const long long began_ms = std::chrono::system_clock::now().time_since_epoch() / 1ms;
    dlog::Result<dlog::Producer> producer = client->producer();
    if (!producer) return fail(producer.error());
    const auto sent = producer->send({.topic = "orders", .key = "42", .value = "paid"});
    if (!sent) return fail(sent.error());
    const auto flushed = producer->flush(30s);
    if (!flushed) return fail(flushed.error());

    // The client and the node each write their spans once a second.
    for (int tries = 0; tries < 60; ++tries) {
        std::this_thread::sleep_for(500ms);
        auto rows = client->query_sql(kTrace, {began_ms});
        if (!rows) return fail(rows.error());
        int count = 0;
        for (; rows->next(); ++count) {
            std::printf("%s: %s took %.3f ms\n", rows->get<std::string>(0).c_str(),
                        rows->get<std::string>(1).c_str(), rows->get<double>(2));
        }
        if (!rows->is_complete()) return fail(rows->error());
        if (count > 0) return 0;
    }
    std::fprintf(stderr,
                 "observe: the node has written no spans; was it started with --observe?\n");
    return 1;
}
