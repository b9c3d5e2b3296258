#include "registry/confluent/analysis.h"

#include <set>
#include <span>

#include "base/parse_number.h"
#include "base/result.h"

namespace dlog::confluent {

namespace {

constexpr std::size_t kReferencedBytesMax = 8 << 20;
constexpr std::size_t kProblemsMax = 100;
/// A problem quotes names from the schema, which may be long.
constexpr std::size_t kProblemBytesMax = 2000;

/// A message is a list of strings, each written as LENGTH:BYTES. A string may be a list itself.
void append_item(std::string& list, std::string_view item) {
    list.append(std::to_string(item.size())).append(":").append(item);
}

std::optional<std::vector<std::string_view>> split_items(std::string_view list, std::size_t most) {
    std::vector<std::string_view> items;
    while (!list.empty()) {
        const std::size_t colon = list.find(':');
        if (colon == std::string_view::npos || items.size() == most) return std::nullopt;
        const auto size = parse_as<std::size_t>(list.substr(0, colon));
        list.remove_prefix(colon + 1);
        if (!size || *size > list.size()) return std::nullopt;
        items.push_back(list.substr(0, *size));
        list.remove_prefix(*size);
    }
    return items;
}

std::string encode_source(const Source& source) {
    std::string list;
    append_item(list, serde::name_of(source.schema->type));
    append_item(list, source.schema->text);
    for (const auto& [reference, schema] : source.references) {
        append_item(list, reference.name);
        append_item(list, schema->text);
    }
    return list;
}

std::string source_key(const Source& source) {
    std::string key = source.schema->fingerprint;
    for (const auto& [reference, schema] : source.references) key += schema->fingerprint;
    return key;
}

}  // namespace

Result<Source> resolve_references(const State& state, SchemaPtr schema) {
    Source source{std::move(schema)};
    std::set<std::string_view> names;
    std::size_t size_bytes = 0;
    // Breadth-first, and each name once. So if two references use different versions of a third
    // schema, the nearer one decides, and a cycle ends.
    for (std::size_t next = 0; next <= source.references.size(); ++next) {
        const SchemaPtr user = next == 0 ? source.schema : source.references[next - 1].second;
        for (const Reference& reference : user->references) {
            const Version* const found = state.find_version(reference.subject, reference.version);
            if (found == nullptr || found->schema->type != user->type) {
                return fail(Code::kInvalidSchema,
                            "The reference \"" + reference.name + "\" needs version " +
                                std::to_string(reference.version) + " of the subject \"" +
                                reference.subject + "\", with the same schema type.");
            }
            if (!names.insert(reference.name).second) continue;
            size_bytes += found->schema->text.size();
            if (source.references.size() == kReferencesMax || size_bytes > kReferencedBytesMax) {
                return fail(Code::kTooLarge, "A schema may refer to 256 others, of 8 MiB in all.");
            }
            source.references.emplace_back(reference, found->schema);
        }
    }
    return source;
}

std::size_t Analysis::size_bytes() const {
    std::size_t size =
        sizeof(*this) + canonical.size() + normalized.size() + compiled.size() + serialized.size();
    for (const std::string& problem : problems) size += problem.size();
    return size;
}

std::string Query::key() const {
    return source_key(source) + (writer ? "<" + source_key(*writer) : "");
}

Result<const Analysis*> Analyses::find(Query query) {
    if (const auto found = known_.find(query.key()); found != known_.end()) {
        return found->second.get();
    }
    missing_.push_back(std::move(query));
    return fail(Code::kPending, {});
}

void Analyses::add(const Query& query, AnalysisPtr analysis) {
    known_.emplace(query.key(), std::move(analysis));
}

std::string encode_query(const Query& query) {
    std::string message;
    append_item(message, encode_source(query.source));
    if (query.writer) append_item(message, encode_source(*query.writer));
    return message;
}

std::optional<std::vector<SourceText>> decode_query(std::string_view message) {
    const auto lists = split_items(message, 2);
    if (!lists || lists->empty()) return std::nullopt;
    std::vector<SourceText> sources;
    for (const std::string_view list : *lists) {
        const auto items = split_items(list, 2 * (1 + kReferencesMax));
        if (!items || items->empty() || items->size() % 2 != 0) return std::nullopt;
        const auto type = serde::parse_schema_type((*items)[0]);
        if (!type) return std::nullopt;
        sources.push_back({*type, (*items)[1]});
        for (std::size_t at = 2; at < items->size(); at += 2) {
            sources.back().references.emplace_back((*items)[at], (*items)[at + 1]);
        }
    }
    return sources;
}

std::string encode_analysis(const Analysis& analysis) {
    std::string message;
    for (const std::string* const text :
         {&analysis.canonical, &analysis.normalized, &analysis.compiled, &analysis.serialized}) {
        append_item(message, *text);
    }
    for (const std::string& problem : analysis.problems) append_item(message, problem);
    return message;
}

std::optional<Analysis> decode_analysis(std::string_view message) {
    const auto items = split_items(message, 4 + kProblemsMax);
    if (!items || items->size() < 4) return std::nullopt;
    std::vector<std::string> problems;
    for (const std::string_view problem : std::span(*items).subspan(4))
        problems.emplace_back(problem.substr(0, kProblemBytesMax));
    return Analysis{.problems = std::move(problems),
                    .canonical = std::string((*items)[0]),
                    .normalized = std::string((*items)[1]),
                    .compiled = std::string((*items)[2]),
                    .serialized = std::string((*items)[3])};
}

}  // namespace dlog::confluent
