// prove BOOTSTRAP: writes a payment, and proves that it is in the log.

#include <dlog/admin.h>
#include <dlog/proof.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "prove: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::fprintf(stderr, "usage: prove BOOTSTRAP\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());
    const auto made = client->admin().create_topic(
        {.name = "payments", .configs = {{.name = "verification", .value = "true"}}});
    constexpr std::int16_t kTopicAlreadyExists = 36;
    if (!made && made.error().code != kTopicAlreadyExists) return fail(made.error());

    const auto receipt =
        client->write_with_proof({.topic = "payments", .value = "ann pays bob 10"});
    if (!receipt) return fail(receipt.error());
    // Verifying a receipt needs no broker, today or in ten years.
    const auto proven = dlog::verify(receipt->text);
    if (!proven) return fail(proven.error());
    std::printf("%s, signed by %s\n", proven->value.c_str(), proven->key_of_log.c_str());

    // This reads the whole log, and compares each record with the one that was signed.
    const auto checked = client->verify_log("payments", 0);
    if (!checked) return fail(checked.error());
    std::printf("%lld payments are as they were written\n",
                static_cast<long long>(checked->records));
    return 0;
}
