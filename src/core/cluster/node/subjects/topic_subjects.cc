#include "node/subjects/topic_subjects.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/system_topics.h"
#include "metadata/topic_config.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "schema/live.h"
#include "schema/pipeline.h"
#include "schema/sequence.h"

namespace dlog::subjects {

namespace {

/// For the loaded versions of one topic. Their compiled form, which is sent in one message, has at
/// most a quarter of that size.
constexpr std::size_t kTopicBytesMax = 128 << 20;
constexpr std::size_t kKnownBytesMax = 64 << 20;
/// The memory of a cache entry without schemas.
constexpr std::size_t kEntryBytes = 1 << 10;

void add_version(decoding::TopicSchemas& schemas, decoding::Subject& subject,
                 const CompiledSchemaPtr& schema, bool is_latest) {
    subject.versions.push_back(
        {.id = schema->id, .codec = *schema->codec, .compiled = {schema, &schema->bytes}});
    if (is_latest && schema->has_write_rules) schemas.has_write_rules = true;
}

LookupError in_context(LookupError error, const std::string& context) {
    error.message = context + ": " + error.message;
    return error;
}

}  // namespace

std::string_view subject_stem(const node::TopicView& topic) {
    const schema::Descriptor& descriptor = topic.descriptor();
    const schema::Model model = descriptor.model();
    if (topic.is_internal || topic.topic->name == kSchemasTopicName ||
        model == schema::Model::kFacts || model == schema::Model::kGraph ||
        !descriptor.view.empty() || descriptor.is_live() || descriptor.sequence ||
        descriptor.pipeline || descriptor.external || !descriptor.object.empty())
        return {};
    return topic.is_hidden() ? topic.topic->catalog.current.name : topic.topic->name;
}

bool TopicSubjects::has_registry() const {
    return core_.view != nullptr && core_.view->find(kSchemasTopicName) != nullptr;
}

std::uint64_t TopicSubjects::generation() const {
    return core_.part<SchemaSource>().generation();
}

std::int64_t TopicSubjects::definitions_version(std::string_view tenant) const {
    if (core_.view == nullptr) return 0;
    return static_cast<std::int64_t>(core_.view->version_for(tenant) + generation());
}

bool TopicSubjects::is_loaded() const {
    return !has_registry() || core_.part<SchemaSource>().is_loaded();
}

port::Task<LookupResult<void>> TopicSubjects::catch_up(Freshness freshness) {
    if (!has_registry() || (freshness == Freshness::kLocal && is_loaded())) co_return {};
    const auto read = co_await core_.part<SchemaSource>().catch_up();
    if (read) co_return {};
    co_return std::unexpected(in_context(read.error(), "cannot read the schema registry"));
}

std::vector<std::int32_t> TopicSubjects::ids_of(const std::string& subject) const {
    auto versions = core_.part<SchemaSource>().cached_versions(subject);
    std::ranges::sort(versions, {}, [](const SubjectVersion& one) {
        return std::pair(!one.is_deleted, one.version);
    });
    std::vector<std::int32_t> ids;
    std::set<std::int32_t> seen;
    for (auto version = versions.rbegin(); version != versions.rend(); ++version) {
        if (seen.insert(version->id).second) ids.push_back(version->id);
    }
    std::ranges::reverse(ids);
    return ids;
}

bool TopicSubjects::has_subjects(std::string_view topic) const {
    if (topic.empty() || !has_registry()) return false;
    const decoding::TopicSchemas names(topic);
    return !ids_of(names.value.name).empty() || !ids_of(names.key.name).empty();
}

std::optional<std::string> TopicSubjects::find_uncovered(std::string_view topic,
                                                         std::string_view other) const {
    if (topic.empty() || !has_registry()) return std::nullopt;
    const decoding::TopicSchemas own(topic);
    const decoding::TopicSchemas others(other);
    for (const auto side : {&decoding::TopicSchemas::value, &decoding::TopicSchemas::key}) {
        const std::vector<std::int32_t> ids = ids_of((others.*side).name);
        const std::set covered(ids.begin(), ids.end());
        for (const std::int32_t id : ids_of((own.*side).name)) {
            if (!covered.contains(id)) return (own.*side).name;
        }
    }
    return std::nullopt;
}

std::optional<decoding::TopicSchemasPtr> TopicSubjects::cached(std::string_view topic) {
    if (topic.empty() || !has_registry()) return nullptr;
    if (!is_loaded()) return std::nullopt;
    const std::uint64_t now = generation();
    const auto known = known_.find(topic);
    if (known != known_.end() && known_generation_ == now) return known->second;
    decoding::TopicSchemas schemas(topic);
    std::size_t size_bytes = 0;
    for (decoding::Subject* const subject : {&schemas.key, &schemas.value}) {
        const std::vector<std::int32_t> ids = ids_of(subject->name);
        for (const std::int32_t id : ids) {
            const auto schema = core_.part<SchemaSource>().cached_schema(id);
            if (schema == nullptr || (size_bytes += schema->codec->memory_bytes()) > kTopicBytesMax)
                return std::nullopt;
            add_version(schemas, *subject, schema, id == ids.back());
        }
    }
    return keep(topic, std::move(schemas), now);
}

port::Task<LookupResult<decoding::TopicSchemasPtr>> TopicSubjects::find(std::string topic,
                                                                        Freshness freshness) {
    if (topic.empty()) co_return nullptr;
    DLOG_CO_TRY(co_await catch_up(freshness));
    if (auto known = cached(topic)) co_return *std::move(known);
    const std::uint64_t began = generation();
    decoding::TopicSchemas schemas(topic);
    std::size_t size_bytes = 0;
    for (decoding::Subject* const subject : {&schemas.key, &schemas.value}) {
        const std::vector<std::int32_t> ids = ids_of(subject->name);
        for (const std::int32_t id : ids) {
            const auto schema = co_await load(id);
            if (!schema) {
                co_return std::unexpected(in_context(
                    schema.error(),
                    "cannot load schema " + std::to_string(id) + " of subject " + subject->name));
            }
            add_version(schemas, *subject, *schema, id == ids.back());
            if ((size_bytes += (*schema)->codec->memory_bytes()) <= kTopicBytesMax) continue;
            co_return std::unexpected(LookupError{
                .message = "the versions of subject " + subject->name +
                           " need over 128 MiB: permanently delete those that no record uses"});
        }
    }
    co_return keep(topic, std::move(schemas), began);
}

port::Task<LookupResult<CompiledSchemaPtr>> TopicSubjects::load(std::int32_t id) {
    auto schema = co_await core_.part<SchemaSource>().schema(id);
    if (schema || !schema.error().lacks_memory) co_return schema;
    for (node::Core* const core : core_.shared.cores) {
        co_await node::on(&core_, core,
                          [](node::Core& there) { there.part<TopicSubjects>().forget_all(); });
    }
    co_return co_await core_.part<SchemaSource>().schema(id);
}

void TopicSubjects::forget_all() {
    known_.clear();
    known_bytes_ = 0;
}

decoding::TopicSchemasPtr TopicSubjects::keep(std::string_view topic,
                                              decoding::TopicSchemas schemas,
                                              std::uint64_t generation) {
    std::size_t size_bytes = kEntryBytes;
    for (const decoding::Subject* const subject : {&schemas.key, &schemas.value}) {
        for (const decoding::SchemaVersion& version : subject->versions)
            size_bytes += version.compiled->size() + version.codec.memory_bytes();
    }
    decoding::TopicSchemasPtr kept;
    if (!schemas.is_empty()) kept = std::make_shared<decoding::TopicSchemas>(std::move(schemas));
    if (generation < known_generation_) return kept;
    if (generation > known_generation_ || known_bytes_ + size_bytes > kKnownBytesMax) forget_all();
    known_generation_ = generation;
    known_bytes_ += size_bytes;
    known_.insert_or_assign(std::string(topic), kept);
    return kept;
}

}  // namespace dlog::subjects
