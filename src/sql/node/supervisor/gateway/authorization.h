/// Decides who may name a URL (docs/decisions/0063-external-tables.md). No I/O.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "access/rule.h"
#include "contract/error.h"
#include "node/core.h"
#include "schema/external.h"
#include "supervisor/gateway/settings.h"

namespace dlog::gateway {

/// A session's user, or an author of a definition.
struct User {
    access::Caller caller;
    /// Whether the user has a privilege on a topic.
    std::function<bool(access::Operation, std::string_view topic)> may;
};

/// Uses the core's current metadata. A returned URL has the parameters of its external location.
class Authorizer {
  public:
    Authorizer(const node::Core& core, const Settings& settings)
        : core_(core), settings_(settings) {}

    /// `operation` is kRead or kWrite.
    [[nodiscard]] contract::Result<schema::ObjectUrl> authorize_url(const User& user,
                                                                    access::Operation operation,
                                                                    std::string_view url);
    /// The user must be able to read the table, and each of its authors must be able to read `url`,
    /// which must still be the table's.
    [[nodiscard]] contract::Result<schema::ObjectUrl> authorize_table(const User& user,
                                                                      std::string_view table_id,
                                                                      std::string_view url);
    /// Checks that a new topic's `external.definition` would be usable.
    [[nodiscard]] contract::Result<void> check_definition(const User& user, std::string_view text);
    /// Protects the objects of tiered storage, which a URL above them also selects.
    [[nodiscard]] contract::Result<void> check_key(const User& user, access::Operation operation,
                                                   const schema::ObjectUrl& url,
                                                   std::string_view key);

  private:
    struct Location {
        std::string name;
        schema::ObjectUrl url;
    };

    [[nodiscard]] bool is_super(const access::Caller& caller) const;
    /// An unknown author is a user without privileges.
    [[nodiscard]] std::vector<User> authors_of(const metadata::TopicState& topic) const;
    /// Returns the committed locations that have their first name, and only super users as authors.
    [[nodiscard]] const std::vector<Location>& locations();
    /// All of `users` need the privilege.
    [[nodiscard]] contract::Result<schema::ObjectUrl> resolve(std::span<const User> users,
                                                              access::Operation operation,
                                                              std::string_view text);

    const node::Core& core_;
    const Settings& settings_;
    /// The metadata that `locations_` comes from.
    std::weak_ptr<const node::MetadataSnapshot> seen_;
    std::vector<Location> locations_;
    /// The buckets and prefixes of `tier.url` and `backup.url`. Set at first use; the scheme is
    /// empty without a bucket.
    std::optional<schema::ObjectUrl> tier_;
    schema::ObjectUrl backups_;
};

/// Returns the allowed directory above a `file://` URL, or an empty string.
[[nodiscard]] std::string_view directory_of(const Settings& settings, const schema::ObjectUrl& url);

}  // namespace dlog::gateway
