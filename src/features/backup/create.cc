#include "backup/create.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "backup/ending.h"
#include "backup/history.h"
#include "backup/incremental.h"
#include "backup/source.h"
#include "backup/written_ranges.h"
#include "base/joined.h"
#include "base/system_topics.h"
#include "client/partition_text.h"
#include "client/snapshot.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/stop_signal.h"
#include "transfer/cluster_state.h"
#include "transfer/describe_configs.h"
#include "transfer/keyrings.h"
#include "transfer/referenced_topics.h"
#include "transfer/requests.h"
#include "transfer/stored/background.h"

namespace dlog::backup {

using port::Task;
using transfer::TopicDefinition;

namespace {

/// The number of recent backups searched for reusable files. A partition that is in none of them is
/// saved in full.
constexpr std::size_t kBaseBackupsMax = 32;
/// The heartbeat interval: a running backup rewrites its manifest this often even without changes,
/// so that `prune` does not consider it abandoned.
constexpr Duration kHeartbeatInterval = seconds(60);
/// The pause after a write of the in-progress manifest, as a multiple of the write's duration.
constexpr std::int64_t kPauseFactor = 10;
/// Bounds the reads of the catalog at the backup's snapshot. See `follow_catalog`.
constexpr int kCatalogReadsMax = 10;
constexpr std::string_view kRunAgain = "run the command again; it reuses the saved files";
constexpr std::string_view kWasDeleted = " was deleted during the backup, and is not saved";

/// A partition as saved by an earlier backup.
struct Earlier {
    std::string id;
    SavedPartition saved;
};

struct Job {
    const TopicDefinition* topic = nullptr;
    const transfer::TopicHistory* history = nullptr;
    SavedPartition* saved = nullptr;
    Range range = {};
    bool lacks_range = true;
    /// The partition's state in the newest finished backup that contains it, and in later
    /// unfinished backups.
    std::vector<Earlier> earlier = {};
    bool has_finished_one = false;
    /// Set if the partition is left out of the backup.
    std::optional<Error> error = {};
};

bool is_leaderless(const client::PartitionInfo& partition) {
    return partition.leader.value < 0;
}

/// Returns false if the topic is deleted, or is hidden from this user.
Task<bool> is_reachable(client::Cluster* cluster, std::string address) {
    cluster->forget_topic(address);
    const auto shape = co_await cluster->shape_of(address, cluster->default_deadline());
    co_return shape || (shape.error().code != protocol::ErrorCode::kUnknownTopicOrPartition &&
                        shape.error().code != protocol::ErrorCode::kTopicAuthorizationFailed);
}

bool has_transactional_batches(const SavedTopic& topic) {
    return std::ranges::any_of(topic.partitions, [](const SavedPartition& saved) {
        return std::ranges::any_of(
            saved.segments, [](const Segment& one) { return one.contents.has_transactions; });
    });
}

void add_all_partitions(SavedTopic& topic) {
    for (auto i = std::ssize(topic.partitions); i < topic.definition.partition_count; ++i)
        topic.partitions.push_back({.number = static_cast<std::int32_t>(i)});
}

std::string scope_of(const CreateOptions& options) {
    std::vector<std::string> parts;
    if (options.node) parts.push_back("node " + std::to_string(options.node->value));
    const std::set names(options.selection.topics.begin(), options.selection.topics.end());
    if (!names.empty()) parts.push_back("topics " + joined(names, ","));
    if (!options.selection.pattern.empty()) parts.push_back("pattern " + options.selection.pattern);
    if (parts.empty()) parts.emplace_back("cluster");
    const std::set excluded(options.selection.excluded.begin(), options.selection.excluded.end());
    if (!excluded.empty()) parts.push_back("without " + joined(excluded, ","));
    return joined(parts, " ");
}

class Creator {
  public:
    Creator(Destination at, client::Cluster& cluster, CreateOptions options)
        : at_(at),
          cluster_(cluster),
          options_(std::move(options)),
          saving_{.at = at, .cluster = cluster, .limits = options_.limits},
          manifest_(saving_.manifest) {}

    Task<Result<Created>> run();

  private:
    using PartitionKey = std::pair<TopicId, std::int32_t>;
    using Step = Task<Result<void>> (Creator::*)(Job*);

