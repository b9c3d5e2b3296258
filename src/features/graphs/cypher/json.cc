#include "graphs/cypher/json.h"

#include <array>
#include <charconv>
#include <cmath>

#include "base/json_text.h"
#include "base/result.h"
#include "base/text.h"
#include "graphs/cypher/json_reader.h"
#include "graphs/cypher/temporal.h"

namespace dlog::cypher {

namespace {

class ValueWriter {
  public:
    /// `is_exact` selects the lossless encoding that `decode` reads, instead of the display format.
    explicit ValueWriter(bool is_exact) : is_exact_(is_exact) {}

    std::string take() { return std::move(text_); }

    void write(const Value& value) {
        switch (value.kind()) {
            case Kind::kNull:
                text_ += "null";
                return;
            case Kind::kBoolean:
                text_ += value.boolean() ? "true" : "false";
                return;
            case Kind::kInteger:
                text_ += std::to_string(value.integer());
                return;
            case Kind::kFloat:
                return write(value.number());
            case Kind::kString:
                return write_text(value.text());
            case Kind::kList:
                return write_all(value.list());
            case Kind::kMap:
                return write(value.map());
            case Kind::kNode:
                return write(*value.node());
            case Kind::kRelationship:
                return write(*value.relationship());
            case Kind::kPath:
                return write(value.path());
            case Kind::kTemporal:
                return write_tagged(tag_of(value.temporal().kind), text_of(value.temporal()));
            case Kind::kDuration:
                return write_tagged("duration", text_of(value.duration()));
        }
    }

    void write_labels(const std::vector<std::string>& labels) {
        text_ += '[';
        for (const std::string& label : labels) {
            if (text_.back() != '[') text_ += ',';
            write_text(label);
        }
        text_ += ']';
    }

    void write(const Map& map) {
        text_ += '{';
        bool is_first = true;
        for (const auto& [key, value] : map) {
            if (!std::exchange(is_first, false)) text_ += ',';
            write_text(is_exact_ ? stored_name(key) : key);
            text_ += ':';
            write(value);
        }
        text_ += '}';
    }

    void add(std::string_view text) { text_ += text; }

  private:
    /// The display format escapes strings so that they cannot inject terminal control sequences.
    void write_text(std::string_view text) {
        if (is_exact_) return append_json_string(text_, text);
        text_ += '"';
        append_json_text(text_, text);
        text_ += '"';
    }

    void write(double number) {
        if (std::isfinite(number))
            text_ += text_of(number);
        else
            write_tagged("number", std::isnan(number) ? "NaN"
                                   : number > 0       ? "Infinity"
                                                      : "-Infinity");
    }

    void write_tagged(std::string_view tag, std::string_view text) {
        if (is_exact_) (text_ += "{\"~").append(tag) += "\":";
        write_text(text);
        if (is_exact_) text_ += '}';
    }

    template <class T>
    void write_all(const std::vector<T>& all) {
        text_ += '[';
        bool is_first = true;
        for (const T& each : all) {
            if (!std::exchange(is_first, false)) text_ += ',';
            if constexpr (std::same_as<T, Value>)
                write(each);
            else
                write(*each);
        }
        text_ += ']';
    }

    void write(const Node& node) {
        text_ += is_exact_ ? R"({"~node":)" : R"({"id":)";
        text_ += std::to_string(node.id) + ",\"labels\":";
        write_labels(node.labels);
        text_ += ",\"props\":";
        write(node.properties);
        text_ += '}';
    }

    void write(const Relationship& relationship) {
        text_ += is_exact_ ? R"({"~relationship":)" : R"({"id":)";
        text_ += std::to_string(relationship.id) + ",\"type\":";
        write_text(relationship.type);
        text_ += ",\"from\":" + std::to_string(relationship.from->id) +
                 ",\"to\":" + std::to_string(relationship.to->id) + ",\"props\":";
        write(relationship.properties);
        if (is_exact_ && !relationship.from->is_stub && !relationship.to->is_stub) {
            text_ += ",\"ends\":[";
            write(*relationship.from);
            text_ += ',';
            write(*relationship.to);
            text_ += ']';
        }
        text_ += '}';
    }

    /// In the lossless encoding, a path is a list of alternating nodes and relationships.
    void write(const Path& path) {
        if (!is_exact_) {
            text_ += "{\"nodes\":";
            write_all(path.nodes);
            text_ += ",\"relationships\":";
            write_all(path.relationships);
            text_ += '}';
            return;
        }
        text_ += "{\"~path\":[";
        write(*path.nodes.front());
        for (std::size_t i = 0; i < path.relationships.size(); ++i) {
            text_ += ',';
            write(*path.relationships[i]);
            text_ += ',';
            write(*path.nodes[i + 1]);
        }
        text_ += "]}";
    }

    const bool is_exact_;
    std::string text_;
};

}  // namespace

std::string text_of(double number) {
    std::array<char, 32> digits{};
    const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
    std::string text(digits.data(), end);
    if (const auto plus = text.find('+'); plus != text.npos) text.erase(plus, 1);
    if (text.find_first_of(".e") == text.npos) text += ".0";
    return text;
}

std::string encode(const Value& value) {
    ValueWriter writer(true);
    writer.write(value);
    return writer.take();
}

std::string show(const Value& value) {
    ValueWriter writer(false);
    writer.write(value);
    return writer.take();
}

std::string record_of(const Node& node) {
    ValueWriter writer(true);
    writer.add("{\"labels\":");
    writer.write_labels(node.labels);
    writer.add(",\"props\":");
    writer.write(node.properties);
    writer.add("}");
    return writer.take();
}

std::string record_of(const Relationship& relationship) {
    ValueWriter writer(true);
    writer.add("{\"type\":");
    writer.write(Value(relationship.type));
    writer.add(",\"from\":" + std::to_string(relationship.from->id) +
               ",\"to\":" + std::to_string(relationship.to->id) + ",\"props\":");
    writer.write(relationship.properties);
    writer.add("}");
    return writer.take();
}

Result<Value> decode(std::string_view json, Graph* graph) {
    return JsonReader(json, JsonReader::Content::kValues, graph).read();
}

Result<Value> decode_parameters(std::string_view json) {
    return JsonReader(json, JsonReader::Content::kParameters).read();
}

Result<Value> decode_property(std::string_view json) {
    return JsonReader(json, JsonReader::Content::kProperties).read();
}

Result<Map> decode_properties(std::string_view json) {
    DLOG_TRY_ASSIGN(const Value value,
                    JsonReader(json, JsonReader::Content::kProperties).read(false));
    if (value.kind() != Kind::kMap)
        return fail(Reason::kStorage, 0,
                    "the properties of a node or relationship are not a JSON object");
    Map properties = value.map();
    std::erase_if(properties, [](const auto& each) { return each.second.is_null(); });
    return properties;
}

}  // namespace dlog::cypher
