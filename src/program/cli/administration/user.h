/// `dlog user`: manages users that authenticate with a password.
#pragma once

namespace dlog::cli {

struct Invocation;

int user_add(const Invocation& invocation);
int user_delete(const Invocation& invocation);
int user_list(const Invocation& invocation);

}  // namespace dlog::cli
