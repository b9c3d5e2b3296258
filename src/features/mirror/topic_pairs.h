/// Lists the topics of both clusters, and classifies how each pair of topics relates. Topics are
/// paired by name or, if both clusters have a catalog, by id.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/cluster.h"
#include "client/mirror_origin.h"
#include "mirror/clusters.h"
#include "mirror/leaders.h"
#include "port/task.h"
#include "strings/pattern/search.h"

namespace dlog::mirror {

/// Selects names by regular expressions, which must match the whole name.
class Selection {
  public:
    /// If `wanted` is empty, selects every name that is not `unwanted`. The error is a message for
    /// the user.
    [[nodiscard]] static std::expected<Selection, std::string> make(
        const std::vector<std::string>& wanted, const std::vector<std::string>& unwanted);
    /// The inverse of `patterns`.
    [[nodiscard]] static std::expected<Selection, std::string> parse(std::string_view patterns);
    [[nodiscard]] bool has(std::string_view name) const;
    /// Never selects an internal topic. A conflict table is selected together with its table.
    [[nodiscard]] bool has_topic(std::string_view name) const;
    /// Equal for selections that were made of the same patterns.
    [[nodiscard]] const std::string& patterns() const { return patterns_; }

  private:
    std::string patterns_;
    std::vector<pattern::Search> wanted_;
    std::vector<pattern::Search> unwanted_;
};

/// A topic in one of the two clusters.
struct Side {
    client::TopicInfoPtr info = nullptr;  ///< Null if there is no such topic.
    std::string mirror_source = {};       ///< Empty for an ordinary topic.
    bool is_table = false;
    /// Dropped, or not yet part of a round. `info` then has its address, and no leaders.
    bool is_hidden = false;

    [[nodiscard]] std::optional<client::MirrorOrigin> origin() const {
        return client::MirrorOrigin::parse(mirror_source);
    }
    [[nodiscard]] std::int32_t partition_count() const;
    [[nodiscard]] Place place(std::int32_t partition) const;
};

enum class Relation : std::uint8_t {
    kNew,         ///< Only the source has the topic.
    kCopied,      ///< The target topic mirrors the source topic.
    kReversed,    ///< The source topic mirrors the target, so another mirror is responsible.
    kTakingOver,  ///< A failover has started to promote the mirror topic, and has not finished.
    /// The target topic was made read-only in order to mirror the source, but does not mirror it
    /// yet.
    kFenced,
    kBothLead,   ///< The target topic is an ordinary, writable topic.
    kRecreated,  ///< The target topic mirrors an earlier topic with this name.
    kForeign,    ///< The target topic is a copy of some other source.
    kDeleted,    ///< The source topic is gone, and only the mirror topic is left.
};

/// Returns a machine-readable name, such as "both-lead".
[[nodiscard]] std::string_view name_of(Relation relation);
/// Explains why the topic is not mirrored, and what to do. Empty if nothing is wrong.
[[nodiscard]] std::string_view problem_of(Relation relation);

struct ClusterIds {
    std::string source;
    std::string target;
};

/// Returns nothing for a topic that exists only in the target cluster and does not mirror the
/// source.
[[nodiscard]] std::optional<Relation> relate(const Side& source, const Side& target,
                                             const ClusterIds& clusters);

struct TopicPair {
    std::string name;
    Side source;
    Side target;
    Relation relation = Relation::kNew;
    /// The target topic has another name or is hidden, or another mirror topic has the name. Only a
    /// round (rounds.h) can change that.
    bool needs_ddl = false;
};

/// A table at the target whose source table is not listed. It may have been dropped.
struct Orphan {
    TopicId source_id;
    TopicId target_id;
};

struct Survey {
    ClusterIds clusters;
    std::vector<TopicPair> topics;  ///< Sorted by name.
    /// Messages about topics whose settings a cluster would not describe.
    std::vector<std::string> problems = {};
    bool is_by_id = false;
    /// If `is_by_id`: all selected topics of the source, including those that are not copied.
    std::set<TopicId> source_ids = {};
    std::vector<Orphan> orphans = {};
};

/// Fails if source and target are the same cluster, or if the target is not DLog.
[[nodiscard]] port::Task<Result<Survey>> survey(Sites& sites, Selection selection,
                                                bool follows_ddl = true);

/// The selected topics of one cluster.
struct SiteTopics {
    std::string cluster;
    std::map<std::string, Side> topics = {};
    std::map<std::string, Error> refused = {};
    std::map<TopicId, std::string> refused_names = {};
    /// Only `list_target` sets these two. The keys are addresses.
    std::map<std::string, Side> hidden = {};
    bool has_catalog = false;
};
[[nodiscard]] port::Task<Result<SiteTopics>> list_site(client::Cluster& cluster,
                                                       Selection selection);
/// Like `list_site`, but also lists the hidden mirror topics, whatever their names.
[[nodiscard]] port::Task<Result<SiteTopics>> list_target(client::Cluster& cluster,
                                                         Selection selection);

/// Returns true if the cluster is a DLog version that supports mirror topics.
[[nodiscard]] port::Task<Result<bool>> takes_copies(client::Cluster& cluster);

}  // namespace dlog::mirror
