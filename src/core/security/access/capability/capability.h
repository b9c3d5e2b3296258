/// The meaning of a macaroon's caveats. docs/guides/cluster/capabilities.md has their syntax.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "access/capability/macaroon.h"
#include "access/rule.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"

namespace dlog::capability {

/// The limit for all caveats together, because each record is compared with each key.
inline constexpr std::size_t kValuesMax = 256;

/// Escapes a name or key for a caveat. A final `*` stays a wildcard.
[[nodiscard]] std::string escape_value(std::string_view value);

/// The limits that a macaroon puts on its issuer's privileges. Immutable, so any thread may use it.
class Capability {
  public:
    /// Does not verify the signature. `root_key` only keys `producer_id`. The error is a clause
    /// that quotes the caveat.
    [[nodiscard]] static std::expected<Capability, std::string> of(const Macaroon& macaroon,
                                                                   std::string_view root_key = {});

    /// The id of the delegation token whose password is the root key.
    [[nodiscard]] const std::string& token_id() const { return token_id_; }
    /// The first time at which the caveats permit nothing.
    [[nodiscard]] Timestamp expires() const { return expires_; }

    /// Ignores the time. Even without caveats, it permits only Read, Write and Describe, on groups
    /// and on topics that are not internal: anything more could obtain a wider credential.
    [[nodiscard]] bool permits(access::Operation operation, access::ResourceType type,
                               std::string_view name) const;

    /// Whether each produced record must pass `find_violation`.
    [[nodiscard]] bool limits_records() const { return !keys_.empty(); }
    /// Returns why the record may not be written to a topic for which `permits` allows Write.
    [[nodiscard]] std::optional<std::string_view> find_violation(
        const record::Record& record) const;
    /// Maps a producer id to one that only holders of the same keys can use. With another
    /// producer's id, a holder could make the log drop that producer's batches as duplicates.
    [[nodiscard]] ProducerId producer_id(ProducerId claimed) const;

  private:
    struct Pattern {
        std::string text;
        bool is_prefix = false;
    };
    using Patterns = std::vector<Pattern>;
    struct Resources {
        Patterns topics;
        Patterns groups;
    };
    struct Actor {
        std::string mailbox;
        /// Empty if the holder may not send requests.
        std::string replies;
    };
    using Values = std::vector<std::string_view>;

    [[nodiscard]] static std::optional<Pattern> parse_pattern(std::string_view value);
    [[nodiscard]] static bool matches(const Patterns& patterns, std::string_view name);
    // These return false if the caveat is invalid.
    [[nodiscard]] bool add(std::string_view name, std::string_view relation, const Values& values);
    [[nodiscard]] bool add_resources(const Values& values);
    [[nodiscard]] bool add_operations(const Values& values);
    [[nodiscard]] bool add_keys(const Values& values);
    [[nodiscard]] bool add_actor(const Values& values);

    std::string token_id_;
    Timestamp expires_{INT64_MAX};
    bool may_read_ = true;
    bool may_write_ = true;
    // Each element is one caveat. An actor caveat is also in `keys_`.
    std::vector<Resources> resources_;
    std::vector<Patterns> keys_;
    std::vector<Actor> actors_;
    digest::Bytes producer_secret_;
};

}  // namespace dlog::capability
