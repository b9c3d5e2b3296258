#include "backend/copy_text.h"

#include <algorithm>
#include <array>
#include <utility>

#include "backend/values.h"
#include "base/hex.h"
#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::backend {

namespace {

/// Characters that the text format writes as a backslash and a letter.
constexpr std::array<std::pair<char, char>, 6> kEscapes = {
    {{'\b', 'b'}, {'\f', 'f'}, {'\n', 'n'}, {'\r', 'r'}, {'\t', 't'}, {'\v', 'v'}}};
constexpr std::string_view kEndMark = "\\.";
constexpr std::size_t kLineBytesMax = std::size_t{64} << 20;

/// Whether the text has no control character, and neither of these two. The loop has no branch, so
/// that the compiler vectorizes it.
bool is_plain_copy_text(std::string_view text, char one, char other) {
    unsigned char is_special = 0;
    for (const char c : text)
        is_special |= static_cast<unsigned char>(static_cast<unsigned char>(c) < ' ' || c == one ||
                                                 c == other);
    return is_special == 0;
}

void write_escaped(wire::Output& output, std::string_view text, char delimiter) {
    if (is_plain_copy_text(text, '\\', delimiter)) return output.text(text);
    for (const char c : text) {
        const auto* const escape = std::ranges::find(kEscapes, c, &std::pair<char, char>::first);
        const bool is_named = escape != kEscapes.end();
        if (is_named || c == '\\' || c == delimiter) output.byte('\\');
        output.byte(static_cast<std::uint8_t>(is_named ? escape->second : c));
    }
}

void write_csv(wire::Output& output, std::string_view text, const CopyFormat& format,
               bool is_forced) {
    const char special[] = {format.delimiter, format.quote, '\n', '\r'};
    const bool needs_quotes =
        is_forced || text == format.null || text == kEndMark ||
        std::ranges::any_of(special, [&](char c) { return text.contains(c); });
    if (!needs_quotes) {
        output.text(text);
        return;
    }
    output.byte(static_cast<std::uint8_t>(format.quote));
    for (const char c : text) {
        if (c == format.quote || c == format.escape) {
            output.byte(static_cast<std::uint8_t>(format.escape));
        }
        output.byte(static_cast<std::uint8_t>(c));
    }
    output.byte(static_cast<std::uint8_t>(format.quote));
}

void write_value(wire::Output& output, std::string_view text, const CopyFormat& format,
                 bool is_quoted = false) {
    if (format.is_csv) {
        write_csv(output, text, format, is_quoted);
    } else {
        write_escaped(output, text, format.delimiter);
    }
}

std::optional<int> digit_of(char c, int base) {
    const int value = hex_value(c);
    if (value < 0 || value >= base) return std::nullopt;
    return value;
}

/// Decodes an escape sequence. `at` starts after the backslash and ends on the last character.
char unescaped(std::string_view text, std::size_t& at) {
    const char c = text[at];
    const auto* const escape = std::ranges::find(kEscapes, c, &std::pair<char, char>::second);
    if (escape != kEscapes.end()) return escape->first;
    const bool is_hex = c == 'x' && at + 1 < text.size() && digit_of(text[at + 1], 16);
    if (!is_hex && !digit_of(c, 8)) return c;
    const int base = is_hex ? 16 : 8;
    const std::size_t end = std::min(at + 3, text.size());
    if (is_hex) ++at;
    int value = *digit_of(text[at], base);
    while (at + 1 < end && digit_of(text[at + 1], base)) {
        value = value * base + *digit_of(text[++at], base);
    }
    return static_cast<char>(value);
}

}  // namespace

void write_copy_header(wire::Output& output, std::span<const contract::Column> columns,
                       const CopyFormat& format, const pgtypes::Style& style) {
    const pgtypes::Encoding encoding = format.encoding.value_or(style.encoding);
    output.begin('d');
    for (std::size_t at = 0; at < columns.size(); ++at) {
        if (at > 0) output.byte(static_cast<std::uint8_t>(format.delimiter));
        write_value(output, readable_in(encoding, columns[at].name), format);
    }
    output.byte('\n');
    output.end();
}

contract::Result<void> write_copy_row(wire::Output& output,
                                      std::span<const contract::Column> columns, CopyRow row,
                                      const CopyFormat& format, const pgtypes::Style& style,
                                      wire::Output& scratch) {
    const pgtypes::Encoding encoding = format.encoding.value_or(style.encoding);
    for (std::size_t at = 0; at < columns.size(); ++at) {
        if (at > 0) output.byte(static_cast<std::uint8_t>(format.delimiter));
        const contract::Values& values = row.chunk.columns[at];
        if (values.is_null_at(row.index)) {
            output.text(format.null);
            continue;
        }
        append_text(scratch, columns[at], values, row.index, style);
        const bool is_quoted = format.quotes_all || format.forced_quotes.contains(columns[at].name);
        if (needs_conversion(encoding)) {
            DLOG_TRY_ASSIGN(const std::string text,
                            from_utf8(encoding, as_text(scratch.take().view())));
            write_value(output, text, format, is_quoted);
        } else {
            write_value(output, as_text(scratch.view()), format, is_quoted);
            scratch.cut(0);
        }
    }
    output.byte('\n');
    return {};
}

