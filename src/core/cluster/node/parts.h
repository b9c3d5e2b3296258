/// The components ("parts") of a core, and how they start and stop together.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::node {

/// The maximum number of component (Part) types in a program.
inline constexpr std::size_t kPartTypesMax = 64;
/// Returns consecutive numbers, starting at 0.
[[nodiscard]] std::size_t next_part_number();
/// The index at which `Parts` stores the part of type `T`. Initialized before `main`.
template <class T>
inline const std::size_t kPartNumber = next_part_number();

/// The components of one core, owned by that core. A component may use those added before it: it
/// starts after them, and stops before them.
class Parts {
  public:
    Parts() = default;
    Parts(const Parts&) = delete;
    Parts& operator=(const Parts&) = delete;
    ~Parts();

    /// Constructs a part from `arguments`. A core has one part of each type.
    template <class T, class... Arguments>
    T& add(Arguments&&... arguments) {
        return add_as<T, T>(std::forward<Arguments>(arguments)...);
    }
    /// Like `add`, for a feature's implementation of an interface through which the core calls it.
    /// `get` finds the part by either type.
    template <class Interface, class T, class... Arguments>
    T& add_as(Arguments&&... arguments) {
        auto part = std::make_unique<T>(std::forward<Arguments>(arguments)...);
        T& added = *part;
        own(kPartNumber<Interface>, std::move(part));
        by_number_[kPartNumber<T>] = &added;
        return added;
    }
    /// Adds `Interface` itself unless a feature has implemented it. Its methods then report that
    /// the node lacks the feature.
    template <class Interface>
    void add_if_absent() {
        if (by_number_[kPartNumber<Interface>] == nullptr) add<Interface>();
    }
    /// The part must have been added. Parts added before the node started can be looked up from any
    /// thread.
    template <class T>
    [[nodiscard]] T& get() const {
        Part* const part = by_number_[kPartNumber<T>];
        DLOG_ASSERT(part != nullptr, kPartNumber<T>);
        return static_cast<T&>(*part);
    }
    /// Returns the parts in the order in which they were added.
    [[nodiscard]] const std::vector<std::unique_ptr<Part>>& all() const { return all_; }
    /// Returns the handler for an RPC kind, or null if there is none. It is valid as long as its
    /// part.
    [[nodiscard]] const Call* find_call(std::uint16_t kind) const;

  private:
    void own(std::size_t number, std::unique_ptr<Part> part);

    std::vector<std::unique_ptr<Part>> all_;
    std::array<Part*, kPartTypesMax> by_number_{};
    std::map<std::uint16_t, Call> calls_;
};

// In the functions below, `home` is the caller's core. All cores have the same parts in the same
// order.

/// Starts the parts in order, each on all cores before the next one. Stops at the first error.
[[nodiscard]] port::Task<std::expected<void, std::string>> start_parts(Core* home);
/// Stops the parts in reverse order, each on all cores before the next one, so that pending
/// cross-core requests still get a response.
[[nodiscard]] port::Task<void> stop_parts(Core* home);
/// Ends this core's connections and all other holders of `Core::work`. Returns when they have
/// finished and the parts have released their resources.
[[nodiscard]] port::Task<void> end_work(Core* core);

}  // namespace dlog::node
