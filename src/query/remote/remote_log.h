/// The log as one session of the engine sees it, from outside of the node.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/log.h"
#include "remote/node_link.h"
#include "remote/node_pages.h"

namespace dlog::remote {

/// Asks the node, which knows whose session it is and what its user may do. Any thread may call it;
/// calls wait. `link` outlives it, and all that it returns.
class RemoteLog final : public engine::Log {
  public:
    RemoteLog(NodeLink& link, std::int64_t session, NodePages pages,
              std::shared_ptr<engine::Node> node = nullptr)
        : link_(link), session_(session), pages_(pages), node_(std::move(node)) {}

    /// What the node has told of topics in this version still holds, until the next call.
    void trust_topics(std::int64_t version) { trusted_version_ = version; }

    engine::Result<std::vector<engine::TopicPtr>> topics() override;
    engine::Result<engine::TopicPtr> find(std::string_view name) override;
    engine::Result<bool> may_know(std::string_view name) override;
    engine::Result<bool> is_granted(std::string_view user, engine::Privilege privilege,
                                    std::string_view topic) override;
    engine::Result<std::vector<std::vector<engine::OffsetRange>>> ranges(
        std::span<const engine::TopicPtr> topics) override;
    engine::Result<engine::OffsetRange> range_of(const engine::TopicPtr& topic,
                                                 std::int32_t partition) override;
    engine::Result<std::vector<std::int64_t>> first_at(const engine::TopicPtr& topic,
                                                       std::int64_t timestamp_ms) override;
    std::unique_ptr<engine::Cursor> read(engine::Scan scan) override;
    engine::Result<bool> still_has(const engine::TopicPtr& topic, std::int32_t partition,
                                   const engine::ReadMark& read) override;
    std::unique_ptr<engine::TableCopy> find_copy(const engine::TopicPtr& topic,
                                                 const std::string& version,
                                                 std::int64_t least) override;
    void charge(std::int64_t bytes) override;
    std::unique_ptr<engine::Writer> write() override;
    engine::Result<void> create(engine::NewTopic topic) override;
    engine::Result<void> drop(const engine::TopicPtr& topic) override;
    engine::Result<void> alter(const engine::TopicPtr& topic, engine::TopicChange change) override;
    engine::Result<void> delete_before(const engine::TopicEnds& ends) override;
    engine::Result<void> check_create(const engine::NewTopic& topic) override;
    engine::Result<void> check_drop(const engine::TopicPtr& topic) override;
    engine::Result<void> check_alter(const engine::TopicPtr& topic,
                                     engine::TopicChange change) override;
    void forget_topics() override { trust_topics(-1); }
    engine::Node* node() override { return node_.get(); }

  private:
    /// Asks the node. A negative `partition` stands for all.
    engine::Result<std::vector<std::vector<engine::OffsetRange>>> ask_ranges(
        std::span<const engine::TopicPtr> topics, std::int32_t partition);
    NodeLink& link_;
    const std::int64_t session_;
    const NodePages pages_;
    const std::shared_ptr<engine::Node> node_;
    /// The number of the last cursor, writer or copy.
    std::atomic<std::int64_t> last_number_ = 0;

    struct KnownTopic {
        std::int64_t version = 0;
        engine::TopicPtr topic;
        bool is_writable = false;
    };
    /// What the node has said of the topic, if it still holds.
    [[nodiscard]] std::optional<KnownTopic> known(std::string_view name);
    /// Whether the node has let this session read all of these, and that still holds.
    [[nodiscard]] bool has_read(std::span<const engine::TopicPtr> topics);
    void note_read(std::span<const engine::TopicPtr> topics);

    std::atomic<std::int64_t> trusted_version_ = 0;
    /// The user has a quota. A change of quotas makes a new version, so a statement's topics tell
    /// it.
    std::atomic<bool> is_metered_ = false;
    std::mutex mutex_;
    std::map<std::string, KnownTopic, std::less<>> known_;  ///< by the name that was asked for
    std::map<std::string, std::int64_t> read_;  ///< by id, the version in which a topic was read
};

}  // namespace dlog::remote
