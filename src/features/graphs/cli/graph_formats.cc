#include "graphs/cli/graph_formats.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <initializer_list>

#include "base/ascii.h"
#include "base/trim.h"
#include "cli/text_files.h"
#include "codec/stream_decompressor.h"

namespace dlog::cli {

namespace {

constexpr std::size_t kFormatHeadBytes = 16 << 10;

struct ForeignFormat {
    std::string_view name;
    std::string_view advice;
};

constexpr std::string_view kDecompressAdvice = "decompress it first";
constexpr std::string_view kRdfAdvice =
    "convert it to N-Quads, for example with Apache Jena's `riot --output=nquads FILE`, and use "
    "`dlog facts import`";
constexpr std::string_view kGraphAdvice =
    "convert it to CSV files of nodes and relationships, for example with NetworkX or Gephi, and "
    "use `dlog graph import`";

bool has_extension(std::string_view path, std::initializer_list<std::string_view> extensions) {
    const std::string name = lower_ascii(path);
    return std::ranges::any_of(extensions, [&](auto one) { return name.ends_with(one); });
}

bool starts_with_any(std::string_view text, std::initializer_list<std::string_view> starts) {
    return std::ranges::any_of(starts, [&](auto start) { return text.starts_with(start); });
}

/// Turtle and TriG may also start with a bracket or a brace, but not with these pairs.
bool starts_as_json(std::string_view text) {
    return !text.empty() && ((text[0] == '{' && trim(text.substr(1)).starts_with('"')) ||
                             (text[0] == '[' && trim(text.substr(1)).starts_with('{')));
}

std::optional<ForeignFormat> binary_format(std::string_view path, std::string_view head) {
    const codec::Compression compression = codec::file_compression(as_bytes(head));
    if (compression == codec::Compression::kGzip)
        return {{"compressed with gzip", kDecompressAdvice}};
    if (compression == codec::Compression::kZstd)
        return {{"compressed with zstd", kDecompressAdvice}};
    if (head.starts_with("\xFD\x37zXZ")) return {{"compressed with xz", kDecompressAdvice}};
    if (head.starts_with("BZh9")) return {{"compressed with bzip2", kDecompressAdvice}};
    if (head.starts_with("PK\x03\x04")) return {{"a zip archive", kDecompressAdvice}};
    if (head.starts_with("$HDT")) return {{"HDT", "convert it to N-Triples with hdt2rdf"}};
    if (head.starts_with("PAR1"))
        return {{"Parquet", "use `dlog topic import`, and then CREATE PROPERTY GRAPH"}};
    if (has_extension(path, {".dump"}))
        return {{"a Neo4j dump", "load it into Neo4j, and export CSV files or a Cypher script"}};
    if (has_extension(path, {".kryo"})) return {{"Gryo", kGraphAdvice}};
    return std::nullopt;
}

std::optional<ForeignFormat> text_format(std::string_view path, std::string_view text) {
    if (starts_with_any(text, {"<?xml", "<!DOCTYPE", "<!--", "<rdf:RDF ", "<rdf:RDF\n", "<graphml",
                               "<gexf", "<TriX"})) {
        if (text.contains("<graphml")) return {{"GraphML", kGraphAdvice}};
        if (text.contains("<gexf")) return {{"GEXF", kGraphAdvice}};
        if (text.contains("<TriX")) return {{"TriX", kRdfAdvice}};
        if (text.contains("rdf:RDF")) return {{"RDF/XML", kRdfAdvice}};
        return {{"XML", "convert it to CSV or Turtle"}};
    }
    if (starts_as_json(text)) {
        if (text.contains("\"@context\"") || text.contains("\"@id\""))
            return {{"JSON-LD", kRdfAdvice}};
        if (text.contains("\"outE\"") || text.contains("\"inE\"") || text.contains("\"g:Vertex\""))
            return {{"GraphSON", kGraphAdvice}};
        return {{"JSON", "use `dlog topic import`, and then CREATE PROPERTY GRAPH"}};
    }
    if (has_extension(path, {".gml"})) return {{"GML", kGraphAdvice}};
    if (has_extension(path, {".dot", ".gv"})) return {{"Graphviz DOT", kGraphAdvice}};
    return std::nullopt;
}

/// Recognizes a file that is meant for the other import command.
std::optional<ForeignFormat> other_format(GraphImporter importer, std::string_view path,
                                          std::string_view text) {
    if (importer == GraphImporter::kGraph) {
        if (has_extension(path, {".ttl", ".trig", ".nt", ".nq"}) ||
            starts_with_any(text, {"@prefix", "@base", "<http"}))
            return {{"RDF", "use `dlog facts import`"}};
    } else if (is_cypher_script(path, text)) {
        return {{"a Cypher script", "use `dlog graph import`"}};
    } else if (has_extension(path, {".csv"})) {
        return {{"CSV", "use `dlog graph import` or `dlog topic import`"}};
    }
    return std::nullopt;
}

}  // namespace

std::string head_of_file(const std::string& path) {
    std::error_code ignored;
    if (!std::filesystem::is_regular_file(path, ignored)) return {};
    std::string head(kFormatHeadBytes, '\0');
    std::ifstream file(path, std::ios::binary);
    file.read(head.data(), static_cast<std::streamsize>(head.size()));
    head.resize(static_cast<std::size_t>(file.gcount()));
    return head.substr(head.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
}

bool is_cypher_script(std::string_view path, std::string_view head) {
    if (has_extension(path, {".csv"})) return false;
    return has_extension(path, {".cypher", ".cql", ".cyp"}) ||
           starts_with_any(lower_ascii(trim(head)),
                           {"create ", "merge ", "match ", "unwind ", "//", "/*"});
}

std::optional<std::string> find_format_error(GraphImporter importer, std::string_view path,
                                             std::string_view head) {
    auto format = binary_format(path, head);
    if (!format) format = text_format(path, trim(head));
    if (!format) format = other_format(importer, path, trim(head));
    if (!format) return std::nullopt;
    return std::string(path) + " is " + std::string(format->name) + ", but this command reads " +
           (importer == GraphImporter::kGraph ? "CSV files and Cypher scripts"
                                              : "Turtle, TriG, N-Triples and N-Quads") +
           "\n  " + std::string(format->advice);
}

}  // namespace dlog::cli
