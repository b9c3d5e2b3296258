/// For tests: a client that writes messages and formats the server's messages as lines.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "wire/output.h"

namespace dlog::wire::testing {

/// Writes messages one after another.
class Says {
  public:
    Says& query(std::string_view text) { return with_text('Q', text); }
    Says& parse(std::string_view name, std::string_view text,
                const std::vector<std::int32_t>& types = {}) {
        output_.begin('P');
        output_.c_string(name);
        output_.c_string(text);
        output_.number(static_cast<std::int16_t>(types.size()));
        for (const std::int32_t type : types) output_.number(type);
        output_.end();
        return *this;
    }
    Says& bind(std::string_view portal, std::string_view statement,
               const std::vector<std::optional<std::string>>& values = {},
               std::int16_t parameter_format = 0, std::int16_t result_format = 0) {
        output_.begin('B');
        output_.c_string(portal);
        output_.c_string(statement);
        formats(parameter_format);
        output_.number(static_cast<std::int16_t>(values.size()));
        for (const auto& value : values) {
            if (!value) {
                output_.null_value();
                continue;
            }
            output_.number(static_cast<std::int32_t>(value->size()));
            output_.text(*value);
        }
        formats(result_format);
        output_.end();
        return *this;
    }
    Says& describe(char kind, std::string_view name) { return with_name('D', kind, name); }
    Says& close(char kind, std::string_view name) { return with_name('C', kind, name); }
    Says& execute(std::string_view portal, std::int32_t row_count_max = 0) {
        output_.begin('E');
        output_.c_string(portal);
        output_.number(row_count_max);
        output_.end();
        return *this;
    }
    Says& sync() { return bare('S'); }
    Says& bare(char type) {
        output_.begin(type);
        output_.end();
        return *this;
    }
    Says& with_text(char type, std::string_view text) {
        output_.begin(type);
        output_.c_string(text);
        output_.end();
        return *this;
    }
    Says& copy_data(std::string_view text) {
        output_.begin('d');
        output_.text(text);
        output_.end();
        return *this;
    }
    [[nodiscard]] Buffer take() { return output_.take(); }

  private:
    void formats(std::int16_t format) {
        output_.number(std::int16_t{1});
        output_.number(format);
    }
    Says& with_name(char type, char kind, std::string_view name) {
        output_.begin(type);
        output_.byte(static_cast<std::uint8_t>(kind));
        output_.c_string(name);
        output_.end();
        return *this;
    }
    Output output_;
};

/// Formats a server message as its type and key fields, separated by spaces. Row values are joined
/// with '|', and errors show their code.
inline std::string line_of(char type, ByteView body) {
    std::string line(1, type);
    const auto take_number = [&](auto example) {
        const auto number = load_big_endian<decltype(example)>(body.data());
        body = body.subspan(sizeof(number));
        return number;
    };
    const auto take_text = [&] {
        const std::string text(reinterpret_cast<const char*>(body.data()));
        body = body.subspan(text.size() + 1);
        return text;
    };
    if (type == 'D' || type == 'T') {
        const auto count = take_number(std::int16_t{});
        for (std::int16_t at = 0; at < count; ++at) {
            line += at == 0 ? ' ' : '|';
            if (type == 'T') {
                line += take_text();
                body = body.subspan(6);
                line += ":" + std::to_string(take_number(std::int32_t{}));
                body = body.subspan(8);
                continue;
            }
            const auto size = take_number(std::int32_t{});
            if (size < 0) {
                line += "null";
                continue;
            }
            line += as_text(body.first(static_cast<std::size_t>(size)));
            body = body.subspan(static_cast<std::size_t>(size));
        }
    } else if (type == 'E' || type == 'N') {
        while (body.size() > 1) {
            const char field = static_cast<char>(take_number(std::uint8_t{}));
            const std::string text = take_text();
            if (field == 'C') line += " " + text;
        }
    } else if (type == 'C') {
        line += " " + take_text();
    } else if (type == 'Z' || type == 'd') {
        line += " " + std::string(as_text(body));
    } else if (type == 'S') {
        line += " " + take_text();
        line += "=" + take_text();
    } else if (type == 't') {
        for (auto count = take_number(std::int16_t{}); count > 0; --count) {
            line += " " + std::to_string(take_number(std::int32_t{}));
        }
    }
    return line;
}

/// Consumes and formats the messages at the start of `bytes`.
inline std::vector<std::string> lines_of(ByteView& bytes) {
    std::vector<std::string> lines;
    while (bytes.size() >= 5) {
        const auto length = load_big_endian<std::uint32_t>(bytes.data() + 1);
        if (bytes.size() < length + 1) break;
        lines.push_back(line_of(static_cast<char>(bytes[0]), bytes.subspan(5, length - 4)));
        bytes = bytes.subspan(length + 1);
    }
    return lines;
}

}  // namespace dlog::wire::testing
