/// Decodes Protobuf's binary encoding (protobuf.dev, "Encoding").
///
/// Fields may come in any order and any number of times, so a message is decoded in steps:
///
/// 1. Scan its bytes, and push each occurrence of a known field on a stack.
/// 2. Within each oneof, drop the occurrences that a later one of another field replaces.
/// 3. Sort the occurrences by field.
/// 4. Output each field from its occurrences. A scalar takes the last one, and a repeated field all
///    of them. A message merges them, by scanning them all in step 1. None give the zero value.
#include <algorithm>
#include <array>
#include <bit>
#include <cstdlib>
#include <map>
#include <utility>

#include "serde/output.h"
#include "serde/wire.h"

namespace dlog::serde {
namespace {

struct Occurrence {
    std::uint32_t member = 0;
    Wire wire = Wire::kVarint;
    std::size_t position = 0;  ///< keeps the order within a member
    std::uint64_t bits = 0;
    std::string_view bytes = {};
};

/// A range of the stack. It uses positions because the stack may move.
struct Occurrences {
    std::size_t first = 0;
    std::size_t end = 0;

    [[nodiscard]] bool empty() const { return first == end; }
};

bool read_tag(Input& input, std::uint64_t& number, Wire& wire) {
    if (!input.varint(number) || number > UINT32_MAX) return false;
    wire = static_cast<Wire>(number & 7);
    number >>= 3;
    return number != 0;
}

/// Reads the value that follows a tag.
bool read_occurrence(Input& input, std::uint64_t number, Occurrence& field, int depth) {
    if (field.wire == Wire::kVarint) return input.varint(field.bits);
    if (field.wire == Wire::kFixed32) return input.fixed<std::uint32_t>(field.bits);
    if (field.wire == Wire::kFixed64) return input.fixed<std::uint64_t>(field.bits);
    if (field.wire == Wire::kBytes)
        return input.varint(field.bits) && input.bytes(field.bits, field.bytes);
    if (field.wire != Wire::kGroup || depth > kValueDepthMax) return false;
    for (const std::uint8_t* const start = input.at;;) {
        field.bytes = as_text({start, input.at});
        std::uint64_t inner_number = 0;
        Occurrence inner;
        if (!read_tag(input, inner_number, inner.wire)) return false;
        if (inner.wire == Wire::kGroupEnd) return inner_number == number;
        if (!read_occurrence(input, inner_number, inner, depth + 1)) return false;
    }
}

Scalar scalar_of(const Step& step, const Occurrence& field) {
    const auto low = static_cast<std::uint32_t>(field.bits);
    const bool is_zig_zag = step.encoding == Encoding::kZigZag;
    switch (step.kind) {
        case Kind::kBoolean:
            return {.integer = field.bits != 0 ? 1 : 0};
        case Kind::kInt:
        case Kind::kEnum:
            return {.integer =
                        is_zig_zag ? codec::un_zig_zag(low) : static_cast<std::int32_t>(low)};
        case Kind::kUnsignedInt:
            return {.integer = low};
        case Kind::kFloat:
            return {.real = static_cast<double>(std::bit_cast<float>(low))};
        case Kind::kDouble:
            return {.real = std::bit_cast<double>(field.bits)};
        default:
            return {.integer = is_zig_zag ? codec::un_zig_zag(field.bits)
                                          : static_cast<std::int64_t>(field.bits),
                    .bytes = field.bytes};
    }
}

class ProtobufDecoder : public Output {
  public:
    using Output::Output;

    bool decode(std::string_view payload) {
        Input input(payload);
        const auto root = take_message(input, plan_.roots, plan_.steps);
        if (!root || plan_.steps[*root].kind != Kind::kRecord)
            return fail("the message indexes do not refer to a message of the schema");
        stack_.reserve(32);
        stack_.push_back({.bytes = as_text({input.at, input.end})});
        return put_value(plan_.steps[*root], {.first = 0, .end = 1});
    }

  private:
    bool malformed() { return fail("the payload ends early, or has an invalid tag or length"); }

    [[nodiscard]] bool has_wire(const Member& member, Wire wire) const {
        if (member.is_group) return wire == Wire::kGroup;
        const Step* step = &plan_.steps[member.step];
        if (step->kind == Kind::kArray) {
            if (wire == Wire::kBytes) return true;
            step = &plan_.steps[step->item];
        }
        return wire == wire_of(step->kind, step->encoding);
    }