std::size_t CopyReader::find_line_end() {
    // The usual line has no quote or escape. Searching for single characters is many times faster.
    const std::string_view rest = std::string_view(unread_).substr(looked_);
    const std::string_view line = rest.substr(0, rest.find('\n'));
    if (!is_quoted_)
        looked_ += std::min(line.size(), line.find(format_.is_csv ? format_.quote : '\\'));
    for (; looked_ < unread_.size(); ++looked_) {
        const char c = unread_[looked_];
        if (!format_.is_csv) {
            // An escaped newline is part of the value.
            if (c == '\\') {
                if (looked_ + 1 == unread_.size()) break;
                ++looked_;
            } else if (c == '\n') {
                return looked_;
            }
            continue;
        }
        if (is_quoted_ && c == format_.escape && format_.escape != format_.quote) {
            if (looked_ + 1 == unread_.size()) break;
            ++looked_;
        } else if (c == format_.quote) {
            is_quoted_ = !is_quoted_;
        } else if (c == '\n' && !is_quoted_) {
            return looked_;
        }
    }
    return std::string::npos;
}

contract::Result<void> CopyReader::feed(std::string_view bytes, std::vector<Value>& values) {
    unread_ += bytes;
    std::size_t start = 0;
    while (true) {
        const std::size_t end = find_line_end();
        if (end == std::string::npos) break;
        DLOG_TRY(take_line(std::string_view(unread_).substr(start, end - start), values));
        start = end + 1;
        looked_ = start;
    }
    unread_.erase(0, start);
    looked_ -= start;
    if (unread_.size() <= kLineBytesMax) return {};
    ++line_;
    return contract::fail(sqlstate::kProgramLimitExceeded, "a row is longer than 64 MiB");
}

contract::Result<void> CopyReader::finish(std::vector<Value>& values) {
    if (is_quoted_) {
        ++line_;
        return contract::fail(sqlstate::kBadCopyFileFormat, "unterminated CSV quoted field");
    }
    if (unread_.empty()) return {};
    return take_line(std::exchange(unread_, {}), values);
}

contract::Result<void> CopyReader::take_line(std::string_view line, std::vector<Value>& values) {
    ++line_;
    // As in PostgreSQL, the line breaks within quoted values count too.
    if (format_.is_csv && line.contains('\n')) {
        line_ += static_cast<std::size_t>(std::ranges::count(line, '\n'));
    }
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line == kEndMark) is_over_ = true;
    if (is_over_) return {};
    if (std::exchange(is_at_header_, false)) return check_header(line);
    const std::size_t before = values.size();
    split(line, values);
    const std::size_t count = values.size() - before;
    if (count == columns_.size()) {
        row_lines_.push_back(line_);
        return {};
    }
    return contract::fail(sqlstate::kBadCopyFileFormat,
                          count < columns_.size()
                              ? "missing data for column \"" + columns_[count] + '"'
                              : "extra data after last expected column",
                          "List the columns in the data: COPY topic (a, b) FROM STDIN.");
}

contract::Result<void> CopyReader::check_header(std::string_view line) const {
    if (!format_.must_match_header) return {};
    std::vector<Value> names;
    split(line, names);
    const auto wrong = [](std::string message) {
        return contract::fail(sqlstate::kBadCopyFileFormat, std::move(message));
    };
    if (names.size() != columns_.size()) {
        return wrong("wrong number of fields in header line: got " + std::to_string(names.size()) +
                     ", expected " + std::to_string(columns_.size()));
    }
    for (std::size_t at = 0; at < names.size(); ++at) {
        if (names[at] == columns_[at]) continue;
        return wrong("column name mismatch in header line field " + std::to_string(at + 1) +
                     ": got " + (names[at] ? '"' + *names[at] + '"' : "null value") +
                     ", expected \"" + columns_[at] + '"');
    }
    return {};
}

void CopyReader::split(std::string_view line, std::vector<Value>& values) const {
    if (format_.forced_strings.empty() && !line.contains(format_.is_csv ? format_.quote : '\\')) {
        split_plain(line, values);
    } else if (format_.is_csv) {
        split_csv(line, values);
    } else {
        split_text(line, values);
    }
}

void CopyReader::split_plain(std::string_view line, std::vector<Value>& values) const {
    while (true) {
        const std::string_view text = line.substr(0, line.find(format_.delimiter));
        Value& value = values.emplace_back();
        if (text != format_.null) value.emplace(text);
        if (text.size() == line.size()) return;
        line.remove_prefix(text.size() + 1);
    }
}

void CopyReader::split_text(std::string_view line, std::vector<Value>& values) const {
    while (true) {
        std::string value;
        std::size_t at = 0;
        for (; at < line.size() && line[at] != format_.delimiter; ++at) {
            const bool is_escape = line[at] == '\\' && at + 1 < line.size();
            value += is_escape ? unescaped(line, ++at) : line[at];
        }
        // The NULL marker is compared before unescaping.
        const bool is_null = line.substr(0, at) == format_.null;
        values.push_back(is_null ? std::nullopt : Value(std::move(value)));
        if (at >= line.size()) return;
        line.remove_prefix(at + 1);
    }
}

void CopyReader::split_csv(std::string_view line, std::vector<Value>& values) const {
    for (std::size_t column = 0;; ++column) {
        std::string value;
        bool is_quoted = false;
        bool was_quoted = false;
        std::size_t at = 0;
        for (; at < line.size(); ++at) {
            const char c = line[at];
            const char next = at + 1 < line.size() ? line[at + 1] : '\0';
            if (!is_quoted && c == format_.delimiter) break;
            if (is_quoted && c == format_.escape && at + 1 < line.size() &&
                (next == format_.quote || next == format_.escape)) {
                value += next;
                ++at;
            } else if (c == format_.quote) {
                is_quoted = !is_quoted;
                was_quoted = true;
            } else {
                value += c;
            }
        }
        const auto& forced = was_quoted ? format_.forced_nulls : format_.forced_strings;
        const bool is_null =
            value == format_.null &&
            was_quoted == (column < columns_.size() && forced.contains(columns_[column]));
        values.push_back(is_null ? std::nullopt : Value(std::move(value)));
        if (at >= line.size()) return;
        line.remove_prefix(at + 1);
    }
}

}  // namespace dlog::backend
