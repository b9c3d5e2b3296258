// Fuzzes the key file, which a backup or a tier supplies, and the keys that are sealed in it.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/bytes.h"
#include "crypto/envelope/key_file.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using dlog::envelope::KeyFile;
    const dlog::envelope::Secret secret{};
    if (const auto file = KeyFile::parse(dlog::as_text({data, size}))) {
        if (!KeyFile::parse(file->text())) std::abort();
        (void)file->open(secret);
    }
    const KeyFile authentic{
        .master = "", .wrapped = "", .sealed = dlog::envelope::seal_once(secret, {data, size})};
    (void)authentic.open(secret);
    return 0;
}
