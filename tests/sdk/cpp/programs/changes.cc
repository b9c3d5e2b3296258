// changes BOOTSTRAP: prints the values that an attribute has after each list of changes. At the
// end it prints them once more for each line of its input.

#include <dlog/facts.h>

#include <chrono>
#include <cstdio>
#include <initializer_list>

namespace {

namespace fact = dlog::fact;
using dlog::Term;

const Term kWho = dlog::entity("user:1");
const Term kName = dlog::attr("name");

void show(const dlog::Facts& facts, std::initializer_list<dlog::FactChange> changes) {
    if (const auto done = facts.transact(changes); !done) {
        std::printf("%s\n", done.error().text.c_str());
        return;
    }
    const auto known = facts.entity(kWho);
    if (!known) {
        std::printf("%s\n", known.error().text.c_str());
        return;
    }
    for (const dlog::KnownFact& each : *known) std::printf("%s ", each.value.text().c_str());
    std::puts("");
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) return 2;
    auto client = dlog::Client::connect(argv[1]);
    if (!client) return 1;
    const dlog::Facts facts = client->facts("changes");
    show(facts, {fact::set(kWho, kName, "a"), fact::set(kWho, kName, "b")});
    show(facts, {fact::add(kWho, kName, "c"), fact::remove(kWho, kName, "c")});
    show(facts, {fact::remove(kWho, kName, "b"), fact::add(kWho, kName, "b")});
    show(facts, {fact::set(kWho, kName, "d"), fact::add(kWho, kName, "e")});
    show(facts, {fact::set(kWho, kName, Term::written("\"f\"@EN"))});
    show(facts.as_of(std::chrono::system_clock::now()), {fact::add(kWho, kName, "g")});
    while (std::fflush(stdout) == 0 && std::getchar() == '\n') show(facts, {});
}
