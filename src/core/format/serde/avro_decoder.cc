/// Decodes Avro's binary encoding (Avro 1.12, "Data Serialization and Deserialization").
#include <algorithm>
#include <utility>

#include "base/json_text.h"
#include "serde/output.h"
#include "serde/wire.h"

namespace dlog::serde {
namespace {

/// Returns a cell of kind kJson, without its text, if no other kind is exact for the scalar.
Cell cell_of(const Step& step, const Scalar& value) {
    // Years 1 to 9999, for which no reader needs a range check.
    constexpr std::int64_t kFirstDay = days_of({.year = 1});
    constexpr std::int64_t kEndDay = days_of({.year = 10'000});
    const Form& form = step.shown;
    const bool is_plain = form.logical == Logical::kNone;
    switch (form.kind) {
        case Kind::kNull:
            return {};
        case Kind::kBoolean:
            return {.kind = Cell::Kind::kBoolean, .integer = value.integer};
        case Kind::kFloat:
        case Kind::kDouble:
            return {.kind = Cell::Kind::kReal, .real = value.real};
        case Kind::kString:
            if (step.kind != Kind::kString) break;
            return {.kind = Cell::Kind::kText, .text = value.bytes};
        case Kind::kInt:
        case Kind::kLong: {
            if (is_plain) return {.kind = Cell::Kind::kInteger, .integer = value.integer};
            if (form.logical == Logical::kTime) break;
            if (form.logical == Logical::kDate) {
                if (value.integer < kFirstDay || value.integer >= kEndDay) break;
                return {.kind = Cell::Kind::kDate, .integer = value.integer};
            }
            const Moment at = moment_of(value.integer, form.scale);
            if (at.seconds < kFirstDay * kDaySeconds || at.seconds >= kEndDay * kDaySeconds) break;
            if (at.nanos % 1'000 != 0) break;  // The column's type decides about rounding.
            return {.kind = Cell::Kind::kTimestamp,
                    .integer = at.seconds * 1'000'000 + at.nanos / 1'000};
        }
        default:
            break;
    }
    return {.kind = Cell::Kind::kJson};
}

class AvroDecoder : public Output {
  public:
    AvroDecoder(const Plan& plan, std::string_view payload, std::string& json)
        : Output(plan, payload.size(), json), input_(payload) {}

    bool decode() { return read(plan_.steps[plan_.roots[0]]) && finish(); }

    /// Charges exactly what `decode` does, so that both accept the same payloads.
    bool read_cells(std::span<Cell> cells) {
        const Step& root = plan_.steps[plan_.roots[0]];
        if (root.kind != Kind::kRecord || !charge(root.cost) || !descend()) return false;
        std::ranges::fill(cells, Cell{});
        for (const Member& member : root.members) {
            is_shown_ = member.cell >= 0;
            Cell hidden;
            Cell& cell = is_shown_ ? cells[static_cast<std::size_t>(member.cell)] : hidden;
            const std::size_t start = json_.size();
            if (!charge(member.prefix.size()) || !read_cell(member, cell)) return false;
            if (cell.kind != Cell::Kind::kJson) continue;
            // The output may still move, so only its position and size are valid for now.
            cell.integer = static_cast<std::int64_t>(start);
            cell.text = std::string_view(json_).substr(start);
        }
        for (Cell& cell : cells) {
            if (cell.kind != Cell::Kind::kJson) continue;
            cell.text = {json_.data() + cell.integer, cell.text.size()};
            if (cell.text == "null") cell = {};
        }
        return finish();
    }

  private:
    bool finish() {
        return input_.left() == 0 || fail("there are bytes after the end of the value");
    }
    bool truncated() { return fail("the payload ends early, or has an invalid number or length"); }

    bool read_string(std::string_view& bytes) {
        std::int64_t size = 0;
        return input_.zig_zag(size) && input_.bytes(static_cast<std::uint64_t>(size), bytes);
    }

    bool read_scalar(const Step& step, Scalar& value) {
        switch (step.kind) {
            case Kind::kNull:
                return true;
            case Kind::kBoolean:
                if (!input_.fixed<std::uint8_t>(value.integer)) return truncated();
                return value.integer <= 1 || fail("a boolean is neither 0 nor 1");
            case Kind::kInt:
                if (!input_.zig_zag(value.integer)) return truncated();
                return std::in_range<std::int32_t>(value.integer) || fail("an int is out of range");
            case Kind::kFloat:
                return input_.fixed<float>(value.real) || truncated();
            case Kind::kDouble:
                return input_.fixed<double>(value.real) || truncated();
            case Kind::kBytes:
            case Kind::kString:
                return read_string(value.bytes) || truncated();
            case Kind::kFixed:
                return input_.bytes(step.size, value.bytes) || truncated();
            default:
                return input_.zig_zag(value.integer) || truncated();
        }
    }

    /// Returns null after a failure.
    const Member* read_branch(const Step& step) {
        std::int64_t index = 0;
        if (step.has_index && !input_.zig_zag(index)) {
            truncated();
        } else if (index < 0 || index >= std::ssize(step.members)) {
            fail("a union's index is out of range");
        } else {
            return &step.members[static_cast<std::size_t>(index)];
        }
        return nullptr;
    }

    bool put_branch(const Member& branch) {
        if (branch.prefix.empty()) return read(plan_.steps[branch.step]);
        const std::size_t start = json_.size();
        put(branch.prefix);
        if (!charge(branch.prefix.size()) || !descend() || !read(plan_.steps[branch.step]))
            return false;
        close(start, '{', '}');
        return true;
    }

    bool read_record(const Step& step) {
        const std::size_t start = json_.size();
        for (const Member& member : step.members) {
            const auto read_member = [&] {
                return member.step == kNoStep ? put_absent(member) : read(plan_.steps[member.step]);
            };
            if (!put_member(member, read_member)) return false;
        }
        close(start, '{', '}');
        return true;
    }

    bool read_key(std::vector<Entry>& entries) {
        std::string_view key;
        if (!read_string(key)) return truncated();
        if (!is_text(key)) return fail("a map's key is not valid UTF-8");
        if (!is_shown_) return true;
        const std::size_t start = json_.size() - 1;
        append_json_string(json_, key);
        json_ += ':';
        entries.push_back({.start = start, .value = json_.size()});
        return true;
    }

    /// Reads an array or a map. A block with a negative count also has its size in bytes.
    bool read_blocks(const Step& step) {
        const std::size_t start = json_.size();
        const bool is_map = step.kind == Kind::kMap;
        std::vector<Entry> entries;
        for (std::int64_t count = 1; count != 0;) {
            std::int64_t size = 0;
            if (!input_.zig_zag(count) || (count < 0 && !input_.zig_zag(size))) return truncated();
            const std::uint8_t* const first = input_.at;
            for (std::int64_t left = count; left != 0; left += count < 0 ? 1 : -1) {
                put(",");
                if ((is_map && !read_key(entries)) || !read(plan_.steps[step.item])) return false;
            }
            if (count < 0 && input_.at - first != size) return fail("a block has the wrong size");
        }
        is_map ? close_map(start, entries) : close(start, '[', ']');
        return true;
    }

    bool read(const Step& step) {
        if (!charge(step.cost)) return false;
        if (step.kind <= Kind::kEnum) {
            Scalar value;
            return read_scalar(step, value) && put_scalar(step, value);
        }
        if (step.kind != Kind::kUnion)
            return descend() &&
                   (step.kind == Kind::kRecord ? read_record(step) : read_blocks(step));
        const Member* const branch = read_branch(step);
        return branch != nullptr && put_branch(*branch);
    }

    bool read_cell(const Member& member, Cell& cell) {
        cell.kind = Cell::Kind::kJson;
        if (member.step == kNoStep) return put_absent(member);
        const Step* step = &plan_.steps[member.step];
        if (step->kind == Kind::kUnion) {
            const Member* const branch = read_branch(*step);
            if (branch == nullptr || !charge(step->cost)) return false;
            if (!branch->prefix.empty()) return put_branch(*branch);
            step = &plan_.steps[branch->step];
        }
        if (step->kind > Kind::kEnum) return read(*step);
        Scalar value;
        if (!charge(step->cost) || !read_scalar(*step, value)) return false;
        if (step->kind == Kind::kEnum) {
            if (value.integer < 0 || value.integer >= std::ssize(step->members)) return false;
            const Member& symbol = step->members[static_cast<std::size_t>(value.integer)];
            cell = {.kind = Cell::Kind::kText, .text = symbol.name};
            return charge(symbol.prefix.size());
        }
        if (!promote(*step, value)) return false;
        if (is_shown_) cell = cell_of(*step, value);
        return !is_shown_ || cell.kind != Cell::Kind::kJson || put_scalar(*step, value);
    }

    Input input_;
};

}  // namespace

Result<void> decode_avro(const Plan& plan, std::string_view payload, std::string& json,
                         std::size_t& work) {
    AvroDecoder decoder(plan, payload, json);
    return decoder.result(decoder.decode(), work);
}

bool read_avro_cells(const Plan& plan, std::string_view payload, std::span<Cell> cells,
                     std::string& json) {
    return AvroDecoder(plan, payload, json).read_cells(cells);
}

}  // namespace dlog::serde
