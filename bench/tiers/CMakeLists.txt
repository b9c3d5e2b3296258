# Writes the manifests of a large cluster; built on demand only.
add_executable(make_manifests EXCLUDE_FROM_ALL make_manifests.cc)
target_link_libraries(make_manifests PRIVATE dlog_options dlog_tiers)
