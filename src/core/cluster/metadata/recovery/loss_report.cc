#include "metadata/recovery/loss_report.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/random.h"
#include "consensus/quorum/copysets.h"
#include "metadata/placement.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

namespace {

constexpr std::size_t kFailedMax = 5;
/// The total number of sets examined across all samples. This takes a fraction of a second.
constexpr std::size_t kLooksMax = 20'000'000;
constexpr std::size_t kSamplesMin = 1'000;
constexpr std::size_t kSamplesMax = 200'000;
/// Below this loss probability, summing the probabilities of all replica sets (the union bound) is
/// more accurate than sampling.
constexpr double kRare = 0.01;

/// The redundancy of a partition.
struct Keeping {
    std::size_t replicas = 0;
    /// The number of nodes that store each record.
    std::size_t copies = 0;

    auto operator<=>(const Keeping&) const = default;
};

Keeping keeping_of(const TopicConfig& config, std::size_t replicas) {
    if (!config.spreads_records) return {.replicas = replicas, .copies = replicas};
    const std::size_t quorum = group_quorum_of(config, replicas);
    return {.replicas = replicas, .copies = quorum == 0 ? replicas / 2 + 1 : quorum};
}

/// Returns the probability that `failed` of `nodes` nodes include at least `copies` of the
/// replicas.
double loss_of(std::size_t nodes, std::size_t failed, const Keeping& keeping) {
    double losing = 0;
    for (std::size_t hit = keeping.copies; hit <= std::min(keeping.replicas, failed); ++hit) {
        losing += consensus::combinations(keeping.replicas, hit) *
                  consensus::combinations(nodes - keeping.replicas, failed - hit);
    }
    return losing / consensus::combinations(nodes, failed);
}

/// The number of partitions for each combination of replica count and copies per record.
using Partitions = std::map<Keeping, std::size_t>;

double random_loss(std::size_t nodes, std::size_t failed, const Partitions& partitions) {
    double log_survival = 0;
    for (const auto& [keeping, count] : partitions) {
        log_survival += static_cast<double>(count) * std::log1p(-loss_of(nodes, failed, keeping));
    }
    return std::abs(std::expm1(log_survival));
}

/// Adds every subset of size `copies` of `replicas`, which must be sorted.
void add_sets(std::set<consensus::Copyset>& sets, const consensus::Copyset& replicas,
              std::size_t copies) {
    std::vector<bool> chosen(replicas.size());
    std::fill_n(chosen.begin(), copies, true);
    do {
        consensus::Copyset set;
        for (std::size_t at = 0; at < replicas.size(); ++at) {
            if (chosen[at]) set.push_back(replicas[at]);
        }
        sets.insert(std::move(set));
    } while (std::prev_permutation(chosen.begin(), chosen.end()));
}

double placed_loss(std::span<const NodeId> nodes, std::span<const consensus::Copyset> sets,
                   std::size_t failed, Random& random) {
    double bound = 0;
    for (const consensus::Copyset& set : sets) {
        bound += loss_of(nodes.size(), failed, {.replicas = set.size(), .copies = set.size()});
    }
    if (bound < kRare) return bound;
    const std::size_t samples = std::clamp(kLooksMax / sets.size(), kSamplesMin, kSamplesMax);
    return consensus::loss_probability(nodes, sets, failed, random, samples);
}

}  // namespace

LossReport loss_report(const State& state) {
    std::set<NodeId> nodes;
    std::set<std::pair<consensus::Copyset, std::size_t>> kept;
    std::set<consensus::Copyset> sets;
    Partitions partitions;
    for (const auto& [id, node] : state.nodes()) nodes.insert(id);
    for (const auto& [name, topic] : state.topics()) {
        const TopicConfig config = effective_topic_config(topic->spec(), {});
        for (const PartitionState& partition : topic->partitions) {
            consensus::Copyset replicas = partition.replicas;
            std::ranges::sort(replicas);
            nodes.insert(replicas.begin(), replicas.end());
            const Keeping keeping = keeping_of(config, replicas.size());
            ++partitions[keeping];
            const auto [at, is_new] = kept.emplace(std::move(replicas), keeping.copies);
            if (is_new) add_sets(sets, at->first, at->second);
        }
    }
    LossReport report{
        .nodes = nodes.size(), .partitions = state.partition_count(), .replica_sets = sets.size()};
    const std::vector<NodeId> all(nodes.begin(), nodes.end());
    const std::vector<consensus::Copyset> used(sets.begin(), sets.end());
    Random random(placement_seed(state));
    for (std::size_t failed = 1; failed <= std::min(all.size(), kFailedMax); ++failed) {
        report.lines.push_back({.failed = failed,
                                .placed = placed_loss(all, used, failed, random),
                                .random = random_loss(all.size(), failed, partitions)});
    }
    return report;
}

}  // namespace dlog::metadata
