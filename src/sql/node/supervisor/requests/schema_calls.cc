#include "supervisor/requests/schema_calls.h"

#include <type_traits>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "control/catalog_calls.h"
#include "metadata/copy_origin.h"
#include "port/clock.h"
#include "supervisor/detached.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

namespace {

using subjects::Freshness;
using subjects::TopicSubjects;

template <class T>
port::Task<contract::Result<T>> await_lookup(NodeLog* log,
                                             port::Task<subjects::LookupResult<T>> lookup) {
    auto found = co_await await_detached(&log->core(), std::move(lookup),
                                         [log] { return log->is_interrupted(); });
    if (!found) co_return std::unexpected(statement_cancelled());
    if (!*found) {
        const subjects::LookupError& error = found->error();
        if (!error.is_retriable) {
            co_return contract::fail(sqlstate::kObjectNotInPrerequisiteState, error.message);
        }
        co_return contract::fail(sqlstate::kCannotConnectNow, error.message,
                                 "Retry. The registry is stored in the topic _schemas.");
    }
    if constexpr (std::is_void_v<T>) {
        co_return {};
    } else {
        co_return **std::move(found);
    }
}

/// The first registration creates `_schemas`, and this node may not have learned of that yet.
port::Task<subjects::LookupResult<void>> confirm_no_registry(node::Core* core) {
    constexpr Duration kControllerWait = seconds(10);
    if (co_await control::catch_up_with_controller(core, core->ports.clock.now() + kControllerWait))
        co_return {};
    co_return std::unexpected(subjects::LookupError{
        .is_retriable = true,
        .message = "cannot look for the schema registry: the controller is unavailable"});
}

const node::TopicView* topic_with_id(const node::Core& core, std::string_view id) {
    const auto parsed = metadata::parse_topic_id_hex(id);
    return parsed && core.view != nullptr ? core.view->find(*parsed) : nullptr;
}

}  // namespace

void describe_subjects(const node::Core& core, TopicId id, ipc::TopicList::TopicData& topic) {
    const TopicSubjects& registry = core.part<TopicSubjects>();
    if (!registry.has_registry()) return;
    // An earlier definition also has the subjects of the topic's present name.
    const node::TopicView* const present = core.view->find(id);
    topic.has_subjects =
        present != nullptr && registry.has_subjects(subjects::subject_stem(*present));
}

bool lacks_registry(const node::Core& core, const ipc::TopicList& topics) {
    if (topics.topics.empty() || core.part<TopicSubjects>().is_loaded()) return false;
    const node::TopicView* const topic = topic_with_id(core, topics.topics.front().id);
    return topic != nullptr && !subjects::subject_stem(*topic).empty();
}

port::Task<contract::Result<void>> await_registry(NodeLog* log) {
    TopicSubjects& registry = log->core().part<TopicSubjects>();
    // Another fence may arrive during the wait.
    while (!registry.is_loaded())
        DLOG_CO_TRY(co_await await_lookup(log, registry.catch_up(Freshness::kLocal)));
    co_return {};
}

port::Task<contract::Result<ipc::SchemaList>> find_schemas(NodeLog* log, ipc::FindSchemas request,
                                                           decoding::TopicSchemasPtr* schemas) {
    if (request.is_current && !log->core().part<TopicSubjects>().has_registry())
        DLOG_CO_TRY(co_await await_lookup(log, confirm_no_registry(&log->core())));
    const node::TopicView* const topic = topic_with_id(log->core(), request.topic_id);
    // The topic was visible when the engine learned its id.
    if (topic == nullptr || !log->may(access::Operation::kDescribe, topic->topic->name)) {
        co_return std::unexpected(contract::outdated_definition(request.topic_id));
    }
    ipc::SchemaList list;
    list.topic = subjects::subject_stem(*topic);
    const Freshness freshness = request.is_current ? Freshness::kCurrent : Freshness::kLocal;
    DLOG_CO_TRY_ASSIGN(*schemas, co_await await_lookup(log, log->core().part<TopicSubjects>().find(
                                                                list.topic, freshness)));
    if (*schemas == nullptr) co_return list;
    list.digest = (*schemas)->digest();
    list.has_write_rules = (*schemas)->has_write_rules;
    if (list.digest == request.known_digest) co_return list;
    for (const bool is_key : {true, false}) {
        for (const auto& version : (is_key ? (*schemas)->key : (*schemas)->value).versions) {
            list.schemas.push_back(
                {.is_key = is_key, .id = version.id, .compiled = as_bytes(*version.compiled)});
        }
    }
    co_return list;
}

contract::Result<void> check_subjects_follow(const node::Core& core, const node::TopicView& topic,
                                             const std::string& new_name) {
    const std::string name(subjects::subject_stem(topic));
    const auto subject = core.part<TopicSubjects>().find_uncovered(name, new_name);
    if (!subject) return {};
    const std::string target = new_name + subject->substr(name.size());
    return contract::fail(
        sqlstate::kDependentObjectsStillExist,
        "cannot rename \"" + name + "\": its records need the schemas of subject " + *subject,
        "Register every version of that subject under the subject " + target + " first.");
}

}  // namespace dlog::supervisor
