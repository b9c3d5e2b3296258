// Any writer of a mailbox or a state table chooses these bytes. A host must be able to read again
// each row that it writes.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "base/bytes.h"
#include "sdk/hosting/cell.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::hosting;
    const std::string text(dlog::as_text({data, size}));
    Cell cell = load_cell("t", "key", {.json = text});
    if (cell.unreadable) cell = Cell{.key = "key"};
    const Envelope envelope = open_envelope(
        "t", {.id = "t/0/0", .key = "key", .value = text, .offset = 0, .headers = {{"h", text}}});
    if (!envelope.fault) cell.queue.push_back(envelope);
    cell.error = bounded(text);
    const Cell again = load_cell("t", "key", {.json = *cell.row(R"({"actor_version":1})", 0)});
    DLOG_ASSERT(!again.unreadable && again.queue.size() == cell.queue.size());
    static_cast<void>(dlog::Json::parse(text).value_or(dlog::Json())["at"].as<dlog::TimePoint>());
    return 0;
}
