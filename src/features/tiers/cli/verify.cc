// `dlog tier verify`. A running cluster deletes an object only after it has written a manifest
// without it. So a defect counts only if the manifest still lists the object after the check.
#include <algorithm>
#include <map>
#include <utility>

#include "base/json.h"
#include "base/text.h"
#include "cli/administration/stores/destination.h"
#include "cli/exit_code.h"
#include "cli/progress.h"
#include "tiers/cli/handlers.h"
#include "tiers/cli/inventory.h"
#include "tiers/node/coordinator/list_objects.h"
#include "tiers/node/reader/verified_download.h"
#include "transfer/stored/background.h"

namespace dlog::cli {

using port::Task;

namespace {

/// The manifests of a new topic are written one by one, so a missing one gets this much time.
constexpr Duration kManifestWait = seconds(3);
/// The most times that a partition is checked because its list changed during a failed check.
constexpr int kTierPassesMax = 20;
constexpr std::size_t kUnlistedShownMax = 20;

struct TierProblem {
    std::string object;
    std::string topic;
    std::string text;
    auto operator<=>(const TierProblem&) const = default;
};

/// The state of one partition's check.
struct RemoteCheck {
    StoredTopic* topic = nullptr;
    tiers::Owner owner;
    /// The segments that an earlier pass has checked, by their random ids, with their problems.
    std::map<std::pair<Offset, std::uint64_t>, std::vector<TierProblem>> checked = {};
    std::vector<TierProblem> problems = {};  ///< Of the current pass.
};

class TierVerifier {
  public:
    TierVerifier(stored::Destination at, const Invocation& invocation)
        : at_(at), invocation_(invocation), reads_all_(!invocation.is_on("sizes-only")) {}

    Task<StoreResult> run() {
        DLOG_CO_TRY_ASSIGN(inventory_, co_await take_inventory(at_, &invocation_));
        manifest_deadline_ = at_.ports.clock.now() + kManifestWait;
        is_listed_.resize(inventory_.objects.size());
        std::uint64_t total_bytes = 0;
        std::vector<std::pair<StoredTopic*, std::int32_t>> partitions;
        for (StoredTopic& topic : inventory_.topics) {
            if (!is_selected(invocation_, topic)) continue;
            DLOG_CO_TRY(co_await check_topic(&topic));
            for (const auto& one : objects_in(topic.source.text())) total_bytes += one.size_bytes;
            if (!topic.is_tiered()) continue;
            ++topic_count_;
            for (std::int32_t i = 0; i < topic.manifest->partition_count; ++i)
                partitions.emplace_back(&topic, i);
        }
        at_.observer.began("verifying", static_cast<std::int64_t>(total_bytes));
        DLOG_CO_TRY(co_await stored::run_each(at_.ports.spawn, partitions.size(), [&](auto i) {
            return check_partition(partitions[i].first, partitions[i].second);
        }));
        co_return output();
    }

  private:
    [[nodiscard]] std::span<const objects::Entry> objects_in(const std::string& prefix) const {
        const auto& all = inventory_.objects;
        const auto first = std::ranges::lower_bound(all, prefix, {}, &objects::Entry::name);
        return {first, std::partition_point(first, all.end(), [&](const objects::Entry& one) {
                    return one.name.starts_with(prefix);
                })};
    }

    /// Returns the size of the object in the inventory, if it is there.
    std::optional<std::uint64_t> mark_listed(const std::string& name) {
        const auto found = objects_in(name);
        if (found.empty() || found.front().name != name) return std::nullopt;
        is_listed_[static_cast<std::size_t>(found.data() - inventory_.objects.data())] = true;
        return found.front().size_bytes;
    }

    /// Returns false if it is too late to wait for a manifest.
    Task<bool> await_manifest() {
        if (at_.ports.clock.now() >= manifest_deadline_) co_return false;
        co_await port::sleep_for(at_.ports.clock, milliseconds(250));
        co_return true;
    }

    Task<stored::Result<void>> check_topic(StoredTopic* topic) {
        while (topic->has_records && topic->corrupt.empty() && co_await await_manifest()) {
            DLOG_CO_TRY(co_await read_stored_topic(at_, topic));
        }
        for (const std::string& name : topic->corrupt) {
            problems_.push_back({name, topic->name(), "the manifest " + name + " is corrupt"});
        }
        if (!topic->has_records || !topic->corrupt.empty()) co_return {};
        const std::string prefix =
            tiers::topic_manifest_prefix(topic->source.cluster_id, topic->source.topic_id);
        problems_.push_back({prefix, topic->name(), "the manifest in " + prefix + " is missing"});
        co_return {};
    }

