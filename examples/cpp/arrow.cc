// arrow BOOTSTRAP STATEMENT: writes the query result to standard output as an Arrow IPC stream.

#include <dlog/sql.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "arrow: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3) {
        std::fprintf(stderr, "usage: arrow BOOTSTRAP STATEMENT\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());

    auto result = client->query_arrow(argv[2]);
    if (!result) return fail(result.error());
    while (const auto bytes = result->next()) {
        std::fwrite(bytes->data(), 1, bytes->size(), stdout);
    }
    if (!result->is_complete()) return fail(result->error());
}
