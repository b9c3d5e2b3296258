#include "client/sql_messages.h"

#include <utility>

namespace dlog::client {

namespace {

constexpr std::int32_t kVersion = 3 << 16;
constexpr std::int32_t kCancelRequest = 80'877'102;
/// The maximum message size, which also limits a row.
constexpr std::int32_t kBodyMax = 1 << 30;

/// Encodes consecutive messages into one buffer.
class Writer {
  public:
    template <class Number>
    Writer& number(Number value) {
        std::uint8_t bytes[sizeof(Number)];
        store_big_endian(bytes, value);
        bytes_.insert(bytes_.end(), bytes, bytes + sizeof(Number));
        return *this;
    }
    Writer& text(std::string_view text) {
        bytes_.insert(bytes_.end(), text.begin(), text.end());
        return *this;
    }
    /// Writes a null-terminated string, truncated at its first zero byte.
    Writer& name(std::string_view name) {
        text(name.substr(0, name.find('\0')));
        bytes_.push_back(0);
        return *this;
    }
    /// Pass type 0 for the first message of a connection, which has no type byte.
    Writer& begin(char type) {
        if (type != 0) bytes_.push_back(static_cast<std::uint8_t>(type));
        began_ = bytes_.size();
        return number(std::int32_t{0});
    }
    Writer& end() {
        store_big_endian(bytes_.data() + began_, static_cast<std::int32_t>(bytes_.size() - began_));
        return *this;
    }
    [[nodiscard]] Buffer take() const { return Buffer::copy_of(bytes_); }

  private:
    std::vector<std::uint8_t> bytes_;
    std::size_t began_ = 0;
};

/// Reads a message body. A read past the end returns an empty value and clears `is_whole`.
class Reader {
  public:
    explicit Reader(ByteView bytes) : rest_(bytes) {}

    template <class Number>
    Number number() {
        if (rest_.size() < sizeof(Number)) {
            is_whole_ = false;
            return Number{};
        }
        const auto value = load_big_endian<Number>(rest_.data());
        rest_ = rest_.subspan(sizeof(Number));
        return value;
    }
    std::string_view name() {
        const std::string_view text = as_text(rest_);
        const std::size_t end = text.find('\0');
        if (end == std::string_view::npos) {
            is_whole_ = false;
            return {};
        }
        rest_ = rest_.subspan(end + 1);
        return text.substr(0, end);
    }
    std::string_view text(std::int32_t size) {
        if (size < 0 || static_cast<std::size_t>(size) > rest_.size()) {
            is_whole_ = false;
            return {};
        }
        const std::string_view text = as_text(rest_.first(static_cast<std::size_t>(size)));
        rest_ = rest_.subspan(static_cast<std::size_t>(size));
        return text;
    }
    void skip(std::int32_t size) { (void)text(size); }
    [[nodiscard]] std::string_view rest() const { return as_text(rest_); }
    [[nodiscard]] bool is_whole() const { return is_whole_; }

