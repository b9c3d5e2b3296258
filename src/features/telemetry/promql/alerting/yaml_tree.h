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

/// An error in a file. Line numbers start at 1.
struct YamlError {
    std::size_t line = 0;
    std::string text;
};

template <class T>
using Read = std::expected<T, YamlError>;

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
    std::string text = {};  ///< Numbers and booleans are also kept as strings.
    std::vector<YamlPtr> items = {};
    /// Names are unique. Includes the members merged in by `<<`.
    std::vector<YamlMember> members = {};
    /// Approximate size of the node with all aliases expanded.
    std::size_t expanded_bytes = 0;
    /// The number of levels below this node, following aliases.
    std::size_t height = 0;
};

inline constexpr std::size_t kYamlBytesMax = 4 << 20;

/// Parses at most one YAML document. Rejects documents that are nested too deeply or are too large
/// after alias expansion.
[[nodiscard]] std::expected<YamlPtr, YamlError> parse_yaml(std::string_view text);

}  // namespace dlog::alerting
