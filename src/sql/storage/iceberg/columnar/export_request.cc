#include "iceberg/columnar/export_request.h"

#include <iomanip>
#include <sstream>

namespace dlog::columnar {
namespace {

/// The builder exports no type that is nested this deeply.
constexpr int kFieldDepthMax = 16;

void write_fields(std::ostream& words, const std::vector<iceberg::Field>& fields) {
    words << ' ' << fields.size();
    for (const iceberg::Field& field : fields) {
        words << ' ' << field.id << ' ' << std::quoted(field.name) << ' '
              << std::quoted(field.type);
        write_fields(words, field.children);
    }
}

/// Sets the stream's fail bit if the fields are malformed.
std::vector<iceberg::Field> read_fields(std::istream& words, int depth) {
    if (depth > kFieldDepthMax) words.setstate(std::ios::failbit);
    std::size_t count = 0;
    words >> count;
    std::vector<iceberg::Field> fields;
    while (words && fields.size() < count) {
        iceberg::Field& field = fields.emplace_back();
        words >> field.id >> std::quoted(field.name) >> std::quoted(field.type);
        field.children = read_fields(words, depth + 1);
        if ((field.type == "list" && field.children.size() != 1) ||
            (field.type == "map" && field.children.size() != 2))
            words.setstate(std::ios::failbit);
    }
    return fields;
}

}  // namespace

std::string ExportRequest::text() const {
    return "export " + topic + ' ' + topic_id + ' ' + std::to_string(partition) + ' ' +
           std::to_string(offsets.first) + ' ' + std::to_string(offsets.end);
}

std::string ExportResponse::text() const {
    std::ostringstream words;
    words << row_count << ' ' << bytes << ' ' << checksum << ' ' << schema.id;
    write_fields(words, schema.fields);
    for (const auto& [offsets, epoch] : sources)
        words << ' ' << offsets.first << ' ' << offsets.end << ' ' << epoch;
    return words.str();
}

std::optional<ExportRequest> parse_export_request(std::string_view text) {
    std::istringstream words{std::string(text)};
    std::string verb;
    ExportRequest request;
    words >> verb >> request.topic >> request.topic_id >> request.partition >>
        request.offsets.first >> request.offsets.end;
    if (request.text() != text) return std::nullopt;
    return request;
}

std::optional<ExportResponse> parse_export_response(std::string_view text) {
    std::istringstream words{std::string(text)};
    ExportResponse response;
    words >> response.row_count >> response.bytes >> response.checksum >> response.schema.id;
    response.schema.fields = read_fields(words, 0);
    if (!words || response.row_count < 0 || response.bytes < 0) return std::nullopt;
    for (SourceRange source; words >> source.offsets.first >> source.offsets.end >> source.epoch;)
        response.sources.push_back(source);
    if (response.text() != text) return std::nullopt;
    return response;
}

}  // namespace dlog::columnar
