#include "telemetry/engine/logql/line.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/json.h"

namespace dlog::logql {

std::string labels_json(const Labels& labels) {
    const auto member_of = [](const Labels::value_type& label) {
        return json_string(label.first) + ':' + json_string(label.second);
    };
    return '{' + joined(labels, ",", member_of) + '}';
}

std::size_t bytes_of(const Labels& labels) {
    constexpr std::size_t kNodeBytes = sizeof(Labels::value_type) + 4 * sizeof(void*);
    std::size_t bytes = 0;
    for (const auto& [name, value] : labels) bytes += kNodeBytes + name.size() + value.size();
    return bytes;
}

std::string label_name_of(std::string_view key) {
    std::string name(key);
    std::ranges::replace_if(name, [](char c) { return !is_name_character(c); }, '_');
    return !name.empty() && is_digit(name[0]) ? '_' + name : name;
}

Line::Line(std::int64_t time_ns, std::string_view text, const Labels& stream, const Names* wanted)
    : time_ns_(time_ns), text_(text), stream_(stream), wanted_(wanted) {
    for (const auto& [name, value] : stream) set(name, value);
}

void Line::set_text(std::string text) {
    formatted_ = std::move(text);
    text_ = formatted_;
}

std::string Line::expand(const gotemplate::Template& format) {
    std::string text = format.expand_line(labels_, text_, kTextBytesMax);
    expanded_bytes_ += text.size();
    return text;
}

void Line::set(std::string_view name, std::string_view value) {
    if (wanted_ != nullptr && !wanted_->contains(name)) return;
    const auto found = labels_.find(name);
    if (found != labels_.end()) {
        found->second = value.substr(0, kTextBytesMax);
        if (value.empty()) labels_.erase(found);
    } else if (!value.empty() && !name.empty() && name.size() <= kNameBytesMax &&
               labels_.size() < kLabelsMax) {
        labels_.emplace(name, value.substr(0, kTextBytesMax));
    }
}

void Line::extract(std::string_view name, std::string_view value) {
    if (!stream_.contains(name)) return set(name, value);
    set(std::string(name) + "_extracted", value);
}

void Line::fail(std::string_view error, std::string_view details) {
    if (!labels_.emplace(kErrorLabel, error).second) return;
    set(kErrorDetailsLabel, details);
}

}  // namespace dlog::logql
