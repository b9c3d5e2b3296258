// stream BOOTSTRAP COUNT: prints each user's event count per minute as events arrive, and exits
// after COUNT changes. The topic `events` must have a column `user_id`.

#include <dlog/query.h>

#include <cstdio>
#include <cstdlib>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "stream: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3) {
        std::fprintf(stderr, "usage: stream BOOTSTRAP COUNT\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());

    auto stream = client->stream_sql(R"(
        SELECT user_id, COUNT(*) as event_count, window_start
        FROM events
        GROUP BY user_id, TUMBLE(timestamp, INTERVAL '1' MINUTE)
    )");
    if (!stream) return fail(stream.error());
    for (int left = std::atoi(argv[2]); left > 0; --left) {
        if (!stream->next()) return fail(stream->error());
        std::printf("%s: %lld in the minute from %s\n", stream->get<std::string>(0).c_str(),
                    stream->get<long long>(1), stream->get<std::string>(2).c_str());
        std::fflush(stdout);
    }
}
