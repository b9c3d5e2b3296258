// In their own order, n `set`s would each visit n values. So the changes are taken in reverse, and
// each one keeps only the part of its period that no later change has decided. The stored periods
// come last, as the oldest changes.
#include "graphs/sparql/facts/changes.h"

#include <ranges>
#include <utility>

namespace dlog::facts {
namespace {

class ReverseReplay {
  public:
    explicit ReverseReplay(std::size_t& pieces_left) : pieces_left_(pieces_left) {}

    /// Returns false if there are too many pieces.
    bool prepend(Change::Kind kind, const std::string& value, const Period& period) {
        ValueState& state = values_[value];
        if (kind != Change::Kind::kRemove) {
            const std::vector<Period> undecided = state.decided.gaps_in(period);
            if (!spend(undecided.size())) return false;
            for (const Period& part : undecided) {
                std::vector<Period> kept = replaced_.gaps_in(part);
                if (!spend(kept.size())) return false;
                for (Period& piece : kept) state.holds.assign(std::move(piece));
            }
        }
        state.decided.assign({period.from, period.to});
        if (kind == Change::Kind::kSet) replaced_.assign({period.from, period.to});
        return true;
    }

    [[nodiscard]] ValuePeriods changed_from(const ValuePeriods& stored) const {
        ValuePeriods changed;
        for (const auto& [value, state] : values_) {
            std::vector<Period> periods = state.holds.periods();
            const auto old = stored.find(value);
            if (old == stored.end() ? !periods.empty() : periods != old->second)
                changed.emplace(value, std::move(periods));
        }
        return changed;
    }

  private:
    struct ValueState {
        Timeline holds;
        /// The periods of the later changes of this value.
        Timeline decided;
    };

    bool spend(std::size_t pieces) {
        if (pieces > pieces_left_) return false;
        pieces_left_ -= pieces;
        return true;
    }

    std::size_t& pieces_left_;
    std::map<std::string, ValueState> values_;
    /// The periods of the later `set`s.
    Timeline replaced_;
};

}  // namespace

std::optional<ValuePeriods> apply_changes(const ValuePeriods& stored,
                                          std::span<const Change> changes,
                                          std::size_t& pieces_left) {
    ReverseReplay replay(pieces_left);
    for (const Change& change : changes | std::views::reverse)
        if (!replay.prepend(change.kind, change.value, change.period)) return std::nullopt;
    for (const auto& [value, periods] : stored)
        for (const Period& period : periods)
            if (!replay.prepend(Change::Kind::kAdd, value, period)) return std::nullopt;
    return replay.changed_from(stored);
}

}  // namespace dlog::facts
