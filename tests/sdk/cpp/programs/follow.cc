// The C++ side of tests/sdk/languages/subscriptions_test.py, which describes the arguments and the
// output.

#include <dlog/sql.h>

#include <cstdlib>
#include <iostream>

namespace {

int fail(const dlog::Error& error) {
    const char* const text = error.is_retriable ? "unavailable" : error.text.c_str();
    std::cout << (error.kind == dlog::ErrorKind::kCannotResume ? "gap" : text) << std::endl;
    return 0;
}

}  // namespace

int main(int /*argc*/, char** argv) {
    const auto timeout = dlog::TimeSpan::seconds(std::atoi(argv[4]));
    auto client = dlog::Client::connect(argv[1], {.request_timeout = timeout, .security = {}});
    if (!client) return fail(client.error());
    const auto on_idle = [](std::string_view token) { std::cout << "idle " << token << std::endl; };
    auto rows = client->stream_sql(argv[2], {.resume = argv[3], .on_idle = on_idle});
    if (!rows) return fail(rows.error());
    while (rows->next())
        std::cout << *rows->text(1) << ' ' << *rows->text(0) << ' ' << rows->token() << std::endl;
    return fail(rows->error());
}
