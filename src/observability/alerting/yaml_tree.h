/// A YAML document as a tree. Only yaml_tree.cc uses the library that parses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::alerting {

/// A mistake in a file. Lines count from 1.
struct Mistake {
    std::size_t line = 0;
    std::string text;
};

template <class T>
using Read = std::expected<T, Mistake>;

struct YamlNode;
using YamlPtr = std::shared_ptr<const YamlNode>;

struct YamlMember {
    std::string name;
    std::size_t line = 0;
    YamlPtr value;
};

struct YamlNode {
    enum class Kind : std::uint8_t { kNull, kText, kList, kMap };
    Kind kind = Kind::kNull;
    std::size_t line = 0;
    std::string text = {};  ///< Numbers and booleans are texts too.
    std::vector<YamlPtr> items = {};
    /// Names are distinct. Members that `<<` brings in are among them.
    std::vector<YamlMember> members = {};
    /// About how many bytes the node has if each alias in it is written out.
    std::size_t expanded_bytes = 0;
    /// Levels of nodes below this one, also through aliases.
    std::size_t height = 0;
};

inline constexpr std::size_t kYamlBytesMax = 4 << 20;

/// Reads a text with at most one document. Refuses one that is nested deeply, or that its aliases
/// make huge.
[[nodiscard]] std::expected<YamlPtr, Mistake> parse_yaml(std::string_view text);

}  // namespace dlog::alerting
