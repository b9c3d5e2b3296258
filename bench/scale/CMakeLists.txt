# The capacity model: whole nodes in the simulator; built on demand only.
add_executable(scale_model EXCLUDE_FROM_ALL scale_model.cc)
target_link_libraries(scale_model PRIVATE dlog_options dlog_sim dlog_node_features)
