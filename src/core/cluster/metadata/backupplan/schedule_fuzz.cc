// Fuzzes the schedule parser. The times of a valid schedule must increase, and skip none.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/bytes.h"
#include "metadata/backupplan/schedule.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto schedule = dlog::backupplan::Schedule::parse(dlog::as_text({data, size}));
    if (!schedule) return 0;
    const dlog::Timestamp now{4'000'000'000'123};
    const dlog::Timestamp next = schedule->next_after(now);
    if (next <= now || schedule->next_after({next.ms - 1}) != next) std::abort();
    return 0;
}
