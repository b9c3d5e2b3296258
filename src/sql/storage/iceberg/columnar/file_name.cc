#include "iceberg/columnar/file_name.h"

#include <algorithm>
#include <charconv>

#include "base/ascii.h"
#include "base/hex.h"

namespace dlog::columnar {
namespace {

constexpr std::string_view kSortedBy = "by-";
constexpr std::string_view kSeriesMark = "index-";

/// Consumes a number and the separator after it. Leaves `number` unchanged if there is none.
template <class Number>
void take_number(std::string_view& text, Number& number, int base = 10) {
    const char* const end = std::from_chars(text.begin(), text.end(), number, base).ptr;
    text.remove_prefix(std::min(static_cast<std::size_t>(end - text.begin()) + 1, text.size()));
}

bool is_topic_id(std::string_view text) {
    return !text.empty() && std::ranges::all_of(text, [](char c) {
        return is_alphanumeric(c) || c == '-' || c == '_';
    });
}

}  // namespace

std::string FileName::series_id() const {
    return series == 0 ? topic_id : topic_id + '.' + hex(series, 16);
}

std::string FileName::text() const {
    std::string text = topic_id + '.' + std::to_string(partition) + '.' +
                       std::to_string(offsets.first) + '-' + std::to_string(offsets.end) + '.' +
                       std::to_string(epoch);
    if (generation != 0) text += '-' + std::to_string(generation);
    text += '.' + hex(columns, 8);
    if (clustering != 0) text += '-' + hex(clustering, 8);
    text += '.' + hex(checksum, 8) + '.';
    if (series != 0) return text + std::string(kSeriesMark) + hex(series, 16) + ".segment";
    if (sorted_by == 0) return text + "parquet";
    return text + std::string(kSortedBy) + std::to_string(sorted_by) + ".sorted";
}

std::optional<FileName> parse_file_name(std::string_view text) {
    const std::size_t dot = text.find('.');
    if (dot == std::string_view::npos) return std::nullopt;
    FileName name{.topic_id = std::string(text.substr(0, dot)), .offsets = {}};
    std::string_view rest = text.substr(dot + 1);
    take_number(rest, name.partition);
    take_number(rest, name.offsets.first);
    take_number(rest, name.offsets.end);
    const bool has_generation = rest.find('-') < rest.find('.');
    take_number(rest, name.epoch);
    if (has_generation) take_number(rest, name.generation);
    const bool is_clustered = rest.find('-') < rest.find('.');
    take_number(rest, name.columns, 16);
    if (is_clustered) take_number(rest, name.clustering, 16);
    take_number(rest, name.checksum, 16);
    if (rest.starts_with(kSortedBy)) {
        rest.remove_prefix(kSortedBy.size());
        take_number(rest, name.sorted_by);
    } else if (rest.starts_with(kSeriesMark)) {
        rest.remove_prefix(kSeriesMark.size());
        take_number(rest, name.series, 16);
    }
    const bool is_possible = is_topic_id(name.topic_id) && name.partition >= 0 &&
                             name.offsets.first >= 0 && !name.offsets.is_empty() &&
                             name.epoch >= 0 && name.sorted_by >= 0 && name.generation >= 0;
    // The round trip also validates the separators.
    if (!is_possible || name.text() != text) return std::nullopt;
    return name;
}

}  // namespace dlog::columnar