    Task<Result<std::vector<TopicDefinition>>> read_topics();
    Task<Result<std::vector<SavedTopic>>> add_histories(std::vector<TopicDefinition> definitions);
    Task<Result<void>> choose_partitions(std::vector<SavedTopic> topics);
    void make_jobs(std::map<PartitionKey, Job> known);
    Task<Result<void>> follow_catalog();
    void adopt_definitions(const transfer::Catalog& catalog);
    void add_late_partitions(const transfer::Catalog& catalog);
    Task<Result<void>> find_late_range(Job* job);
    Task<Result<void>> extend_range(Job* job);
    Task<Result<void>> find_earlier();
    void take_earlier(Manifest earlier, bool is_finished);
    Task<Result<void>> find_ends();
    Task<Result<void>> find_ranges();
    Task<Result<void>> probe_topic(const SavedTopic* topic, std::set<std::string>* failing);
    Task<Result<void>> find_own_range(Job* job);
    Task<Result<void>> attempt(Job* job, Step step);
    Task<Result<void>> attempt_all(Step step);
    Task<Result<void>> save_job(Job* job);
    Task<Result<void>> save_packs(Job* job);
    void leave_out(const std::string& topic, const Error& error);
    void note_deleted(const std::string& name);
    Result<void> remove_failed();
    void report_compacted();
    void report_divided_transactions();
    Task<Result<void>> choose_base(Job* job);
    Task<Result<void>> announce();
    Task<Result<void>> save_records();
    Task<Result<void>> write_progress();
    Task<Result<void>> keep_progress();
    Task<Result<void>> save_state();
    Task<Result<void>> save_keyring(const TopicDefinition* topic);
    Task<Result<void>> check_topics();
    Task<Result<void>> finish();