    /// The topic manifest is deleted with the objects of partition 0.
    Task<stored::Result<bool>> is_being_deleted(const StoredTopic* topic) {
        DLOG_CO_TRY_ASSIGN(const auto first, co_await tiercoordinator::read_partition_manifest(
                                                 &at_.store, topic->owner(0)));
        StoredTopic current{.source = topic->source};
        DLOG_CO_TRY(co_await read_stored_topic(at_, &current));
        co_return !current.is_tiered() || (first.manifest && first.manifest->list.is_retired());
    }

    Task<stored::Result<void>> check_partition(StoredTopic* topic, std::int32_t number) {
        RemoteCheck check{.topic = topic, .owner = topic->owner(number)};
        std::string checked_name;
        for (int passes = 0;;) {
            DLOG_CO_TRY_ASSIGN(const auto newest, co_await tiercoordinator::read_partition_manifest(
                                                      &at_.store, check.owner));
            if (!newest.manifest && newest.skipped.empty() && co_await await_manifest()) continue;
            if (newest.manifest && newest.name == checked_name) break;
            std::vector<TierProblem> earlier = std::exchange(check.problems, {});
            std::ranges::sort(earlier);
            for (const std::string& name : newest.skipped) {
                add(&check, name, "the manifest " + name + " is corrupt");
            }
            if (!newest.manifest) {
                DLOG_CO_TRY_ASSIGN(const bool is_going, co_await is_being_deleted(topic));
                if (!newest.skipped.empty() || is_going) break;
                const std::string prefix = tiers::partition_manifest_prefix(check.owner);
                add(&check, prefix, "the manifest in " + prefix + " is missing");
                break;
            }
            checked_name = newest.name;
            DLOG_CO_TRY(co_await check_list(&check, &newest.manifest->list));
            const auto is_new = [&](const TierProblem& one) {
                return !std::ranges::binary_search(earlier, one);
            };
            if (++passes == kTierPassesMax) std::erase_if(check.problems, is_new);
            if (std::ranges::none_of(check.problems, is_new)) break;
        }
        problems_.insert(problems_.end(), check.problems.begin(), check.problems.end());
        co_return {};
    }

    static void add(RemoteCheck* check, std::string object, std::string text) {
        check->problems.push_back({std::move(object), check->topic->name(), std::move(text)});
    }

    /// Decoding a manifest or a page has checked that its entries are contiguous.
    Task<stored::Result<void>> check_list(RemoteCheck* check, const tiers::SegmentList* list) {
        for (const tiers::ListPage& page : list->pages) {
            const std::string name = tiers::page_object_name(check->owner, page);
            (void)mark_listed(name);
            const auto segments =
                co_await tiercoordinator::read_page(&at_.store, check->owner, page);
            if (segments) {
                DLOG_CO_TRY(co_await check_segments(check, &*segments));
            } else if (is_damage(segments.error())) {
                add(check, name, segments.error().text);
            } else {
                co_return unexpected(segments.error());
            }
        }
        co_return co_await check_segments(check, &list->recent);
    }

    static bool is_damage(const objects::Error& error) {
        return error.fault != objects::Fault::kUnavailable &&
               error.fault != objects::Fault::kDenied;
    }

    Task<stored::Result<void>> check_segments(RemoteCheck* check,
                                              const std::vector<tiers::RemoteSegment>* segments) {
        co_return co_await stored::run_each(at_.ports.spawn, segments->size(), [&](std::size_t i) {
            return check_segment(check, &(*segments)[i]);
        });
    }

    Task<stored::Result<void>> check_segment(RemoteCheck* check,
                                             const tiers::RemoteSegment* segment) {
        const auto [entry, is_new] =
            check->checked.try_emplace({segment->start(), segment->id.random});
        std::vector<TierProblem>& problems = entry->second;
        if (is_new) {
            const std::string log = tiers::log_object_name(segment->id);
            const std::string meta = tiers::index_object_name(segment->id);
            DLOG_CO_TRY(co_await check_size(log, segment->log_bytes, &problems));
            DLOG_CO_TRY(co_await check_size(meta, segment->meta_bytes, &problems));
            if (reads_all_ && problems.empty()) {
                const tierreader::Downloader downloader{&at_.store, &at_.ports.spawn};
                const auto verified = co_await downloader.verify(*segment);
                if (!verified && !is_damage(verified.error()))
                    co_return unexpected(verified.error());
                if (!verified) {
                    const std::string& text = verified.error().text;
                    problems.push_back({text.contains(meta) ? meta : log, "", text});
                }
            }
            const std::uint64_t size_bytes = segment->log_bytes + segment->meta_bytes;
            ++segment_count_;
            size_bytes_ += size_bytes;
            at_.observer.advanced(static_cast<std::int64_t>(size_bytes),
                                  reads_all_ ? size_bytes : 0);
        }
        for (const TierProblem& problem : problems) add(check, problem.object, problem.text);
        co_return {};
    }

