/// Lists the topics of both sites, and decides for each name how the two relate.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/cluster.h"
#include "mirror/leaders.h"
#include "mirror/origin.h"
#include "mirror/sites.h"
#include "pattern/search.h"
#include "port/task.h"

namespace dlog::mirror {

/// Chooses names by regular expressions, which have to match a whole name.
class Selection {
  public:
    /// Without `wanted` it has every name that is not `unwanted`. The error is a sentence.
    [[nodiscard]] static std::expected<Selection, std::string> make(
        const std::vector<std::string>& wanted, const std::vector<std::string>& unwanted);
    [[nodiscard]] bool has(std::string_view name) const;
    /// Never has an internal topic. A table's companion for constraints goes with the table.
    [[nodiscard]] bool has_topic(std::string_view name) const;

  private:
    std::vector<pattern::Search> wanted_;
    std::vector<pattern::Search> unwanted_;
};

/// A topic at one site.
struct Side {
    client::TopicInfoPtr info = nullptr;  ///< Null if there is no such topic.
    std::string mirror_source = {};       ///< Empty if it is no copy.

    [[nodiscard]] std::optional<Origin> origin() const { return Origin::parse(mirror_source); }
    [[nodiscard]] std::int32_t partition_count() const;
    [[nodiscard]] Place place(std::int32_t partition) const;
};

enum class Relation : std::uint8_t {
    kNew,         ///< Only the source has the topic.
    kCopied,      ///< The target has its copy.
    kReversed,    ///< The source's topic is the copy, so another mirror is in charge.
    kTakingOver,  ///< A takeover has begun to promote the copy, and has not ended.
    kFenced,      ///< The target's topic was fenced for the source, and does not follow it yet.
    kBothLead,    ///< The target's topic is no copy.
    kMadeAnew,    ///< The target has the copy of an earlier topic with this name.
    kForeign,     ///< The target's topic is the copy of something else.
    kDeleted,     ///< Only the copy is left.
};

/// A word for programs, such as "both-lead".
[[nodiscard]] std::string_view name_of(Relation relation);
/// Says why a mirror copies nothing, and what to do. Empty if nothing is wrong.
[[nodiscard]] std::string_view problem_of(Relation relation);

struct ClusterIds {
    std::string source;
    std::string target;
};

/// Returns nothing for a topic that only the target has, and that is no copy of the source.
[[nodiscard]] std::optional<Relation> relate(const Side& source, const Side& target,
                                             const ClusterIds& clusters);

struct TopicPair {
    std::string name;
    Side source;
    Side target;
    Relation relation = Relation::kNew;
};

struct Survey {
    ClusterIds clusters;
    std::vector<TopicPair> topics;  ///< Sorted by name.
    /// Sentences about topics whose settings a site refuses to describe.
    std::vector<std::string> problems = {};
};

/// It fails if both sites are one cluster, or if the target is not DLog.
[[nodiscard]] port::Task<Result<Survey>> survey(Sites& sites, Selection selection);

/// The selected topics of one cluster.
struct SiteTopics {
    std::string cluster;
    std::map<std::string, Side> topics = {};
    std::map<std::string, Error> refused = {};
};
[[nodiscard]] port::Task<Result<SiteTopics>> list_site(client::Cluster& cluster,
                                                       Selection selection);

/// Whether the cluster is a DLog that knows copies.
[[nodiscard]] port::Task<Result<bool>> takes_copies(client::Cluster& cluster);

}  // namespace dlog::mirror
