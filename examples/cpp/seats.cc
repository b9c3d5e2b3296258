// seats BOOTSTRAP GUEST: reserves a seat with a conditional write, unless it is already taken.

#include <dlog/admin.h>
#include <dlog/table.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "seats: %s\n", error.text.c_str());
    return 1;
}

int reserve(dlog::Client& client, const char* guest) {
    auto seats = client.table("seats");
    if (!seats) return fail(seats.error());
    for (;;) {
        const auto seat = seats->get("7A");
        if (!seat) return fail(seat.error());
        if (seat->exists()) {
            std::printf("%s sits there\n", seat->value.c_str());
            return 0;
        }
        // If two guests reach this point, one of the writes fails with a conflict.
        const auto taken = seats->put_if("7A", guest, seat->version);
        if (taken) {
            std::printf("the seat is yours\n");
            return 0;
        }
        if (taken.error().kind != dlog::ErrorKind::kConflict) return fail(taken.error());
    }
}

int list(dlog::Client& client) {
    auto seats = client.table("seats");
    if (!seats) return fail(seats.error());
    auto row = seats->scan("7");
    if (!row) return fail(row.error());
    while (const dlog::Entry* const seat = row->next()) {
        std::printf("%s: %s\n", seat->key.c_str(), seat->value.c_str());
    }
    return row->is_complete() ? 0 : fail(row->error());
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3) {
        std::fprintf(stderr, "usage: seats BOOTSTRAP GUEST\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());
    const auto made = client->admin().create_topic(
        {.name = "seats", .configs = {{.name = "cleanup.policy", .value = "compact"}}});
    constexpr std::int16_t kTopicAlreadyExists = 36;
    if (!made && made.error().code != kTopicAlreadyExists) return fail(made.error());
    const int reserved = reserve(*client, argv[2]);
    return reserved == 0 ? list(*client) : reserved;
}
