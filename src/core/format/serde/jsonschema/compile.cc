/// Compiles a schema and its references to a program (`program.h`).
///
/// 1. Index each document: the base URI and draft of every subschema, and what each `$id` and
///    anchor identifies.
/// 2. Translate the subschemas that the root reaches, each once, to draft 2020-12's keywords.
///    Annotations and unknown keywords are dropped.
///
/// `$dynamicRef` and `$recursiveRef` are resolved here too. A schema in which their target depends
/// on the path of the evaluation is rejected.
#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "base/json.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "serde/jsonschema/program.h"
#include "serde/jsonschema/schema.h"

namespace dlog::jsonschema {
namespace {

constexpr std::size_t kSubschemasMax = 20'000;
constexpr int kDefaultDraft = 7;
constexpr int kUnknownDraft = 0;

int draft_named(std::string_view uri) {
    constexpr std::pair<std::string_view, int> kDrafts[] = {
        {"draft-04/", 4},      {"draft-06/", 6},      {"draft-07/", 7},
        {"draft/2019-09/", 8}, {"draft/2020-12/", 9}, {"", kDefaultDraft}};
    if (uri.ends_with('#')) uri.remove_suffix(1);
    for (const auto& [path, draft] : kDrafts)
        if (uri.ends_with("//json-schema.org/" + std::string(path) + "schema")) return draft;
    return kUnknownDraft;
}

/// Resolves a reference that has no fragment (RFC 3986 §5.2). `base` may itself be relative.
std::string resolve_uri(std::string_view base, std::string_view reference) {
    if (reference.empty()) return std::string(base);
    if (reference.substr(0, reference.find('/')).contains(':')) return std::string(reference);
    if (reference.starts_with("//"))
        return std::string(base.substr(0, base.find("//"))) += reference;
    const std::size_t scheme = base.find("://");
    const std::size_t root =
        scheme == std::string_view::npos ? 0 : std::min(base.find('/', scheme + 3), base.size());
    std::string path(reference.starts_with('/') ? "" : base.substr(root));
    path.erase(path.rfind('/') + 1);
    path += reference;
    std::vector<std::string_view> segments;
    for (const std::string_view segment : split_at(path, '/')) {
        if (segment == ".." && !segments.empty() && segments.back() != "..")
            segments.pop_back();
        else if (segment != "." && !segment.empty())
            segments.push_back(segment);
    }
    std::string uri(base.substr(0, root));
    for (const std::string_view segment : segments) (uri += uri.empty() ? "" : "/") += segment;
    return path.ends_with('/') ? uri + '/' : uri;
}

/// Replaces each escape, which is `mark` and `digits` more characters, by what `decode` returns.
template <class Decode>
std::string unescaped(std::string_view text, char mark, std::size_t digits, Decode decode) {
    std::string plain;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const bool is_escape = text[i] == mark && i + digits < text.size();
        plain += is_escape ? decode(text.substr(i + 1, digits)) : text[i];
        if (is_escape) i += digits;
    }
    return plain;
}

char byte_of_hex(std::string_view hex) {
    return static_cast<char>(parse_as<std::uint8_t>(hex, 16).value_or(0));
}

/// Returns the member or element that one token of a JSON Pointer selects (RFC 6901), or null.
const JsonValue* select_token(const JsonValue& parent, std::string_view token) {
    if (parent.kind != JsonValue::Kind::kArray)
        return parent.find(unescaped(
            token, '~', 1, [](std::string_view code) { return code == "1" ? '/' : '~'; }));
    const auto index = parse_as<std::size_t>(token);
    return index && *index < parent.children.size() ? &parent.children[*index] : nullptr;
}

const std::string* find_text(const JsonValue& schema, std::string_view name) {
    const JsonValue* const member = schema.find(name);
    return member != nullptr && member->kind == JsonValue::Kind::kString ? &member->text : nullptr;
}

class Compiler {
  public:
    /// The root comes first. `document` must outlive the compiler.
    void add_document(std::string_view name, const JsonValue& document) {
        const int draft =
            documents_.empty() ? kDefaultDraft : scopes_.at(documents_[0].second).draft;
        documents_.emplace_back(name, &document);
        identified_.emplace(name, &document);
        index(document, {std::string(name), std::string(name) + '#', draft});
    }

