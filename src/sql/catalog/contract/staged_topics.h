/// The topics that a transaction creates, alters, renames, restores or drops when it commits.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/held_records.h"

namespace dlog::contract {

struct StagedTopic {
    /// The topic before the transaction first changed it. Null if the transaction creates it.
    TopicPtr committed = nullptr;
    /// The topic as the transaction currently sees it. Its id never changes.
    TopicPtr now = nullptr;
    /// The original CREATE request, if `committed` is null.
    NewTopic created = {};
    /// All subsequent alterations, merged.
    TopicChange change = {};
    /// `change` only gives the table row ids, and is omitted unless the transaction writes to it.
    bool is_change_optional = false;
    bool is_truncated = false;
    bool is_dropped = false;
    bool is_purged = false;  ///< implies `is_dropped`
    /// The transaction's record batches with a number below this one are discarded.
    std::uint64_t first_batch = 0;

    /// Stages a topic that is not in the log yet, under a unique provisional id.
    [[nodiscard]] static StagedTopic of(NewTopic topic);
    /// Whether the topic's id came from `of`, even if a savepoint rollback has undone its creation.
    [[nodiscard]] static bool is_new(const Topic& topic);
    [[nodiscard]] bool is_altered() const { return change.fields || !change.settings.empty(); }
    void alter(const TopicChange& more);
    void rename(std::string name);
    /// Gives it the result of `schema::settings_after`. The log derives that itself at COMMIT, so
    /// only settings that the transaction has set become part of `change`.
    void follow_rename(const std::map<std::string, std::string>& settings);
    /// Returns `created` with the subsequent alterations applied.
    [[nodiscard]] NewTopic to_create() const;
};

class StagedTopics {
  public:
    /// Returns the topics in the order in which they were first changed.
    [[nodiscard]] std::span<const StagedTopic> all() const { return topics_; }
    /// Null if the topic is not staged.
    [[nodiscard]] const StagedTopic* find(std::string_view id) const;
    /// Adds the entry or replaces the one with the same id. `step` is 0 if there is no savepoint.
    void put(StagedTopic topic, Step step);
    void roll_back_to(Step step);
    void forget_history() { history_.clear(); }

    /// Whether a staged entry shadows this committed topic, by changing, replacing or dropping it.
    [[nodiscard]] bool hides(const Topic& committed) const;
    /// Resolves a name like `Log::find`. `committed` is the log's own result, and may be null.
    [[nodiscard]] TopicPtr find_name(std::string_view name, const TopicPtr& committed) const;
    /// Applies the staged changes to a list of committed topics.
    void overlay(std::vector<TopicPtr>& topics) const;

  private:
    struct Earlier {
        Step step = 0;
        std::size_t place = 0;
        std::optional<StagedTopic> topic;  ///< `nullopt` if it was not staged
    };

    std::vector<StagedTopic> topics_;
    std::vector<Earlier> history_;
};

}  // namespace dlog::contract
