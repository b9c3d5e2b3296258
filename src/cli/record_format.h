/// The format in which `dlog consume` prints a record: text with %-tokens, like kcat's.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace dlog::record {
class RecordHeaders;
struct Record;
}  // namespace dlog::record

namespace dlog::cli {

/// A parsed --format.
class RecordFormat {
  public:
    /// `null_marker` is printed for null keys and values. On an unknown token, the error lists the
    /// valid ones.
    [[nodiscard]] static std::expected<RecordFormat, std::string> parse(
        std::string_view text, std::string_view null_marker = {});

    /// Appends the record to `out`. The size of a key or value that is null is -1.
    void append(std::string& out, std::string_view topic, std::int32_t partition,
                const record::Record& record) const;

  private:
    /// A token's letter, or 0 for the literal text.
    struct Piece {
        char token = 0;
        std::string text;
    };
    void literal(std::string_view text);
    void append_bytes(std::string& out, const std::optional<ByteView>& bytes) const;
    void append_headers(std::string& out, record::RecordHeaders headers) const;
    std::vector<Piece> pieces_;
    std::string null_marker_;
};

/// Formats the headers as a JSON array of name/value objects, since names may repeat.
[[nodiscard]] std::string headers_json(const record::Record& record);
/// A consumed record as one JSON object.
[[nodiscard]] std::string record_json(std::string_view topic, std::int32_t partition,
                                      const record::Record& record);

}  // namespace dlog::cli
