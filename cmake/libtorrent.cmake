# dlog-dht is the optional component `dht`. It is built once `./run --with dht` has installed libtorrent.
file(GLOB DLOG_LIBTORRENT CONFIGURE_DEPENDS /usr/include/libtorrent/session.h*)
if(NOT DLOG_LIBTORRENT)
    return()
endif()
find_package(LibtorrentRasterbar REQUIRED)
add_executable(dlog-dht federation/dht/dht_main.cc)
target_link_libraries(dlog-dht PRIVATE dlog_dht LibtorrentRasterbar::torrent-rasterbar)
target_compile_options(dlog-dht PRIVATE $<$<CONFIG:Release>:-Oz>)
set_target_properties(dlog-dht PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
    BUILD_WITH_INSTALL_RPATH ON
    INSTALL_RPATH ${DLOG_OPENSSL_RPATH})
add_dependencies(components dlog-dht)
install(TARGETS dlog-dht COMPONENT program RUNTIME DESTINATION lib/dlog)
