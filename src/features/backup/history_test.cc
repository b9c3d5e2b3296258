#include "backup/history.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/hybrid_conversions.h"

namespace dlog::backup {
namespace {

using TopicNames = std::vector<std::string>;

/// Each version is a time in milliseconds and a name. An empty name drops the topic.
transfer::TopicHistory history_with(
    std::uint64_t id, std::int64_t created_ms,
    const std::vector<std::pair<std::int64_t, std::string>>& versions) {
    transfer::TopicHistory history{.created_at = last_hybrid_time_in(Timestamp{created_ms})};
    for (const auto& [ms, name] : versions) {
        history.versions.push_back(
            {.name = name.empty() ? history.versions.back().name : name,
             .id = TopicId{1, id},
             .partition_count = 1,
             .catalog = transfer::CatalogFields{.time = last_hybrid_time_in(Timestamp{ms}),
                                                .is_visible = !name.empty()}});
    }
    return history;
}

/// At time 30, a migration drops "bills", and gives its name to "next".
transfer::Catalog migrated_catalog() {
    return {.topics = {history_with(1, 10, {{10, "bills"}, {30, ""}}),
                       history_with(2, 20, {{20, "next"}, {30, "bills"}}),
                       history_with(3, 5, {{15, "other"}})}};
}

TEST_CASE("a restore selects the names of its time, from a manifest that has been stored") {
    Manifest saved;
    saved.id = make_id(Timestamp{40}, 0);
    saved.started_at = saved.written_at = Timestamp{40};
    for (const auto& topic : migrated_catalog().topics)
        saved.topics.push_back(saved_topic_of(topic));
    const auto names_at = [&](std::optional<Timestamp> time, const TopicNames& inexact = {}) {
        Manifest manifest = parse_manifest(manifest_text(saved)).value();
        CHECK(manifest.topics == saved.topics);
        CHECK(select_versions(manifest, time, false) == inexact);
        TopicNames names;
        for (const SavedTopic& topic : manifest.topics) {
            names.push_back(topic.definition.name + std::to_string(topic.definition.id.low));
        }
        return names;
    };
    CHECK(names_at(Timestamp{4}).empty());
    CHECK(names_at(Timestamp{10}, {"other"}) == TopicNames{"bills1", "other3"});
    CHECK(names_at(Timestamp{29}) == TopicNames{"bills1", "next2", "other3"});
    CHECK(names_at(Timestamp{30}) == TopicNames{"bills2", "other3"});
    CHECK(names_at(std::nullopt) == TopicNames{"bills2", "other3"});
}

TEST_CASE("a restore by record time takes later topics as they are at the snapshot") {
    Manifest manifest;
    for (const auto& topic : migrated_catalog().topics)
        manifest.topics.push_back(saved_topic_of(topic));
    select_versions(manifest, Timestamp{4}, true);
    REQUIRE(manifest.topics.size() == 2);
    CHECK(manifest.find("bills")->definition.id == TopicId{1, 2});
}

TEST_CASE("the incomplete topics of a backup get their names of the restored time") {
    const auto incomplete_at = [](std::optional<Timestamp> time) {
        Manifest manifest;
        manifest.topics.push_back(saved_topic_of(migrated_catalog().topics[1]));
        manifest.incomplete = {"bills", transfer::address_of(TopicId{1, 1})};
        select_versions(manifest, time, false);
        return TopicNames(manifest.incomplete.begin(), manifest.incomplete.end());
    };
    CHECK(incomplete_at(std::nullopt) == TopicNames{"bills"});
    CHECK(incomplete_at(Timestamp{29}) == TopicNames{transfer::address_of(TopicId{1, 1}), "next"});
}

TEST_CASE("a table whose conflict table was deleted by DROP is restored with an empty one") {
    Manifest manifest;
    for (const auto& topic : migrated_catalog().topics)
        manifest.topics.push_back(saved_topic_of(topic));
    select_versions(manifest, Timestamp{29}, false);
    manifest.topics.at(0).definition.settings["constraints"] = "one UNIQUE (id)";
    for (int i = 0; i < 2; ++i) add_conflict_tables(manifest);
    CHECK(manifest.topics.size() == 4);
    CHECK(manifest.find("bills__constraints") != nullptr);
}

TEST_CASE("a backup of one name also saves the topics that had this name") {
    const transfer::Catalog catalog = migrated_catalog();
    CHECK(further_topics(catalog, {.topics = {"bills"}}, {TopicId{1, 2}}) ==
          std::vector{&catalog.topics[0]});
    CHECK(further_topics(catalog, {.topics = {"other"}}, {TopicId{1, 3}}).empty());
    CHECK(further_topics(catalog, {.excluded = {"bills"}}, {}) == std::vector{&catalog.topics[2]});
}

}  // namespace
}  // namespace dlog::backup