    std::expected<std::string, std::string> translate_all() {
        std::string program = "[";
        (void)node_of(*documents_[0].second);
        for (std::size_t i = 0; i < reached_.size() && error_.empty(); ++i) {
            if (i == kSubschemasMax)
                return std::unexpected("it has more than " + std::to_string(i) + " subschemas");
            program += (i == 0 ? "" : ",") + translate(*reached_[i]);
        }
        if (!error_.empty()) return std::unexpected(error_);
        return program + ']';
    }

  private:
    struct Scope {
        std::string base;
        std::string location;  ///< for errors
        int draft = kDefaultDraft;

        [[nodiscard]] Scope below(const JsonValue& parent, const JsonValue& item) const {
            const bool is_member = parent.kind == JsonValue::Kind::kObject;
            return {base,
                    location + '/' +
                        (is_member ? item.name.substr(0, 100) : std::to_string(item.position)),
                    draft};
        }
    };

    // ---- Step 1

    void index(const JsonValue& schema, Scope scope) {
        if (scopes_.contains(&schema)) return;
        if (const std::string* const uri = find_text(schema, "$schema"))
            scope.draft = draft_named(*uri);
        identify(schema, scope);
        scopes_.emplace(&schema, scope);
        if (schema.kind != JsonValue::Kind::kObject) return;
        for (const JsonValue& operand : schema.children) {
            const Shape shape = shape_of(operand);
            const Scope inner = scope.below(schema, operand);
            if (shape == Shape::kSchema) index(operand, inner);
            if (shape > Shape::kSchema)
                for (const JsonValue& item : operand.children)
                    index(item, inner.below(operand, item));
        }
    }

    /// The shape of a keyword in any draft. It is kValue if the keyword is unknown.
    static Shape shape_of(const JsonValue& operand) {
        const std::string& name = operand.name;
        if (name == "definitions" || name == "$defs" || name == "dependencies")
            return Shape::kSchemasByName;
        if (name == "additionalItems") return Shape::kSchema;
        if (name == "items" && operand.kind == JsonValue::Kind::kArray) return Shape::kSchemas;
        const auto found = std::ranges::find(keywords(), name, &KeywordInfo::name);
        return found == keywords().end() ? Shape::kValue : found->shape;
    }

    void identify(const JsonValue& schema, Scope& scope) {
        const std::string* const id = find_text(schema, scope.draft == 4 ? "id" : "$id");
        if (id != nullptr && (scope.draft > 7 || schema.find("$ref") == nullptr)) {
            const std::size_t hash = std::min(id->find('#'), id->size());
            scope.base = resolve_uri(scope.base, std::string_view(*id).substr(0, hash));
            identified_.emplace(scope.base + (hash + 1 < id->size() ? id->substr(hash) : ""),
                                &schema);
        }
        if (const std::string* const anchor = find_text(schema, "$anchor"))
            identified_.emplace(scope.base + '#' + *anchor, &schema);
        if (const std::string* const anchor = find_text(schema, "$dynamicAnchor")) {
            identified_.emplace(scope.base + '#' + *anchor, &schema);
            dynamic_anchors_[*anchor].insert(&schema);
        }
        if (const JsonValue* const flag = schema.find("$recursiveAnchor"); flag && flag->is_true())
            dynamic_anchors_[""].insert(&schema);
    }

    // ---- Step 2

    std::string fail(const JsonValue& schema, const std::string& problem) {
        if (error_.empty()) error_ = scopes_.at(&schema).location + problem;
        return {};
    }

    std::string node_of(const JsonValue& schema) {
        const auto [entry, is_new] = nodes_.emplace(&schema, reached_.size());
        if (is_new) reached_.push_back(&schema);
        return std::to_string(entry->second);
    }

    const JsonValue* find_resource(const std::string& base, std::string_view reference) const {
        const std::string uri = resolve_uri(base, reference);
        if (const auto found = identified_.find(uri); found != identified_.end())
            return found->second;
        for (const auto& [name, document] : documents_)
            if (!name.empty() && resolve_uri(base, name) == uri) return document;
        return nullptr;
    }