    const Destination at_;
    client::Cluster& cluster_;
    const CreateOptions options_;
    Saving saving_;
    Manifest& manifest_;
    std::vector<Job> jobs_;
    bool has_catalog_ = false;
    client::Snapshot snapshot_;
    std::set<TopicId> mirror_ids_;
    FileSizes sizes_;
    /// The ids of the base backups, whose files this backup reuses.
    std::set<std::string> bases_;
    std::set<std::string> remade_topics_;
    /// The topics that were deleted since the backup began.
    std::set<std::string> deleted_;
    std::vector<std::string> shortfalls_;
    port::StopSignal stopping_;
};

Task<Result<Created>> Creator::run() {
    manifest_.started_at = at_.now();
    manifest_.id = make_id(manifest_.started_at, at_.ports.entropy.next());
    manifest_.scope = scope_of(options_);
    manifest_.is_full = options_.is_full;
    DLOG_CO_TRY_ASSIGN(std::vector<TopicDefinition> definitions, co_await read_topics());
    DLOG_CO_TRY_ASSIGN(std::vector<SavedTopic> topics,
                       co_await add_histories(std::move(definitions)));
    DLOG_CO_TRY(co_await choose_partitions(std::move(topics)));
    // Read the earlier backups first, so that none of them extends past the end offsets that are
    // read next.
    DLOG_CO_TRY(co_await find_earlier());
    DLOG_CO_TRY(co_await find_ends());
    DLOG_CO_TRY(co_await follow_catalog());
    DLOG_CO_TRY(co_await attempt_all(&Creator::extend_range));
    DLOG_CO_TRY_ASSIGN(sizes_, co_await list_data(at_));
    DLOG_CO_TRY(co_await attempt_all(&Creator::choose_base));
    DLOG_CO_TRY(co_await announce());
    DLOG_CO_TRY(co_await save_records());
    DLOG_CO_TRY(remove_failed());
    report_compacted();
    report_divided_transactions();
    DLOG_CO_TRY(co_await finish());
    co_return Created{.manifest = std::move(manifest_),
                      .written_bytes = saving_.written_bytes,
                      .shortfalls = std::move(shortfalls_),
                      .clock_offset = at_.clock_offset};
}

/// Returns the selected topics, plus either the helper topics that belong to them
/// (`transfer::is_part_of`) or all their dependencies.
Task<Result<std::vector<TopicDefinition>>> Creator::read_topics() {
    DLOG_CO_TRY_ASSIGN(const auto listed,
                       co_await transfer::list_topics(cluster_, cluster_.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const auto all, options_.selection.without_excluded(listed));
    DLOG_CO_TRY_ASSIGN(std::vector<std::string> names,
                       options_.selection.choose(all, "the cluster"));
    std::set<std::string> known(names.begin(), names.end());
    DLOG_CO_TRY_ASSIGN(auto topics, co_await transfer::read_definitions(
                                        cluster_, std::move(names), cluster_.default_deadline()));
    std::map<std::string, std::string> referrers;
    for (std::size_t i = 0; i < topics.size(); ++i) {
        const std::string name = topics[i].name;
        for (const std::string& needed : transfer::needed_topics(topics[i])) {
            if (known.contains(needed) || !std::ranges::binary_search(listed, needed)) continue;
            referrers.emplace(needed, name);
            const bool takes_any = options_.selection.has_dependencies;
            // The caller may lack the privilege to describe an unrelated topic.
            if (!takes_any && !needed.starts_with(name)) continue;
            if (!std::ranges::binary_search(all, needed)) continue;
            DLOG_CO_TRY_ASSIGN(auto read,
                               co_await transfer::read_definitions(cluster_, std::vector(1, needed),
                                                                   cluster_.default_deadline()));
            if (read.empty() || !(takes_any || transfer::is_part_of(read.front(), name))) continue;
            at_.observer.noted(needed + " is saved too, because " + name + " needs it");
            known.insert(needed);
            topics.push_back(std::move(read.front()));
        }
    }
    for (const auto& [needed, name] : referrers) {
        if (known.contains(needed)) continue;
        manifest_.unselected.insert(needed);
        at_.observer.noted(name + " refers to " + needed +
                           ", which is not saved; select it too, or use --dependencies");
    }
    if (const std::string registry(kSchemasTopicName); !known.contains(registry)) {
        transfer::MissingSchemas schemas;
        const auto warning = co_await schemas.find(
            cluster_, std::vector(known.begin(), known.end()), cluster_.default_deadline());
        if (warning && *warning) manifest_.unselected.insert(registry);
        if (!warning || *warning) at_.observer.noted(warning ? **warning : warning.error());
    }
    transfer::sort_by_dependence(topics);
    co_return topics;
}

/// Also adds the topics that were dropped or renamed, for point-in-time recovery.
Task<Result<std::vector<SavedTopic>>> Creator::add_histories(
    std::vector<TopicDefinition> definitions) {
    DLOG_CO_TRY_ASSIGN(has_catalog_,
                       co_await transfer::has_catalog(cluster_, cluster_.default_deadline()));
    client::Result<transfer::Catalog> catalog;
    if (has_catalog_) {
        catalog = co_await transfer::read_catalog(cluster_, {.wants_history = true},
                                                  cluster_.default_deadline());
    }
    // The records of a cluster without a controller are still worth saving.
    if (!catalog) {
        shortfalls_.push_back("dropped topics and earlier definitions are not saved: " +
                              catalog.error().text());
        has_catalog_ = false;
        catalog.emplace();
    }
    std::vector<SavedTopic> topics;
    std::set<TopicId> chosen;
    for (TopicDefinition& definition : definitions) {
        const transfer::TopicHistory* const history = catalog->find(definition.id);
        chosen.insert(definition.id);
        if (history != nullptr) {
            topics.push_back(saved_topic_of(*history));
        } else if (has_catalog_) {
            note_deleted(definition.name);
        } else {
            topics.push_back({.definition = std::move(definition)});
        }
    }
    for (const auto* const history : further_topics(*catalog, options_.selection, chosen)) {
        const std::string& name = topics.emplace_back(saved_topic_of(*history)).definition.name;
        if (options_.selection.is_all() || transfer::is_address(name)) continue;
        at_.observer.noted(name + " is saved too, because a restore to an earlier time needs it");
    }
    co_return topics;
}

/// Gives the backup the topics and definitions of its snapshot, which may differ from those that it
/// has listed. Only its cut keeps a topic's DDL from committing before the snapshot, so the catalog
/// is read again after each new cut.
Task<Result<void>> Creator::follow_catalog() {
    if (!has_catalog_ || snapshot_.time == HybridTime{}) co_return {};
    const transfer::CatalogQuery query{.time = snapshot_.time, .wants_history = true};
    for (int i = 0; i < kCatalogReadsMax; ++i) {
        DLOG_CO_TRY_ASSIGN(
            const transfer::Catalog catalog,
            co_await transfer::read_catalog(cluster_, query, cluster_.default_deadline()));
        std::map<PartitionKey, Job> known;
        for (Job& job : std::exchange(jobs_, {})) {
            const PartitionKey key(job.topic->id, job.saved->number);
            known.emplace(key, std::move(job));
        }
        adopt_definitions(catalog);
        // A backup of one node is never a complete state.
        if (!options_.node) add_late_partitions(catalog);
        make_jobs(std::move(known));
        if (std::ranges::none_of(jobs_, &Job::lacks_range)) co_return {};
        DLOG_CO_TRY(co_await attempt_all(&Creator::find_late_range));
    }
    shortfalls_.emplace_back(
        "partitions kept being added while the backup started, so it may lack the last of them");
    co_return {};
}

/// Also removes the topics that were deleted, because their names may be in use again.
void Creator::adopt_definitions(const transfer::Catalog& catalog) {
    std::set<std::string> former_names;
    for (SavedTopic& topic : std::exchange(manifest_.topics, {})) {
        const std::string& name = topic.definition.name;
        const transfer::TopicHistory* const history = catalog.find(topic.definition.id);
        if (history != nullptr) {
            SavedTopic& adopted = manifest_.topics.emplace_back(saved_topic_of(*history));
            adopted.partitions = std::move(topic.partitions);
            if (adopted.definition.name != name) former_names.insert(name);
            continue;
        }
        former_names.insert(name);
        manifest_.incomplete.erase(name);
        if (std::ranges::count(options_.selection.topics, name) == 0) {
            note_deleted(name);
        } else {
            manifest_.incomplete.insert(name);
            shortfalls_.push_back(name + std::string(kWasDeleted));
        }
    }
    deleted_.clear();
    forget_group_offsets(manifest_, former_names);
}

void Creator::add_late_partitions(const transfer::Catalog& catalog) {
    std::set<TopicId> chosen;
    for (const SavedTopic& topic : manifest_.topics) chosen.insert(topic.definition.id);
    for (const auto* const history : further_topics(catalog, options_.selection, chosen)) {
        manifest_.topics.push_back(saved_topic_of(*history));
    }
    for (SavedTopic& topic : manifest_.topics) add_all_partitions(topic);
}

/// Makes a job for each partition of the manifest, and keeps the state of the `known` ones.
void Creator::make_jobs(std::map<PartitionKey, Job> known) {
    DLOG_ASSERT(jobs_.empty());
    for (SavedTopic& topic : manifest_.topics) {
        for (SavedPartition& saved : topic.partitions) {
            const auto found = known.find({topic.definition.id, saved.number});
            Job& job = jobs_.emplace_back(found == known.end() ? Job() : std::move(found->second));
            job.topic = &topic.definition;
            job.history = &topic.history;
            job.saved = &saved;
        }
    }
}

Task<Result<void>> Creator::find_late_range(Job* job) {
    if (!std::exchange(job->lacks_range, false)) co_return {};
    const std::vector<SavedTopic> alone(1, {*job->topic, {*job->saved}});
    DLOG_CO_TRY_ASSIGN(Ranges ranges, co_await read_ranges(cluster_, &alone, snapshot_));
    mirror_ids_.merge(ranges.mirrors);
    job->range = ranges.of[job->topic->name][job->saved->number];
    job->range.end = std::max(job->range.start, job->range.end);
    co_return {};
}

/// Adds the later value of a sequence, and the records that TRUNCATE has removed, as far as they
/// are still stored.
Task<Result<void>> Creator::extend_range(Job* job) {
    Range& range = job->range;
    if (!range.cut) co_return {};
    const std::int32_t number = job->saved->number;
    DLOG_CO_TRY_ASSIGN(range.cut->later_value,
                       co_await read_later_value(cluster_, job->topic, number, range.end));
    if (job->history->versions.empty()) co_return {};
    const Offset oldest = job->history->versions.front().truncated_end(number);
    if (oldest == job->topic->truncated_end(number)) co_return {};
    DLOG_CO_TRY_ASSIGN(const IndexPage found,
                       co_await read_index_page(cluster_, job->topic, number, range.end));
    range.start = std::min(range.start, std::max(oldest, found.stored_start));
    co_return {};
}

/// Dropped tables expire routinely.
void Creator::note_deleted(const std::string& name) {
    if (!transfer::is_address(name)) at_.observer.noted(name + std::string(kWasDeleted));
}

Task<Result<void>> Creator::choose_partitions(std::vector<SavedTopic> topics) {
    DLOG_CO_TRY_ASSIGN(manifest_.cluster_id,
                       co_await transfer::read_cluster_id(cluster_, cluster_.default_deadline()));
    for (SavedTopic& topic : topics) {
        const TopicDefinition& definition = topic.definition;
        // Only a backup of one node needs the replicas.
        if (has_catalog_ && !options_.node) {
            add_all_partitions(topic);
            manifest_.topics.push_back(std::move(topic));
            continue;
        }
        auto found = co_await cluster_.shape_of(definition.address(), cluster_.default_deadline());
        if (!found && found.error().code == protocol::ErrorCode::kUnknownTopicOrPartition) {
            note_deleted(definition.name);
            continue;
        }
        DLOG_CO_TRY_ASSIGN(const auto shape, std::move(found));
        for (std::int32_t i = 0; i < topic.definition.partition_count; ++i) {
            const auto index = static_cast<std::size_t>(i);
            const bool is_chosen =
                !options_.node ||
                (index < shape->partitions.size() &&
                 std::ranges::count(shape->partitions[index].replicas, *options_.node) > 0);
            if (is_chosen) topic.partitions.push_back({.number = i});
        }
        if (!topic.partitions.empty()) manifest_.topics.push_back(std::move(topic));
    }
    make_jobs({});
    if (options_.node && jobs_.empty()) {
        co_return failed("node " + std::to_string(options_.node->value) + " holds no partition",
                         "`dlog cluster status` shows the nodes");
    }
    co_return {};
}

Task<Result<void>> Creator::find_earlier() {
    DLOG_CO_TRY_ASSIGN(std::vector<Listed> all, co_await list_backups(at_));
    std::ranges::reverse(all);
    all.resize(std::min(all.size(), kBaseBackupsMax));
    for (const Listed& listed : all) {
        auto earlier = co_await read_manifest(at_, listed);
        if (earlier) {
            take_earlier(*std::move(earlier), listed.is_finished);
        } else if (earlier.error().is_other_format) {
            co_return failed(earlier.error().text, "write new backups to another destination");
        } else {
            at_.observer.noted(earlier.error().text + "; this backup does not build on it");
        }
        if (std::ranges::all_of(jobs_, &Job::has_finished_one)) break;
    }
    for (const std::string& name : remade_topics_) {
        at_.observer.noted(name +
                           " is saved in full: the topic was recreated since its last backup");
    }
    co_return {};
}

void Creator::take_earlier(Manifest earlier, bool is_finished) {
    std::map<std::string_view, SavedTopic*> topics;
    std::map<TopicId, std::string_view> names;
    for (SavedTopic& topic : earlier.topics) {
        topics[topic.definition.name] = &topic;
        if (has_catalog_) names[topic.definition.id] = topic.definition.name;
    }
    const bool is_usable = !options_.is_full || (earlier.is_full && !is_finished);
    for (Job& job : jobs_) {
        const auto name = names.find(job.topic->id);
        const auto topic = topics.find(name != names.end() ? name->second : job.topic->name);
        if (job.has_finished_one || topic == topics.end()) continue;
        if (topic->second->definition.id != job.topic->id) {
            // Several clusters may share a destination, and have topics of the same name.
            if (earlier.cluster_id != manifest_.cluster_id) continue;
            if (job.earlier.empty()) remade_topics_.insert(job.topic->name);
            job.has_finished_one = true;
            continue;
        }
        auto& partitions = topic->second->partitions;
        const auto found =
            std::ranges::lower_bound(partitions, job.saved->number, {}, &SavedPartition::number);
        if (found == partitions.end() || found->number != job.saved->number) continue;
        job.has_finished_one = is_finished;
        if (is_usable) job.earlier.push_back({earlier.id, std::move(*found)});
    }
}

Task<Result<void>> Creator::find_ends() {
    std::vector<std::string> names;
    for (const SavedTopic& topic : manifest_.topics) {
        if (!transfer::is_address(topic.definition.name)) names.push_back(topic.definition.name);
    }
    // Read the group offsets before the end offsets. After a restore a group may then reprocess
    // records, but it never skips a record whose output is missing from the backup.
    auto groups = co_await transfer::read_group_offsets(cluster_, std::move(names),
                                                        cluster_.default_deadline());
    if (groups) {
        manifest_.groups = *std::move(groups);
    } else {
        manifest_.incomplete.emplace(kOffsetsTopicName);
        shortfalls_.push_back("the consumer group offsets are not saved: " + groups.error().text());
    }
    DLOG_CO_TRY(co_await find_ranges());
    // Retention may delete the beginning of a transaction that is still open.
    for (Job& job : jobs_) job.range.end = std::max(job.range.start, job.range.end);
    co_return {};
}

/// Reads all offset ranges at one snapshot, so that no transaction is split. A single topic can
/// fail that request, so it is retried without the topics that are deleted or also fail
/// individually.
Task<Result<void>> Creator::find_ranges() {
    std::vector<SavedTopic> topics = manifest_.topics;
    std::set<std::string> failing;
    const auto is_apart = [&](const SavedTopic& topic) {
        return deleted_.contains(topic.definition.name) || failing.contains(topic.definition.name);
    };
    const auto probe = [&](std::size_t i) { return probe_topic(&topics[i], &failing); };
    auto ranges = co_await read_ranges(cluster_, &topics);
    while (!ranges) {
        DLOG_CO_TRY(co_await check_topics());
        if (std::ranges::none_of(topics, is_apart))
            DLOG_CO_TRY(co_await stored::run_each(at_.ports.spawn, topics.size(), probe));
        if (std::erase_if(topics, is_apart) == 0) co_return unexpected(ranges.error());
        ranges = co_await read_ranges(cluster_, &topics);
    }
    snapshot_ = ranges->snapshot;
    mirror_ids_ = std::move(ranges->mirrors);
    manifest_.snapshot_time = snapshot_.time;
    manifest_.has_whole_transactions = ranges->has_whole_transactions && failing.empty();
    std::vector<Job*> apart;
    for (Job& job : jobs_) {
        job.lacks_range = false;
        if (ranges->of.contains(job.topic->name)) {
            job.range = ranges->of[job.topic->name][job.saved->number];
        } else {
            apart.push_back(&job);
        }
    }
    co_return co_await stored::run_each(at_.ports.spawn, apart.size(), [&](std::size_t i) {
        return attempt(apart[i], &Creator::find_own_range);
    });
}

Task<Result<void>> Creator::probe_topic(const SavedTopic* topic, std::set<std::string>* failing) {
    const std::string& name = topic->definition.name;
    const auto shape =
        co_await cluster_.shape_of(topic->definition.address(), cluster_.default_deadline());
    // Do not wait for a leader election here: the preceding request for all partitions already
    // waited.
    bool is_readable = shape && std::ranges::none_of((*shape)->partitions, is_leaderless);
    if (is_readable) {
        const std::vector<SavedTopic> alone(1, *topic);
        is_readable = (co_await read_ranges(cluster_, &alone)).has_value();
    }
    if (!is_readable) failing->insert(name);
    co_return {};
}

Task<Result<void>> Creator::find_own_range(Job* job) {
    const std::string name = job->topic->address();
    DLOG_CO_TRY_ASSIGN(const auto shape,
                       co_await cluster_.shape_of(name, cluster_.default_deadline()));
    const auto index = static_cast<std::size_t>(job->saved->number);
    if (index < shape->partitions.size() && is_leaderless(shape->partitions[index])) {
        co_return failed("it has no leader", "`dlog cluster status` shows the nodes that are down");
    }
    DLOG_CO_TRY_ASSIGN(job->range, co_await read_range(cluster_, name, job->saved->number));
    co_return {};
}

/// Runs `step`, and omits the partition from the backup if it fails. The backup as a whole fails
/// only if the destination fails or the cluster stops responding.
Task<Result<void>> Creator::attempt(Job* job, Step step) {
    if (!job->error && deleted_.contains(job->topic->name)) job->error = Error("it was deleted");
    if (job->error) co_return {};
    Result<void> done = co_await (this->*step)(job);
    if (!done && !done.error().is_of_store) {
        job->error = done.error();
        done = co_await check_topics();
    }
    saving_.has_failed = saving_.has_failed || !done;
    co_return done;
}

Task<Result<void>> Creator::attempt_all(Step step) {
    return stored::run_each(at_.ports.spawn, jobs_.size(),
                            [this, step](std::size_t i) { return attempt(&jobs_[i], step); });
}

Task<Result<void>> Creator::save_job(Job* job) {
    if (transfer::is_pack_topic(*job->topic)) co_return {};
    co_return co_await save_partition(&saving_, job->topic, job->saved, job->range.end,
                                      job->range.cut);
}

/// Packing may advance the log start offset of `dlog_metrics` until that is saved. The packs are
/// therefore saved afterwards, and up to their present end instead of the snapshot.
Task<Result<void>> Creator::save_packs(Job* job) {
    if (!transfer::is_pack_topic(*job->topic)) co_return {};
    DLOG_CO_TRY(co_await find_own_range(job));
    job->saved->index.clear();
    job->saved->cut.reset();
    co_return co_await save_partition(&saving_, job->topic, job->saved, job->range.end, {});
}

void Creator::leave_out(const std::string& topic, const Error& error) {
    for (Job& job : jobs_) {
        if (job.topic->name == topic) job.error = error;
    }
}

/// Removes the failed partitions from the manifest, and clears `jobs_`, which points into it.
Result<void> Creator::remove_failed() {
    std::map<std::string, std::set<std::int32_t>> lost;
    for (const Job& job : std::exchange(jobs_, {})) {
        if (!job.error) continue;
        const std::string& name = job.topic->name;
        lost[name].insert(job.saved->number);
        if (deleted_.contains(name) && std::ranges::count(options_.selection.topics, name) == 0)
            continue;
        manifest_.incomplete.insert(name);
        shortfalls_.push_back(client::partition_text(name, job.saved->number) +
                              " is not saved: " + job.error->text +
                              (job.error->hint.empty() ? "" : "; " + job.error->hint));
        if (!transfer::is_address(name)) continue;
        shortfalls_.back() += "; this is the dropped table " + job.history->versions.back().name +
                              ", which `dlog topic delete " + name + "` removes";
    }
    for (SavedTopic& topic : manifest_.topics) {
        const std::string& name = topic.definition.name;
        if (!lost.contains(name)) continue;
        if (deleted_.contains(name)) {
            note_deleted(name);
            topic.partitions.clear();
        }
        std::erase_if(topic.partitions,
                      [&](const SavedPartition& one) { return lost[name].contains(one.number); });
    }
    std::erase_if(manifest_.topics, [](const SavedTopic& one) { return one.partitions.empty(); });
    if (manifest_.topics.empty() && !shortfalls_.empty())
        return failed("no backup was made: " + shortfalls_.back());
    return {};
}

/// A backup does not hold back the source's log cleaner.
void Creator::report_compacted() {
    for (const SavedTopic& topic : manifest_.topics) {
        for (const SavedPartition& saved : topic.partitions) {
            if (!saved.cut || !may_lack_versions(saved, *saved.cut)) continue;
            manifest_.incomplete.insert(topic.definition.name);
            shortfalls_.push_back(client::partition_text(topic.definition.name, saved.number) +
                                  " was compacted during the backup, so keys that changed "
                                  "meanwhile may be missing; " +
                                  "run the command again, or raise min.compaction.lag.ms");
        }
    }
}

void Creator::report_divided_transactions() {
    if (!manifest_.has_whole_transactions &&
        std::ranges::any_of(manifest_.topics, has_transactional_batches)) {
        at_.observer.noted(
            "the end offsets were read at different times: a transaction that ended in between may "
            "be restored in only some partitions");
    }
    const auto mirror = std::ranges::find_if(manifest_.topics, [this](const SavedTopic& topic) {
        return mirror_ids_.contains(topic.definition.id) &&
               (topic.definition.is_table() || has_transactional_batches(topic));
    });
    if (mirror == manifest_.topics.end()) return;
    manifest_.has_whole_transactions = false;
    at_.observer.noted("warning: mirror topics such as " + mirror->definition.name +
                       " are saved as far as they are copied, so the backup may hold part of a "
                       "transaction; back up their source instead");
}

Task<Result<void>> Creator::choose_base(Job* job) {
    const Offset start = job->range.start;
    const Offset end = job->range.end;
    if (start < Offset{0}) co_return failed("the broker does not report its start offset");
    const std::int32_t number = job->saved->number;
    const std::string place = client::partition_text(job->topic->name, number);
    const bool compacts = is_compacted(*job->topic);
    *job->saved = nothing_saved(number, start, manifest_.started_at);
    std::vector<Earlier> candidates = std::move(job->earlier);
    std::ranges::sort(candidates, std::greater(),
                      [](const Earlier& one) { return std::tie(one.saved.end, one.id); });
    for (const auto& [id, earlier] : candidates) {
        if (earlier.start > start || earlier.end > end) continue;
        SavedPartition kept = reusable_part(earlier, start, sizes_, compacts);
        if (!job->range.cut) kept.index.clear();
        if (!kept.segments.empty()) {
            DLOG_CO_TRY_ASSIGN(
                const bool is_same,
                co_await has_batch(cluster_, job->topic->address(), number,
                                   kept.segments.back().contents.last, compacts, job->topic->id));
            if (!is_same) continue;
        }
        if (start > earlier.end) {
            at_.observer.noted(place + ": offsets " + std::to_string(earlier.end.value) + " to " +
                               std::to_string(start.value - 1) +
                               " were deleted before any backup saved them");
        }
        if (!kept.files().empty()) bases_.insert(id);
        *job->saved = std::move(kept);
        co_return {};
    }
    if (!candidates.empty()) {
        at_.observer.noted(place + " is saved in full: its log has diverged from the last backup");
    }
    co_return {};
}

/// Writes the first in-progress manifest, then checks that the base backups still exist. `prune`
/// removes manifests first and unreferenced files second, so if the bases exist after this write,
/// their files are safe.
Task<Result<void>> Creator::announce() {
    DLOG_CO_TRY(co_await write_progress());
    DLOG_CO_TRY_ASSIGN(const std::vector<Listed> all, co_await list_backups(at_));
    for (const std::string& id : bases_) {
        if (find_backup(all, id)) continue;
        co_return failed("backup " + id + " was removed while this backup was starting",
                         std::string(kRunAgain));
    }
    co_return {};
}

Task<Result<void>> Creator::save_records() {
    std::int64_t record_count = 0;
    for (const Job& job : jobs_) record_count += job.range.end.since(job.saved->end);
    at_.observer.began("saving", record_count);
    stored::Background progress;
    progress.start(at_.ports.spawn, keep_progress());
    auto saved = co_await attempt_all(&Creator::save_job);
    if (saved) saved = co_await attempt_all(&Creator::save_packs);
    if (saved) saved = co_await check_topics();
    if (saved) saved = co_await save_state();
    stopping_.raise();
    saving_.changed.notify_all();
    static_cast<void>(co_await progress.join());
    if (saved) co_return {};
    static_cast<void>(co_await write_progress());
    if (saved.error().hint.empty()) saved.error().hint = kRunAgain;
    co_return saved;
}

Task<Result<void>> Creator::write_progress() {
    saving_.has_changed = false;
    manifest_.written_at = at_.now();
    return write_manifest(at_, &manifest_, /*is_finished=*/false);
}

Task<Result<void>> Creator::keep_progress() {
    port::Clock& clock = at_.ports.clock;
    while (!stopping_.is_raised()) {
        if (!saving_.has_changed) {
            co_await saving_.changed.wait_until(clock, clock.now() + kHeartbeatInterval);
        }
        if (stopping_.is_raised()) break;
        const Instant began = clock.exact_now();
        // A failed write is harmless: after a crash, the next backup just refetches more data.
        static_cast<void>(co_await write_progress());
        const Duration pause = (clock.exact_now() - began) * kPauseFactor;
        static_cast<void>(co_await stopping_.pause_for(clock, std::min(pause, kHeartbeatInterval)));
    }
    co_return {};
}

/// Updates `deleted_`. A recreated topic is omitted even if it was read without an error: without
/// a catalog, fetches identify topics by name, so they may have returned records of the new topic.
Task<Result<void>> Creator::check_topics() {
    DLOG_CO_TRY_ASSIGN(const auto all, co_await cluster_.all_topics(cluster_.default_deadline()));
    std::map<std::string_view, TopicId> ids;
    for (const client::TopicInfoPtr& topic : all) ids[topic->name] = topic->id;
    for (const SavedTopic& topic : manifest_.topics) {
        const std::string& name = topic.definition.name;
        const auto found = ids.find(name);
        const bool is_listed = found != ids.end() && found->second == topic.definition.id;
        if (has_catalog_ && !is_listed && !deleted_.contains(name)) {
            if (co_await is_reachable(&cluster_, topic.definition.address())) continue;
            deleted_.insert(name);
        }
        if (found != ids.end() && found->second != topic.definition.id) {
            deleted_.insert(name);
            leave_out(name, Error("it was deleted and created again", std::string(kRunAgain)));
        } else if (found == ids.end() && !deleted_.contains(name)) {
            // The topic list also omits topics that currently have an error, so confirm the
            // deletion.
            const auto described =
                co_await transfer::describe_all(cluster_, client::ConfigTarget::Kind::kTopic,
                                                std::vector(1, name), cluster_.default_deadline());
            if (described && described->empty()) deleted_.insert(name);
        }
    }
    co_return {};
}

Task<Result<void>> Creator::save_state() {
    bool has_verified = false;
    for (const SavedTopic& topic : manifest_.topics) {
        has_verified = has_verified || topic.definition.is_verified();
        if (topic.definition.is_encrypted()) DLOG_CO_TRY(co_await save_keyring(&topic.definition));
    }
    const bool is_all = options_.selection.is_all();
    if (!is_all && !(has_verified && options_.wants_secrets)) co_return {};
    DLOG_CO_TRY_ASSIGN(transfer::ClusterState state,
                       co_await transfer::read_cluster_state(cluster_, cluster_.default_deadline(),
                                                             options_.wants_secrets));
    for (std::string& note : std::exchange(state.notes, {})) at_.observer.noted(std::move(note));
    if (!is_all) state = {.cluster_id = state.cluster_id, .signing_keys = state.signing_keys};
    manifest_.has_secrets = manifest_.has_secrets || state.has_secrets();
    const Buffer text = Buffer::copy_of(as_bytes(transfer::cluster_state_json(state)));
    DLOG_CO_TRY_ASSIGN(manifest_.state,
                       co_await write_small(at_, dir_of(manifest_.id) + "cluster@state.json", text,
                                            /*is_secret=*/true));
    saving_.written_bytes += text.size();
    co_return {};
}

Task<Result<void>> Creator::save_keyring(const TopicDefinition* topic) {
    if (!options_.wants_secrets) {
        at_.observer.noted(topic->name + " cannot be restored without its keyring, a secret");
        co_return {};
    }
    auto keyring = co_await transfer::export_keyring(cluster_, topic->address(), "",
                                                     cluster_.default_deadline());
    if (!keyring) {
        leave_out(topic->name,
                  Error("cannot read its keyring: " + keyring.error().text(),
                        "--no-secrets omits the keyring, but then the topic cannot be restored"));
        co_return co_await check_topics();
    }
    manifest_.has_secrets = true;
    co_return co_await write_keyring(at_, topic->id, manifest_.id, std::move(keyring->bytes));
}

Task<Result<void>> Creator::finish() {
    DLOG_CO_TRY_ASSIGN(sizes_, co_await list_data(at_));
    for (const File* const file : manifest_.files()) {
        if (is_there(sizes_, *file)) continue;
        co_return failed(file->name + " was removed while the backup ran", std::string(kRunAgain));
    }
    manifest_.written_at = at_.now();
    DLOG_CO_TRY(co_await write_manifest(at_, &manifest_, /*is_finished=*/true));
    // The final manifest supersedes the in-progress one, so a failed removal is harmless.
    static_cast<void>(co_await at_.store.remove(Listed{manifest_.id, false}.name()));
    co_return {};
}

/// Returns zero if this machine's clock is about right, and for Apache Kafka.
Task<Result<Duration>> find_clock_offset(client::Cluster* cluster) {
    constexpr Duration kClockErrorMax = seconds(60);
    const auto cuts = co_await client::list_cuts(*cluster, {}, {}, cluster->default_deadline());
    if (!cuts && cuts.error().kind == client::ErrorKind::kUnsupported) co_return Duration{};
    if (!cuts) co_return unexpected(cuts.error());
    const std::int64_t offset_ms = cuts->wall_time.ms - cluster->ports().clock.wall_now().ms;
    co_return std::abs(offset_ms) > kClockErrorMax.ms() ? milliseconds(offset_ms) : Duration{};
}

}  // namespace

Task<Result<Created>> create(Destination at, client::Cluster& cluster, CreateOptions options) {
    // With any other client id, the broker would return the values of encrypted topics as
    // plaintext.
    DLOG_ASSERT(cluster.config().connection.client_id == transfer::kCopyClientId);
    DLOG_CO_TRY_ASSIGN(at.clock_offset, co_await find_clock_offset(&cluster));
    // If the user loses access to a topic of the snapshot, nothing has been written yet.
    constexpr int kSnapshotsMax = 10;
    for (int attempt = 1;; ++attempt) {
        Creator creator(at, cluster, options);
        Result<Created> created = co_await creator.run();
        if (created || attempt == kSnapshotsMax || !created.error().of_cluster ||
            created.error().of_cluster->code != protocol::ErrorCode::kSnapshotNotFound)
            co_return created;
    }
}

}  // namespace dlog::backup
