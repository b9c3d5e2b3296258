/// Serves feature levels below 14, whose snapshots have no timestamps. One call of `Log::ranges`
/// divides no transaction there, but two calls can. So a request also covers the other topics with
/// which its result must agree. From level 14 on, only `latest` is used, and equals `Log::ranges`.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "contract/log.h"

namespace dlog::contract {

/// Belongs to one transaction. Not thread-safe.
class UntimedCuts {
  public:
    explicit UntimedCuts(Log& log) : log_(log) {}

    /// Returns new cuts, which include each transaction that earlier cuts have shown.
    [[nodiscard]] Result<TopicCuts> latest(std::span<const TopicPtr> topics);
    /// The first call after `renew` also cuts all other readable keyed tables, for later calls. If
    /// one was unavailable, later calls for keyed tables fail with 40001. Other topics are cut on
    /// first use.
    [[nodiscard]] Result<TopicCuts> lasting(std::span<const TopicPtr> topics);
    /// Notes cuts that the transaction has obtained in another way.
    void note_read(const TopicPtr& topic, std::span<const OffsetRange> cuts);
    void renew();

  private:
    /// Keyed by topic id.
    using Topics = std::map<std::string, TopicPtr>;
    using Cuts = std::map<std::string, std::vector<OffsetRange>>;

    /// Cuts both lists in one call. Skips those of `others` that have become unreadable.
    [[nodiscard]] Result<Cuts> cut_with(std::span<const TopicPtr> topics, Topics others);
    [[nodiscard]] Result<Cuts> cut_keyed_tables(std::span<const TopicPtr> topics);

    Log& log_;
    /// The topics without commit timestamps that the transaction has read.
    Topics read_;
    std::optional<Cuts> lasting_;
    /// Why `lasting_` lacks the other keyed tables.
    std::optional<Error> failure_;
};

}  // namespace dlog::contract
