# The toolchain of the cross build for 64-bit ARM. deps/arm.sh names this file and the sysroot.
if(NOT DEFINED ENV{SHOAL_SYSROOT})
    message(FATAL_ERROR "The build for ARM runs below deps/arm.sh, as `make arm` does it.")
endif()

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
set(CMAKE_SYSROOT "$ENV{SHOAL_SYSROOT}")
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -L "${CMAKE_SYSROOT}")

# Libraries and headers come from the sysroot and from the cache for ARM, never from this machine.
set(CMAKE_FIND_ROOT_PATH "$ENV{SHOAL_CACHE}")
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
