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

#include "contract/log.h"
#include "remote/node_link.h"
#include "remote/node_pages.h"

namespace dlog::remote {

/// Asks the node, which knows whose session it is and what its user may do. Any thread may call it;
/// calls wait. `link` outlives it, and all that it returns.
class RemoteLog final : public contract::Log {
  public:
    RemoteLog(NodeLink& link, std::int64_t session, NodePages pages,
              std::shared_ptr<contract::Node> node = nullptr)
        : link_(link), session_(session), pages_(pages), node_(std::move(node)) {}

    /// What the node has told of topics in this version still holds, until the next call.
    void trust_topics(std::int64_t version) { trusted_version_ = version; }

    contract::Result<std::vector<contract::TopicPtr>> topics() override;
    contract::Result<contract::TopicPtr> find(std::string_view name) override;
    contract::Result<bool> may_know(std::string_view name) override;
    contract::Result<bool> is_granted(std::string_view user, contract::Privilege privilege,
                                    std::string_view topic) override;
    contract::Result<std::vector<std::vector<contract::OffsetRange>>> ranges(
        std::span<const contract::TopicPtr> topics) override;
    contract::Result<contract::OffsetRange> range_of(const contract::TopicPtr& topic,
                                                 std::int32_t partition) override;
    contract::Result<std::vector<std::int64_t>> first_at(const contract::TopicPtr& topic,
                                                       std::int64_t timestamp_ms) override;
    std::unique_ptr<contract::Cursor> read(contract::Scan scan) override;
    contract::Result<bool> still_has(const contract::TopicPtr& topic, std::int32_t partition,
                                   const contract::ReadMark& read) override;
    std::unique_ptr<contract::TableCopy> find_copy(const contract::TopicPtr& topic,
                                                 const std::string& version,
                                                 std::int64_t least) override;
    void charge(std::int64_t bytes) override;
    std::unique_ptr<contract::Writer> write() override;
    contract::Result<void> create(contract::NewTopic topic) override;
    contract::Result<void> drop(const contract::TopicPtr& topic) override;
    contract::Result<void> alter(const contract::TopicPtr& topic, contract::TopicChange change) override;
    contract::Result<void> delete_before(const contract::TopicEnds& ends) override;
    contract::Result<void> check_create(const contract::NewTopic& topic) override;
    contract::Result<void> check_drop(const contract::TopicPtr& topic) override;
    contract::Result<void> check_alter(const contract::TopicPtr& topic,
                                     contract::TopicChange change) override;
    void forget_topics() override { trust_topics(-1); }
    contract::Node* node() override { return node_.get(); }

  private:
    /// Asks the node. A negative `partition` stands for all.
    contract::Result<std::vector<std::vector<contract::OffsetRange>>> ask_ranges(
        std::span<const contract::TopicPtr> topics, std::int32_t partition);
    NodeLink& link_;
    const std::int64_t session_;
    const NodePages pages_;
    const std::shared_ptr<contract::Node> node_;
    /// The number of the last cursor, writer or copy.
    std::atomic<std::int64_t> last_number_ = 0;

    struct KnownTopic {
        std::int64_t version = 0;
        contract::TopicPtr topic;
        bool is_writable = false;
    };
    /// What the node has said of the topic, if it still holds.
    [[nodiscard]] std::optional<KnownTopic> known(std::string_view name);
    /// Whether the node has let this session read all of these, and that still holds.
    [[nodiscard]] bool has_read(std::span<const contract::TopicPtr> topics);
    void note_read(std::span<const contract::TopicPtr> topics);

    std::atomic<std::int64_t> trusted_version_ = 0;
    /// The user has a quota. A change of quotas makes a new version, so a statement's topics tell
    /// it.
    std::atomic<bool> is_metered_ = false;
    std::mutex mutex_;
    std::map<std::string, KnownTopic, std::less<>> known_;  ///< by the name that was asked for
    std::map<std::string, std::int64_t> read_;  ///< by id, the version in which a topic was read
};

}  // namespace dlog::remote
