#include "serde/output.h"

#include <algorithm>
#include <map>

namespace dlog::serde {
namespace {

std::int64_t budget_of(const Plan& plan, std::size_t payload_bytes) {
    // Even an empty payload can have all the names and defaults of the schema.
    const std::size_t fixed = std::min<std::size_t>(4096 + 4 * plan.text_bytes, 256 << 10);
    return static_cast<std::int64_t>(std::min<std::size_t>(fixed + 256 * payload_bytes, 64 << 20));
}

}  // namespace

void prepend_field(std::string& path, std::string_view name) {
    if (path.size() < 200) {
        path.insert(0, std::string(name) + (path.empty() ? "" : "."));
    } else if (!path.starts_with("...")) {
        path.insert(0, "...");
    }
}

Output::Output(const Plan& plan, std::size_t payload_bytes, std::string& json)
    : plan_(plan), json_(json), budget_max_(budget_of(plan, payload_bytes)) {}

Result<void> Output::result(bool is_decoded, std::size_t& work) const {
    work += static_cast<std::size_t>(budget_max_ - budget_);
    if (is_decoded) return {};
    return std::unexpected(path_.empty() ? reason_ : "field " + path_ + ": " + reason_);
}

bool Output::drop(const Member& member, std::size_t start) {
    if (std::string_view(json_).substr(start + member.prefix.size()) != member.absent)
        return fail("it has a value, but the field was removed");
    json_.resize(start);
    return true;
}

void Output::close(std::size_t start, char opening, char closing) {
    --depth_;
    if (!is_shown_) return;
    if (json_.size() == start) json_ += ',';
    json_[start] = opening;
    json_ += closing;
}

void Output::close_map(std::size_t start, const std::vector<Entry>& entries) {
    if (is_shown_ && entries.size() > 1) {
        const std::string_view all = json_;
        const auto key_of = [&](const Entry& e) { return all.substr(e.start, e.value - e.start); };
        std::map<std::string_view, std::size_t> last;
        for (std::size_t i = 0; i < entries.size(); ++i) last[key_of(entries[i])] = i;
        if (last.size() < entries.size()) {
            std::string kept;
            for (const auto& [key, i] : last) {
                const std::size_t end = i + 1 < entries.size() ? entries[i + 1].start : all.size();
                kept += all.substr(entries[i].start, end - entries[i].start);
            }
            json_.replace(start, std::string::npos, kept);
        }
    }
    close(start, '{', '}');
}

bool Output::put_scalar(const Step& step, Scalar value) {
    if (!promote(step, value)) return false;
    Form form = step.shown;
    if (form.kind == Kind::kEnum && form.logical == Logical::kNone) {
        const auto symbol = std::ranges::lower_bound(step.members, value.integer, {},
                                                     [](const Member& m) { return +m.number; });
        if (symbol != step.members.end() && symbol->number == value.integer) {
            if (symbol->is_dropped) return fail("its symbol was removed");
            put(symbol->prefix);
            return charge(symbol->prefix.size());
        }
        if (plan_.type == SchemaType::kAvro) return fail("an enum's index is out of range");
        form.kind = Kind::kLong;
    }
    if (!is_shown_) return true;
    if (step.kind == Kind::kBytes && form.kind == Kind::kString && !is_text(value.bytes))
        form = {.kind = Kind::kBytes};
    append_scalar(json_, form, value);
    return true;
}

}  // namespace dlog::serde
