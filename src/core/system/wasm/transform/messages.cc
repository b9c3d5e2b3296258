#include "wasm/transform/messages.h"

#include <array>
#include <utility>

#include "base/text.h"
#include "codec/varint.h"

namespace dlog::transform {

namespace {

/// The longest log line that the node keeps. `printable` may quadruple it.
constexpr std::size_t kLineBytesMax = 4096;

void put_size(std::string& to, std::size_t size) {
    put_number(to, static_cast<std::int64_t>(size));
}

void put_nullable(std::string& to, std::optional<ByteView> bytes) {
    bytes ? put_bytes(to, *bytes) : put_number(to, -1);
}

std::size_t nullable_size(std::optional<ByteView> bytes) {
    return bytes ? codec::varlong_size(static_cast<std::int64_t>(bytes->size())) + bytes->size()
                 : 1;
}

void put_texts(std::string& to, const std::vector<std::string>& texts) {
    put_size(to, texts.size());
    for (const std::string& text : texts) put_bytes(to, as_bytes(text));
}

std::vector<std::string> take_texts(Reader& reader) {
    std::vector<std::string> texts;
    for (std::int64_t left = reader.number(); left > 0 && reader.is_valid(); --left) {
        texts.emplace_back(as_text(reader.bytes()));
    }
    return texts;
}

record::Record take_record(Reader& reader) {
    record::Record record;
    record.offset = Offset(reader.number());
    record.timestamp = Timestamp{reader.number()};
    if (!decode_payload(reader.bytes(), record)) reader.fail();
    return record;
}

std::string take_line(Reader& reader) {
    return printable(as_text(reader.bytes()).substr(0, kLineBytesMax));
}

}  // namespace

void put_number(std::string& to, std::int64_t number) {
    std::array<std::uint8_t, codec::kVarlongBytesMax> digits{};
    to += as_text({digits.data(), codec::write_varlong(digits.data(), number)});
}

void put_bytes(std::string& to, ByteView bytes) {
    put_size(to, bytes.size());
    to += as_text(bytes);
}

char Reader::kind() {
    if (rest_.empty()) {
        fail();
        return 0;
    }
    return static_cast<char>(std::exchange(rest_, rest_.subspan(1)).front());
}

std::int64_t Reader::number() {
    std::int64_t value = 0;
    const std::uint8_t* const end = rest_.data() + rest_.size();
    const std::uint8_t* const after = codec::read_varlong(rest_.data(), end, value);
    after == nullptr ? fail() : void(rest_ = {after, end});
    return value;
}

std::optional<ByteView> Reader::nullable_bytes() {
    const std::size_t before = rest_.size();
    const std::int64_t size = number();
    // `RecordHeaders` trusts its lengths, and reads them as 32-bit varints.
    if (size < -1 || std::cmp_greater(size, rest_.size()) ||
        before - rest_.size() > codec::kVarintBytesMax) {
        fail();
    }
    if (size == -1 || !is_valid_) return std::nullopt;
    const auto count = static_cast<std::size_t>(size);
    return std::exchange(rest_, rest_.subspan(count)).first(count);
}

ByteView Reader::bytes() {
    const std::optional<ByteView> found = nullable_bytes();
    if (!found) fail();
    return found.value_or(ByteView());
}

bool decode_payload(ByteView payload, record::Record& record) {
    Reader reader(payload);
    record.key = reader.nullable_bytes();
    record.value = reader.nullable_bytes();
    const std::int64_t count = reader.number();
    record.headers = record::RecordHeaders(reader.rest(), static_cast<std::uint32_t>(count));
    for (std::int64_t i = 0; i < count && reader.is_valid(); ++i) {
        reader.bytes();
        reader.nullable_bytes();
    }
    return count >= 0 && reader.is_valid() && !reader.has_more();
}

void Input::add(const record::Record& record) {
    const record::RecordHeaders& headers = record.headers;
    put_number(bytes_, record.offset.value);
    put_number(bytes_, record.timestamp.ms);
    put_size(bytes_, nullable_size(record.key) + nullable_size(record.value) +
                         codec::varlong_size(headers.count()) + headers.bytes().size());
    put_nullable(bytes_, record.key);
    put_nullable(bytes_, record.value);
    put_size(bytes_, headers.count());
    bytes_ += as_text(headers.bytes());
    ++count_;
}

std::expected<std::vector<record::Record>, std::string> decode_input(ByteView bytes) {
    std::vector<record::Record> records;
    Reader reader(bytes);
    while (reader.has_more()) records.push_back(take_record(reader));
    if (!reader.is_valid()) return std::unexpected("malformed input records");
    return records;
}

std::string encode_load(const Definition& definition) {
    std::string request(1, kLoad);
    put_bytes(request, as_bytes(definition.name));
    put_bytes(request, as_bytes(definition.input));
    put_bytes(request, as_bytes(definition.signature));
    put_texts(request, definition.environment);
    put_texts(request, definition.outputs);
    put_size(request, definition.limits.fuel);
    put_size(request, definition.limits.memory_bytes);
    put_bytes(request, definition.module.view());
    return request;
}

std::optional<Definition> decode_load(ByteView body) {
    Reader reader(body);
    Definition definition;
    definition.name = as_text(reader.bytes());
    definition.input = as_text(reader.bytes());
    definition.signature = as_text(reader.bytes());
    definition.environment = take_texts(reader);
    definition.outputs = take_texts(reader);
    definition.limits.fuel = static_cast<std::uint64_t>(reader.number());
    definition.limits.memory_bytes = static_cast<std::size_t>(reader.number());
    definition.module = Buffer::copy_of(reader.bytes());
    if (!reader.is_valid()) return std::nullopt;
    return definition;
}

std::optional<Output> decode_output(Buffer response, std::size_t input_count,
                                    std::size_t output_count) {
    Output output;
    output.bytes = std::move(response);
    Reader reader(output.bytes.view());
    if (reader.kind() != kOutput) return std::nullopt;
    std::size_t item_count = 0;
    for (char kind = reader.kind(); kind != kEnd; kind = reader.kind()) {
        if (kind == kRecord) {
            const auto index = static_cast<std::uint64_t>(reader.number());
            if (index >= output_count) return std::nullopt;
            output.records.push_back({static_cast<std::uint32_t>(index), take_record(reader)});
            item_count += output.records.back().record.headers.count();
        } else if (kind == kOutLine || kind == kErrorLine) {
            output.logs.push_back({kind == kErrorLine, take_line(reader)});
        } else if (kind == kFailure && !output.failure) {
            output.failure = take_line(reader);
        } else {
            return std::nullopt;
        }
        if (++item_count > kResponseItemsMax) return std::nullopt;
    }
    output.consumed = static_cast<std::size_t>(reader.number());
    output.fuel = static_cast<std::uint64_t>(reader.number());
    const bool is_possible = output.failure ? output.consumed < input_count
                                            : output.consumed > 0 && output.consumed <= input_count;
    if (!is_possible || !reader.is_valid() || reader.has_more()) return std::nullopt;
    return output;
}

}  // namespace dlog::transform
