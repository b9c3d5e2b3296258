/// The topics that a transaction creates, alters, empties or drops when it commits.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/held_records.h"
#include "contract/log.h"

namespace dlog::contract {

struct StagedTopic {
    /// As the log had it when the transaction first changed it. Null if the transaction creates it.
    TopicPtr committed = nullptr;
    /// As the transaction sees it. Its id stays the same.
    TopicPtr now = nullptr;
    /// What CREATE asked for, if `committed` is null.
    NewTopic created = {};
    /// All later changes together.
    TopicChange change = {};
    bool is_truncated = false;
    bool is_dropped = false;
    /// The transaction's own batches with a lower number are no rows any more.
    std::uint64_t first_batch = 0;

    /// A topic that is not in the log yet. It gets an id that no other topic has.
    [[nodiscard]] static StagedTopic of(NewTopic topic);
    /// Whether `of` has made the topic's id. A savepoint may have undone its creation since.
    [[nodiscard]] static bool is_new(const Topic& topic);
    [[nodiscard]] bool is_altered() const { return change.fields || !change.settings.empty(); }
    void alter(const TopicChange& more);
    /// `created` with the later changes.
    [[nodiscard]] NewTopic to_create() const;
};

/// The name of a topic that keeps the rows for `name` while COMMIT drops and creates that.
[[nodiscard]] std::string spare_name(const StagedTopic& topic);

class StagedTopics {
  public:
    /// In the order in which they were first changed.
    [[nodiscard]] std::span<const StagedTopic> all() const { return topics_; }
    /// Null if the topic is not staged.
    [[nodiscard]] const StagedTopic* find(std::string_view id) const;
    /// Replaces the one with the same id. `step` is 0 if the transaction has no savepoint.
    void put(StagedTopic topic, Step step);
    void roll_back_to(Step step);
    void forget_history() { history_.clear(); }

    /// Whether the transaction sees another version of this topic of the log, or none.
    [[nodiscard]] bool hides(const Topic& committed) const;
    /// Finds a name as `Log::find` does. `committed` is what the log finds, and may be null.
    [[nodiscard]] TopicPtr find_name(std::string_view name, const TopicPtr& committed) const;
    /// Turns the log's topics into those that the transaction sees.
    void overlay(std::vector<TopicPtr>& topics) const;

  private:
    struct Earlier {
        Step step = 0;
        std::size_t place = 0;
        std::optional<StagedTopic> topic;  ///< nothing if it was not staged
    };

    std::vector<StagedTopic> topics_;
    std::vector<Earlier> history_;
};

}  // namespace dlog::contract
