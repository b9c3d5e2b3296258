#include "metadata/topic_config.h"

#include <doctest/doctest.h>

#include "base/result.h"

namespace dlog::metadata {
namespace {

std::expected<TopicDraft, std::string> parsed(const ConfigMap& settings) {
    TopicDraft draft;
    for (const auto& [name, value] : settings) DLOG_TRY(draft.set(name, value));
    return draft;
}

TopicConfig config_of(const ConfigMap& settings, const ConfigMap& broker) {
    return effective_topic_config(parsed(settings).value(), broker);
}

std::expected<void, std::string> check_settings(const ConfigMap& settings,
                                                const ConfigMap& broker) {
    DLOG_TRY_ASSIGN(const TopicDraft draft, parsed(settings));
    return check_topic_configs(draft, broker);
}

TEST_CASE("every default in the table is a value that the table allows") {
    for (const TopicConfigDefinition& entry : topic_config_table()) {
        CAPTURE(entry.definition.name);
        CHECK(check_config(entry.definition, entry.definition.default_value).has_value());
        CHECK(!entry.definition.documentation.empty());
        CHECK(find_topic_config(entry.definition.name) == &entry);
    }
}

TEST_CASE("the typed defaults are the table's defaults") {
    CHECK(config_of({}, {}) == TopicConfig{});
}

TEST_CASE("a topic's own value goes before the broker's, and the broker's before the default") {
    const ConfigMap broker = {{"log.retention.ms", "5000"}, {"log.retention.hours", "2"}};
    CHECK(config_of({}, broker).retention_ms == 5000);
    CHECK(config_of({{"retention.ms", "7"}}, broker).retention_ms == 7);
}

TEST_CASE("retention in hours and minutes becomes milliseconds, and minutes go before hours") {
    CHECK(config_of({}, {{"log.retention.hours", "2"}}).retention_ms == 7'200'000);
    const ConfigMap both = {{"log.retention.hours", "2"}, {"log.retention.minutes", "3"}};
    CHECK(config_of({}, both).retention_ms == 180'000);
    CHECK(config_of({}, {{"log.retention.hours", "-1"}}).retention_ms == -1);
}

TEST_CASE("an unknown setting is refused with the nearest name") {
    const auto check = check_topic_config("retention.m", "1");
    REQUIRE(!check.has_value());
    CHECK(check.error() == "Unknown topic configuration: retention.m. Did you mean retention.ms?");
}

TEST_CASE("a value that is no number, too small or too large is refused with the rule") {
    CHECK(check_topic_config("retention.ms", "abc").error() ==
          "Invalid value abc for configuration retention.ms: it must be a 64-bit integer");
    CHECK(check_topic_config("retention.ms", "-2").error() ==
          "Invalid value -2 for configuration retention.ms: it must be at least -1");
    CHECK(check_topic_config("compression.lz4.level", "18").error() ==
          "Invalid value 18 for configuration compression.lz4.level: it must be at most 17");
    CHECK(!check_topic_config("max.message.bytes", "3000000000").has_value());
    CHECK(!check_topic_config("retention.ms", "").has_value());
    CHECK(check_topic_config("retention.ms", " 10 ").has_value());
}

TEST_CASE("a word that is not allowed is refused with the words that are") {
    CHECK(check_topic_config("message.timestamp.type", "Never").error() ==
          "Invalid value Never for configuration message.timestamp.type: it must be one of "
          "CreateTime, LogAppendTime");
}

TEST_CASE("a topic is compacted, loses what is old, or both") {
    CHECK(check_topic_config("cleanup.policy", "compact").has_value());
    CHECK(!check_topic_config("cleanup.policy", "compress").has_value());
    const auto both = config_of({{"cleanup.policy", "delete, compact"}}, {});
    CHECK(both.cleanup_compact);
    CHECK(both.cleanup_delete);
    const auto alone = config_of({}, {{"log.cleanup.policy", "compact"}});
    CHECK(alone.cleanup_compact);
    CHECK(!alone.cleanup_delete);
    const auto neither = config_of({{"cleanup.policy", "delete"}}, {});
    CHECK(!neither.cleanup_compact);
    CHECK(neither.cleanup_delete);
}

TEST_CASE("a topic's compaction settings fall back on the broker's") {
    const auto config =
        config_of({{"min.compaction.lag.ms", "5"}}, {{"log.cleaner.min.cleanable.ratio", "0.25"},
                                                     {"log.cleaner.delete.retention.ms", "7"},
                                                     {"log.cleaner.min.compaction.lag.ms", "1"},
                                                     {"log.cleaner.max.compaction.lag.ms", "9"}});
    CHECK(config.min_cleanable_dirty_ratio == 0.25);
    CHECK(config.delete_retention_ms == 7);
    CHECK(config.min_compaction_lag_ms == 5);
    CHECK(config.max_compaction_lag_ms == 9);
    CHECK(!check_topic_config("min.cleanable.dirty.ratio", "1.5").has_value());
    CHECK(!check_topic_config("min.cleanable.dirty.ratio", "nan").has_value());
}

TEST_CASE("a record must be compacted no earlier than it may be") {
    CHECK(!check_settings({{"min.compaction.lag.ms", "10"}, {"max.compaction.lag.ms", "9"}}, {})
               .has_value());
}

TEST_CASE("the jitter of a segment's age may not exceed the age") {
    CHECK(check_settings({{"segment.ms", "100"}, {"segment.jitter.ms", "100"}}, {}).has_value());
    CHECK(!check_settings({{"segment.ms", "100"}, {"segment.jitter.ms", "101"}}, {}).has_value());
    CHECK(!check_settings({{"segment.jitter.ms", "101"}}, {{"log.roll.ms", "100"}}).has_value());
}

TEST_CASE("documents are one column besides the key") {
    const auto check = [](const char* schema) {
        return check_settings(
            {{"model", "document"}, {"cleanup.policy", "compact"}, {"schema", schema}}, {});
    };
    CHECK(check("id VARCHAR PRIMARY KEY, doc JSON").has_value());
    CHECK(check("id VARCHAR PRIMARY KEY, doc JSON, note VARCHAR").error() ==
          "Configuration model=document needs a schema with exactly one column besides the "
          "PRIMARY KEY.");
    CHECK(check("id VARCHAR, doc JSON").error() ==
          "Configuration model=document needs a schema with exactly one column besides the "
          "PRIMARY KEY.");
    CHECK(check("doc JSON").error() ==
          "Configuration model=document needs a PRIMARY KEY in schema.");
}

TEST_CASE("a table without a key is never compacted by key, and keeps its rows by default") {
    const ConfigMap broker = {{"log.cleanup.policy", "compact"}, {"log.retention.ms", "5"}};
    ConfigMap table = {{"schema", "n INT"}, {"kind", "table"}};
    CHECK(check_settings(table, broker).has_value());
    TopicConfig config = config_of(table, broker);
    CHECK((config.retention_ms == -1 && !config.cleanup_compact && !config.compacts_rows));
    table["model"] = "table";
    config = config_of(table, broker);
    CHECK((config.compacts_rows && config.compaction_strategy.uses_row_ids));
    CHECK((!config.cleanup_compact && !config.cleanup_delete));
    for (const auto& [name, value] : ConfigMap{{"cleanup.policy", "compact"},
                                               {"kind", "stream"},
                                               {"retention.ms", "5"},
                                               {"schema", ""},
                                               {"verification", "true"}}) {
        ConfigMap changed = table;
        changed[name] = value;
        CHECK_MESSAGE(!check_settings(changed, {}).has_value(), name);
    }
}

TEST_CASE("a small segment is for tests only, by Kafka's internal name") {
    CHECK(!check_topic_config("segment.bytes", "1000").has_value());
    CHECK(check_topic_config("internal.segment.bytes", "1000").has_value());
    CHECK(config_of({{"internal.segment.bytes", "1000"}}, {}).segment_bytes == 1000);
}

TEST_CASE("a description lists every place that could give the value, nearest first") {
    const BrokerConfigs broker{
        .own = {{"log.retention.ms", "5"}},
        .every_node = {{"log.retention.ms", "6"}},
        .at_start = {{"log.retention.minutes", "3"}, {"log.retention.hours", "2"}}};
    const auto described = describe_topic_config(*find_topic_config("retention.ms"),
                                                 TopicDraft{{{"retention.ms", "9"}}}, broker);
    CHECK(described.value == "9");
    CHECK(described.source == ConfigSource::kTopic);
    CHECK(described.synonyms == std::vector<DescribedSynonym>{
                                    {"retention.ms", "9", ConfigSource::kTopic},
                                    {"log.retention.ms", "5", ConfigSource::kDynamicBroker},
                                    {"log.retention.ms", "6", ConfigSource::kDynamicDefaultBroker},
                                    {"log.retention.minutes", "3", ConfigSource::kStaticBroker},
                                    {"log.retention.hours", "2", ConfigSource::kStaticBroker},
                                });

    const BrokerConfigs only_at_start{.at_start = broker.at_start};
    const auto from_broker =
        describe_topic_config(*find_topic_config("retention.ms"), TopicDraft(), only_at_start);
    CHECK(from_broker.value == "180000");
    CHECK(from_broker.source == ConfigSource::kStaticBroker);
}

TEST_CASE("a default is a synonym if the broker has one setting for it, as in Kafka") {
    const auto synonyms = [](std::string_view name) {
        const auto described = describe_topic_config(*find_topic_config(name), TopicDraft(), {});
        CHECK(described.source == ConfigSource::kDefault);
        return described.synonyms;
    };
    CHECK(synonyms("max.message.bytes") == std::vector<DescribedSynonym>{
                                               {"message.max.bytes", "1048588"},
                                           });
    for (const char* name : {"flush.ms", "retention.ms", "segment.jitter.ms", "segment.ms"}) {
        CAPTURE(name);
        CHECK(synonyms(name).empty());
    }
    CHECK(synonyms("remote.storage.enable").empty());
}

TEST_CASE("settings of Kafka that have one value here are refused with the reason for others") {
    CHECK(check_topic_config("preallocate", "False").has_value());
    CHECK(
        check_topic_config("preallocate", "true").error() ==
        "Invalid value true for configuration preallocate: segment preallocation is not supported");
    CHECK(check_topic_config("local.retention.ms", " -2 ").has_value());
    CHECK(!check_topic_config("local.retention.ms", "-3").has_value());
    CHECK(!check_topic_config("remote.storage.enable", "yes").has_value());
    CHECK(check_topic_config("remote.log.copy.disable", "true").has_value());
}

TEST_CASE("indexes need columns, but may name a column that is gone") {
    const auto check = [](const char* schema, const char* indexes) {
        return check_settings(
            {{"cleanup.policy", "compact"}, {"schema", schema}, {"indexes", indexes}}, {});
    };
    CHECK(check("id BIGINT PRIMARY KEY", "a btree (id)\nb hash (gone)"));
    CHECK(check("id BIGINT PRIMARY KEY", "a gin (id)").error().contains("unknown kind gin"));
    CHECK(check("id BIGINT", "a btree (id)"));
    CHECK(check_settings({{"indexes", "a btree (id)"}}, {}).error() ==
          "Configuration indexes needs a schema that declares columns.");
}

TEST_CASE("retention never applies to a table with a primary key") {
    ConfigMap table{{"schema", "id INT PRIMARY KEY"}};
    const ConfigMap deleting{{"log.cleanup.policy", "compact,delete"}};
    CHECK(check_settings(table, {{"log.cleanup.policy", "compact"}}));
    CHECK_FALSE(check_settings(table, deleting));
    // No request is validated if a node restarts with another default.
    CHECK_FALSE(config_of(table, deleting).cleanup_delete);
    CHECK(config_of(table, {}).cleanup_compact);
    table["cleanup.policy"] = "compact,delete";
    CHECK_FALSE(check_settings(table, {}));
}

TEST_CASE("a compaction strategy needs compaction alone and its own settings, and stays") {
    const auto fits = [](ConfigMap topic) {
        topic.emplace("cleanup.policy", "compact");
        return check_settings(topic, {}).has_value();
    };
    const std::string name = "compaction.strategy";
    CHECK(fits({{name, "header"}, {name + ".header", "version"}}));
    CHECK(fits({{name, "offset"}, {name + ".header", ""}, {"cleanup.policy", "delete"}}));
    CHECK_FALSE(fits({{name, "header"}}));
    CHECK_FALSE(fits({{name, "header"}, {name + ".header", "dlog-expect"}}));
    CHECK_FALSE(fits({{name, "first"}, {name + ".field", "n"}}));
    CHECK_FALSE(fits({{name, "first"}, {"cleanup.policy", "compact,delete"}}));
    CHECK_FALSE(fits({{name, "value"}, {"encryption", "per-key"}}));
    const std::string rule = name + ".rule";
    CHECK(fits({{name, "rule"}, {rule, "int(headers.v)"}, {"encryption", "per-key"}}));
    CHECK_FALSE(fits({{name, "rule"}, {rule, "value.n"}, {"encryption", "per-key"}}));
    CHECK_FALSE(fits({{name, "rule"}, {rule, "value."}}));
    CHECK_FALSE(fits({{name, "rule"}}));
    CHECK_FALSE(fits({{rule, "value.n"}}));
    CHECK_FALSE(check_immutable(TopicDraft{{{name, "rule"}, {rule, "1"}}},
                                TopicDraft{{{name, "rule"}, {rule, "2"}}}));
    CHECK(check_immutable(TopicDraft(), TopicDraft{{{name, "offset"}}}));
    CHECK_FALSE(check_immutable(TopicDraft(), TopicDraft{{{name, "first"}}}));
}

}  // namespace
}  // namespace dlog::metadata
