// transactions BOOTSTRAP ORDERS RECEIPTS: commits a single-record transaction, commits an order and
// its receipt in one transaction, and aborts a third transaction.

#include <dlog/client.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "transactions: %s\n", error.text.c_str());
    return 1;
}

/// A read_committed consumer sees both records or neither.
dlog::Result<void> pay(dlog::TransactionalProducer& producer, const char* orders,
                       const char* receipts) {
    if (auto begun = producer.begin(); !begun) return begun;
    producer.send({.topic = orders, .key = "42", .value = "paid"});
    producer.send({.topic = receipts, .key = "42", .value = "12.50"});
    return producer.commit();
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 4) {
        std::fprintf(stderr, "usage: transactions BOOTSTRAP ORDERS RECEIPTS\n");
        return 2;
    }
    const char* const orders = argv[2];
    const char* const receipts = argv[3];
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());

    const auto written = client->produce_transactional(orders, "user:123", "User signed up");
    if (!written) return fail(written.error());

    dlog::Result<dlog::TransactionalProducer> producer = client->transactional_producer("billing");
    if (!producer) return fail(producer.error());
    const auto paid = pay(*producer, orders, receipts);
    if (!paid && paid.error().needs_abort) producer->abort();
    if (!paid) return fail(paid.error());

    if (auto begun = producer->begin(); !begun) return fail(begun.error());
    producer->send({.topic = orders, .key = "43", .value = "never paid"});
    if (auto aborted = producer->abort(); !aborted) return fail(aborted.error());
    std::printf("one transaction committed, one aborted\n");
    return 0;
}
