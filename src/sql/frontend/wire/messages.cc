#include "wire/messages.h"

#include <algorithm>

#include "base/result.h"

namespace dlog::wire {

namespace {

constexpr std::string_view kTooShort = "it is truncated";
constexpr std::string_view kTooLong = "it has trailing bytes";
constexpr std::string_view kClientTypes = "QPBDECSHXFdcfp";

/// Reads the fields of a message sequentially.
class Reader {
  public:
    explicit Reader(ByteView bytes) : bytes_(bytes) {}

    template <class T>
    [[nodiscard]] Parsed<T> number() {
        if (bytes_.size() < sizeof(T)) return unexpected(kTooShort);
        const T value = load_big_endian<T>(bytes_.data());
        bytes_ = bytes_.subspan(sizeof(T));
        return value;
    }
    [[nodiscard]] Parsed<std::string_view> c_string() {
        const std::string_view all = as_text(bytes_);
        const std::size_t end = all.find('\0');
        if (end == std::string_view::npos) return unexpected("unterminated string");
        bytes_ = bytes_.subspan(end + 1);
        return all.substr(0, end);
    }
    /// Returns nothing for a length of -1.
    [[nodiscard]] Parsed<std::optional<std::string_view>> value() {
        DLOG_TRY_ASSIGN(const std::int32_t length, number<std::int32_t>());
        if (length == -1) return std::nullopt;
        if (length < 0) return unexpected("invalid value length");
        const auto size = static_cast<std::size_t>(length);
        if (bytes_.size() < size) return unexpected(kTooShort);
        const std::string_view value = as_text(bytes_.first(size));
        bytes_ = bytes_.subspan(size);
        return value;
    }
    /// Reads an element count, and checks that there are at least `size_min` bytes per element.
    [[nodiscard]] Parsed<std::size_t> count(std::size_t size_min) {
        DLOG_TRY_ASSIGN(const std::uint16_t count, number<std::uint16_t>());
        if (count * size_min > bytes_.size()) return unexpected(kTooShort);
        return count;
    }
    [[nodiscard]] Parsed<std::vector<bool>> formats() {
        DLOG_TRY_ASSIGN(const std::size_t count, this->count(sizeof(std::int16_t)));
        std::vector<bool> formats(count);
        for (std::size_t at = 0; at < count; ++at) {
            DLOG_TRY_ASSIGN(const std::int16_t format, number<std::int16_t>());
            if (format != 0 && format != 1) return unexpected("unknown format code");
            formats[at] = format == 1;
        }
        return formats;
    }
    [[nodiscard]] Parsed<void> finish() const {
        if (!bytes_.empty()) return unexpected(kTooLong);
        return {};
    }