    /// Pushes the fields of the message whose parts are `parts`, ordered by member.
    bool scan(const Step& step, Occurrences parts) {
        const auto first = static_cast<std::ptrdiff_t>(stack_.size());
        std::size_t oneof_count = 0;
        for (std::size_t part = parts.first; part < parts.end; ++part) {
            for (Input input(stack_[part].bytes); input.left() > 0;) {
                std::uint64_t number = 0;
                Occurrence field;
                if (!read_tag(input, number, field.wire) ||
                    !read_occurrence(input, number, field, depth_))
                    return malformed();
                // A group has no length, so each enclosing one scans it again.
                if (field.wire == Wire::kGroup && !charge(field.bytes.size())) return false;
                const auto wanted = static_cast<std::int32_t>(number);
                const auto member =
                    std::ranges::lower_bound(step.members, wanted, {}, &Member::number);
                if (member == step.members.end() || member->number != wanted ||
                    member->step == kNoStep) {
                    if (plan_.is_lossless) return fail("the message has an unknown field");
                    continue;
                }
                if (!has_wire(*member, field.wire))
                    return put_member(*member, [&] { return fail("the wire type is wrong"); });
                field.member = static_cast<std::uint32_t>(member - step.members.begin());
                oneof_count += member->oneof >= 0 ? 1 : 0;
                field.position = stack_.size();
                stack_.push_back(field);
            }
        }
        if (oneof_count > 1) drop_replaced(step, first);
        const std::span fields(stack_.begin() + first, stack_.end());
        if (!std::ranges::is_sorted(fields, {}, &Occurrence::member))
            std::ranges::sort(fields, {}, [](auto& f) { return std::pair(f.member, f.position); });
        return true;
    }

    void drop_replaced(const Step& step, std::ptrdiff_t first) {
        constexpr std::uint32_t kDropped = UINT32_MAX;
        std::map<std::int32_t, std::uint32_t> winners;  // by oneof
        for (auto field = stack_.rbegin(); field != stack_.rend() - first; ++field) {
            const std::int32_t oneof = step.members[field->member].oneof;
            if (oneof < 0) continue;
            std::uint32_t& winner = winners.emplace(oneof, field->member).first->second;
            if (winner != field->member) winner = field->member = kDropped;
        }
        const auto is_dropped = [](const Occurrence& field) { return field.member == kDropped; };
        stack_.erase(std::remove_if(stack_.begin() + first, stack_.end(), is_dropped),
                     stack_.end());
    }

    /// Takes the occurrences of one member from the front of `fields`.
    Occurrences take(Occurrences& fields, std::size_t member) const {
        const std::size_t first = fields.first;
        while (!fields.empty() && stack_[fields.first].member == member) ++fields.first;
        return {.first = first, .end = fields.first};
    }

    bool put_fields(const Step& step, Occurrences fields) {
        const std::size_t start = json_.size();
        for (std::size_t i = 0; i < step.members.size(); ++i) {
            const Member& member = step.members[i];
            const Occurrences own = take(fields, i);
            const auto put_own = [&] {
                if (own.empty() && member.is_required) return fail("a required field is missing");
                if (own.empty() && !member.absent.empty()) return put_absent(member);
                return put_value(plan_.steps[member.step], own);
            };
            if (!put_member(member, put_own)) return false;
        }
        close(start, '{', '}');
        return true;
    }

