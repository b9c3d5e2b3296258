/// The scan of an external table, as the catalog binds it. The `external` module executes it.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

inline constexpr const char* kExternalScanName = "external_scan";

struct ExternalListing;

struct ExternalScanData : duckdb::FunctionData {
    explicit ExternalScanData(LogTable& scanned) : table(scanned) {}

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<ExternalScanData>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        const auto& scan = other.Cast<ExternalScanData>();
        return table.topic()->id == scan.table.topic()->id && files == scan.files;
    }

    LogTable& table;
    /// Null until the optimizer or the scan needs it.
    std::shared_ptr<const ExternalListing> listing;
    /// The indexes of the listed files that the statement's conditions do not exclude.
    std::vector<std::size_t> files;
};

}  // namespace dlog::duck
