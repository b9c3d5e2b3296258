/// The setting `sql.authors`: the users who wrote a topic's view and its column defaults. Only
/// these definitions can use a privilege. The format is in docs/formats/metadata-log.md.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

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
    std::map<std::string, std::set<std::string>> hashes_by_user_;
};

}  // namespace dlog::schema