    /// Outputs a message that SQL shows as a scalar or as JSON.
    bool put_well_known(const Step& step, Occurrences fields) {
        const Logical logical = step.shown.logical;
        if (logical == Logical::kValue && fields.empty()) {
            put("null");
            return true;
        }
        if (logical == Logical::kWrapper || logical == Logical::kValue) {
            const std::size_t member = fields.empty() ? 0 : stack_[fields.first].member;
            return put_value(plan_.steps[step.members[member].step], take(fields, member));
        }
        std::array<Occurrence, 4> parts{};
        for (std::size_t i = fields.first; i < fields.end; ++i)
            parts[stack_[i].member % parts.size()] = stack_[i];
        const auto part = [&](std::size_t i) -> std::int64_t {
            return static_cast<std::int32_t>(parts[i].bits);
        };
        const auto is_below = [&](std::size_t i, auto end) {
            return part(i) >= 0 && part(i) < end;
        };
        const std::size_t start = json_.size();
        if (logical == Logical::kDecimal) {
            if (parts[0].bytes.size() > kDecimalBytesMax || std::abs(part(2)) > kScaleMax)
                return fail("a decimal has more than 128 bytes, or a scale above 1000");
            append_decimal(json_, parts[0].bytes, static_cast<std::int32_t>(part(2)));
        } else if (logical == Logical::kDate) {
            // The year 0 stands for any year. With the month 0 too, no column accepts the text.
            append_date(json_, {part(0), part(0) > 0 ? part(1) : 0, part(2)});
        } else if (logical == Logical::kTime) {
            if (!is_below(0, 25) || !is_below(1, 60) || !is_below(2, 61) ||
                !is_below(3, 1'000'000'000))
                return fail("a time of day is out of range");
            append_moment(json_, logical, {part(0) * 3600 + part(1) * 60 + part(2), part(3)});
        } else {
            if (!is_below(1, 1'000'000'000))
                return fail("the nanoseconds of a timestamp are out of range");
            append_moment(json_, logical, {static_cast<std::int64_t>(parts[0].bits), part(1)});
        }
        const std::size_t size = json_.size() - start;
        if (!is_shown_) json_.resize(start);
        return charge(size);
    }

    bool put_message(const Step& step, Occurrences parts) {
        const std::size_t first = stack_.size();
        if (!descend() || !scan(step, parts)) return false;
        const Occurrences fields{.first = first, .end = stack_.size()};
        if (step.shown.logical == Logical::kNone) {
            if (!put_fields(step, fields)) return false;
        } else {
            if (!put_well_known(step, fields)) return false;
            --depth_;
        }
        stack_.resize(first);
        return true;
    }

    bool put_repeated(const Step& step, Occurrences items) {
        const std::size_t start = json_.size();
        const Step& item = plan_.steps[step.item];
        const Wire wire = wire_of(item.kind, item.encoding);
        for (std::size_t i = items.first; i < items.end; ++i) {
            if (wire == Wire::kBytes || stack_[i].wire != Wire::kBytes) {
                put(",");
                if (!put_value(item, {.first = i, .end = i + 1})) return false;
                continue;
            }
            for (Input packed(stack_[i].bytes); packed.left() > 0;) {
                Occurrence field{.wire = wire};
                if (!read_occurrence(packed, 0, field, depth_)) return malformed();
                put(",");
                if (!charge(item.cost) || !put_scalar(item, scalar_of(item, field))) return false;
            }
        }
        close(start, '[', ']');
        return true;
    }

    bool put_map(const Step& step, Occurrences items) {
        const std::size_t start = json_.size();
        const std::size_t first = stack_.size();
        std::vector<Entry> entries;
        for (std::size_t i = items.first; i < items.end; ++i) {
            if (!scan(step, {.first = i, .end = i + 1})) return false;
            Occurrences fields{.first = first, .end = stack_.size()};
            const std::size_t entry = json_.size();
            put(",");
            if (!put_value(plan_.steps[step.members[0].step], take(fields, 0))) return false;
            if (is_shown_) {
                if (json_.back() != '"') json_.insert(entry + 1, 1, '"') += '"';
                json_ += ':';
                entries.push_back({.start = entry, .value = json_.size()});
            }
            if (!put_value(plan_.steps[step.members[1].step], fields)) return false;
            stack_.resize(first);
        }
        close_map(start, entries);
        return true;
    }

    bool put_value(const Step& step, Occurrences own) {
        if (!charge(step.cost)) return false;
        if (step.kind == Kind::kRecord) return put_message(step, own);
        if (step.kind == Kind::kArray) return descend() && put_repeated(step, own);
        if (step.kind == Kind::kMap) return descend() && put_map(step, own);
        return put_scalar(step, scalar_of(step, own.empty() ? Occurrence{} : stack_[own.end - 1]));
    }

    std::vector<Occurrence> stack_;
};

}  // namespace

Result<void> decode_protobuf(const Plan& plan, std::string_view payload, std::string& json,
                             std::size_t& work) {
    ProtobufDecoder decoder(plan, payload.size(), json);
    return decoder.result(decoder.decode(payload), work);
}

}  // namespace dlog::serde
