// facts BOOTSTRAP: adds facts (RDF triples), corrects one, and queries the earlier state.

#include <dlog/facts.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "facts: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::fprintf(stderr, "usage: facts BOOTSTRAP\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());

    namespace fact = dlog::fact;
    using dlog::attr, dlog::entity;
    auto done = client->transact({
        fact::add(entity("user:123"), attr("name"), "Alice"),
        fact::add(entity("user:123"), attr("email"), "alice@example.com"),
        fact::add(entity("user:123"), attr("friend"), entity("user:456")),
    });
    if (!done) return fail(done.error());
    done = client->transact(
        {fact::set(entity("user:123"), attr("name"), "Alice Smith", {.source = "letters/0/17"})});
    if (!done) return fail(done.error());

    const auto names = client->history(entity("user:123"), attr("name"));
    if (!names) return fail(names.error());
    for (const dlog::KnownFact& change : *names) {
        std::printf("%s %s\n", change.is_removed ? "removed" : "stated",
                    change.value.plain().c_str());
    }

    // At the time of the first change, the entity had only its original name.
    const auto first = client->entity_at(entity("user:123"), names->front().written);
    if (!first) return fail(first.error());
    for (const dlog::KnownFact& known : *first) {
        std::printf("%s: %s\n", known.attribute.plain().c_str(), known.value.plain().c_str());
    }

    auto rows = client->query_sparql("SELECT ?name { ?who <friend> <user:456> ; <name> ?name }");
    if (!rows) return fail(rows.error());
    while (rows->next()) std::printf("a friend is %s\n", rows->get<std::string>(0).c_str());
    if (!rows->is_complete()) return fail(rows->error());
}
