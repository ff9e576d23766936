# A project of somebody who uses libshoal, and takes Shoal in with the rest of the build.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES C)

include(FetchContent)
FetchContent_Declare(shoal GIT_REPOSITORY "${SHOAL_REPOSITORY}" GIT_TAG "${SHOAL_COMMIT}")
FetchContent_MakeAvailable(shoal)

add_executable(ask ask.c)
target_link_libraries(ask PRIVATE shoal::shoal)