    const JsonValue* find_target(const JsonValue& schema, std::string_view reference) {
        const std::size_t hash = std::min(reference.find('#'), reference.size());
        const JsonValue* target =
            find_resource(scopes_.at(&schema).base, reference.substr(0, hash));
        if (target == nullptr || hash + 1 >= reference.size()) return target;
        const std::string fragment = unescaped(reference.substr(hash + 1), '%', 2, byte_of_hex);
        Scope scope = scopes_.at(target);
        if (!fragment.starts_with('/')) {
            const auto found = identified_.find(scope.base + '#' + fragment);
            return found == identified_.end() ? nullptr : found->second;
        }
        const std::vector<std::string_view> tokens = split_at(fragment, '/');
        for (const std::string_view token : std::span(tokens).subspan(1)) {
            const JsonValue* const item = select_token(*target, token);
            if (item == nullptr) return nullptr;
            scope = scopes_.contains(item) ? scopes_.at(item) : scope.below(*target, *item);
            target = item;
        }
        // The pointer may lead into an unknown keyword, which step 1 has skipped.
        index(*target, scope);
        return target;
    }

    /// Returns the outermost schema with the dynamic anchor that `target` has, or null if that
    /// depends on the path of the evaluation.
    const JsonValue* find_outermost(const JsonValue& target, std::string_view reference) {
        const std::string anchor(reference.substr(reference.find('#') + 1));
        const std::set<const JsonValue*>& candidates = dynamic_anchors_[anchor];
        if (!candidates.contains(&target) || candidates.size() == 1) return &target;
        for (const JsonValue* const candidate : candidates)
            if (scopes_.at(candidate).base == scopes_.at(documents_[0].second).base)
                return candidate;
        return nullptr;
    }

    std::string translate_references(const JsonValue& schema, int draft) {
        std::vector<std::string> targets;
        for (const std::string name : {"$ref", "$recursiveRef", "$dynamicRef"}) {
            const bool is_dynamic = name != "$ref";
            if (schema.find(name) == nullptr) continue;
            if (is_dynamic && draft != (name == "$dynamicRef" ? 9 : 8)) continue;
            const std::string* const reference = find_text(schema, name);
            if (reference == nullptr) return fail(schema, '/' + name + " must be a string");
            const JsonValue* target = find_target(schema, *reference);
            if (target == nullptr)
                return fail(schema, '/' + name + ": " + json_string(*reference) +
                                        " is neither in the schema nor in its references");
            if (is_dynamic) target = find_outermost(*target, *reference);
            if (target == nullptr)
                return fail(schema, '/' + name +
                                        " has several possible targets, which is supported only "
                                        "if the root schema has the anchor");
            targets.push_back(node_of(*target));
        }
        return targets.empty() ? "" : ",\"$ref\":" + json_array(targets);
    }

    /// Returns `,"KEYWORD":OPERAND`. Of an object, it takes the members that `is_wanted` selects.
    std::string translate_keyword(const JsonValue& schema, Keyword keyword,
                                  const JsonValue& operand,
                                  bool (*is_wanted)(const JsonValue&) = nullptr) {
        const KeywordInfo& info = info_of(keyword);
        std::string text;
        if (info.shape == Shape::kSchema) {
            text = node_of(operand);
        } else if (info.shape > Shape::kSchema || is_wanted != nullptr) {
            const bool is_object = info.shape != Shape::kSchemas;
            if (operand.kind != (is_object ? JsonValue::Kind::kObject : JsonValue::Kind::kArray))
                return fail(schema,
                            '/' + operand.name + " must be an " + (is_object ? "object" : "array"));
            for (const JsonValue* const item : operand.in_written_order()) {
                if (is_wanted != nullptr && !is_wanted(*item)) continue;
                (text += text.empty() ? "" : ",") += is_object ? json_string(item->name) + ':' : "";
                if (info.shape > Shape::kSchema)
                    text += node_of(*item);
                else
                    append_json(text, *item, MemberOrder::kSorted);
            }
            text = is_object ? '{' + text + '}' : '[' + text + ']';
        } else {
            append_json(text, operand, MemberOrder::kSorted);
        }
        const auto translated = parse_strict_json(text);
        if (!translated) return fail(schema, '/' + operand.name + ": " + translated.error());
        if (const auto checked = make_constraint(keyword, *translated); !checked)
            return fail(schema, '/' + operand.name + " must be " + checked.error());
        return ',' + json_string(info.name) + ':' + text;
    }

