#include "strings/pattern/rewrite.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/utf8.h"

namespace dlog::pattern {

namespace {

constexpr std::int64_t kMemoryMax = 2 << 20;

/// After an empty match, Java advances by one character.
std::size_t next_character(std::string_view text, std::size_t at) {
    ++at;
    while (at < text.size() && !begins_character(text[at])) ++at;
    return at;
}

}  // namespace

std::expected<Rewrite, std::string> Rewrite::make(std::string_view pattern,
                                                  std::string_view replacement) {
    re2::RE2::Options options;
    options.set_log_errors(false);
    options.set_max_mem(kMemoryMax);
    Rewrite rewrite;
    rewrite.expression_ = std::make_shared<re2::RE2>(pattern, options);
    if (!rewrite.expression_->ok()) return std::unexpected(rewrite.expression_->error());
    DLOG_TRY(rewrite.parse(replacement));
    return rewrite;
}

std::expected<void, std::string> Rewrite::parse(std::string_view rest) {
    std::string literal;
    const int groups = expression_->NumberOfCapturingGroups();
    while (!rest.empty()) {
        const char c = rest.front();
        rest.remove_prefix(1);
        if (c == '\\') {
            if (rest.empty()) return std::unexpected("its replacement ends with a backslash");
            literal += rest.front();
            rest.remove_prefix(1);
            continue;
        }
        // If the pattern has groups, Kafka treats an out-of-range group number as literal text.
        const bool is_text = c != '$' || (groups > 0 && !rest.empty() && is_digit(rest.front()) &&
                                          rest.front() - '0' > groups);
        if (is_text) {
            literal += c;
            continue;
        }
        DLOG_TRY_ASSIGN(const int group, parse_group(rest));
        replacement_.push_back({.text = std::exchange(literal, {})});
        replacement_.push_back({.text = {}, .group = group});
    }
    replacement_.push_back({.text = std::move(literal)});
    return {};
}

std::expected<int, std::string> Rewrite::parse_group(std::string_view& rest) const {
    const int groups = expression_->NumberOfCapturingGroups();
    if (rest.starts_with('{')) {
        const std::size_t end = std::min(rest.find('}'), rest.size());
        const auto named =
            expression_->NamedCapturingGroups().find(std::string(rest.substr(1, end - 1)));
        if (end == rest.size() || named == expression_->NamedCapturingGroups().end()) {
            return std::unexpected("its replacement refers to an unknown group name");
        }
        rest.remove_prefix(end + 1);
        return named->second;
    }
    if (rest.empty() || !is_digit(rest.front()) || rest.front() - '0' > groups) {
        return std::unexpected("its replacement has a '$' without a valid group number");
    }
    int group = rest.front() - '0';
    rest.remove_prefix(1);
    // Consume further digits as long as they form a valid group number.
    while (!rest.empty() && is_digit(rest.front()) && group * 10 + rest.front() - '0' <= groups) {
        group = group * 10 + rest.front() - '0';
        rest.remove_prefix(1);
    }
    return group;
}

std::optional<std::string> Rewrite::apply(std::string_view text) const {
    if (!re2::RE2::FullMatch(text, *expression_)) return std::nullopt;
    std::vector<re2::StringPiece> groups(
        static_cast<std::size_t>(expression_->NumberOfCapturingGroups()) + 1);
    std::string result;
    std::size_t copied = 0;
    std::size_t from = 0;
    while (from <= text.size() &&
           expression_->Match(text, from, text.size(), re2::RE2::UNANCHORED, groups.data(),
                              static_cast<int>(groups.size()))) {
        const auto begin = static_cast<std::size_t>(groups[0].data() - text.data());
        const std::size_t end = begin + groups[0].size();
        result += text.substr(copied, begin - copied);
        for (const Piece& piece : replacement_) {
            if (piece.group < 0) {
                result += piece.text;
            } else if (const re2::StringPiece& found =
                           groups[static_cast<std::size_t>(piece.group)];
                       found.data() != nullptr) {
                result.append(found.data(), found.size());
            }
        }
        copied = end;
        from = end > begin ? end : next_character(text, end);
    }
    return result + std::string(text.substr(copied));
}

}  // namespace dlog::pattern
