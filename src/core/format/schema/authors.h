/// The `sql.authors` topic setting: the users who wrote a topic's view definition and column
/// defaults. Only these definitions can use privileges. See docs/formats/metadata-log.md.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

inline constexpr std::string_view kAuthorsSetting = "sql.authors";
/// The author of a view or column default whose real author was not recorded. It has no privileges
/// unless the cluster is open to all users. No real user has this name, because every principal has
/// a type prefix.
inline constexpr std::string_view kUnknownAuthor = "unknown";

/// User names in the format of `access::caller_text`.
using Authors = std::set<std::string>;

/// Identifies a definition within its topic.
[[nodiscard]] std::string definition_hash(std::string_view sql);

/// Maps the hash of each view definition or column default to its authors. A definition may use
/// only privileges that all its authors have, so a hash collision can only restrict access.
class AuthorList {
  public:
    /// Skips malformed lines.
    explicit AuthorList(std::string_view setting = {});

    [[nodiscard]] Authors of(std::string_view sql) const;
    void add(std::string_view sql, const Authors& authors);
    /// Adds `kUnknownAuthor` if the definition has no author. Ignores an empty definition.
    void complete(std::string_view sql);
    [[nodiscard]] std::string text() const;

  private:
    /// The authors' user names, possibly with duplicates.
    std::vector<std::string> users_;
    /// Indexes into `users_`. A client can send thousands of users, or one long name with thousands
    /// of hashes.
    std::map<std::string, std::set<std::size_t>> users_by_hash_;
};

}  // namespace dlog::schema
