#include "federation/member/journal.h"

#include <utility>

namespace dlog::member {

namespace {

/// Returns false if `height` is below the journal's.
bool advance_journal(Journal& journal, Height height) {
    if (height <= journal.height) return height == journal.height;
    journal.height = height;
    journal.votes.clear();
    journal.proposed_round = cometbft::kNoRound;
    journal.lock.reset();
    return true;
}

}  // namespace

void Journal::apply(JournalEntry entry) {
    if (const auto* const vote = std::get_if<cometbft::Vote>(&entry)) {
        if (advance_journal(*this, vote->height)) votes.push_back(*vote);
    } else if (const auto* const proposal = std::get_if<cometbft::Proposal>(&entry)) {
        if (advance_journal(*this, proposal->height)) proposed_round = proposal->round;
    } else if (auto* const locked = std::get_if<Lock>(&entry)) {
        if (advance_journal(*this, locked->block.header.height)) lock = std::move(*locked);
    } else if (const auto* const abstains = std::get_if<Abstention>(&entry)) {
        abstention = *abstains;
    } else if (auto* const saved = std::get_if<Checkpoint>(&entry)) {
        height = 0;
        advance_journal(*this, saved->height + 1);
        abstention = saved->abstention;
        checkpoint = std::move(saved->state);
    }
}

}  // namespace dlog::member
