#include "graphs/cli/csv.h"

#include <algorithm>

namespace dlog::cli {

bool CsvReader::take(std::string_view line) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (is_quoted_) {
        values_.back() += '\n';
    } else {
        values_.assign(1, "");
    }
    for (std::size_t i = 0; i < line.size(); ++i) {
        const char c = line[i];
        std::string& value = values_.back();
        if (is_quoted_) {
            if (c != '"') {
                value += c;
            } else if (i + 1 < line.size() && line[i + 1] == '"') {
                value += line[++i];
            } else {
                is_quoted_ = false;
            }
        } else if (c == ',') {
            values_.emplace_back();
        } else if (c == ' ' && ignores_spaces_) {
            const std::size_t end = std::min(line.find_first_not_of(' ', i), line.size());
            if (!value.empty() && end < line.size() && line[end] != ',') value.append(end - i, ' ');
            i = end - 1;
        } else if (c == '"' && value.empty()) {
            is_quoted_ = true;
        } else {
            value += c;
        }
    }
    return !is_quoted_;
}

}  // namespace dlog::cli
