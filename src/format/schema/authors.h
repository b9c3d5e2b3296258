/// The setting `sql.authors`: the users who wrote a topic's view and its column defaults. Only
/// these definitions can use a privilege. The format is in docs/formats/metadata-log.md.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

inline constexpr std::string_view kAuthorsSetting = "sql.authors";
/// The author of a definition whose real author was not recorded. It has no privilege unless the
/// cluster is open. No user has this name, because a principal has a type.
inline constexpr std::string_view kUnknownAuthor = "unknown";

/// Users are written as by `access::caller_text`.
using Authors = std::set<std::string>;

/// A definition needs the privileges of all of its authors. So a collision of the hashes that
/// identify definitions can only restrict them.
class AuthorList {
  public:
    /// Skips malformed lines.
    explicit AuthorList(std::string_view setting = {});

    [[nodiscard]] Authors of(std::string_view sql) const;
    void add(std::string_view sql, const Authors& authors);
    /// Names `kUnknownAuthor` for a definition that has no author. Ignores an empty text.
    void complete(std::string_view sql);
    [[nodiscard]] std::string text() const;

  private:
    /// May have duplicates.
    std::vector<std::string> users_;
    /// Indexes into `users_`. A client can send thousands of users, or one long name with thousands
    /// of hashes.
    std::map<std::string, std::set<std::size_t>> users_by_hash_;
};

}  // namespace dlog::schema
