#include "wasm/wasi.h"

#include <sys/random.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <vector>

namespace dlog::wasm {

namespace {

enum class Errno : std::uint32_t { kSuccess = 0, kBadf = 8, kNosys = 52, kNotsup = 58 };

constexpr std::uint64_t kTickNs = 1000;
/// The cost of a system call, and of each byte that the kernel generates.
constexpr std::uint64_t kRandomCallFuel = 1000;
constexpr std::uint64_t kRandomByteFuel = 10;

Result<void> respond(Value* values, Errno error = Errno::kSuccess) {
    values[0].i32 = static_cast<std::uint32_t>(error);
    return {};
}

template <Errno error>
Result<void> always(Instance&, Value* values) {
    return respond(values, error);
}

/// (count*, bytes*)
template <std::vector<std::string> System::* list>
Result<void> list_sizes_get(Instance& instance, Value* values) {
    const std::vector<std::string>& texts = instance.system().*list;
    DLOG_TRY(instance.charge(texts.size()));
    std::size_t bytes = 0;
    for (const std::string& text : texts) bytes += text.size() + 1;
    DLOG_TRY(instance.store(values[0].i32, static_cast<std::uint32_t>(texts.size())));
    DLOG_TRY(instance.store(values[1].i32, static_cast<std::uint32_t>(bytes)));
    return respond(values);
}

/// (pointers*, buffer*)
template <std::vector<std::string> System::* list>
Result<void> list_get(Instance& instance, Value* values) {
    std::uint64_t pointer = values[0].i32;
    std::uint64_t address = values[1].i32;
    for (const std::string& text : instance.system().*list) {
        DLOG_TRY_ASSIGN(const MutableBytes place, instance.memory(address, text.size() + 1));
        DLOG_TRY(instance.charge(place.size()));
        std::copy_n(text.c_str(), place.size(), place.data());
        DLOG_TRY(instance.store(pointer, static_cast<std::uint32_t>(address)));
        pointer += sizeof(std::uint32_t);
        address += place.size();
    }
    return respond(values);
}

/// (clock, resolution*)
Result<void> clock_res_get(Instance& instance, Value* values) {
    DLOG_TRY(instance.store(values[1].i32, kTickNs));
    return respond(values);
}

/// (clock, precision, time*). Clock 0 is the wall clock.
Result<void> clock_time_get(Instance& instance, Value* values) {
    System& system = instance.system();
    system.monotonic_ns += kTickNs;
    DLOG_TRY(
        instance.store(values[2].i32, values[0].i32 == 0 ? system.wall_ns : system.monotonic_ns));
    return respond(values);
}

/// (subscriptions*, events*, count, event count*). Only a sleep is supported. It ends at once.
Result<void> poll_oneoff(Instance& instance, Value* values) {
    constexpr std::size_t kSubscriptionBytes = 48;
    constexpr std::size_t kKindAt = 8;
    constexpr std::size_t kTimeoutAt = 24;
    constexpr std::size_t kIsAbsoluteAt = 40;
    constexpr std::size_t kEventBytes = 32;
    if (values[2].i32 != 1) return respond(values, Errno::kNotsup);
    DLOG_TRY_ASSIGN(const ByteView wanted, instance.memory(values[0].i32, kSubscriptionBytes));
    if (wanted[kKindAt] != 0 || wanted[kIsAbsoluteAt] != 0) return respond(values, Errno::kNotsup);
    instance.system().monotonic_ns += load_little_endian<std::uint64_t>(&wanted[kTimeoutAt]);
    const auto user_data = load_little_endian<std::uint64_t>(wanted.data());
    DLOG_TRY_ASSIGN(const MutableBytes event, instance.memory(values[1].i32, kEventBytes));
    std::ranges::fill(event, 0);
    store_little_endian(event.data(), user_data);
    DLOG_TRY(instance.store(values[3].i32, std::uint32_t{1}));
    return respond(values);
}

/// (buffer*, size)
Result<void> random_get(Instance& instance, Value* values) {
    DLOG_TRY_ASSIGN(MutableBytes rest, instance.memory(values[0].i32, values[1].i32));
    DLOG_TRY(instance.charge(kRandomCallFuel + kRandomByteFuel * rest.size()));
    while (!rest.empty()) {
        const ssize_t count = ::getrandom(rest.data(), rest.size(), 0);
        if (count < 0 && errno != EINTR) return std::unexpected("getrandom failed");
        if (count > 0) rest = rest.subspan(static_cast<std::size_t>(count));
    }
    return respond(values);
}

/// (descriptor, vectors*, count, written*). A vector is an address and a size.
Result<void> fd_write(Instance& instance, Value* values) {
    constexpr std::uint64_t kVectorBytes = 8;
    System& system = instance.system();
    if (values[0].i32 != 1 && values[0].i32 != 2) return respond(values, Errno::kBadf);
    std::string& text = values[0].i32 == 1 ? system.out : system.error;
    DLOG_TRY_ASSIGN(ByteView vectors, instance.memory(values[1].i32, kVectorBytes * values[2].i32));
    DLOG_TRY(instance.charge(vectors.size()));
    std::uint32_t written = 0;
    for (; !vectors.empty(); vectors = vectors.subspan(kVectorBytes)) {
        const auto size = load_little_endian<std::uint32_t>(&vectors[4]);
        DLOG_TRY_ASSIGN(const ByteView part,
                        instance.memory(load_little_endian<std::uint32_t>(&vectors[0]), size));
        const std::string_view kept = as_text(part).substr(0, System::kTextBytesMax - text.size());
        text += kept;
        system.dropped_bytes += size - kept.size();
        written += size;
    }
    DLOG_TRY(instance.store(values[3].i32, written));
    return respond(values);
}

Result<void> proc_exit(Instance&, Value* values) {
    return std::unexpected("the module exited with status " + std::to_string(values[0].i32));
}

}  // namespace

std::span<const HostFunction> wasi_functions() {
    constexpr std::string_view kTwo = "(i32, i32) -> (i32)";
    constexpr std::string_view kFour = "(i32, i32, i32, i32) -> (i32)";
    static const HostFunction functions[] = {
        {kWasi, "args_sizes_get", kTwo, list_sizes_get<&System::arguments>},
        {kWasi, "args_get", kTwo, list_get<&System::arguments>},
        {kWasi, "environ_sizes_get", kTwo, list_sizes_get<&System::environment>},
        {kWasi, "environ_get", kTwo, list_get<&System::environment>},
        {kWasi, "clock_res_get", kTwo, clock_res_get},
        {kWasi, "clock_time_get", "(i32, i64, i32) -> (i32)", clock_time_get},
        {kWasi, "poll_oneoff", kFour, poll_oneoff},
        {kWasi, "random_get", kTwo, random_get},
        {kWasi, "fd_write", kFour, fd_write},
        // EBADF ends the list of preopened directories, which is empty.
        {kWasi, "fd_prestat_get", kTwo, always<Errno::kBadf>},
        {kWasi, "sched_yield", "() -> (i32)", always<Errno::kSuccess>},
        {kWasi, "proc_exit", "(i32) -> ()", proc_exit},
    };
    return functions;
}

const HostFunction& unsupported_wasi_function() {
    static const HostFunction function{kWasi, {}, {}, always<Errno::kNosys>};
    return function;
}

}  // namespace dlog::wasm
