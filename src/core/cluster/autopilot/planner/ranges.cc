#include "autopilot/planner/ranges.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace dlog::planner {

namespace {

constexpr std::size_t kRangeChangesMax = 4;
/// Tenants choose the thresholds, so their problems must not flood the decision log.
constexpr std::size_t kHotKeysMax = 16;
/// One burst can lift the average above the threshold, but does not justify a split.
constexpr Round kHotRoundsMin = 6;
/// A split would leave nearly all of the traffic in one child.
constexpr double kHotKeyShare = 0.9;

class RangePass {
  public:
    explicit RangePass(Model& model) : model_(model) {}

    void visit(const Topic& topic) {
        TopicHistory& history = model_.history.topics.at(topic.id);
        if (changes_ == kRangeChangesMax || model_.history.round < history.next_range_change)
            return;
        std::optional<Decision> decision = find_split(topic, history);
        if (!decision) decision = find_merge(topic, history);
        if (!decision) return;
        if (model_.settings.mode == Mode::kAct)
            history.next_range_change = model_.history.round + kWindowRounds / 5;
        ++changes_;
        decision->subject = partition_text(topic, decision->partition);
        decision->topic = topic.name;
        decision->topic_id = topic.id;
        model_.decisions.push_back(*std::move(decision));
    }

  private:
    /// The lower and the higher of a partition's average and current produce rate.
    struct Rates {
        double low = 0;
        double high = 0;
    };

    static std::optional<Rates> rates_of(const Topic& topic, const TopicHistory& history,
                                         std::int32_t number) {
        const Partition& partition = topic.partitions.at(static_cast<std::size_t>(number));
        const PartitionHistory& past = history.partitions.at(static_cast<std::size_t>(number));
        if (past.samples < kWindowRounds || !partition.can_commit) return std::nullopt;
        return Rates{std::min(past.produce_rate, partition.produce_rate),
                     std::max(past.produce_rate, partition.produce_rate)};
    }

    std::optional<Decision> find_split(const Topic& topic, const TopicHistory& history) {
        const RangePolicy& policy = topic.ranges;
        if (policy.split_rate <= 0 || policy.open.size() >= policy.open_max) return std::nullopt;
        std::optional<Decision> best;
        double highest = policy.split_rate;
        for (const std::int32_t number : policy.open) {
            const auto rates = rates_of(topic, history, number);
            if (!rates || rates->low <= policy.split_rate) continue;
            const auto index = static_cast<std::size_t>(number);
            const std::optional<HotKey>& key = topic.partitions[index].hot_key;
            if (!key || history.partitions[index].hot_rounds < kHotRoundsMin) continue;
            std::string reason = "it receives " + rate_text(rates->low) +
                                 ", above the topic's threshold of " + rate_text(policy.split_rate);
            if (key->share >= kHotKeyShare) {
                if (hot_keys_++ >= kHotKeysMax) continue;
                model_.block(
                    partition_text(topic, number), "spread the records over more keys",
                    reason + ", but " + percent_text(key->share) +
                        " is one key, which no split divides: that of the record at offset " +
                        std::to_string(key->offset.value));
            } else if (rates->low > highest) {
                highest = rates->low;
                best = {.action = Action::kSplit,
                        .change = "split it in two",
                        .reason = std::move(reason),
                        .partition = number};
            }
        }
        return best;
    }

    static std::optional<Decision> find_merge(const Topic& topic, const TopicHistory& history) {
        const RangePolicy& policy = topic.ranges;
        if (policy.open.size() <= policy.open_min) return std::nullopt;
        std::optional<Decision> best;
        double lowest = policy.merge_rate;
        for (std::size_t i = 1; i < policy.open.size(); ++i) {
            const auto left = rates_of(topic, history, policy.open[i - 1]);
            const auto right = rates_of(topic, history, policy.open[i]);
            if (!left || !right || left->high + right->high >= lowest) continue;
            lowest = left->high + right->high;
            best = {.action = Action::kMerge,
                    .change = "merge it with partition " + std::to_string(policy.open[i]),
                    .reason = "together they receive " + rate_text(lowest) +
                              ", below the topic's threshold of " + rate_text(policy.merge_rate),
                    .partition = policy.open[i - 1],
                    .merged_partition = policy.open[i]};
        }
        return best;
    }

    Model& model_;
    std::size_t changes_ = 0;
    std::size_t hot_keys_ = 0;
};

}  // namespace

void split_and_merge(Model& model, const Observation& seen) {
    RangePass pass(model);
    // The first topic rotates, so that one tenant's topics cannot take every round's changes.
    const std::size_t first = model.settings.mode == Mode::kAct
                                  ? mix_bits(static_cast<std::uint64_t>(model.history.round))
                                  : 0;
    for (std::size_t i = 0; i < seen.topics.size(); ++i)
        pass.visit(seen.topics[(first % seen.topics.size() + i) % seen.topics.size()]);
}

}  // namespace dlog::planner
