#include "wire/startup_options.h"

#include <algorithm>
#include <cstddef>

#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::wire {

namespace {

using Options = std::vector<std::pair<std::string, std::string>>;

constexpr std::string_view kWhitespace = " \t\n\v\f\r";

std::vector<std::string> split_words(std::string_view text) {
    std::vector<std::string> words;
    bool is_within = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (kWhitespace.contains(text[at])) {
            is_within = false;
            continue;
        }
        if (!std::exchange(is_within, true)) words.emplace_back();
        if (text[at] == '\\' && at + 1 < text.size()) ++at;
        words.back() += text[at];
    }
    return words;
}

contract::Error wrong_option(const std::string& word) {
    return {.sqlstate = sqlstate::kSyntaxError,
            .message = "invalid command-line argument for server process: " + word,
            .hint = "Write options as -c name=value."};
}

}  // namespace

contract::Result<Options> parse_options(std::string_view text) {
    Options options;
    const std::vector<std::string> words = split_words(text);
    for (std::size_t at = 0; at < words.size(); ++at) {
        std::string option = words[at];
        if (option == "-c" && at + 1 < words.size()) {
            option = words[++at];
        } else if (option.starts_with("--") || option.starts_with("-c")) {
            option.erase(0, 2);
        } else {
            return unexpected(wrong_option(option));
        }
        const std::size_t sign = option.find('=');
        if (sign == std::string::npos || sign == 0) return unexpected(wrong_option(words[at]));
        std::string name = option.substr(0, sign);
        std::ranges::replace(name, '-', '_');
        options.emplace_back(std::move(name), option.substr(sign + 1));
    }
    return options;
}

}  // namespace dlog::wire