    /// Translates the keyword, and those of earlier drafts that it has replaced.
    std::string translate_in_draft(const JsonValue& schema, Keyword keyword, int draft) {
        const JsonValue* const operand = schema.find(info_of(keyword).name);
        const auto as = [&](Keyword name, const JsonValue* value,
                            bool (*is_wanted)(const JsonValue&) = {}) {
            return value == nullptr ? "" : translate_keyword(schema, name, *value, is_wanted);
        };
        if (draft < 8 && keyword == Keyword::kDependentRequired)
            return as(keyword, schema.find("dependencies"),
                      [](const JsonValue& item) { return item.kind == JsonValue::Kind::kArray; });
        if (draft < 8 && keyword == Keyword::kDependentSchemas)
            return as(keyword, schema.find("dependencies"),
                      [](const JsonValue& item) { return item.kind != JsonValue::Kind::kArray; });
        if (operand == nullptr || draft < info_of(keyword).draft || keyword == Keyword::kRef)
            return {};
        if (draft < 9 && keyword == Keyword::kItems && operand->kind == JsonValue::Kind::kArray)
            return as(Keyword::kPrefixItems, operand) + as(keyword, schema.find("additionalItems"));
        if (draft == 4 && (keyword == Keyword::kMinimum || keyword == Keyword::kMaximum)) {
            const auto exclusive = static_cast<Keyword>(std::to_underlying(keyword) + 1);
            const JsonValue* const flag = schema.find(info_of(exclusive).name);
            if (flag != nullptr && flag->is_true()) return as(exclusive, operand);
        }
        return as(keyword, operand);
    }

    std::string translate(const JsonValue& schema) {
        const int draft = scopes_.at(&schema).draft;
        if (schema.kind == JsonValue::Kind::kBoolean)
            return schema.is_true() ? "{}" : R"({"type":[]})";
        if (schema.kind != JsonValue::Kind::kObject)
            return fail(schema, " must be a schema: an object, true or false");
        if (draft == kUnknownDraft)
            return fail(schema, ": $schema must name draft 4, 6, 7, 2019-09 or 2020-12");
        std::string members = translate_references(schema, draft);
        // Up to draft 7, `$ref` overrides the keywords beside it.
        if (members.empty() || draft > 7)
            for (std::size_t i = 0; i < keywords().size(); ++i)
                members += translate_in_draft(schema, static_cast<Keyword>(i), draft);
        return '{' + members.erase(0, 1) + '}';
    }

    std::vector<std::pair<std::string_view, const JsonValue*>> documents_;
    std::map<const JsonValue*, Scope> scopes_;
    std::map<std::string, const JsonValue*> identified_;  ///< by URI
    /// By name. `$recursiveAnchor` has the empty name.
    std::map<std::string, std::set<const JsonValue*>> dynamic_anchors_;
    std::map<const JsonValue*, std::size_t> nodes_;
    std::vector<const JsonValue*> reached_;  ///< by node
    std::string error_;
};

}  // namespace

std::expected<Compiled, std::string> compile(std::string_view text,
                                             std::span<const Reference> references) {
    std::vector<Reference> sources = {{.name = "", .text = text}};
    sources.insert(sources.end(), references.begin(), references.end());
    std::deque<JsonValue> documents;
    Compiler compiler;
    for (const Reference& source : sources) {
        auto document = parse_strict_json(source.text);
        if (!document)
            return std::unexpected(
                (documents.empty() ? "" : "in " + json_string(source.name) + ", ") +
                document.error());
        compiler.add_document(source.name, documents.emplace_back(*std::move(document)));
    }
    auto program = compiler.translate_all();
    if (!program) return std::unexpected(program.error());
    if (const auto loaded = Schema::load(*program); !loaded) return std::unexpected(loaded.error());
    Compiled compiled{.canonical = {}, .normalized = {}, .program = *std::move(program)};
    append_json(compiled.canonical, documents[0]);
    append_json(compiled.normalized, documents[0], MemberOrder::kSorted);
    return compiled;
}

}  // namespace dlog::jsonschema
