// stream_processing [BOOTSTRAP]: counts events in one-minute windows, and receives each change of
// the counts.

#include <dlog/sql.h>

#include <cstdio>
#include <string>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "stream_processing: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    auto client = dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092");
    if (!client) return fail(client.error());
    const char* const visit =
        "INSERT INTO visits (user_id, _timestamp) VALUES ('123', '2026-01-01 10:00:30+00')";
    for (const char* statement : {"CREATE TABLE IF NOT EXISTS visits (user_id TEXT)", visit}) {
        if (const auto done = client->query_sql(statement); !done) return fail(done.error());
    }

    auto stream = client->stream_sql(R"(
        SELECT user_id, COUNT(*) as event_count, window_start
        FROM visits
        GROUP BY user_id, TUMBLE(timestamp, INTERVAL '1' MINUTE)
    )");
    if (!stream) return fail(stream.error());
    while (stream->next()) {
        const int count = stream->get<int>(1);
        std::printf("%s user %s: %d\n", stream->get<std::string>(2).c_str(),
                    stream->get<std::string>(0).c_str(), count);
        // → 2026-01-01 10:00:00+00 user 123: 1
        // → 2026-01-01 10:00:00+00 user 123: 2
        // → 2026-01-01 10:00:00+00 user 123: 3
        if (count >= 3) return 0;  // The stream itself never ends.
        if (const auto done = client->query_sql(visit); !done) return fail(done.error());
    }
    return fail(stream->error());
}