  private:
    ByteView rest_;
    bool is_whole_ = true;
};

SqlColumns read_columns(Reader& reader) {
    SqlColumns answer;
    for (auto left = reader.number<std::int16_t>(); left > 0 && reader.is_whole(); --left) {
        SqlColumn column{.name = std::string(reader.name())};
        reader.skip(6);  // table OID and attribute number
        column.type = reader.number<std::int32_t>();
        reader.skip(8);  // type size, type modifier and format code
        answer.columns.push_back(std::move(column));
    }
    return answer;
}

SqlRow read_row(Reader& reader) {
    SqlRow row;
    for (auto left = reader.number<std::int16_t>(); left > 0 && reader.is_whole(); --left) {
        const auto size = reader.number<std::int32_t>();
        row.values.push_back(size < 0 ? std::nullopt : std::optional(reader.text(size)));
    }
    return row;
}

SqlFailure read_failure(Reader& reader) {
    SqlFailure failure;
    while (reader.is_whole()) {
        const auto field = reader.number<std::uint8_t>();
        if (field == 0) break;
        const std::string_view text = reader.name();
        if (field == 'C') failure.sqlstate = text;
        if (field == 'M') failure.message = text;
        if (field == 'D') failure.detail = text;
        if (field == 'H') failure.hint = text;
        if (field == 'W') failure.context = text;
        if (field != 'P') continue;
        for (const char c : text.substr(0, 9)) {
            if (c < '0' || c > '9') break;
            failure.position = failure.position * 10 + static_cast<std::uint32_t>(c - '0');
        }
    }
    return failure;
}

void write_parse(Writer& writer, std::string_view name, std::string_view text) {
    writer.begin('P').name(name).name(text).number(std::int16_t{0}).end();
}

void write_bind(Writer& writer, std::string_view statement,
                std::span<const std::optional<std::string>> values) {
    writer.begin('B').name("").name(statement).number(std::int16_t{0});
    writer.number(static_cast<std::int16_t>(values.size()));
    for (const std::optional<std::string>& value : values) {
        writer.number(value ? static_cast<std::int32_t>(value->size()) : -1);
        if (value) writer.text(*value);
    }
    writer.number(std::int16_t{0}).end();
}

void write_execute(Writer& writer) {
    writer.begin('E').name("").number(std::int32_t{0}).end();
    writer.begin('S').end();
}

SqlNotice notice_of(const SqlFailure& report) {
    return {.message = report.message + (report.hint.empty() ? "" : ". " + report.hint)};
}

}  // namespace

std::optional<std::size_t> sql_body_size(ByteView head) {
    const auto size = load_big_endian<std::int32_t>(head.data() + 1);
    if (size < 4 || size > kBodyMax) return std::nullopt;
    return static_cast<std::size_t>(size) - 4;
}

std::optional<std::optional<SqlMessage>> read_sql_message(std::uint8_t type, ByteView body) {
    Reader reader(body);
    std::optional<SqlMessage> message;
    switch (type) {
        case 'T':
            message = read_columns(reader);
            break;
        case 'D':
            message = read_row(reader);
            break;
        case 'd':
            message = SqlCopyData{.bytes = reader.rest()};
            break;
        case 'G':
            message = SqlCopyWanted{};
            break;
        case 'C':
            message = SqlDone{.tag = std::string(reader.name())};
            break;
        case 'I':
            message = SqlDone{};
            break;
        case 'E':
            message = read_failure(reader);
            break;
        case 'N':
            message = notice_of(read_failure(reader));
            break;
        case 'Z':
            message = SqlReady{.transaction = static_cast<char>(reader.number<std::uint8_t>())};
            break;
        case 'K':
            message = SqlCancelKey{.bytes = std::string(reader.rest())};
            break;
        default:
            break;
    }
    if (!reader.is_whole()) return std::nullopt;
    return message;
}

Buffer sql_startup(std::string_view user, std::string_view database, Duration statement_timeout) {
    Writer writer;
    writer.begin(0).number(kVersion);
    writer.name("user").name(user).name("database").name(database);
    writer.name("application_name").name("dlog");
    writer.name("statement_timeout").name(std::to_string(statement_timeout.ms()));
    writer.name("").end();
    return writer.take();
}

Buffer sql_cancel(std::string_view key) {
    return Writer().begin(0).number(kCancelRequest).text(key).end().take();
}

Buffer sql_query(std::string_view text) {
    return Writer().begin('Q').name(text).end().take();
}

Buffer sql_prepare(std::string_view name, std::string_view text) {
    Writer writer;
    write_parse(writer, name, text);
    writer.begin('S').end();
    return writer.take();
}

Buffer sql_run_prepared(std::string_view name, std::span<const std::optional<std::string>> values) {
    Writer writer;
    write_bind(writer, name, values);
    write_execute(writer);
    return writer.take();
}

Buffer sql_query(std::string_view text, std::span<const std::optional<std::string>> values) {
    Writer writer;
    write_parse(writer, "", text);
    write_bind(writer, "", values);
    writer.begin('D').text("P").name("").end();
    write_execute(writer);
    return writer.take();
}

Buffer sql_copy_data(std::string_view bytes) {
    return Writer().begin('d').text(bytes).end().take();
}

Buffer sql_copy_done() {
    return Writer().begin('c').end().take();
}

Buffer sql_copy_fail(std::string_view reason) {
    return Writer().begin('f').name(reason).end().take();
}

}  // namespace dlog::client