    Task<stored::Result<void>> check_size(std::string name, std::uint64_t size_bytes,
                                          std::vector<TierProblem>* problems) {
        if (mark_listed(name) == size_bytes) co_return {};
        // The object may be newer than the inventory, or belong to a cluster that it omits.
        const tierreader::Downloader downloader{&at_.store, &at_.ports.spawn};
        const auto end = co_await downloader.check_end(name, size_bytes);
        if (end) co_return {};
        if (!is_damage(end.error())) co_return unexpected(end.error());
        const bool is_missing = end.error().fault == objects::Fault::kNotFound;
        problems->push_back(
            {name, "", is_missing ? "the object " + name + " is missing" : end.error().text});
        co_return {};
    }

    [[nodiscard]] std::vector<objects::Entry> unlisted_objects() const {
        std::vector<objects::Entry> unlisted;
        for (const StoredTopic& topic : inventory_.topics) {
            if (!is_selected(invocation_, topic)) continue;
            for (const objects::Entry& one : objects_in(topic.source.text())) {
                if (is_listed_[static_cast<std::size_t>(&one - inventory_.objects.data())])
                    continue;
                if (one.name.contains("/manifests/") || one.name.contains("/topic/")) continue;
                unlisted.push_back(one);
            }
        }
        return unlisted;
    }

    StoreOutput output() {
        std::ranges::sort(problems_);
        std::string text;
        for (const TierProblem& one : problems_) {
            text += "topic " + one.topic + ": " + printable(one.text) + '\n';
        }
        const std::vector<objects::Entry> unlisted = unlisted_objects();
        std::uint64_t unlisted_bytes = 0;
        for (const objects::Entry& one : unlisted) unlisted_bytes += one.size_bytes;
        if (!unlisted.empty()) {
            text += "not listed, as during an upload or a deletion: " +
                    plural(unlisted.size(), "object") + ", " + size_text(unlisted_bytes) + '\n';
        }
        for (std::size_t i = 0; i < std::min(unlisted.size(), kUnlistedShownMax); ++i) {
            text += "  " + unlisted[i].name + '\n';
        }
        text += std::string(reads_all_ ? "checked " : "checked the sizes of ") +
                plural(topic_count_, "topic") + ", " + plural(segment_count_, "remote segment") +
                ", " + size_text(size_bytes_) + ": " +
                (problems_.empty() ? "all intact" : plural(problems_.size(), "problem")) + '\n';
        const auto problem_json = [](const TierProblem& one) {
            return json_object({{"object", json_string(one.object)},
                                {"topic", json_string(one.topic)},
                                {"problem", json_string(one.text)}});
        };
        const auto name_json = [](const objects::Entry& one) { return json_string(one.name); };
        return {.text = std::move(text),
                .json = json_object({{"topics", std::to_string(topic_count_)},
                                     {"segments", std::to_string(segment_count_)},
                                     {"bytes", std::to_string(size_bytes_)},
                                     {"unlisted", json_array(unlisted, name_json)},
                                     {"problems", json_array(problems_, problem_json)}}),
                .exit_code = problems_.empty() ? kOk : kFailed};
    }

    const stored::Destination at_;
    const Invocation& invocation_;
    const bool reads_all_;
    Inventory inventory_;
    std::vector<bool> is_listed_;  ///< For each object of the inventory.
    Instant manifest_deadline_;
    std::vector<TierProblem> problems_;
    std::size_t topic_count_ = 0;
    std::size_t segment_count_ = 0;
    std::uint64_t size_bytes_ = 0;
};

Task<StoreResult> verify_tier(stored::Destination at, const Invocation* invocation) {
    TierVerifier verifier(at, *invocation);
    co_return co_await verifier.run();
}

}  // namespace

int tier_verify(const Invocation& invocation) {
    return run_alone(invocation,
                     [&](stored::Destination at) { return verify_tier(at, &invocation); });
}

}  // namespace dlog::cli
