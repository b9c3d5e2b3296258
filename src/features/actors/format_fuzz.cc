// Any writer of an actor type's topics chooses these bytes, and they end up on a terminal.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "actors/format.h"
#include "base/assert.h"
#include "base/bytes.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::actors;
    const std::string_view text = dlog::as_text({data, size});
    if (const auto compact = compact_json(text)) DLOG_ASSERT(compact_json(*compact) == compact);
    if (const auto row = parse_actor_row(text)) DLOG_ASSERT(compact_json(row->fields).has_value());
    static_cast<void>(parse_reply(text));
    return 0;
}
