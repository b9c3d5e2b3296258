/// No input may make a parser crash or loop, and the position of an error is within the text.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "statements/parser/fragments.h"
#include "statements/parser/lock_clauses.h"
#include "statements/parser/member_path.h"
#include "statements/parser/parser.h"
#include "statements/parser/placeholders.h"
#include "statements/parser/stars.h"

namespace {

using namespace dlog;

/// Has the schema `s`, and every object that is named `t`.
struct FuzzNames : names::Directory, parser::NameSource {
    std::optional<std::string> find_namespace(const std::string& topic) override {
        return topic == "s." || topic == "d.." ? std::optional(topic) : std::nullopt;
    }
    bool may_know(const std::string& topic) override { return topic != "h."; }
    bool has(names::Kind /*kind*/, const names::Name& name) override { return name.object == "t"; }
    bool is_implicit(names::Kind /*kind*/, const std::string& name) override { return name == "i"; }
    names::Binder& binder() override { return own; }
    contract::Result<std::string> stored_form(std::string_view sql, bool /*is_body*/) override {
        return std::string(sql);
    }

    names::Scope scope{"", {"s", "public"}, *this};
    names::Binder own{scope};
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::parser;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    FuzzNames names;
    if (const auto statement = parse(text, &names); !statement)
        DLOG_ASSERT(statement.error().position <= size + 1, statement.error().position, size);
    if (const auto spelt = with_placeholders(text)) DLOG_ASSERT(spelt->size() == size, size);
    (void)guarded_create_type(text);
    (void)with_lock_clauses_blanked(text);
    (void)with_defaults_blanked(std::string(text));
    (void)parse_type_name(text);
    (void)parse_index_key(text);
    (void)parse_member_path(text);
    (void)constant_in(text);
    (void)for_each_star(text, [&](const Star& star) -> dlog::contract::Result<void> {
        DLOG_ASSERT(star.begin <= star.end && star.end <= size, star.begin, star.end, size);
        return {};
    });
    return 0;
}
