#include "federation/cli/federator/topics.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/consumer/fetcher.h"
#include "client/consumer/record_cursor.h"
#include "federation/chain/block.h"
#include "federation/cli/federator/archive.h"
#include "record/builder.h"

namespace dlog::federator {

namespace {

using protocol::ErrorCode;
using Configs = std::vector<std::pair<std::string, std::string>>;

constexpr std::size_t kPageBytes = 4 << 20;
/// For the topics whose start is deleted, which frees only whole segments.
constexpr char kShortSegmentBytes[] = "67108864";

/// The cluster's defaults must neither compact records, nor acknowledge them from memory.
Configs durable(Configs more = {}) {
    more.insert(more.end(), {{"cleanup.policy", "delete"}, {"write.caching", "false"}});
    return more;
}

Configs permanent(Configs more = {}) {
    more.insert(more.end(), {{"retention.bytes", "-1"}, {"retention.ms", "-1"}});
    return durable(std::move(more));
}

/// Segments roll by their records' timestamps, with which a member could create a file per batch.
Configs without_time_rolling() {
    return {{"segment.ms", std::to_string(2 * chain::kTimeMsMax)}};
}

std::string outbox_rule(const chain::Charter& charter, bool is_member) {
    // A producer sees the rule that its record violates.
    if (!is_member) return "'this cluster' == 'a member of the federation'";
    return charter.rule ? charter.rule->text() : "";
}

client::Error about_topic(client::Error error, const std::string& topic) {
    if (!error.detail.contains(topic)) error.detail += " (the topic " + topic + ")";
    return error;
}

/// Changes the settings that differ. An empty value stands for the default.
Task<Result<void>> reset_settings(client::Cluster& cluster, std::string topic, Configs wanted) {
    const client::ConfigTarget target{.name = topic};
    const auto present =
        co_await client::describe_settings(cluster, target, cluster.default_deadline());
    if (!present) co_return unexpected(about_topic(present.error(), topic));
    std::vector<client::SettingChange> changes;
    for (const auto& [name, value] : wanted) {
        const auto found = std::ranges::find(*present, name, &client::Setting::name);
        if ((found == present->end() ? "" : found->value.value_or("")) == value) continue;
        cluster.ports().log.info("setting a topic's configuration",
                                 {{"topic", topic}, {"name", name}, {"value", value}});
        changes.push_back({name, value.empty() ? std::nullopt : std::optional(value)});
    }
    if (changes.empty()) co_return {};
    const auto altered = co_await client::alter_settings(cluster, target, std::move(changes), false,
                                                         cluster.default_deadline());
    co_return altered ? altered : unexpected(about_topic(altered.error(), topic));
}

/// Also succeeds if the topic exists.
Task<Result<void>> create_topic(client::Cluster& cluster, std::string name, Configs configs) {
    std::vector<client::NewTopic> topics = {{name, 1, -1, std::move(configs)}};
    DLOG_CO_TRY_ASSIGN(const auto outcomes,
                       co_await client::create_topics(cluster, topics, cluster.default_deadline()));
    const Result<void>& created = outcomes.at(0).result;
    if (created || created.error().code == ErrorCode::kTopicAlreadyExists) co_return {};
    co_return unexpected(about_topic(created.error(), name));
}

/// The topic's `mirror.source`, or nothing if the topic does not exist.
Task<Result<std::optional<std::string>>> read_source(client::Cluster& cluster, std::string topic) {
    auto settings =
        co_await client::describe_settings(cluster, {.name = topic}, cluster.default_deadline());
    if (!settings && settings.error().code == ErrorCode::kUnknownTopicOrPartition) {
        co_return std::nullopt;
    }
    if (!settings) co_return unexpected(about_topic(settings.error(), topic));
    const auto found =
        std::ranges::find(*settings, client::kMirrorSourceSetting, &client::Setting::name);
    co_return found == settings->end() ? "" : found->value.value_or("");
}

/// Fails unless the existing topic `name` is a restored topic of this federation.
Task<Result<void>> check_restored(client::Cluster& cluster, chain::CharterPtr genesis,
                                  std::string name, bool is_restored) {
    const Topics topics{genesis->topic};
    DLOG_CO_TRY_ASSIGN(const auto source, co_await read_source(cluster, topics.blocks()));
    Result<chain::CharterPtr> stored = fatal({});
    if (source) stored = co_await Archive(cluster, topics).genesis();
    if (!stored && !is_fatal(stored.error())) co_return unexpected(stored.error());
    if (!stored || (*stored)->hash != genesis->hash) {
        co_return fatal("the topic " + name +
                        " exists, and is not part of this federation: delete or rename it");
    }
    if (is_restored) co_return {};
    co_return fatal("the topic " + name +
                    " accepts producers, as it does after a restore or a failover: start with "
                    "--restored to verify it and resume");
}

/// The hash of the block in a batch of the topic NAME.blocks.
std::optional<chain::Hash> stored_hash(const record::BatchSplitter::Item& batch) {
    const auto values = values_in(Buffer::copy_of(batch.bytes), batch.header.base_offset);
    if (!values || values->size() != 1) return std::nullopt;
    const auto block = chain::decode<StoredBlock>(values->front());
    return block ? std::optional(block->light.header.hash()) : std::nullopt;
}

bool is_same(const record::BatchSplitter::Item& stored, const record::BatchSplitter::Item& expected,
             const std::string& topic) {
    if (stored.header.base_offset != expected.header.base_offset) return false;
    // The leader sets the epoch, which precedes the magic byte.
    if (std::ranges::equal(stored.bytes.subspan(record::kMagicAt),
                           expected.bytes.subspan(record::kMagicAt))) {
        return true;
    }
    // A block that is decided again after a restart may have other signatures.
    const auto hash = topic.ends_with(Topics().blocks()) ? stored_hash(stored) : std::nullopt;
    return hash && hash == stored_hash(expected);
}

}  // namespace

std::unexpected<client::Error> fatal(std::string detail) {
    return client::refused(std::move(detail));
}

bool is_fatal(const client::Error& error) {
    return error.kind == client::ErrorKind::kRefused;
}

std::string mirror_source_for(const std::string& chain_id) {
    return std::string(client::kFederatedSourcePrefix) + chain_id;
}

Task<Result<void>> set_up_topics(client::Cluster& cluster, chain::CharterPtr genesis,
                                 Occasion occasion) {
    const Topics topics{genesis->topic};
    const std::string source = mirror_source_for(chain::chain_id_of(*genesis));
    const std::string setting(client::kMirrorSourceSetting);
    const std::pair<std::string, Configs> all[] = {
        {topics.records, permanent(without_time_rolling())},
        {topics.blocks(), permanent()},
        {topics.ledger(), permanent({{"schema", std::string(chain::kLedgerSchema)}})},
        {topics.journal(), permanent({{"segment.bytes", kShortSegmentBytes}})},
        {topics.rejected(), permanent(without_time_rolling())},
        {topics.status(),
         {{"cleanup.policy", "delete"},
          {"retention.ms", "600000"},
          {"segment.ms", "600000"},
          {"write.caching", "true"}}}};
    for (auto [name, configs] : all) {
        DLOG_CO_TRY_ASSIGN(const auto present, co_await read_source(cluster, name));
        if (!present) {
            if (occasion == Occasion::kCheck && name != topics.rejected() &&
                name != topics.status())
                continue;
            configs.emplace_back(setting, source);
            DLOG_CO_TRY(co_await create_topic(cluster, name, std::move(configs)));
        } else if (present->empty()) {
            DLOG_CO_TRY(
                co_await check_restored(cluster, genesis, name, occasion == Occasion::kRestore));
            if (name != topics.blocks())
                DLOG_CO_TRY(co_await set_mirror_source(cluster, name, source));
        } else if (*present != source) {
            co_return fatal("the topic " + name + " belongs to " + *present + ", not to " + source);
        }
    }
    co_return {};
}

Task<Result<void>> set_mirror_source(client::Cluster& cluster, std::string topic,
                                     std::string source) {
    return reset_settings(cluster, std::move(topic),
                          {{std::string(client::kMirrorSourceSetting), std::move(source)}});
}

Task<Result<void>> repair_topics(client::Cluster& cluster, Topics topics, Offset end) {
    const std::pair<std::string, Configs> all[] = {
        {topics.journal(), permanent()},
        {topics.blocks(), permanent()},
        {topics.ledger(), permanent()},
        {topics.records, durable(without_time_rolling())}};
    for (const auto& [name, configs] : all) {
        DLOG_CO_TRY(co_await reset_settings(cluster, name, configs));
    }
    DLOG_CO_TRY_ASSIGN(const Offset present,
                       co_await offset_at(cluster, topics.records, client::kLatestOffset));
    if (present < end) {
        co_return fatal("the topic " + topics.records +
                        " has lost its last records: restart this process to download them");
    }
    for (const std::string& name : {topics.blocks(), topics.ledger(), topics.records}) {
        DLOG_CO_TRY_ASSIGN(const Offset start,
                           co_await offset_at(cluster, name, client::kEarliestOffset));
        if (start == Offset{0}) continue;
        co_return fatal("the topic " + name + " has lost its records below offset " +
                        std::to_string(start.value) +
                        ": stop this process, delete the topic, and start again to rebuild it");
    }
    co_return {};
}

Task<Result<void>> create_outbox(client::Cluster& cluster, chain::CharterPtr charter,
                                 bool is_member) {
    const std::string outbox = Topics{charter->topic}.outbox();
    DLOG_CO_TRY_ASSIGN(const auto present, co_await read_source(cluster, outbox));
    if (present) co_return {};
    Configs configs = permanent({{"segment.bytes", kShortSegmentBytes}});
    if (std::string rule = outbox_rule(*charter, is_member); !rule.empty())
        configs.emplace_back("rule", std::move(rule));
    co_return co_await create_topic(cluster, outbox, std::move(configs));
}

Task<Result<void>> set_up_outbox(client::Cluster& cluster, chain::CharterPtr charter,
                                 bool is_member) {
    DLOG_CO_TRY(co_await create_outbox(cluster, charter, is_member));
    co_return co_await reset_settings(cluster, Topics{charter->topic}.outbox(),
                                      permanent({{"rule", outbox_rule(*charter, is_member)}}));
}

Task<Result<Offset>> offset_at(client::Cluster& cluster, std::string topic, Timestamp time) {
    std::vector<std::int32_t> partitions = {0};
    DLOG_CO_TRY_ASSIGN(const auto listed,
                       co_await client::list_offsets(
                           cluster, std::move(topic), std::move(partitions), time,
                           cluster.default_deadline(), client::Isolation::kReadCommitted));
    co_return listed.at(0).offset;
}

Task<Result<Buffer>> read_batches(client::Cluster& cluster, std::string topic, Offset from,
                                  std::size_t bytes_max) {
    const auto limit = static_cast<std::int32_t>(std::min(bytes_max, kPageBytes));
    client::Fetcher fetcher(cluster, {.wait_max = milliseconds(50), .partition_bytes_max = limit});
    fetcher.assign(topic, 0, from);
    const client::Error timeout{.kind = client::ErrorKind::kTimedOut,
                                .detail = topic + " at offset " + std::to_string(from.value)};
    DLOG_CO_TRY_ASSIGN(
        const client::Fetched fetched,
        co_await client::fetch_past(&cluster, &fetcher, from, cluster.default_deadline(), timeout));
    if (fetched.error) co_return unexpected(*fetched.error);
    if (fetched.batches.empty()) {
        co_return fatal("the topic " + topic + " has no record at offset " +
                        std::to_string(from.value));
    }
    co_return client::join_batches(fetched.frame, fetched.batches);
}

Task<Result<Buffer>> read_range(client::Cluster& cluster, std::string topic, Offset from,
                                Offset to) {
    std::vector<Buffer> parts;
    // Most ranges are small, and a fetch returns whatever follows them.
    for (std::size_t bytes_max = 16 << 10; from < to;
         bytes_max = std::min(8 * bytes_max, kPageBytes)) {
        DLOG_CO_TRY_ASSIGN(const Buffer page,
                           co_await read_batches(cluster, topic, from, bytes_max));
        record::BatchSplitter splitter(page.view());
        for (auto batch = splitter.next(); batch && *batch && from < to; batch = splitter.next()) {
            const record::BatchHeader& header = (*batch)->header;
            if (header.base_offset != from || header.next_offset() > to) {
                co_return fatal("the topic " + topic + " differs from the federation's at offset " +
                                std::to_string(from.value));
            }
            parts.push_back(page.slice_of((*batch)->bytes));
            from = header.next_offset();
        }
    }
    co_return chain::concatenate(parts);
}

Result<std::vector<Buffer>> values_in(const Buffer& batches, Offset from) {
    std::vector<Buffer> values;
    record::ReaderScratch scratch;
    record::BatchSplitter splitter(batches.view());
    for (auto batch = splitter.next(); batch && *batch; batch = splitter.next()) {
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        for (record::Record record; reader && reader->next(record).value_or(false);) {
            if (record.offset != from + std::ssize(values)) continue;
            values.push_back(Buffer::copy_of(record.value.value_or(ByteView())));
        }
        if ((*batch)->header.next_offset() > from + std::ssize(values)) {
            return fatal("a record is missing at offset " +
                         std::to_string(from.value + std::ssize(values)));
        }
    }
    return values;
}

Buffer batch_of(const std::vector<Buffer>& values, Timestamp time) {
    record::BatchBuilder builder({});
    for (const Buffer& value : values) builder.append(time, std::nullopt, value.view());
    return builder.build().value();
}

Task<Result<Buffer>> compare(client::Cluster& cluster, std::string topic, Buffer batches,
                             client::CopyRange range) {
    record::BatchSplitter expected(batches.view());
    Buffer page;
    record::BatchSplitter stored({});
    for (;;) {
        const ByteView rest = expected.rest();
        const auto batch = expected.next().value();
        if (!batch) co_return Buffer();
        const Offset offset = batch->header.base_offset;
        if (offset >= range.end) co_return batches.slice_of(rest);
        if (offset < range.start) continue;
        if (stored.rest().empty()) {
            DLOG_CO_TRY_ASSIGN(page, co_await read_batches(cluster, topic, offset, rest.size()));
            stored = record::BatchSplitter(page.view());
        }
        const auto present = stored.next().value_or(std::nullopt);
        if (!present || !is_same(*present, *batch, topic)) {
            co_return fatal("the topic " + topic + " has other records at offset " +
                            std::to_string(offset.value));
        }
    }
}

Task<Result<void>> append_exactly(client::Cluster& cluster,
                                  std::vector<client::CopyAppend> appends) {
    for (;;) {
        std::erase_if(appends,
                      [](const client::CopyAppend& append) { return append.batches.empty(); });
        if (appends.empty()) co_return {};
        auto ranges = co_await client::append_copies(cluster, appends, cluster.default_deadline());
        for (std::size_t i = 0; i < appends.size(); ++i) {
            client::CopyAppend& append = appends[i];
            DLOG_CO_TRY_ASSIGN(const client::CopyRange range, std::move(ranges[i]));
            if (range.end < append.from) {
                co_return fatal("the topic " + append.topic +
                                " has lost records: it ends at offset " +
                                std::to_string(range.end.value) + ", not at " +
                                std::to_string(append.from.value));
            }
            if (range.start > append.from) {
                co_return fatal("the topic " + append.topic + " already starts after offset " +
                                std::to_string(append.from.value));
            }
            if (range.is_appended) append.batches = {};
            DLOG_CO_TRY_ASSIGN(append.batches,
                               co_await compare(cluster, append.topic, append.batches, range));
            append.from = range.end;
        }
    }
}

Task<Result<client::CopyRange>> range_of(client::Cluster& cluster, std::string topic,
                                         std::string source) {
    const client::CopyAppend query{.topic = std::move(topic), .source = std::move(source)};
    const Instant deadline = cluster.default_deadline();
    for (Backoff backoff;;) {
        auto range = co_await client::append_copy(cluster, query, deadline);
        // The leader may not have the new `mirror.source` yet.
        const bool is_late = !range && range.error().code == ErrorCode::kPolicyViolation;
        if (!is_late || !co_await cluster.pause(backoff, deadline)) co_return range;
    }
}

Task<Result<void>> append_at_end(client::Cluster& cluster, std::string topic, std::string source,
                                 Buffer batches) {
    DLOG_CO_TRY_ASSIGN(const client::CopyRange range, co_await range_of(cluster, topic, source));
    const Offset to = chain::assign_offsets(batches, range.end);
    std::vector<client::CopyAppend> appends = {
        {.topic = topic, .source = source, .from = range.end, .to = to, .batches = batches}};
    co_return co_await append_exactly(cluster, std::move(appends));
}

}  // namespace dlog::federator
