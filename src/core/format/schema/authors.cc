#include "schema/authors.h"

#include "base/siphash.h"
#include "base/split.h"

namespace dlog::schema {

std::string definition_hash(std::string_view sql) {
    return std::to_string(SipHash<2, 4>::of(as_bytes(sql), 0, 0));
}

AuthorList::AuthorList(std::string_view setting) {
    for (const std::string_view line : split_at(setting, '\n')) {
        const std::size_t space = line.find(' ');
        if (space == 0 || space == line.npos || space + 1 == line.size()) continue;
        for (const std::string_view hash : split_at(line.substr(0, space), ','))
            users_by_hash_[std::string(hash)].insert(users_.size());
        users_.emplace_back(line.substr(space + 1));
    }
}

Authors AuthorList::of(std::string_view sql) const {
    const auto found = users_by_hash_.find(definition_hash(sql));
    if (found == users_by_hash_.end()) return {};
    Authors authors;
    for (const std::size_t user : found->second) authors.insert(users_[user]);
    return authors;
}

void AuthorList::add(std::string_view sql, const Authors& authors) {
    const std::string hash = definition_hash(sql);
    for (const std::string& user : authors) {
        users_by_hash_[hash].insert(users_.size());
        users_.push_back(user);
    }
}

void AuthorList::complete(std::string_view sql) {
    if (!sql.empty() && of(sql).empty()) add(sql, {std::string(kUnknownAuthor)});
}

std::string AuthorList::text() const {
    std::map<std::string_view, std::set<std::string>> hashes_by_user;
    for (const auto& [hash, users] : users_by_hash_)
        for (const std::size_t user : users) hashes_by_user[users_[user]].insert(hash);
    std::string text;
    for (const auto& [user, hashes] : hashes_by_user) {
        if (!text.empty()) text += '\n';
        for (const std::string& hash : hashes) text += hash + ',';
        text.back() = ' ';
        text += user;
    }
    return text;
}

}  // namespace dlog::schema
