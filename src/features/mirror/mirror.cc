#include "mirror/mirror.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/admin/overview.h"
#include "mirror/served_cuts.h"
#include "mirror/user_sync.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "schema/sequence.h"
#include "transfer/catalog.h"
#include "transfer/keyrings.h"
#include "transfer/requests.h"

namespace dlog::mirror {

namespace {

constexpr Duration kRetryPause = milliseconds(200);
/// Users are polled rarely, because the source's audit log records every read of their credentials.
constexpr Duration kUsersInterval = seconds(60);

/// Rounds wait this many attempts for a new table. Some errors only look transient, such as that of
/// a target that has no space for more topics.
constexpr std::int64_t kSetupAttemptsMax = 3;
/// With `is_once`, the topics are listed again this often if tables are created meanwhile.
constexpr int kOnceSurveysMax = 20;
/// Indexed by `Duty`.
constexpr std::string_view kDutyFailures[] = {
    "cannot list topics: ", "cannot copy group offsets: ", "cannot copy users: "};

bool is_to_copy(Relation relation) {
    return relation == Relation::kNew || relation == Relation::kCopied;
}

/// A node with stale metadata may not know yet that another mirror, or an earlier attempt, created
/// the mirror topic.
bool is_transient_setup_error(const Error& error) {
    return error.is_retriable() || error.code == protocol::ErrorCode::kTopicAlreadyExists ||
           error.code == protocol::ErrorCode::kPolicyViolation;
}

/// The snapshots of another mirror's target are not states of the original.
bool gets_snapshots(const TopicPair& pair, bool uses_snapshots) {
    const std::optional<client::MirrorOrigin> origin = pair.source.origin();
    return uses_snapshots && !(origin && origin->stage == client::MirrorOrigin::Stage::kFollows);
}

}  // namespace

Mirror::Mirror(Sites& sites, MirrorConfig config)
    : sites_(sites),
      config_(std::move(config)),
      link_(sites, config_.is_once),
      groups_(sites, config_.topics, config_.groups),
      rounds_(link_, copies_, stopping_) {}

void Mirror::Topic::forget_copy() {
    for (const auto& partition : std::exchange(partitions, {})) partition->stop();
    applied.reset();
    keyring_version.clear();
    error.reset();
}

port::Task<void> Mirror::run() {
    const auto list_work = [this] { return list_round_work(); };
    if (config_.is_once) {
        int surveys = 0;
        do {
            co_await attend({}, Duty::kTopics);
            co_await rounds_.run({}, list_work, config_.interval);
        } while (rounds_.take_survey_request() && ++surveys < kOnceSurveysMax);
        while (copies_.held() > 0) co_await copies_.left().wait();
        co_await attend({}, Duty::kGroups);
        co_await attend({}, Duty::kUsers);
        co_await check_schemas_at_end(sites_.source.default_deadline());
    } else {
        for (const Duty duty : {Duty::kTopics, Duty::kGroups, Duty::kUsers}) {
            sites_.ports().spawn.spawn(attend(duties_.enter(), duty));
        }
        sites_.ports().spawn.spawn(watch_schemas(duties_.enter()));
        sites_.ports().spawn.spawn(rounds_.run(duties_.enter(), list_work, config_.interval));
    }
    while (duties_.held() > 0) co_await duties_.left().wait();
    while (copies_.held() > 0) co_await copies_.left().wait();
    co_await link_.close();
}

void Mirror::stop() {
    for (const auto& [name, topic] : topics_) {
        for (const auto& partition : topic.partitions) partition->stop();
    }
    stopping_.raise();
}

port::Task<void> Mirror::attend([[maybe_unused]] port::Gate::Hold hold, Duty duty) {
    port::Clock& clock = sites_.ports().clock;
    const Instant deadline = sites_.target.default_deadline();
    while (!stopping_.is_raised()) {
        const Result<void> done = co_await (duty == Duty::kTopics   ? update_topics()
                                            : duty == Duty::kGroups ? update_groups()
                                                                    : update_users());
        if (stopping_.is_raised()) break;
        errors_.erase(duty);
        if (!done) errors_[duty] = done.error();
        if (config_.is_once && (!is_worth_retrying(duty) || clock.now() > deadline)) break;
        const Instant next = clock.now() + (config_.is_once ? kRetryPause : config_.interval);
        const bool is_on_request = duty == Duty::kTopics && is_by_id_;
        while (co_await stopping_.pause_until(
            clock, is_on_request ? std::min(next, clock.now() + kRetryPause) : next)) {
            if (clock.now() >= next || (is_on_request && rounds_.take_survey_request())) break;
        }
    }
}

bool Mirror::is_worth_retrying(Duty duty) const {
    if (const auto found = errors_.find(duty); found != errors_.end()) {
        return found->second.is_retriable();
    }
    return duty == Duty::kTopics && std::ranges::any_of(topics_, [](const auto& named) {
               return named.second.error && is_transient_setup_error(*named.second.error);
           });
}

void Mirror::take_survey(Survey found) {
    std::map<std::string, Topic> earlier = std::exchange(topics_, {});
    const bool are_all_reversed = std::ranges::all_of(
        found.topics, [](const TopicPair& pair) { return pair.relation == Relation::kReversed; });
    std::map<TopicId, std::string> earlier_names;
    for (const auto& [name, topic] : earlier) {
        if (topic.pair.source.info != nullptr) earlier_names[topic.pair.source.info->id] = name;
    }
    for (TopicPair& pair : found.topics) {
        Topic& topic = topics_[pair.name];
        const std::string earlier_name = !found.is_by_id ? pair.name
                                         : pair.source.info != nullptr
                                             ? earlier_names[pair.source.info->id]
                                             : "";
        if (auto known = earlier.extract(earlier_name)) topic = std::move(known.mapped());
        topic.is_hidden = pair.target.is_hidden;
        topic.is_initial = topic.is_initial || source_cluster_.empty();
        const bool is_same_copy =
            pair.relation == Relation::kCopied && pair.target.info->id == topic.copy_id &&
            topic.pair.source.info != nullptr && pair.source.info->id == topic.pair.source.info->id;
        if (!is_same_copy || found.is_by_id != is_by_id_) topic.forget_copy();
        if (are_all_reversed) {
            say_once(
                "nothing is copied: the target is primary for these topics, and the source mirrors "
                "it; for the other direction, swap --from and --to");
        } else if (pair.relation == Relation::kReversed) {
            say_once(pair.name + " is not copied: the source topic mirrors the target");
        }
        topic.pair = std::move(pair);
    }
    for (auto& [name, topic] : earlier) topic.forget_copy();
    source_cluster_ = std::move(found.clusters.source);
    survey_problems_ = std::move(found.problems);
    is_by_id_ = found.is_by_id;
    source_ids_ = std::move(found.source_ids);
    orphans_ = std::move(found.orphans);
}

port::Task<Result<std::vector<transfer::TopicDefinition>>> Mirror::read_definitions(
    std::vector<std::string> names) {
    client::Cluster& source = sites_.source;
    if (!is_by_id_)
        co_return co_await transfer::read_definitions(source, std::move(names),
                                                      source.default_deadline());
    DLOG_CO_TRY_ASSIGN(const transfer::Catalog catalog,
                       co_await transfer::read_catalog(source, {}, source.default_deadline()));
    std::vector<transfer::TopicDefinition> definitions;
    for (const std::string& name : names) {
        const transfer::TopicHistory* const topic =
            catalog.find(topics_.at(name).pair.source.info->id);
        if (topic == nullptr) continue;
        // It may have been renamed since the survey.
        definitions.emplace_back(topic->versions.back()).name = name;
    }
    co_return definitions;
}

port::Task<Result<void>> Mirror::update_topics() {
    const Instant started_at = sites_.ports().clock.now();
    DLOG_CO_TRY_ASSIGN(Survey found,
                       co_await survey(sites_, config_.topics, config_.uses_snapshots));
    // After a failover, a late response of the source must not change the target.
    if (stopping_.is_raised()) co_return Result<void>();
    take_survey(std::move(found));
    // Until the definitions are read, a round cannot tell which of the new topics are tables.
    const auto is_new = [](const auto& named) {
        const Topic& topic = named.second;
        return is_to_copy(topic.pair.relation) && topic.partitions.empty() &&
               topic.failure_count == 0;
    };
    if (is_by_id_ && std::ranges::any_of(topics_, is_new)) has_set_up_topics_ = false;
    if (topics_.empty()) {
        say_once(
            "the source has no topic to copy; --from is the cluster with the records, and --topics "
            "takes a regular expression such as 'shop.*'");
    }
    std::vector<std::string> names;
    for (const auto& [name, topic] : topics_) {
        if (is_to_copy(topic.pair.relation)) names.push_back(name);
    }
    // If this bulk read fails, each topic's definition is read separately.
    const auto read = co_await read_definitions(names);
    if (stopping_.is_raised()) co_return Result<void>();
    if (!read && (is_by_id_ || read.error().is_retriable()))
        co_return at_source<void>(unexpected(read.error()));
    std::map<std::string, std::optional<transfer::TopicDefinition>> definitions;
    std::optional<std::int16_t> new_tables_factor;
    if (read) {
        tables_ = tables_among(*read);
        for (const transfer::TopicDefinition& one : *read) {
            definitions[one.name] = one;
            const Topic& topic = topics_.at(one.name);
            if (topic.pair.relation != Relation::kNew || !needs_rounds(topic)) continue;
            new_tables_factor = std::max(new_tables_factor, std::optional(one.replication_factor));
        }
    }
    if (new_tables_factor) DLOG_CO_TRY(co_await create_served_cuts(*new_tables_factor));
    std::vector<port::Task<void>> tasks;
    for (const std::string& name : names) {
        tasks.push_back(update_topic(&topics_.at(name), std::move(definitions[name])));
    }
    co_await run_together(sites_.ports().spawn, std::move(tasks), kTopicsAtOnce);
    has_set_up_topics_ = true;
    const auto has_failed = [&](const auto& name) { return topics_.at(name).failure_count > 0; };
    if (survey_problems_.empty() && std::ranges::none_of(names, has_failed))
        surveyed_at_ = started_at;
    co_await update_source_ends();
    if (stopping_.is_raised()) co_return Result<void>();
    co_return at_target(co_await remove_served_cuts());
}

/// Precedes the creation of tables. A node with stale metadata could otherwise know a table but not
/// the served cuts, and let SQL read a part of its first copy.
port::Task<Result<void>> Mirror::create_served_cuts(std::int16_t replication_factor) {
    DLOG_CO_TRY_ASSIGN(const bool has_rounds, at_source(co_await takes_copies(sites_.source)));
    if (!has_rounds || stopping_.is_raised()) co_return Result<void>();
    ServedCuts served(link_.target, link_.writer, source_cluster_);
    DLOG_CO_TRY_ASSIGN(const bool exists, at_target(co_await served.is_listed()));
    if (exists) co_return Result<void>();
    const Result<void> created = at_target(co_await served.create(replication_factor));
    // The rounds report a permanent error, which must not stop the plain topics.
    co_return !created && created.error().is_retriable() ? created : Result<void>();
}

/// Otherwise SQL would reject a topic that has left the rounds.
port::Task<Result<void>> Mirror::remove_served_cuts() {
    ServedChange change;
    for (const auto& [name, topic] : topics_) {
        if (topic.may_have_served_cut && !topic.is_in_rounds && !topic.partitions.empty()) {
            change.removed.push_back(topic.copy_id);
        }
    }
    if (change.removed.empty()) co_return Result<void>();
    ServedCuts served(link_.target, link_.writer, source_cluster_);
    // The user of a mirror without rounds needs no privileges on that topic.
    DLOG_CO_TRY_ASSIGN(const bool is_listed, co_await served.is_listed());
    if (is_listed) {
        const auto updated = co_await served.update(std::move(change));
        if (!updated && updated.error().code != protocol::ErrorCode::kTopicAuthorizationFailed) {
            co_return unexpected(updated.error());
        }
    }
    for (auto& [name, topic] : topics_) topic.may_have_served_cut = topic.partitions.empty();
    co_return Result<void>();
}

port::Task<void> Mirror::update_topic(Topic* topic,
                                      std::optional<transfer::TopicDefinition> known) {
    Result<void> done = unexpected(client::broker_error(protocol::ErrorCode::kUnknownTopicId,
                                                        topic->pair.name + " at the source"));
    if (!known && !is_by_id_) {
        auto read = at_source(co_await transfer::read_definitions(
            sites_.source, std::vector(1, topic->pair.name), sites_.source.default_deadline()));
        if (!read) done = unexpected(read.error());
        if (read && !read->empty()) known = std::move(read->front());
    }
    if (known && known->id == topic->pair.source.info->id && !stopping_.is_raised()) {
        done = co_await update_copy(topic, *std::move(known));
    }
    topic->error.reset();
    topic->failure_count = done ? 0 : topic->failure_count + 1;
    if (!done && !stopping_.is_raised()) topic->error = std::move(done).error();
}

std::string Mirror::address_of(const Topic& topic, TopicId id) const {
    return is_by_id_ ? transfer::address_of(id) : topic.pair.name;
}

/// Creates the mirror topic or updates its settings. Rounds apply the DDL of their topics.
port::Task<Result<void>> Mirror::set_up_copy(Topic* topic, transfer::TopicDefinition definition,
                                             std::string mirror_source) {
    client::Cluster& target = sites_.target;
    const TopicPair& pair = topic->pair;
    const bool follows_ddl = is_by_id_ && (topic->is_in_rounds || needs_rounds(*topic));
    const bool exists = pair.target.info != nullptr;
    if (exists) topic->copy_id = pair.target.info->id;
    if (topic->is_hidden) co_return Result<void>();
    if (exists) definition.name = pair.target.info->name;
    const transfer::CopyOptions options{
        .trusts_view_owners = config_.trusts_view_owners || config_.copies_users,
        .creates_hidden = follows_ddl && !exists && (pair.needs_ddl || !topic->is_initial),
        .keeps_definition = follows_ddl && exists};
    DLOG_CO_TRY_ASSIGN(const transfer::CreatedCopy created,
                       at_target(co_await transfer::create_copy(
                           target, definition, mirror_source, target.default_deadline(), options)));
    if (created.is_being_promoted) topic->pair.relation = Relation::kTakingOver;
    if (created.is_being_promoted) co_return Result<void>();
    if (created.is_new) sites_.say("created the mirror topic " + pair.name);
    for (const std::string& note : created.notes) say_once(note);
    for (const std::string& needed : transfer::needed_topics(definition)) {
        if (config_.topics.has_topic(needed)) continue;
        say_once(pair.name + " needs the topic " + needed + ", which is not selected");
    }
    if (definition.is_pipeline() && !gets_snapshots(pair, config_.uses_snapshots)) {
        say_once(pair.name +
                 " is copied without snapshots, so after a forced failover it may repeat or skip "
                 "records, and resuming it needs --force");
    }
    if (options.creates_hidden) {
        topic->is_hidden = true;
        topic->copy_id = created.hidden_id;
    } else if (topic->partitions.empty() && !options.keeps_definition) {
        target.forget_topic(definition.name);
        DLOG_CO_TRY_ASSIGN(
            const client::TopicInfoPtr info,
            at_target(co_await target.shape_of(definition.name, target.default_deadline())));
        topic->copy_id = info->id;
    }
    co_return Result<void>();
}

port::Task<Result<void>> Mirror::update_copy(Topic* topic, transfer::TopicDefinition definition) {
    const std::string& name = topic->pair.name;
    const std::string mirror_source =
        client::MirrorOrigin::of(source_cluster_, definition.id).text();
    if (topic->applied != definition || topic->was_hidden) {
        DLOG_CO_TRY(co_await set_up_copy(topic, definition, mirror_source));
        if (topic->pair.relation == Relation::kTakingOver) co_return Result<void>();
        topic->applied = definition;
        topic->was_hidden = topic->is_hidden;
        topic->pair.relation = Relation::kCopied;
    }
    if (definition.is_encrypted()) DLOG_CO_TRY(co_await update_keyring(topic, mirror_source));
    while (std::ssize(topic->partitions) < definition.partition_count && !stopping_.is_raised()) {
        const auto partition = static_cast<std::int32_t>(topic->partitions.size());
        topic->partitions.push_back(std::make_shared<PartitionCopy>(
            link_,
            PartitionCopy::Config{
                .source = {address_of(*topic, definition.id), definition.id, partition, name},
                .target = {address_of(*topic, topic->copy_id), topic->copy_id, partition, name},
                .mirror_source = mirror_source,
                .is_verified = definition.is_verified()}));
    }
    // If the source does not report its tombstone retention, check every offset gap for missed
    // tombstones.
    const std::int64_t retention_ms =
        transfer::number_of(definition, "delete.retention.ms").value_or(0);
    // A topic never leaves the rounds, because one may be staging its partitions right now.
    topic->is_in_rounds = topic->is_in_rounds || needs_rounds(*topic);
    for (const auto& copy : topic->partitions) {
        copy->set_tombstone_retention_ms(retention_ms);
        if (!topic->is_in_rounds) PartitionCopy::start(copy, copies_, Until::kStopped);
    }
    co_return Result<void>();
}

bool Mirror::needs_rounds(const Topic& topic) const {
    if (!gets_snapshots(topic.pair, config_.uses_snapshots)) return false;
    const std::string& name = topic.pair.name;
    return topic.pair.needs_ddl || tables_.contains(name) ||
           (topic.applied && tables_among({*topic.applied}).contains(name)) ||
           (config_.snapshot_topics && config_.snapshot_topics->has(name));
}

Rounds::Work Mirror::list_round_work() const {
    Rounds::Work work{source_cluster_, journal_name(source_cluster_, config_.topics.patterns())};
    work.is_complete = has_set_up_topics_;
    if (is_by_id_) {
        work.selection = &config_.topics;
        work.source_ids = source_ids_;
        work.orphans = orphans_;
    }
    for (const auto& [name, topic] : topics_) {
        const bool is_coming = topic.partitions.empty() && is_to_copy(topic.pair.relation) &&
                               topic.failure_count < kSetupAttemptsMax &&
                               (!topic.error || is_transient_setup_error(*topic.error));
        if (is_coming && needs_rounds(topic)) work.is_complete = false;
        if (!topic.is_in_rounds || topic.partitions.empty()) continue;
        work.tables.push_back(
            {.name = name,
             .source_address = address_of(topic, topic.applied->id),
             .target_address = address_of(topic, topic.copy_id),
             .source_id = topic.applied->id,
             .target_id = topic.copy_id,
             .is_table = topic.applied->is_table(),
             .is_sequence = topic.applied->settings.contains(schema::kSequenceSetting),
             .is_initial = topic.is_initial && !topic.is_hidden && !topic.pair.needs_ddl,
             .partitions = topic.partitions});
    }
    return work;
}

port::Task<Result<void>> Mirror::update_keyring(Topic* topic, std::string mirror_source) {
    const std::string name = address_of(*topic, topic->applied->id);
    DLOG_CO_TRY_ASSIGN(
        transfer::ExportedKeyring keyring,
        at_source(co_await transfer::export_keyring(sites_.source, name, topic->keyring_version,
                                                    sites_.source.default_deadline())));
    if (keyring.bytes.empty() || stopping_.is_raised()) co_return Result<void>();
    DLOG_CO_TRY(at_target(co_await transfer::import_keyring(
        sites_.target, address_of(*topic, topic->copy_id), mirror_source, keyring.bytes,
        sites_.target.default_deadline())));
    topic->keyring_version = std::move(keyring.version);
    co_return Result<void>();
}

port::Task<void> Mirror::update_source_ends() {
    std::vector<client::TopicInfoPtr> failing;
    for (const auto& [name, topic] : topics_) {
        const bool is_stalled = topic.is_in_rounds && !topic.partitions.empty() && rounds_.error();
        if (is_stalled || std::ranges::any_of(topic.partitions, &PartitionCopy::is_failing)) {
            failing.push_back(topic.pair.source.info);
        }
    }
    const auto ends = co_await client::list_cluster_offsets(
        sites_.source, failing, client::kLatestOffset, sites_.source.default_deadline());
    for (const auto& [name, end] : ends) {
        const auto found = topics_.find(name.first);
        const auto index = static_cast<std::size_t>(name.second);
        if (found == topics_.end() || index >= found->second.partitions.size()) continue;
        found->second.partitions[index]->note_source_end(end);
    }
}

port::Task<Result<void>> Mirror::update_groups() {
    std::map<client::PartitionName, Offset> ends;
    for (const auto& [name, topic] : topics_) {
        // Offsets are committed by name, which may still belong to another topic at the target.
        if (topic.is_hidden || topic.pair.needs_ddl) continue;
        std::int32_t partition = 0;
        for (const auto& copy : topic.partitions) {
            if (const auto end = copy->checked_end()) ends[{name, partition}] = *end;
            ++partition;
        }
    }
    return groups_.update(std::move(ends));
}

port::Task<void> Mirror::watch_schemas([[maybe_unused]] port::Gate::Hold hold) {
    // After an error, the next check includes the same topics.
    while (co_await stopping_.pause_for(sites_.ports().clock, config_.interval))
        (void)co_await check_schemas(sites_.source.default_deadline());
}

port::Task<void> Mirror::check_schemas_at_end(Instant deadline) {
    if (const auto failure = co_await check_schemas(deadline)) say_once(*failure);
}

/// A schema is registered before a record can name it, so only a copy that has grown can need one.
port::Task<std::optional<std::string>> Mirror::check_schemas(Instant deadline) {
    if (lacks_schemas_ || topics_.contains(std::string(kSchemasTopicName))) co_return std::nullopt;
    std::map<std::string, std::vector<Offset>> ends;
    std::vector<std::string> grown;
    for (const auto& [name, topic] : topics_) {
        if (!is_to_copy(topic.pair.relation)) continue;
        std::vector<Offset>& own = ends[name];
        for (const auto& copy : topic.partitions) {
            // The source's end also covers an append whose response has not arrived.
            const PartitionStatus status = copy->status();
            own.push_back(std::max(status.source_end, status.copy_end));
        }
        const auto checked = schemas_checked_.find(name);
        if (checked == schemas_checked_.end() || checked->second != own) grown.push_back(name);
    }
    const auto warning = co_await missing_schemas_.find(sites_.source, std::move(grown), deadline);
    if (!warning) co_return warning.error();
    schemas_checked_ = std::move(ends);
    if (*warning && !std::exchange(lacks_schemas_, true)) sites_.say(**warning);
    co_return std::nullopt;
}

port::Task<Result<void>> Mirror::update_users() {
    const Instant now = sites_.ports().clock.now();
    if (!config_.copies_users || source_cluster_.empty() || now < users_due_)
        co_return Result<void>();
    // After a failover, the target's users are newer than the source's.
    const auto is_copied = [](const auto& named) { return is_to_copy(named.second.pair.relation); };
    const auto has_lost_source = [](const auto& named) {
        const Relation relation = named.second.pair.relation;
        return relation == Relation::kDeleted || relation == Relation::kRecreated;
    };
    if (std::ranges::none_of(topics_, is_copied) &&
        !std::ranges::all_of(topics_, has_lost_source)) {
        say_once("users are not copied, because no topic is copied");
        co_return Result<void>();
    }
    DLOG_CO_TRY_ASSIGN(const transfer::Notes notes,
                       co_await sync_users(&link_, source_cluster_, &stopping_));
    for (const std::string& note : notes) say_once(note);
    users_due_ = now + kUsersInterval;
    co_return Result<void>();
}

void Mirror::say_once(const std::string& sentence) {
    if (said_.insert(sentence).second) sites_.say(sentence);
}

std::optional<Instant> Mirror::synced_at() const {
    if (!surveyed_at_ || !survey_problems_.empty()) return std::nullopt;
    Instant time = *surveyed_at_;
    for (const auto& [name, topic] : topics_) {
        const Relation relation = topic.pair.relation;
        if (relation == Relation::kReversed || relation == Relation::kDeleted) continue;
        if (relation != Relation::kCopied ||
            std::ssize(topic.partitions) < topic.pair.source.partition_count())
            return std::nullopt;
        for (const auto& partition : topic.partitions) {
            if (!partition->synced_at()) return std::nullopt;
            time = std::min(time, *partition->synced_at());
        }
    }
    return time;
}

Status Mirror::status() const {
    Status status{.problems = survey_problems_, .copied_bytes = link_.copied_bytes};
    for (const auto& [duty, error] : errors_) {
        status.problems.push_back(std::string(kDutyFailures[std::to_underlying(duty)]) +
                                  error.text());
    }
    if (const auto error = rounds_.error()) {
        status.problems.push_back("cannot copy the tables at a snapshot: " + error->text());
    }
    for (const auto& [name, topic] : topics_) {
        const Relation relation = topic.pair.relation;
        if (relation == Relation::kDeleted && rounds_.has_dropped(topic.pair.target.info->id))
            continue;
        TopicStatus& shown = status.topics.emplace_back();
        shown = {name, relation,
                 topic.error ? topic.error->text() : std::string(problem_of(relation))};
        for (const auto& partition : topic.partitions) {
            shown.partitions.push_back(partition->status());
        }
    }
    return status;
}

}  // namespace dlog::mirror
