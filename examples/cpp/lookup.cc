// lookup BOOTSTRAP TOPIC FILE: prints the value of each key on standard input, from a table file.

#include <dlog/table.h>

#include <chrono>
#include <cstdio>
#include <iostream>
#include <string>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "lookup: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 4) {
        std::fprintf(stderr, "usage: lookup BOOTSTRAP TOPIC FILE < keys\n");
        return 2;
    }
    auto client = dlog::Client::connect(argv[1]);
    if (!client) return fail(client.error());
    auto table = client->table(argv[2]);
    if (!table) return fail(table.error());

    auto file = table->map(argv[3]);
    if (!file) return fail(file.error());
    // A file from an earlier run can be read at once, but its values may be stale.
    const auto current = file->wait_until_current(std::chrono::seconds(30));
    if (!current) return fail(current.error());

    for (std::string key; std::getline(std::cin, key);) {
        const auto value = file->get(key);
        if (!value) return fail(value.error());
        std::cout << value->value_or("(none)") << std::endl;
    }
    return 0;
}
