cmake_minimum_required(VERSION 3.25)
project(dlog_probe LANGUAGES CXX)

find_package(dlog REQUIRED)

# Only one test needs typed, which takes long to compile: it is built by its name.
add_executable(probe probe.cc)
add_executable(check check.cc)
add_executable(changes changes.cc)
add_executable(follow follow.cc)
add_executable(typed EXCLUDE_FROM_ALL typed.cc)
foreach(program probe typed check changes follow)
    target_compile_options(${program} PRIVATE -Wall -Wextra -Werror)
    target_link_libraries(${program} PRIVATE dlog::client)
endforeach()
