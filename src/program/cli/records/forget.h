/// `dlog forget` makes the values of record keys permanently unreadable (crypto-shredding).
#pragma once

namespace dlog::cli {

struct Invocation;

int forget(const Invocation& invocation);

}  // namespace dlog::cli
