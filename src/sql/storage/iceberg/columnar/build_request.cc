#include "iceberg/columnar/build_request.h"

#include <sstream>
#include <utility>

namespace dlog::columnar {
namespace {

std::optional<FileName> read_file_name(std::istream& words) {
    std::string word;
    words >> word;
    return parse_file_name(word);
}

}  // namespace

std::string BuildRequest::text() const {
    std::string text = "build " + topic + ' ' + target.text();
    for (const FileName& input : inputs) text += ' ' + input.text();
    return text;
}

std::string BuildResponse::text() const {
    std::string text = name.text() + ' ' + std::to_string(row_count);
    for (const auto& [offsets, epoch] : sources) {
        text += ' ' + std::to_string(offsets.first) + ' ' + std::to_string(offsets.end) + ' ' +
                std::to_string(epoch);
    }
    return text;
}

std::optional<BuildRequest> parse_build_request(std::string_view text) {
    std::istringstream words{std::string(text)};
    std::string verb;
    std::string topic;
    words >> verb >> topic;
    auto target = read_file_name(words);
    if (!target) return std::nullopt;
    BuildRequest request{.topic = std::move(topic), .target = *std::move(target)};
    while (auto input = read_file_name(words)) request.inputs.push_back(*std::move(input));
    if (request.text() != text) return std::nullopt;
    return request;
}

std::optional<BuildResponse> parse_build_response(std::string_view text) {
    std::istringstream words{std::string(text)};
    auto name = read_file_name(words);
    if (!name) return std::nullopt;
    BuildResponse response{.name = *std::move(name)};
    words >> response.row_count;
    for (SourceRange source; words >> source.offsets.first >> source.offsets.end >> source.epoch;) {
        response.sources.push_back(source);
    }
    if (response.row_count < 0 || response.text() != text) return std::nullopt;
    return response;
}

}  // namespace dlog::columnar
