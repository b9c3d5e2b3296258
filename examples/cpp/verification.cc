// verification [BOOTSTRAP]: writes a record with a Merkle proof, verifies it, and notarizes a
// document.

#include <dlog/admin.h>
#include <dlog/proof.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "verification: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    auto client = dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092");
    if (!client) return fail(client.error());
    const auto made = client->admin().create_topic(
        {.name = "audit_log", .configs = {{.name = "verification", .value = "true"}}});
    constexpr std::int16_t kTopicAlreadyExists = 36;
    if (!made && made.error().code != kTopicAlreadyExists) return fail(made.error());

    const auto receipt = client->write_with_proof({.topic = "audit_log", .value = "transfer 1000"});
    if (!receipt) return fail(receipt.error());
    // This fails if the receipt is forged, or the log has been rewritten since. In production, also
    // pass the log's key from a source that you trust.
    const auto proven = client->verify_record(*receipt);
    if (!proven) return fail(proven.error());
    std::printf("%s\n", proven->value.c_str());
    // → transfer 1000

    // Only the document's hash leaves this process.
    const auto hash = dlog::blake3("my_document_content");
    const auto notarization = client->notarize(hash);
    if (!notarization) return fail(notarization.error());
    // Verifying a receipt needs no broker, today or in ten years.
    const auto notarized = dlog::verify(notarization->text);
    if (!notarized) return fail(notarized.error());
    const bool is_same = notarized->value == dlog::Bytes(hash).text();
    std::printf("%s document, signed by %s\n", is_same ? "this" : "another",
                notarized->key_of_log.c_str());
    // → this document, signed by ...
}
