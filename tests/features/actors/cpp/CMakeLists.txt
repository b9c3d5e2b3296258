cmake_minimum_required(VERSION 4.4)
project(dlog_actor_tests LANGUAGES CXX)

find_package(dlog REQUIRED)

add_executable(actors main.cc patterns.cc)
target_compile_options(actors PRIVATE -Wall -Wextra -Werror)
target_link_libraries(actors PRIVATE dlog::client)
