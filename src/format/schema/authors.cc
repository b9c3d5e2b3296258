#include "schema/authors.h"

#include "base/siphash.h"
#include "base/split.h"

namespace dlog::schema {
namespace {

std::string definition_hash(std::string_view sql) {
    return std::to_string(SipHash<2, 4>::of(as_bytes(sql), 0, 0));
}

}  // namespace

AuthorList::AuthorList(std::string_view setting) {
    for (const std::string_view line : split_at(setting, '\n')) {
        const std::size_t space = line.find(' ');
        if (space == 0 || space == line.npos || space + 1 == line.size()) continue;
        auto& hashes = hashes_by_user_[std::string(line.substr(space + 1))];
        for (const std::string_view hash : split_at(line.substr(0, space), ','))
            hashes.emplace(hash);
    }
}

Authors AuthorList::of(std::string_view sql) const {
    const std::string hash = definition_hash(sql);
    Authors authors;
    for (const auto& [user, hashes] : hashes_by_user_)
        if (hashes.contains(hash)) authors.insert(user);
    return authors;
}

void AuthorList::add(std::string_view sql, const Authors& authors) {
    const std::string hash = definition_hash(sql);
    for (const std::string& user : authors) hashes_by_user_[user].insert(hash);
}

void AuthorList::complete(std::string_view sql) {
    if (!sql.empty() && of(sql).empty()) add(sql, {std::string(kUnknownAuthor)});
}

std::string AuthorList::text() const {
    std::string text;
    for (const auto& [user, hashes] : hashes_by_user_) {
        if (!text.empty()) text += '\n';
        for (const std::string& hash : hashes) text += hash + ',';
        text.back() = ' ';
        text += user;
    }
    return text;
}

}  // namespace dlog::schema
