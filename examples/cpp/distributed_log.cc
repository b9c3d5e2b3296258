// distributed_log [BOOTSTRAP]: writes a record in a transaction, and reads the log from a point in
// time.

#include <dlog/client.h>

#include <cstdio>
#include <string>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "distributed_log: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    auto client = dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092");
    if (!client) return fail(client.error());

    const auto written = client->produce_transactional("events", "user:123", "User signed up");
    if (!written) return fail(written.error());

    const dlog::TimePoint new_year_2021(1'609'459'200'000);
    const auto records = client->consume_from_timestamp("events", new_year_2021, 100);
    if (!records) return fail(records.error());
    for (const dlog::Record& record : *records) {
        const std::string key(record.key.text());
        const std::string value(record.value.text());
        std::printf("%s %s\n", key.c_str(), value.c_str());
    }
    // → user:123 User signed up
}
