// knowledge_base [BOOTSTRAP]: stores facts about an entity, and reads its history and its earlier
// state.

#include <dlog/facts.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "knowledge_base: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    auto client = dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092");
    if (!client) return fail(client.error());

    namespace fact = dlog::fact;
    using dlog::attr, dlog::entity;
    auto done = client->transact({
        fact::set(entity("user:123"), attr("name"), "Alice"),
        fact::add(entity("user:123"), attr("email"), "alice@example.com"),
        fact::add(entity("user:123"), attr("friends"), entity("user:456")),
    });
    if (!done) return fail(done.error());
    done = client->transact({fact::set(entity("user:123"), attr("name"), "Alicia")});
    if (!done) return fail(done.error());

    const auto names = client->history(entity("user:123"), attr("name"));
    if (!names) return fail(names.error());
    for (const dlog::KnownFact& change : *names) {
        std::printf("%c %s\n", change.is_removed ? '-' : '+', change.value.plain().c_str());
    }
    // → + Alice
    // → - Alice
    // → + Alicia

    const auto first = client->entity_at(entity("user:123"), names->front().written);
    if (!first) return fail(first.error());
    for (const dlog::KnownFact& known : *first) {
        std::printf("%s: %s\n", known.attribute.plain().c_str(), known.value.plain().c_str());
    }
    // → email: alice@example.com
    // → friends: user:456
    // → name: Alice
}
