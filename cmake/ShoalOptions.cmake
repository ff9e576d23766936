# Language levels, warnings, sanitizers and hardening: what every room's flags are made of.

if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "Release, RelWithDebInfo or Debug" FORCE)
endif()

set(SHOAL_SANITIZE "" CACHE STRING "Sanitizers for -fsanitize=, comma separated; empty for none")
set(SHOAL_OUTPUT_DIR "${PROJECT_BINARY_DIR}" CACHE PATH "Where bin/ and lib/ are filled")
set(SHOAL_DEBUG_INFO 1 CACHE STRING "1 gives a debug build stack traces, 3 also variables")
option(SHOAL_TESTS "Have targets for the tests and benchmarks" ${PROJECT_IS_TOP_LEVEL})
option(SHOAL_CORE "Only the database, which needs no libraries for documents and models" OFF)
option(SHOAL_PARQUET "Have shoal read and write .parquet, whose crate takes a minute to build" ON)
option(SHOAL_QUICK "Only what a first answer needs, with the search engine unoptimised" OFF)
option(SHOAL_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(SHOAL_WERROR "Warnings are errors, as in CI" OFF)

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # There are none.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${SHOAL_OUTPUT_DIR}/bin")
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY "${SHOAL_OUTPUT_DIR}/lib")
# Assertions stand for our own bugs; a released server keeps them, since a bug found is cheaper than
# a wrong answer. What is too dear for that is guarded in the code.
# Debug information is that of stack traces; with all variables the build takes a quarter longer.
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O3 -g1 -pipe")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O3 -g1 -pipe")
set(CMAKE_C_FLAGS_DEBUG "-Og -g${SHOAL_DEBUG_INFO} -pipe")
set(CMAKE_CXX_FLAGS_DEBUG "${CMAKE_C_FLAGS_DEBUG}")

include(CheckPIESupported)
check_pie_supported()

set(_warnings -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wformat=2 -Wvla -Wundef
    -Wcast-align -Wimplicit-fallthrough)

add_library(shoal_flags INTERFACE)
target_compile_options(shoal_flags INTERFACE
    ${_warnings}
    $<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes;-Wmissing-prototypes>
    -fno-omit-frame-pointer)
target_compile_definitions(shoal_flags INTERFACE
    _GNU_SOURCE "SHOAL_VERSION=\"${PROJECT_VERSION}\"")
target_include_directories(shoal_flags INTERFACE "${PROJECT_SOURCE_DIR}")
# Debian's cross compiler for ARM lacks these keywords of C23, and takes `= {}` for an extension.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 13)
    set(_c23 -Dconstexpr=const "-Dnullptr=((void *)0)" -Dstatic_assert=_Static_assert -Wno-pedantic)
    target_compile_options(shoal_flags INTERFACE "$<$<COMPILE_LANGUAGE:C>:${_c23}>")
endif()
if(SHOAL_WERROR)
    target_compile_options(shoal_flags INTERFACE -Werror)
elseif(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    # Users cannot act on warnings, and would wait for them.
    target_compile_options(shoal_flags INTERFACE -w -ftrack-macro-expansion=0)
endif()
# What is not shipped takes a fast linker. It is not mold, whose version 1.10 can begin RELRO on a
# page that is not mapped, so that the program does not start.
add_library(shoal_fast_link INTERFACE)
include(CheckLinkerFlag)
foreach(linker lld gold)
    check_linker_flag(C -fuse-ld=${linker} SHOAL_HAS_${linker})
    if(SHOAL_HAS_${linker})
        target_link_options(shoal_fast_link INTERFACE -fuse-ld=${linker})
        break()
    endif()
endforeach()
if(SHOAL_QUICK OR CMAKE_BUILD_TYPE STREQUAL "Debug")
    target_link_libraries(shoal_flags INTERFACE shoal_fast_link)
endif()
# One build serves every CPU of its kind, and chooses its kernels at the start (deps/lib.sh).
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    # ARM's char has no sign. With x86's, bytes above 127 compare and hash alike on both, as stored
    # data needs it.
    target_compile_options(shoal_flags INTERFACE -march=armv8-a -fsigned-char)
else()
    target_compile_options(shoal_flags INTERFACE -march=x86-64-v2)
endif()

if(SHOAL_SANITIZE)
    # A sanitized program stops at the first finding, so that a test cannot pass over one.
    target_compile_options(shoal_flags INTERFACE "-fsanitize=${SHOAL_SANITIZE}"
        -fno-sanitize-recover=all)
    target_link_options(shoal_flags INTERFACE "-fsanitize=${SHOAL_SANITIZE}")
    if(SHOAL_SANITIZE MATCHES "address")
        # ASan reports an access through a null pointer or beyond an object as well, and these two
        # checks of UBSan take a fifth of the compiler's time.
        target_compile_options(shoal_flags INTERFACE -fno-sanitize=null,object-size)
    endif()
elseif(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    target_compile_options(shoal_flags INTERFACE -fstack-protector-strong
        -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
    target_link_options(shoal_flags INTERFACE -Wl,-z,relro,-z,now,-z,noexecstack)
    # Older systems have an older C++ library, so ours is linked in, and hidden from all others.
    target_link_options(shoal_flags INTERFACE -static-libstdc++ -Wl,--exclude-libs,libstdc++.a)
endif()
if(SHOAL_FUZZ)
    if(NOT CMAKE_C_COMPILER_ID MATCHES "Clang")
        message(FATAL_ERROR "SHOAL_FUZZ needs clang: configure with the preset 'fuzz'.")
    endif()
    target_compile_options(shoal_flags INTERFACE -fsanitize=fuzzer-no-link)
    target_link_options(shoal_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
