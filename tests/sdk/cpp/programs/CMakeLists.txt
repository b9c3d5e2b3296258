cmake_minimum_required(VERSION 4.4)
project(dlog_probe LANGUAGES CXX)

find_package(dlog REQUIRED)

add_executable(probe probe.cc)
add_executable(check check.cc)
add_executable(changes changes.cc)
add_executable(follow follow.cc)
# Only the full suite needs these, and builds them by name.
add_executable(typed EXCLUDE_FROM_ALL typed.cc)
add_executable(peer EXCLUDE_FROM_ALL peer.cc)
foreach(program probe typed check changes follow peer)
    target_compile_options(${program} PRIVATE -Wall -Wextra -Werror)
    target_link_libraries(${program} PRIVATE dlog::client)
endforeach()
