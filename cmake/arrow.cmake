# dlog-objects is the optional component `clouds`. It is built once `./run --with clouds` has fetched Apache Arrow.
file(GLOB DLOG_ARROW CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/.cache/arrow/libarrow*.so.2600)
if(NOT DLOG_ARROW)
    return()
endif()
dlog_component(dlog-objects objects/objects_main.cc dlog_subprocess ${DLOG_ARROW})
target_include_directories(dlog-objects SYSTEM PRIVATE ${CMAKE_SOURCE_DIR}/.cache/arrow/include)
target_compile_options(dlog-objects PRIVATE $<$<CONFIG:Release>:-Oz>)
set_target_properties(dlog-objects PROPERTIES
    BUILD_WITH_INSTALL_RPATH ON
    INSTALL_RPATH "$ORIGIN")
foreach(library IN LISTS DLOG_ARROW)
    get_filename_component(name ${library} NAME)
    file(CREATE_LINK ${library} ${CMAKE_BINARY_DIR}/${name} SYMBOLIC)
endforeach()
install(FILES ${DLOG_ARROW} COMPONENT program DESTINATION lib/dlog)
