/// A deleted topic. Coordinators delete the state that they keep for it.
#pragma once

#include <string>

#include "base/ids.h"

namespace dlog::coordination {

struct DeletedTopic {
    std::string name;
    TopicId id;
};

}  // namespace dlog::coordination
