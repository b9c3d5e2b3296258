"""A step out of order does not compile, on either side, and the first error says what the protocol expects."""

import re
import subprocess

import pytest
from node import ROOT
from selection import one_by_default
from waiting import PATIENCE_S

PROGRAM = """
#include <dlog/session.h>
using namespace dlog::sessions;
using std::move;
struct Reserve {}; struct SoldOut {}; struct Quote {}; struct Pay {}; struct Cancel {}; struct Ticket {};
using Checkout = Choose<Send<Pay, Receive<Ticket, End>>, Send<Cancel, End>>;
using Booking = Loop<Send<Reserve, Offer<Receive<SoldOut, Again<>>, Receive<Quote, Checkout>>>>;
template <class> struct Shop { struct Buy {}; struct Sell {}; };
#ifdef CALLER
void trader(Channel<Choose<Send<Shop<int>::Buy, End>, Send<Shop<int>::Sell, End>>> channel) {
    (void)move(channel).send(Shop<int>::Sell{});
}
void customer(Channel<Booking> first, Session<Booking> session) {
    auto reserved = *move(first).send(Reserve{});
    (void)move(reserved).receive(
        [](SoldOut, Channel<Booking>) { return dlog::Result<void>(); },
        [](Quote, Channel<Checkout> checkout) {
            auto paid = *move(checkout).send(Pay{});
            auto [ticket, end] = *move(paid).receive();
            move(end).close();
            return dlog::Result<void>();
        });
    (void)session.after<Reserve, Quote, Pay>();
}
#endif
#ifdef ACTOR
struct Desk {
    Progress session;
    Turn on(const Reserve&, auto reply) { return move(reply).send(Quote{}); }
    Turn on(const Pay&, auto reply) { return move(reply).send(Ticket{}); }
    Turn on(const Cancel&, auto reply) { return reply; }
};
void serve(dlog::Client& client) { (void)host<Booking, Desk>(client, "desks"); }
#endif
"""

# The side, a correct text of the program, its replacement, and a part of the first error.
MISTAKES = {
    "pay first": ("CALLER", "send(Reserve{})", "send(Pay{})", "expected to send Reserve, not to send Pay"),
    "skip": ("CALLER", "move(paid).receive()", "move(paid).send(Cancel{})", "expected to receive Ticket, not to send"),
    "wait": ("CALLER", "(checkout).send(Pay{})", "(checkout).receive()", "to send Pay or Cancel, not to receive"),
    "close early": ("CALLER", "move(end).close()", "move(paid).close()", "expected to receive Ticket, not to close"),
    "go on": ("CALLER", "move(end).close()", "(void)move(end).send(Pay{})", "expected the end of the session"),
    "keep": ("CALLER", "move(first).send", "first.send", "a step consumes its channel"),
    "ignore": ("CALLER", "[](SoldOut, C", "[](Ticket, C", "receive needs a function for the message SoldOut"),
    "bad path": ("CALLER", "Quote, Pay>()", "Pay>()", "expected to receive SoldOut or Quote, not to send Pay"),
    "long path": ("CALLER", "Quote, Pay>()", "SoldOut, Reserve>()", "omit the completed rounds of the loop"),
    "ambiguous": ("CALLER", "Receive<SoldOut", "Receive<Quote", "the messages of a choice need different names"),
    "no loop": ("ACTOR", "Again<>", "Again<1>", "an Again within its Loop"),
    "no handler": ("ACTOR", "const Cancel&", "const Ticket&", "needs the handler: Turn on(const Cancel&"),
    "wrong reply": ("ACTOR", "send(Quote{})", "send(Ticket{})", "to send SoldOut or Quote, not to send Ticket"),
    "no reply": ("ACTOR", "move(reply).send(Ticket{})", "reply", "expected to send Ticket, not to return"),
    "no field": ("ACTOR", "Progress session", "int step", "needs the field `dlog::sessions::Progress session`"),
}
COMPILERS = one_by_default("g++", ["g++", "clang++-22"])


def errors(compiler: str, program: str, *sides: str) -> list[str]:
    flags = ["-std=c++23", "-Wall", "-Wextra", "-fsyntax-only", f"-I{ROOT}/sdk/cpp/include",
             *(f"-D{side}" for side in sides)]
    options = {"capture_output": True, "text": True, "timeout": PATIENCE_S, "env": {"PATH": "/usr/bin", "LC_ALL": "C"}}
    ran = subprocess.run([compiler, *flags, "-x", "c++", "-"], input=program, **options)
    # Clang prints a long text as several strings.
    return [re.sub(' *", "', " ", line) for line in ran.stderr.splitlines() if " error: " in line]


@pytest.mark.full
@pytest.mark.parametrize("compiler", COMPILERS)
def test_a_caller_and_an_actor_that_follow_the_protocol_compile(compiler):
    assert errors(compiler, PROGRAM, "CALLER", "ACTOR") == []


@pytest.mark.parametrize("compiler", COMPILERS)
@pytest.mark.parametrize("mistake", one_by_default("pay first", list(MISTAKES)))
def test_a_step_out_of_order_does_not_compile(compiler, mistake):
    side, correct, wrong, expected = MISTAKES[mistake]
    assert PROGRAM.count(correct) == 1
    found = errors(compiler, PROGRAM.replace(correct, wrong), side)
    assert found and expected in found[0], found
