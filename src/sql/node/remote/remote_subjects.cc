/// The part of `RemoteLog` that adds the registry's schemas to topics.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "remote/registry_tables.h"
#include "remote/remote_cursor.h"
#include "remote/remote_log.h"
#include "remote/request.h"
#include "wire/ipc/log_messages.h"

namespace dlog::remote {

namespace {

constexpr std::size_t kKnownSubjectsMax = 1000;

}  // namespace

contract::Result<contract::Subjects> RemoteLog::request_subjects(const std::string& topic_id,
                                                                 const contract::Subjects& known,
                                                                 bool is_current) {
    ipc::FindSchemas request;
    request.topic_id = topic_id;
    request.known_digest = known.digest;
    request.is_current = is_current;
    DLOG_TRY_ASSIGN(const auto response, ask<ipc::SchemaList>(link_, session_, request));
    const ipc::SchemaList& list = response.message;
    if (list.digest.empty()) return contract::Subjects();
    if (list.digest == known.digest)
        return contract::Subjects{.schemas = known.schemas, .digest = known.digest};
    auto schemas = std::make_shared<decoding::TopicSchemas>(list.topic);
    schemas->has_write_rules = list.has_write_rules;
    for (const auto& [is_key, id, compiled] : list.schemas) {
        if (const auto added = schemas->add(is_key, id, as_text(compiled)); !added) {
            return contract::fail(
                sqlstate::kInternalError,
                "cannot load schema " + std::to_string(id) + ": " + added.error());
        }
    }
    return contract::Subjects{.schemas = std::move(schemas), .digest = list.digest};
}

contract::Result<std::string> RemoteLog::peek_message(const contract::TopicPtr& topic,
                                                      const decoding::TopicSchemas& schemas) {
    const auto cuts = ranges({&topic, 1});
    // A user who may only write or describe the topic gets the default message.
    if (!cuts && cuts.error().sqlstate == sqlstate::kInsufficientPrivilege) return "";
    if (!cuts) return std::unexpected(cuts.error());
    for (std::int32_t partition = 0; partition < topic->partition_count; ++partition) {
        const contract::OffsetRange& range = cuts->front()[static_cast<std::size_t>(partition)];
        if (range.first >= range.end) continue;
        // The last records are the most likely to be framed, in a topic that once had JSON.
        constexpr std::int64_t kPeekedOffsets = 100;
        const auto last = range.part(std::max(range.first, range.end - kPeekedOffsets), range.end);
        for (const contract::OffsetRange& part : {last, range}) {
            const auto cursor =
                open_cursor(link_, session_, ++last_number_,
                            {.topic = topic, .partition = partition, .range = part});
            DLOG_TRY_ASSIGN(const contract::RecordsPtr records, cursor->next());
            if (auto message = records ? find_message(schemas, *records) : std::nullopt)
                return *std::move(message);
        }
    }
    return "";
}

contract::Result<contract::TopicPtr> RemoteLog::complete_topic(
    const ipc::TopicList::TopicData& message, bool* is_lasting) {
    const contract::TopicPtr plain = ipc::topic_in(message);
    if (!message.has_subjects) return plain;
    contract::Subjects known;
    {
        const std::lock_guard lock(mutex_);
        if (const auto found = subjects_.find(plain->id); found != subjects_.end())
            known = found->second;
    }
    DLOG_TRY_ASSIGN(contract::Subjects subjects, request_subjects(plain->id, known, false));
    if (subjects.schemas && has_several_messages(*subjects.schemas)) {
        if (subjects.digest == known.digest) subjects.message = known.message;
        if (subjects.message.empty() && plain->is_readable) {
            DLOG_TRY_ASSIGN(subjects.message, peek_message(plain, *subjects.schemas));
            if (subjects.message.empty() && is_lasting != nullptr) *is_lasting = false;
        }
    }
    auto topic = std::make_shared<contract::Topic>(*plain);
    apply_subjects(*topic, subjects);
    const std::lock_guard lock(mutex_);
    if (subjects_.size() >= kKnownSubjectsMax) subjects_.clear();
    subjects_.insert_or_assign(plain->id, std::move(subjects));
    return topic;
}

std::vector<contract::TopicPtr> RemoteLog::complete_topics(const ipc::TopicList& list,
                                                           bool* is_lasting) {
    std::vector<contract::TopicPtr> topics;
    for (const auto& message : list.topics) {
        auto topic = complete_topic(message, is_lasting);
        if (!topic) {
            // One broken subject must not hide all other tables. A query of it gets the error.
            auto unreadable = std::make_shared<contract::Topic>(*ipc::topic_in(message));
            unreadable->is_readable = false;
            topic = std::move(unreadable);
            if (is_lasting != nullptr) *is_lasting = false;
        }
        topics.push_back(*std::move(topic));
    }
    return topics;
}

}  // namespace dlog::remote
