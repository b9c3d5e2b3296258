#include "telemetry/engine/logql/indexed_words.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <variant>

#include "base/ascii.h"
#include "base/joined.h"
#include "wire/api/sql_text.h"

namespace dlog::logql {

namespace {

/// These bounds keep the query well within the limits of `matches`. Omitting a word only widens it.
constexpr std::size_t kWordsPerTextMax = 8;
constexpr std::size_t kImpliedWordsMax = 128;
constexpr std::size_t kImpliedWordBytesMax = 128;
/// A shorter prefix expands to so many words that a scan is cheaper.
constexpr std::size_t kPrefixBytesMin = 3;

/// The call of `matches` makes the statement fail on a node without the component `fulltext`.
constexpr std::string_view kFindMessageIndex =
    "SELECT matches(indexname, 'a') FROM pg_indexes WHERE tablename = 'dlog_logs' AND "
    "(indexdef LIKE '% USING fulltext (message)' OR "
    "indexdef LIKE '% USING fulltext (message) WITH (analyzer=''simple'')')";

/// A byte outside ASCII may belong to a letter, so it is not known to end a word.
bool separates_words(char c) {
    return static_cast<unsigned char>(c) < 0x80 && !is_alphanumeric(c);
}

/// Returns the terms of every line that contains `text`. The line may continue the text's first and
/// last word: "no route to" also occurs in "piano route tour". So the first word implies nothing,
/// and the last one only a prefix.
std::vector<std::string> terms_implied_by(std::string_view text) {
    std::vector<std::string> terms;
    for (std::size_t start = 1; start < text.size() && terms.size() < kWordsPerTextMax; ++start) {
        if (!separates_words(text[start - 1])) continue;
        const std::string_view rest = text.substr(start);
        const std::string word(rest.begin(), std::ranges::find_if_not(rest, is_alphanumeric));
        const bool is_whole = word.size() < rest.size() && separates_words(rest[word.size()]);
        if (word.size() >= (is_whole ? 1 : kPrefixBytesMin) &&
            word.size() <= kImpliedWordBytesMax) {
            terms.push_back('"' + word + (is_whole ? "\"" : "\"*"));
        }
    }
    return terms;
}

}  // namespace

std::string implied_words(const std::vector<Stage>& stages) {
    std::vector<std::string> conjuncts;
    std::size_t word_count = 0;
    for (const Stage& stage : stages) {
        // Later filters test the rewritten line.
        if (std::holds_alternative<LineFormat>(stage)) break;
        const auto* const filter = std::get_if<LineFilter>(&stage);
        if (filter == nullptr || filter->is_negated || !filter->patterns.empty()) continue;
        std::vector<std::string> alternatives;
        for (const std::string& text : filter->texts) {
            const std::vector<std::string> terms = terms_implied_by(text);
            word_count += terms.size();
            if (!terms.empty()) alternatives.push_back('(' + joined(terms, " ") + ')');
        }
        if (word_count > kImpliedWordsMax) break;
        if (!alternatives.empty() && alternatives.size() == filter->texts.size()) {
            conjuncts.push_back('(' + joined(alternatives, " OR ") + ')');
        }
    }
    return joined(conjuncts, " AND ");
}

std::string index_condition(api::Source& source, const std::vector<Stage>& stages) {
    const std::string words = implied_words(stages);
    if (words.empty()) return {};
    bool has_index = false;
    const auto take = [&has_index](const contract::Chunk& chunk) -> contract::Result<void> {
        has_index = has_index || chunk.row_count > 0;
        return {};
    };
    // After an error, the scan returns the same lines, or reports the error if it persists.
    if (!source.query(kFindMessageIndex, take) || !has_index) return {};
    return " AND matches(message, " + api::text_literal(words) + ')';
}

}  // namespace dlog::logql
