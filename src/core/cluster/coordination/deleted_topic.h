/// A deleted topic. Coordinators delete the state that they keep for it.
#pragma once

#include <string>

#include "base/ids.h"

namespace dlog::coordination {

struct DeletedTopic {
    std::string name;
    TopicId id;
    /// The topic only lost this name: it was renamed or hidden. Kafka's clients see a deletion, but
    /// state that is kept by id must stay.
    bool is_renamed = false;
};

}  // namespace dlog::coordination
