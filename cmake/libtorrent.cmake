# dlog-dht is the optional component `dht`. It is built once `./run --with dht` has installed libtorrent.
file(GLOB DLOG_LIBTORRENT CONFIGURE_DEPENDS /usr/include/libtorrent/session.h*)
if(NOT DLOG_LIBTORRENT)
    return()
endif()
find_package(LibtorrentRasterbar REQUIRED)
dlog_component(dlog-dht federation/cli/dht/dht_main.cc dlog_federation dlog_subprocess
    LibtorrentRasterbar::torrent-rasterbar)
target_sources(dlog-dht PRIVATE cli/dht/messages.cc)
target_compile_options(dlog-dht PRIVATE $<$<CONFIG:Release>:-Oz>)
