// The C++ side of tests/sdk/subscriptions_test.py, which describes the arguments and the output.

#include <dlog/sql.h>

#include <iostream>

namespace {

int fail(const dlog::Error& error) {
    const bool has_gap = error.kind == dlog::ErrorKind::kCannotResume;
    std::cout << (has_gap ? "gap" : error.text.c_str()) << std::endl;
    return 0;
}

}  // namespace

int main(int /*argc*/, char** argv) {
    auto client = dlog::Client::connect(
        argv[1], {.request_timeout = dlog::TimeSpan::seconds(240), .security = {}});
    if (!client) return fail(client.error());
    const auto on_idle = [](std::string_view token) { std::cout << "idle " << token << std::endl; };
    auto rows = client->stream_sql(argv[2], {.resume = argv[3], .on_idle = on_idle});
    if (!rows) return fail(rows.error());
    while (rows->next())
        std::cout << *rows->text(1) << ' ' << *rows->text(0) << ' ' << rows->token() << std::endl;
    return fail(rows->error());
}
