/// Key presses for the tests of `dlog top`.
#pragma once

#include "cli/administration/top/key.h"

namespace dlog::cli {

inline Key letter(char character) {
    return {Key::Kind::kCharacter, character};
}

}  // namespace dlog::cli
