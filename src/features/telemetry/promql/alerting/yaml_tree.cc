#include "telemetry/promql/alerting/yaml_tree.h"

#include <yaml.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::alerting {

namespace {

constexpr std::size_t kYamlDepthMax = 16;
constexpr std::size_t kExpandedBytesMax = 4 * kYamlBytesMax;
/// Fixed size charged per node, so that the number of empty nodes is also bounded.
constexpr std::size_t kNodeBytes = 32;

std::string from_yaml_chars(const yaml_char_t* text) {
    return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

class Reader {
  public:
    explicit Reader(std::string_view text) : text_(text) {
        const int is_made = yaml_parser_initialize(&parser_);
        DLOG_ASSERT(is_made == 1);
        const char* const bytes = text.empty() ? "" : text.data();
        yaml_parser_set_input_string(&parser_, reinterpret_cast<const yaml_char_t*>(bytes),
                                     text.size());
    }
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;
    ~Reader() {
        yaml_event_delete(&event_);
        yaml_parser_delete(&parser_);
    }

    Read<YamlPtr> document() {
        DLOG_TRY(advance());
        DLOG_ASSERT(event_.type == YAML_STREAM_START_EVENT);
        DLOG_TRY(advance());
        if (event_.type == YAML_STREAM_END_EVENT) return std::make_shared<const YamlNode>();
        DLOG_TRY(advance());
        DLOG_TRY_ASSIGN(YamlPtr root, node(0));
        DLOG_TRY(advance());
        DLOG_TRY(advance());
        if (event_.type != YAML_STREAM_END_EVENT) return reject("only one document is allowed");
        return root;
    }

  private:
    [[nodiscard]] std::size_t line() const { return event_.start_mark.line + 1; }
    [[nodiscard]] std::unexpected<YamlError> reject(std::string text) const {
        return unexpected(YamlError{line(), std::move(text)});
    }

    Read<void> advance() {
        yaml_event_delete(&event_);
        if (yaml_parser_parse(&parser_, &event_) == 1) return {};
        // For invalid UTF-8, libyaml reports the byte offset but not the line.
        const auto before = text_.substr(0, parser_.problem_offset);
        const auto lines = parser_.error == YAML_READER_ERROR
                               ? static_cast<std::size_t>(std::ranges::count(before, '\n'))
                               : parser_.problem_mark.line;
        const std::string problem = parser_.problem == nullptr ? "out of memory" : parser_.problem;
        return unexpected(YamlError{lines + 1, "invalid YAML: " + problem});
    }

    /// Reads one node. The current event must be the node's first event.
    Read<YamlPtr> node(std::size_t depth) {
        if (depth > kYamlDepthMax) return reject("the YAML is nested too deeply");
        if (event_.type == YAML_ALIAS_EVENT) return alias();
        YamlNode made{.line = line(), .expanded_bytes = kNodeBytes};
        std::string anchor;
        if (event_.type == YAML_SCALAR_EVENT) {
            anchor = from_yaml_chars(event_.data.scalar.anchor);
            read_scalar(made);
            DLOG_TRY(count(made.expanded_bytes));
        } else if (event_.type == YAML_SEQUENCE_START_EVENT) {
            anchor = from_yaml_chars(event_.data.sequence_start.anchor);
            DLOG_TRY(read_list(made, depth));
        } else {
            DLOG_ASSERT(event_.type == YAML_MAPPING_START_EVENT);
            anchor = from_yaml_chars(event_.data.mapping_start.anchor);
            DLOG_TRY(read_map(made, depth));
        }
        if (made.height > kYamlDepthMax) return reject("the YAML is nested too deeply");
        YamlPtr whole = std::make_shared<const YamlNode>(std::move(made));
        if (!anchor.empty()) anchors_[anchor] = whole;
        return whole;
    }

    Read<YamlPtr> alias() {
        const std::string name = from_yaml_chars(event_.data.alias.anchor);
        const auto found = anchors_.find(name);
        if (found == anchors_.end()) return reject("anchor &" + name + " is not defined");
        DLOG_TRY(count(found->second->expanded_bytes));
        return found->second;
    }

    Read<void> count(std::size_t bytes) {
        expanded_bytes_ += bytes;
        if (expanded_bytes_ <= kExpandedBytesMax) return {};
        return reject("the file is too large after alias expansion");
    }

    void read_scalar(YamlNode& made) const {
        const auto& scalar = event_.data.scalar;
        const std::string_view text(reinterpret_cast<const char*>(scalar.value), scalar.length);
        const bool is_null_word =
            text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL";
        if (is_null_word && scalar.plain_implicit != 0) return;
        made.kind = YamlNode::Kind::kText;
        made.text = text;
        made.expanded_bytes += text.size();
    }

    Read<YamlPtr> child(YamlNode& parent, std::size_t depth) {
        DLOG_TRY_ASSIGN(YamlPtr read, node(depth + 1));
        parent.expanded_bytes += read->expanded_bytes;
        parent.height = std::max(parent.height, read->height + 1);
        return read;
    }

    Read<void> read_list(YamlNode& made, std::size_t depth) {
        made.kind = YamlNode::Kind::kList;
        DLOG_TRY(count(kNodeBytes));
        while (true) {
            DLOG_TRY(advance());
            if (event_.type == YAML_SEQUENCE_END_EVENT) return {};
            DLOG_TRY_ASSIGN(YamlPtr item, child(made, depth));
            made.items.push_back(std::move(item));
        }
    }

    Read<void> read_map(YamlNode& made, std::size_t depth) {
        made.kind = YamlNode::Kind::kMap;
        DLOG_TRY(count(kNodeBytes));
        std::set<std::string> names;
        std::vector<YamlPtr> merged;
        while (true) {
            DLOG_TRY(advance());
            if (event_.type == YAML_MAPPING_END_EVENT) break;
            const std::size_t name_line = line();
            DLOG_TRY_ASSIGN(const YamlPtr name, child(made, depth));
            if (name->kind != YamlNode::Kind::kText) {
                return reject("expected a key; a value that begins with { must be quoted");
            }
            if (!names.insert(name->text).second) return reject(name->text + " is defined twice");
            DLOG_TRY(advance());
            DLOG_TRY_ASSIGN(YamlPtr value, child(made, depth));
            if (name->text == "<<") {
                merged = value->kind == YamlNode::Kind::kList ? value->items : std::vector{value};
            } else {
                made.members.push_back({name->text, name_line, std::move(value)});
            }
        }
        // The map's own members take precedence, then earlier merged maps
        // (yaml.org/type/merge.html).
        for (const YamlPtr& other : merged) {
            if (other->kind != YamlNode::Kind::kMap)
                return unexpected(YamlError{made.line, "the merge key << accepts only maps"});
            for (const YamlMember& member : other->members) {
                if (names.insert(member.name).second) made.members.push_back(member);
            }
        }
        return {};
    }

    const std::string_view text_;
    yaml_parser_t parser_{};
    yaml_event_t event_{};
    std::map<std::string, YamlPtr> anchors_;
    std::size_t expanded_bytes_ = 0;
};

}  // namespace

std::expected<YamlPtr, YamlError> parse_yaml(std::string_view text) {
    if (text.size() > kYamlBytesMax) return unexpected(YamlError{1, "the file exceeds 4 MiB"});
    return Reader(text).document();
}

}  // namespace dlog::alerting
