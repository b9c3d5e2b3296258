/// A bucket of S3, GCS or Azure, which `dlog-objects` accesses with the vendor's SDK.
#pragma once

#include "objects/cloud_process.h"
#include "objects/location.h"
#include "objects/store.h"
#include "port/ports.h"

namespace dlog::objects {

/// Apache Arrow's file systems, which wrap the SDKs, make this store weaker than the others:
/// - `only_if_absent` fails with kInvalid.
/// - `remove_unfinished` removes nothing on S3, where a lifecycle rule must do it, or on GCS, where
///   unfinished uploads expire.
/// - `remove` leaves an empty object "DIRECTORY/" on S3 and Azure. It is never listed.
/// - `list` fetches all names up to the prefix's last slash, and filters them.
/// - On a GCS bucket with versioning, a read from a position above 0 may return the version that
///   another process replaced or removed up to 10 seconds earlier.
[[nodiscard]] StorePtr open_cloud(const port::Ports& ports, CloudProcess& process,
                                  Location location);

}  // namespace dlog::objects
