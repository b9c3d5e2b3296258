/// Converts between a caller and the fields with which an RPC names it.
#pragma once

#include <utility>

#include "access/principal.h"

namespace dlog::control {

/// Omits `has_token`, which only a `ClientCall` has.
void put_caller(auto& call, const access::Caller& caller) {
    call.principal = caller.principal.text();
    call.groups = caller.groups;
    call.claims = caller.claims;
    call.host = caller.host;
    call.is_owner = caller.is_owner;
}

/// Moves the fields out of `call`. `principal` is the parsed form of `call.principal`.
[[nodiscard]] access::Caller take_caller(auto& call, access::Principal principal) {
    return {.principal = std::move(principal),
            .groups = std::move(call.groups),
            .host = std::move(call.host),
            .is_owner = call.is_owner,
            .claims = std::move(call.claims)};
}

}  // namespace dlog::control
