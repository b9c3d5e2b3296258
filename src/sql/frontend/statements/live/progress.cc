#include "statements/live/progress.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <map>
#include <span>
#include <utility>

#include "base/parse_number.h"
#include "base/split.h"

namespace dlog::live {

namespace {

constexpr std::int64_t kVersion = 1;

void append(std::string& text, std::initializer_list<std::int64_t> numbers) {
    for (const std::int64_t number : numbers) text.append(" ").append(std::to_string(number));
}

void append_counts(std::string& text, std::string_view name, const RecordCounts& counts) {
    if (!counts.spans().empty()) text.append(";t ").append(name);
    for (const RecordCounts::Span& span : counts.spans())
        append(text, {span.from, span.to, span.count, 0});
}

/// Rejects numbers outside the range that `progress_text` writes, since sums could overflow.
std::optional<std::vector<std::int64_t>> parse_numbers(std::span<const std::string_view> words) {
    std::vector<std::int64_t> numbers;
    for (const std::string_view word : words) {
        std::int64_t& number = numbers.emplace_back();
        if (!parse_into(word, number)) return std::nullopt;
        if (number < kNoTime || number > -kNoTime) return std::nullopt;
    }
    return numbers;
}

/// The excluded transactions by input and partition.
using ParsedExclusions =
    std::map<std::pair<std::string, std::size_t>, std::vector<contract::ExcludedTransaction>>;

bool parse_excluded(std::span<const std::string_view> words, const Progress& progress,
                    ParsedExclusions& exclusions) {
    const auto input = progress.inputs.find(std::string(words[0]));
    std::size_t partition = 0;
    contract::ExcludedTransaction one;
    if (input == progress.inputs.end() || !parse_into(words[1], partition) ||
        partition >= input->second.size() || !parse_into(words[2], one.first) ||
        !parse_into(words[3], one.producer))
        return false;
    auto& excluded = exclusions[{input->first, partition}];
    if (!excluded.empty() && one < excluded.back()) return false;
    excluded.push_back(one);
    return 0 <= one.first && one.first < input->second[partition].end;
}

bool parse_hold(std::span<const std::string_view> words, Progress& progress) {
    const auto numbers = parse_numbers(words);
    if (numbers) progress.holds[{numbers->at(0), numbers->at(1)}] = numbers->at(2);
    return numbers.has_value();
}

bool parse_counts(std::span<const std::int64_t> numbers, RecordCounts& counts) {
    for (std::size_t i = 0; i < numbers.size(); i += 4) {
        if (numbers[i] >= numbers[i + 1] || numbers[i + 2] < 0) return false;
        counts.add({.from = numbers[i], .to = numbers[i + 1], .count = numbers[i + 2]});
    }
    return true;
}

bool parse_part(std::string_view part, Progress& progress, ParsedExclusions& exclusions) {
    const std::vector<std::string_view> words = split_at(part, ' ');
    if (words.size() == 5 && words[0] == "x")
        return parse_excluded(std::span(words).subspan(1), progress, exclusions);
    if (words.size() == 2 && (words[0] == "e" || words[0] == "m")) {
        std::int64_t& count = words[0] == "e" ? progress.errors : progress.misfits;
        return parse_into(words[1], count) && count > 0 && count <= -kNoTime;
    }
    if (words.size() == 4 && words[0] == "w")
        return parse_hold(std::span(words).subspan(1), progress);
    const auto parsed =
        words.size() < 2 ? std::nullopt : parse_numbers(std::span(words).subspan(2));
    if (!parsed) return false;
    const std::vector<std::int64_t>& numbers = *parsed;
    const std::string name(words[1]);
    if (words[0] == "i" && numbers.size() % 2 == 0) {
        for (std::size_t i = 0; i < numbers.size(); i += 2)
            progress.inputs[name].push_back({.first = numbers[i], .end = numbers[i + 1]});
        return true;
    }
    if (words[0] == "p") return progress.epochs.emplace(name, numbers).second;
    if (words[0] != "t" || numbers.size() % 4 != 0) return false;
    if (name == "frozen" && !numbers.empty()) {
        progress.frozen = numbers[0];
        return true;
    }
    if (name == "counts") return parse_counts(numbers, progress.counts);
    if (name == "joined") return parse_counts(numbers, progress.joined_counts);
    for (std::size_t i = 0; i < numbers.size(); i += 4)
        progress.times[name].push_back(
            TimeIndex({numbers[i], numbers[i + 1]}, {numbers[i + 2], numbers[i + 3]}));
    return true;
}

}  // namespace

void Progress::keep_activity_of(const Progress& earlier) {
    for (auto& [name, partitions] : times) {
        const auto known = earlier.times.find(name);
        if (known == earlier.times.end()) continue;
        for (std::size_t i = 0; i < std::min(partitions.size(), known->second.size()); ++i)
            if (partitions[i].last() == known->second[i].last())
                partitions[i].active_at = known->second[i].active_at;
    }
}

std::string progress_text(const Progress& progress) {
    std::string text = std::to_string(kVersion);
    append(text, {progress.shape, progress.closed, progress.late, progress.missed});
    for (const auto& [id, partitions] : progress.inputs) {
        text += ";i " + id;
        for (const contract::OffsetRange& cut : partitions) append(text, {cut.first, cut.end});
        for (std::size_t i = 0; i < partitions.size(); ++i) {
            for (const contract::ExcludedTransaction& one : partitions[i].excluded) {
                text += ";x " + id;
                append(text, {static_cast<std::int64_t>(i), one.first, one.producer});
            }
        }
    }
    for (const auto& [transaction, watermark] : progress.holds) {
        text += ";w";
        append(text, {transaction.first, transaction.second, watermark});
    }
    for (const auto& [name, partitions] : progress.times) {
        text += ";t " + name;
        for (const TimeIndex& index : partitions)
            append(text, {index.used().offset, index.used().newest, index.last().offset,
                          index.last().newest});
    }
    for (const auto& [ids, epochs] : progress.epochs) {
        text += ";p " + ids;
        for (const std::int64_t epoch : epochs) append(text, {epoch});
    }
    if (progress.errors > 0) text += ";e " + std::to_string(progress.errors);
    if (progress.misfits > 0) text += ";m " + std::to_string(progress.misfits);
    append_counts(text, "counts", progress.counts);
    append_counts(text, "joined", progress.joined_counts);
    if (progress.frozen != kNoTime) append(text.append(";t frozen"), {progress.frozen, 0, 0, 0});
    return text;
}

std::optional<Progress> parse_progress(std::string_view text) {
    const std::vector<std::string_view> parts = split_at(text, ';');
    const auto head = parts.empty() ? std::nullopt : parse_numbers(split_at(parts[0], ' '));
    if (!head || head->size() != 5 || head->front() != kVersion) return std::nullopt;
    Progress progress{
        .shape = (*head)[1], .closed = (*head)[2], .late = (*head)[3], .missed = (*head)[4]};
    ParsedExclusions exclusions;
    for (std::size_t i = 1; i < parts.size(); ++i)
        if (!parse_part(parts[i], progress, exclusions)) return std::nullopt;
    for (auto& [place, excluded] : exclusions)
        progress.inputs[place.first][place.second].excluded =
            contract::ExcludedTransactions(std::move(excluded));
    return progress;
}

}  // namespace dlog::live
