// Compares the schema of a request with registered ones: for equality, and for compatibility.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/joined.h"
#include "base/result.h"
#include "registry/confluent/handler.h"

namespace dlog::confluent {

namespace {

constexpr std::size_t kReasonsMax = 20;

bool normalizes(const Handler& handler) {
    return handler.request.flag("normalize") ||
           handler.state.config_of(handler.request.subject).normalize.value_or(false);
}

bool is_pending(const auto& result) {
    return !result && result.error().code == Code::kPending;
}

/// Returns the reasons why `reader` cannot read the data of `writer`.
Result<std::vector<std::string>> read_problems(const Handler& handler, const SchemaPtr& reader,
                                               const SchemaPtr& writer) {
    if (reader->type != writer->type) return std::vector<std::string>{"the schema types differ"};
    DLOG_TRY_ASSIGN(Source reader_source, handler.resolve(reader));
    DLOG_TRY_ASSIGN(Source writer_source, handler.resolve(writer));
    DLOG_TRY_ASSIGN(const Analysis* analysis,
                    handler.analyses.find({std::move(reader_source), std::move(writer_source)}));
    return analysis->problems;
}

}  // namespace

Result<Source> Handler::resolve(SchemaPtr schema) const {
    const Error exhausted{Code::kTooLarge,
                          "The subject's versions have too many references to compare them all."};
    if (reference_budget == 0) return std::unexpected(exhausted);
    DLOG_TRY_ASSIGN(Source source, resolve_references(state, std::move(schema)));
    std::size_t count = source.schema->references.size();
    for (const auto& [reference, other] : source.references) count += other->references.size();
    reference_budget -= std::min(count, reference_budget);
    return source;
}

Result<const Analysis*> Handler::compile(SchemaPtr schema) const {
    DLOG_TRY_ASSIGN(Source source, resolve(std::move(schema)));
    DLOG_TRY_ASSIGN(const Analysis* analysis, analyses.find({std::move(source)}));
    if (analysis->problems.empty()) return analysis;
    return fail(Code::kInvalidSchema, "Invalid schema: " + joined(analysis->problems, "; ") + ".");
}

Result<Schema> Handler::canonical_schema() const {
    Schema schema = *request.schema;
    std::set<std::string_view> names;
    for (Reference& reference : schema.references) {
        DLOG_TRY(authorize(access::Operation::kDescribe, reference.subject));
        if (!names.insert(reference.name).second) {
            return fail(Code::kInvalidSchema, "Two references are named " + reference.name + ".");
        }
        const Subject* const subject = state.find_subject(reference.subject);
        if (subject == nullptr || reference.version != kLatestVersion) continue;
        for (const auto& [number, version] : subject->versions | std::views::reverse) {
            if (version.is_deleted) continue;
            reference.version = number;
            break;
        }
    }
    const SchemaPtr given = make_schema(schema);
    // The compiled schema reveals indirect references too.
    DLOG_TRY_ASSIGN(const Source source, resolve(given));
    for (const auto& [reference, referenced] : source.references) {
        DLOG_TRY(authorize(access::Operation::kDescribe, reference.subject));
    }
    DLOG_TRY_ASSIGN(const Analysis* analysis, compile(given));
    schema.text = normalizes(*this) ? analysis->normalized : analysis->canonical;
    if (normalizes(*this)) std::ranges::sort(schema.references, {}, &Reference::name);
    if (schema.size_bytes() > kSchemaBytesMax) {
        return fail(Code::kTooLarge, "The schema exceeds 1 MiB in its canonical form.");
    }
    schema.guid.clear();
    return schema;
}

Result<const Version*> Handler::find_match(const Schema& schema, bool with_deleted) const {
    std::vector<const Version*> candidates = versions(with_deleted);
    std::ranges::reverse(candidates);
    const std::set references(schema.references.begin(), schema.references.end());
    const auto is_shared = [&](const Reference& one) { return references.contains(one); };
    // Serializers send neither metadata nor rules, and must find the version that has them.
    std::erase_if(candidates, [&](const Version* version) {
        const Schema& other = *version->schema;
        return other.type != schema.type || other.references.size() != references.size() ||
               !std::ranges::all_of(other.references, is_shared) ||
               (!schema.metadata.empty() && other.metadata != schema.metadata) ||
               (!schema.rule_set.empty() && other.rule_set != schema.rule_set);
    });
    for (const Version* const version : candidates) {
        if (version->schema->text == schema.text) return version;
    }
    bool is_waiting = false;
    for (const Version* const version : candidates) {
        if (!version->schema->is_foreign && !normalizes(*this)) continue;
        const auto analysis = compile(version->schema);
        if (!analysis && analysis.error().code == Code::kTooLarge) {
            return std::unexpected(analysis.error());
        }
        is_waiting = is_waiting || is_pending(analysis);
        // Another registry may have accepted a schema that is invalid here.
        if (is_waiting || !analysis) continue;
        const Analysis& other = **analysis;
        if ((normalizes(*this) ? other.normalized : other.canonical) == schema.text) return version;
    }
    if (is_waiting) return fail(Code::kPending, {});
    return nullptr;
}

std::vector<const Version*> Handler::predecessors() const {
    std::vector<const Version*> all = versions(false);
    const bool is_transitive = state.config_of(request.subject).compatibility->contains('_');
    if (!is_transitive && !all.empty()) return {all.back()};
    return all;
}

Result<std::vector<std::string>> Handler::incompatibilities(
    const SchemaPtr& schema, const std::vector<const Version*>& earlier) const {
    const std::string level = *state.config_of(request.subject).compatibility;
    std::vector<std::string> reasons;
    bool is_waiting = false;
    for (const Version* const version : earlier | std::views::reverse) {
        for (const bool is_backward : {true, false}) {
            if (!level.starts_with(is_backward ? "BACKWARD" : "FORWARD") &&
                !level.starts_with("FULL")) {
                continue;
            }
            const auto problems = is_backward ? read_problems(*this, schema, version->schema)
                                              : read_problems(*this, version->schema, schema);
            is_waiting = is_waiting || is_pending(problems);
            if (is_pending(problems)) continue;
            if (!problems) return std::unexpected(problems.error());
            const std::string other = "version " + std::to_string(version->number);
            const std::string prefix = is_backward ? "the new schema cannot read " + other
                                                   : other + " cannot read the new schema";
            for (const std::string& problem : *problems) {
                if (reasons.size() < kReasonsMax) reasons.push_back(prefix + ": " + problem);
            }
        }
    }
    if (is_waiting) return fail(Code::kPending, {});
    return reasons;
}

}  // namespace dlog::confluent