  private:
    ByteView bytes_;
};

}  // namespace

Parsed<std::int32_t> parse_opening(ByteView body) {
    return Reader(body).number<std::int32_t>();
}

Parsed<CancelRequest> parse_cancel(ByteView body) {
    Reader reader(body);
    CancelRequest request;
    DLOG_TRY(reader.number<std::int32_t>());
    DLOG_TRY_ASSIGN(request.process, reader.number<std::int32_t>());
    DLOG_TRY_ASSIGN(request.secret, reader.number<std::int32_t>());
    DLOG_TRY(reader.finish());
    return request;
}

Parsed<Startup> parse_startup(ByteView body) {
    Reader reader(body);
    Startup startup;
    DLOG_TRY_ASSIGN(startup.major, reader.number<std::uint16_t>());
    DLOG_TRY_ASSIGN(startup.minor, reader.number<std::uint16_t>());
    // In other protocol versions, the fields after the version number are unknown.
    if (startup.major != 3) return startup;
    while (true) {
        DLOG_TRY_ASSIGN(const std::string_view name, reader.c_string());
        if (name.empty()) break;
        DLOG_TRY_ASSIGN(const std::string_view value, reader.c_string());
        if (name == "user") {
            startup.user = value;
        } else if (name == "database") {
            startup.database = value;
        } else if (name.starts_with("_pq_.")) {
            startup.extensions.push_back(name);
        } else {
            startup.parameters.emplace_back(name, value);
        }
    }
    DLOG_TRY(reader.finish());
    return startup;
}

Parsed<std::optional<Message>> first_message(ByteView bytes) {
    if (bytes.empty()) return std::nullopt;
    const char type = static_cast<char>(bytes[0]);
    if (!kClientTypes.contains(type)) return unexpected("unknown message type");
    if (bytes.size() < kHeadBytes) return std::nullopt;
    const auto length = load_big_endian<std::uint32_t>(bytes.data() + 1);
    if (length < sizeof(length)) return unexpected("invalid message length");
    if (length > kMessageBytesMax) return unexpected("it is longer than 64 MiB");
    if (bytes.size() < length + 1) return std::nullopt;
    return Message{.type = type, .body = bytes.subspan(kHeadBytes, length - sizeof(length))};
}

ByteView whole_messages(ByteView bytes) {
    std::size_t size = 0;
    while (true) {
        const auto message = first_message(bytes.subspan(size));
        if (!message) return bytes;
        if (!*message) return bytes.first(size);
        size += kHeadBytes + (*message)->body.size();
    }
}

bool ends_ready(ByteView answer) {
    constexpr std::string_view kHead("Z\0\0\0\5", kHeadBytes);
    // The last byte is the transaction status.
    return answer.size() > kHeadBytes && as_text(answer.last(kHeadBytes + 1)).starts_with(kHead);
}

Parsed<Parse> parse_parse(ByteView body) {
    Reader reader(body);
    Parse parse;
    DLOG_TRY_ASSIGN(parse.name, reader.c_string());
    DLOG_TRY_ASSIGN(parse.text, reader.c_string());
    DLOG_TRY_ASSIGN(const std::size_t count, reader.count(sizeof(std::int32_t)));
    parse.types.resize(count);
    for (std::int32_t& type : parse.types) {
        DLOG_TRY_ASSIGN(type, reader.number<std::int32_t>());
    }
    DLOG_TRY(reader.finish());
    return parse;
}

Parsed<Bind> parse_bind(ByteView body) {
    Reader reader(body);
    Bind bind;
    DLOG_TRY_ASSIGN(bind.portal, reader.c_string());
    DLOG_TRY_ASSIGN(bind.statement, reader.c_string());
    DLOG_TRY_ASSIGN(bind.parameter_formats, reader.formats());
    DLOG_TRY_ASSIGN(const std::size_t count, reader.count(sizeof(std::int32_t)));
    bind.values.resize(count);
    for (std::optional<std::string_view>& value : bind.values) {
        DLOG_TRY_ASSIGN(value, reader.value());
    }
    DLOG_TRY_ASSIGN(bind.result_formats, reader.formats());
    DLOG_TRY(reader.finish());
    return bind;
}

Parsed<Target> parse_target(ByteView body) {
    Reader reader(body);
    DLOG_TRY_ASSIGN(const std::uint8_t kind, reader.number<std::uint8_t>());
    if (kind != 'S' && kind != 'P') return unexpected("it names neither a statement nor a portal");
    Target target{.is_portal = kind == 'P'};
    DLOG_TRY_ASSIGN(target.name, reader.c_string());
    DLOG_TRY(reader.finish());
    return target;
}

Parsed<Execute> parse_execute(ByteView body) {
    Reader reader(body);
    Execute execute;
    DLOG_TRY_ASSIGN(execute.portal, reader.c_string());
    DLOG_TRY_ASSIGN(const std::int32_t count, reader.number<std::int32_t>());
    DLOG_TRY(reader.finish());
    // As in PostgreSQL, a limit below 1 means all rows.
    execute.row_count_max = static_cast<std::uint32_t>(std::max(count, 0));
    return execute;
}

Parsed<std::string_view> parse_text(ByteView body) {
    Reader reader(body);
    DLOG_TRY_ASSIGN(const std::string_view text, reader.c_string());
    DLOG_TRY(reader.finish());
    return text;
}

Parsed<SaslInitialResponse> parse_sasl_initial(ByteView body) {
    Reader reader(body);
    SaslInitialResponse response;
    DLOG_TRY_ASSIGN(response.mechanism, reader.c_string());
    DLOG_TRY_ASSIGN(const auto message, reader.value());
    response.message = message.value_or("");
    DLOG_TRY(reader.finish());
    return response;
}

}  // namespace dlog::wire
