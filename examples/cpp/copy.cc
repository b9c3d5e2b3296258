// copy BOOTSTRAP FROM TO NAME: copies one topic to another with exactly-once semantics, even if
// this program or a broker is killed and restarted. Runs until it is stopped.

#include <dlog/client.h>

#include <chrono>
#include <cstdio>

using namespace std::chrono_literals;

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "copy: %s\n", error.text.c_str());
    return 1;
}

dlog::Result<void> copy(dlog::TransactionalProducer& producer, dlog::Consumer& consumer,
                        const dlog::Records& records, const char* target) {
    if (auto begun = producer.begin(); !begun) return begun;
    for (const dlog::Record& record : records) {
        const auto sent =
            producer.send({.topic = target, .key = record.key, .value = record.value});
        if (!sent) return sent;
    }
    if (auto taken = producer.send_offsets(consumer); !taken) return taken;
    auto committed = producer.commit();
    while (!committed && committed.error().is_retriable) committed = producer.commit();
    return committed;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 5) {
        std::fprintf(stderr, "usage: copy BOOTSTRAP FROM TO NAME\n");
        return 2;
    }
    const char* const source = argv[2];
    const char* const target = argv[3];
    const char* const name = argv[4];
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "copy"});
    if (!client) return fail(client.error());

    dlog::Result<dlog::TransactionalProducer> producer = client->transactional_producer(name);
    if (!producer) return fail(producer.error());
    dlog::Result<dlog::Consumer> consumer =
        client->consumer({.on_missing_offset = dlog::MissingOffset::kBeginning,
                          .isolation = dlog::Isolation::kReadCommitted,
                          .group = {.id = name, .instance_id = name, .commits_by_itself = false}});
    if (!consumer) return fail(consumer.error());
    if (auto subscribed = consumer->subscribe({source}); !subscribed) {
        return fail(subscribed.error());
    }

    for (;;) {
        const auto records = consumer->poll(1s);
        if (!records && !records.error().is_retriable) return fail(records.error());
        if (!records || records->empty()) continue;
        const auto copied = copy(*producer, *consumer, *records, target);
        if (copied) continue;
        if (copied.error().is_fatal) return fail(copied.error());
        auto undone = producer->abort();
        if (undone) undone = consumer->rewind();
        if (!undone) return fail(undone.error());
    }
}
