#include "control/internal_topic.h"

#include "base/assert.h"
#include "control/controller_calls.h"
#include "control/remote_append.h"
#include "node/core.h"
#include "protocol/error_code.h"

namespace dlog::control {

metadata::NewTopic internal_topic_spec(const node::NodeConfig& config, std::string_view name,
                                       TopicSettings retention) {
    metadata::NewTopic topic;
    topic.name = name;
    topic.partition_count = 1;
    topic.replication_factor = config.offsets_topic_replication_factor;
    topic.configs = std::move(retention);
    topic.configs.emplace_back("cleanup.policy", "delete");
    topic.configs.emplace_back("verification", "true");
    topic.configs.emplace_back("write.caching", "false");
    return topic;
}

port::Task<std::expected<void, std::string>> append_internal_topic(node::Core* core,
                                                                   metadata::NewTopic topic,
                                                                   record::BatchBuilder records,
                                                                   Instant deadline) {
    DLOG_ASSERT(records.record_count() > 0);
    if (!co_await ensure_topic(*core, topic)) {
        co_return std::unexpected(std::string("cannot create the topic"));
    }
    const node::TopicView* const found = core->view->find(topic.name);
    if (found == nullptr) {
        co_return std::unexpected(std::string("the topic is not yet in this node's metadata"));
    }
    const TopicId id = found->topic->id;
    auto batch = records.build();
    if (!batch) co_return std::unexpected(std::string(record::error_text(batch.error())));
    const protocol::ErrorCode code =
        co_await append_anywhere(core, id, PartitionId(0), *std::move(batch), deadline);
    if (code == protocol::ErrorCode::kNone) co_return {};
    co_return std::unexpected(std::string(protocol::error_code_name(code)));
}

}  // namespace dlog::control
