// coordination BOOTSTRAP: as the only holder of a lock, spreads numbered invoices over three
// partitions, and reads them back in order.

#include <dlog/admin.h>
#include <dlog/coordination.h>
#include <dlog/vlsn.h>

#include <cstdio>
#include <cstdlib>
#include <string>

namespace {

template <class T>
T must(dlog::Result<T> result) {
    if (!result) {
        std::fprintf(stderr, "coordination: %s\n", result.error().text.c_str());
        std::exit(1);
    }
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

void write_invoices(dlog::Client& client) {
    dlog::LeaseLock lock = must(client.leases().campaign("billing", "host1:8080"));
    dlog::ClusterCounter numbers = must(client.counter("invoice_numbers"));
    dlog::Producer producer = must(client.producer());
    dlog::VlsnWriter writer(producer, "invoices", 3, std::to_string(lock.token()));
    for (const std::int64_t number : must(numbers.next(5))) {
        if (lock.is_held()) must(writer.send(nullptr, std::to_string(number)));
    }
    must(producer.flush(dlog::TimeSpan::seconds(30)));

    std::printf("leader: %s\n", must(client.leases().describe("billing"))->value.c_str());
    const auto second = client.leases().acquire("billing");
    if (!second && second.error().kind == dlog::ErrorKind::kLeaseHeld) std::puts("no second one");
    must(lock.release());
}

void read_invoices(dlog::Client& client) {
    dlog::Consumer consumer = must(client.consumer());
    must(consumer.assign_topic("invoices", dlog::From::beginning()));
    dlog::VlsnReader reader;
    for (int count = 0; count < 5;) {
        for (const dlog::Record& record : must(consumer.poll(dlog::TimeSpan::seconds(1)))) {
            for (const dlog::OrderedRecord& invoice : must(reader.add(record))) {
                std::printf("invoice %s in %d\n", invoice.value->c_str(), invoice.partition);
                ++count;
            }
        }
    }
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::fprintf(stderr, "usage: coordination BOOTSTRAP\n");
        return 2;
    }
    dlog::Client client = must(dlog::Client::connect(argv[1], {.client_id = "example"}));
    must(client.admin().create_topic({.name = "invoices", .partitions = 3}));
    write_invoices(client);
    read_invoices(client);
    const std::int64_t id = must(client.snowflake_ids(100)).back();
    std::printf("generator %d\n", dlog::SnowflakeId::decode(id).generator);
}
