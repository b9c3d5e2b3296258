/// An external directory that authenticates users unknown to the cluster.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "port/ports.h"
#include "port/task.h"

namespace dlog::node {

/// Used by all cores.
class UserDirectory {
  public:
    struct Verdict {
        enum class Kind : std::uint8_t {
            kGood,         ///< The password is correct.
            kRefused,      ///< Wrong password or unknown user.
            kUnavailable,  ///< The directory cannot decide right now.
        };
        Kind kind = Kind::kUnavailable;
        std::vector<std::string> groups = {};
        std::string reason = {};  ///< For the log.
    };

    virtual ~UserDirectory() = default;
    /// `ports` must be those of the calling core. Name and password must not be empty. Completes
    /// within seconds.
    [[nodiscard]] virtual port::Task<Verdict> check(const port::Ports* ports, std::string name,
                                                    std::string password) = 0;
};

}  // namespace dlog::node
