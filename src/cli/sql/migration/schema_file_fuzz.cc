// Fuzzes schema files. Each must be rejected with a line number, or parse into schemas whose paths
// can be compared and whose views can be generated.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "cli/sql/migration/proof.h"
#include "cli/sql/migration/schema_file.h"
#include "cli/sql/migration/views.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::migration;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    const auto migration = parse_schema_file(text);
    if (!migration) {
        const auto lines = 1 + std::ranges::count(text, '\n');
        if (migration.error().line > lines || migration.error().text.empty()) std::abort();
        return 0;
    }
    constexpr std::uint64_t kWork = 20'000;
    const PathRules before(migration->before, kWork);
    const PathRules after(migration->after, kWork);
    for (const EquationProof& proof : prove_equations(*migration, after)) {
        if (proof.text.empty()) std::abort();
    }
    const LossProof loss = prove_lossless(*migration, before, after);
    if ((loss.is_lossless == Verdict::kYes) != loss.text.empty()) std::abort();
    if (views_of(*migration).size() != migration->before.entities.size()) std::abort();
    return 0;
}
