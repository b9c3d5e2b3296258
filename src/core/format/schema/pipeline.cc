#include "schema/pipeline.h"

#include <algorithm>

#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"

namespace dlog::schema {

namespace {

constexpr std::size_t kPipelineBytesMax = 16 << 10;
constexpr std::size_t kPipelineOutputsMax = 8;
constexpr std::size_t kSha256Digits = 64;

using PipelineCheck = std::expected<void, std::string>;

void append_pipeline_field(std::string& text, std::string_view name, std::string_view value) {
    if (value.empty()) return;
    if (!text.empty()) text += '\n';
    text.append(name) += '=';
    for (const char c : value) text.append(c == '\n' ? "\n\t" : std::string_view(&c, 1));
}

std::expected<ModuleId, std::string> parse_module_id(std::string_view text) {
    const std::vector<std::string_view> parts = split_at(text, ' ');
    if (parts.size() != 2 || parts[0].size() != kSha256Digits ||
        parts[0].find_first_not_of(kHexDigits) != std::string_view::npos) {
        return unexpected("module must be a SHA-256 and a size");
    }
    const std::size_t bytes = parse_as<std::size_t>(parts[1]).value_or(0);
    if (bytes == 0 || bytes > kModuleBytesMax)
        return unexpected("a module must not be empty or larger than 32 MiB");
    return ModuleId{std::string(parts[0]), bytes};
}

PipelineCheck set_pipeline_field(Pipeline& pipeline, std::string_view name, std::string value) {
    const std::pair<std::string_view, std::string*> texts[] = {{"input", &pipeline.input},
                                                               {"rule", &pipeline.rule},
                                                               {"signature", &pipeline.signature},
                                                               {"function", &pipeline.function},
                                                               {"webhook", &pipeline.webhook}};
    for (const auto& [known, field] : texts) {
        if (name != known) continue;
        *field = std::move(value);
        return {};
    }
    if (name == "start" && value == "earliest") {
        pipeline.starts_at_earliest = true;
    } else if (name == "output") {
        if (std::ranges::count(pipeline.outputs, value) > 0)
            return unexpected("the output " + printable(value) + " is given twice");
        pipeline.outputs.push_back(std::move(value));
    } else if (name == "module") {
        DLOG_TRY_ASSIGN(pipeline.module, parse_module_id(value));
    } else if (name == "env") {
        const std::size_t equals = value.find('=');
        if (equals == 0 || equals == std::string::npos || value.contains('\0'))
            return unexpected("an environment variable must be NAME=VALUE");
        pipeline.environment.emplace_back(value.substr(0, equals), value.substr(equals + 1));
    } else {
        return unexpected("the field " + printable(name) + " is unknown or invalid");
    }
    return {};
}

PipelineCheck check_pipeline_fields(const Pipeline& pipeline) {
    if (pipeline.outputs.size() > kPipelineOutputsMax)
        return unexpected("there can be at most 8 outputs");
    if (pipeline.input.empty() && (!pipeline.rule.empty() || pipeline.starts_at_earliest))
        return unexpected("a rule or a start position needs an input topic");
    const int targets = int{!pipeline.outputs.empty()} + int{!pipeline.function.empty()} +
                        int{!pipeline.webhook.empty()} + int{!pipeline.signature.empty()};
    if (pipeline.is_function()) {
        if (targets != 1 || (pipeline.outputs.empty() && pipeline.signature.empty()))
            return unexpected("a function needs either output topics or an SQL signature");
        if (!pipeline.signature.empty() && !pipeline.input.empty())
            return unexpected("an SQL function has no input topic");
    } else if (pipeline.input.empty() || targets != 1 || !pipeline.signature.empty() ||
               !pipeline.environment.empty()) {
        return unexpected(
            "a trigger needs an input topic and one kind of target: topics, a function or a "
            "webhook");
    }
    return {};
}

}  // namespace

std::string ModuleId::chunk_key(std::size_t index) const {
    return "module/" + sha256 + '/' + std::to_string(index);
}

std::string pipeline_text(const Pipeline& pipeline) {
    std::string text;
    append_pipeline_field(text, "input", pipeline.input);
    append_pipeline_field(text, "start", pipeline.starts_at_earliest ? "earliest" : "");
    append_pipeline_field(text, "rule", pipeline.rule);
    for (const std::string& output : pipeline.outputs)
        append_pipeline_field(text, "output", output);
    if (pipeline.is_function()) {
        append_pipeline_field(text, "module",
                              pipeline.module.sha256 + ' ' + std::to_string(pipeline.module.bytes));
    }
    for (const auto& [name, value] : pipeline.environment)
        append_pipeline_field(text, "env", name + '=' + value);
    append_pipeline_field(text, "signature", pipeline.signature);
    append_pipeline_field(text, "function", pipeline.function);
    append_pipeline_field(text, "webhook", pipeline.webhook);
    return text;
}

std::expected<Pipeline, std::string> parse_pipeline(std::string_view text) {
    if (text.size() > kPipelineBytesMax) return unexpected("the definition exceeds 16 KiB");
    const std::vector<std::string_view> lines = split_at(text, '\n');
    Pipeline pipeline;
    for (std::size_t i = 0; i < lines.size();) {
        const std::string_view line = lines[i++];
        const std::size_t equals = line.find('=');
        if (equals == std::string_view::npos) return unexpected("each line must be NAME=VALUE");
        std::string value(line.substr(equals + 1));
        while (i < lines.size() && lines[i].starts_with('\t'))
            value.append("\n").append(lines[i++].substr(1));
        if (value.empty()) return unexpected("each line must be NAME=VALUE");
        DLOG_TRY(set_pipeline_field(pipeline, line.substr(0, equals), std::move(value)));
    }
    DLOG_TRY(check_pipeline_fields(pipeline));
    return pipeline;
}

void ModuleAssembler::add(std::string_view key, std::optional<std::string_view> value) {
    if (!key.starts_with("module/")) return;
    const auto index = parse_as<std::size_t>(key.substr(key.rfind('/') + 1));
    if (!index || *index >= id_.chunk_count() || key != id_.chunk_key(*index)) return;
    chunks_.erase(*index);
    if (value && value->size() <= kModuleChunkBytes) chunks_.emplace(*index, *value);
}

std::optional<std::string> ModuleAssembler::assemble() const {
    std::string module;
    for (const auto& [index, chunk] : chunks_) module += chunk;
    if (chunks_.size() != id_.chunk_count() || module.size() != id_.bytes) return std::nullopt;
    return module;
}

}  // namespace dlog::schema
