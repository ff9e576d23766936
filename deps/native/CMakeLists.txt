# FAISS, Mbed TLS and NNG out of the crates that carry their sources. Of each only what Shoal calls
# is compiled, which takes a fifth of the time that the crates' own builds take. native.sh runs it.
cmake_minimum_required(VERSION 4.4)
project(shoal_native LANGUAGES C CXX)

set(FAISS_SOURCE "" CACHE PATH "The root of FAISS's source tree")
set(MBEDTLS_SOURCE "" CACHE PATH "The root of Mbed TLS's")
set(NNG_SOURCE "" CACHE PATH "The root of NNG's")
option(QUICK "Unoptimised and without TLS, in a quarter of the time" OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")

# --- FAISS ------------------------------------------------------------------------------------
# k-means and the pruning of HNSW's links (index/faiss_shim.h), and what these name. What a build of
# an index spends its time in is optimised; the rest is there to be linked, and most of it compiled in
# one piece, since reading the headers takes longest.

set(hot Clustering.cpp IndexFlat.cpp impl/HNSW.cpp utils/distances.cpp utils/distances_simd.cpp)
set(cold Index.cpp VectorTransform.cpp impl/AuxIndexStructures.cpp impl/CodePacker.cpp
    impl/FaissException.cpp impl/IDSelector.cpp impl/ProductQuantizer.cpp impl/kmeans1d.cpp
    utils/partitioning.cpp utils/random.cpp utils/sorting.cpp utils/utils.cpp)
set(metrics IndexFlatCodes.cpp utils/extra_distances.cpp) # templates for those that nobody asks for
foreach(part hot cold metrics)
    list(TRANSFORM ${part} PREPEND "${FAISS_SOURCE}/faiss/")
endforeach()
set_source_files_properties(${metrics}
    PROPERTIES COMPILE_OPTIONS -O0 SKIP_UNITY_BUILD_INCLUSION ON)
if(NOT QUICK)
    set_source_files_properties(${hot} PROPERTIES COMPILE_OPTIONS -O3 SKIP_UNITY_BUILD_INCLUSION ON)
endif()
add_library(faiss STATIC ${hot} ${cold} ${metrics} no_fused.cpp)
set_target_properties(faiss PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_compile_features(faiss PRIVATE cxx_std_17)
target_compile_definitions(faiss PRIVATE FINTEGER=int)
target_compile_options(faiss PRIVATE $<IF:$<BOOL:${QUICK}>,-O0,-O1> -fopenmp -w)
target_include_directories(faiss PRIVATE "${FAISS_SOURCE}")

# --- Mbed TLS ---------------------------------------------------------------------------------

file(GLOB mbedtls "${MBEDTLS_SOURCE}/library/*.c")
add_library(mbedtls STATIC EXCLUDE_FROM_ALL ${mbedtls})
target_compile_options(mbedtls PRIVATE -O1 -w)
set(ciphers ${mbedtls}) # and what a handshake computes
list(FILTER ciphers INCLUDE REGEX "/(aes|aesni|aesce|gcm|chacha20|poly1305|sha[0-9]+|bignum.*|ecp.*)\\.c$")
set_source_files_properties(${ciphers} PROPERTIES COMPILE_OPTIONS -O2)
# Handshakes on several threads share a listener's key, and signing with an RSA key changes it. The
# locks alter the layout of structs, so NNG is compiled with the same definitions.
target_compile_definitions(mbedtls PUBLIC MBEDTLS_THREADING_C MBEDTLS_THREADING_PTHREAD)
target_include_directories(mbedtls
    PUBLIC $<BUILD_INTERFACE:${MBEDTLS_SOURCE}/include>
    PRIVATE "${MBEDTLS_SOURCE}/library" "${MBEDTLS_SOURCE}/3rdparty/everest/include"
        "${MBEDTLS_SOURCE}/3rdparty/p256-m")

# --- NNG --------------------------------------------------------------------------------------
# Its streams over TCP, TLS and IPC, without the protocols above them.

set(BUILD_SHARED_LIBS OFF)
if(NOT QUICK)
    set(NNG_ENABLE_TLS ON)
endif()
foreach(part TESTS TOOLS ENABLE_COMPAT ENABLE_HTTP ENABLE_STATS TRANSPORT_WS TRANSPORT_WSS
        TRANSPORT_FDC PROTO_BUS0 PROTO_PAIR0 PROTO_PAIR1 PROTO_PUSH0 PROTO_PULL0 PROTO_PUB0
        PROTO_SUB0 PROTO_REQ0 PROTO_REP0 PROTO_RESPONDENT0 PROTO_SURVEYOR0)
    set(NNG_${part} OFF CACHE BOOL "" FORCE)
endforeach()
# What its forty compilations of tests would find on Linux with glibc.
foreach(there LOCKF FLOCK GETRANDOM CLOCK_GETTIME_LIBC SEMAPHORE_PTHREAD PTHREAD_ATFORK_PTHREAD
        PTHREAD_SETNAME_NP UNIX_SOCKETS BACKTRACE MSG_CONTROL EVENTFD EPOLL EPOLL_CREATE1 SOPEERCRED
        STDATOMIC SOCKETPAIR INET6 TIMESPEC_GET STRNLEN STRCASECMP STRNCASECMP LOCALTIME_R)
    set(NNG_HAVE_${there} 1 CACHE INTERNAL "")
endforeach()
foreach(missing ARC4RANDOM PTHREAD_SET_NAME_NP LIBNSL LIBSOCKET LIBATOMIC KQUEUE PORT_CREATE
        GETPEEREID SOCKPEERCRED LOCALPEERCRED LOCALPEERPID GETPEERUCRED STRLCPY)
    set(NNG_HAVE_${missing} "" CACHE INTERNAL "")
endforeach()
add_subdirectory("${NNG_SOURCE}" nng EXCLUDE_FROM_ALL)
target_compile_options(nng PRIVATE $<IF:$<BOOL:${QUICK}>,-O0,-O2> -w)
if(NOT QUICK)
    install(TARGETS mbedtls EXPORT nng-target ARCHIVE DESTINATION lib) # NNG's export set names it
endif()

# --- what others see --------------------------------------------------------------------------

add_custom_target(native ALL DEPENDS faiss nng) # NNG needs Mbed TLS if it has TLS.
install(FILES $<TARGET_FILE:faiss> $<TARGET_FILE:nng> DESTINATION lib)
install(DIRECTORY "${FAISS_SOURCE}/faiss" DESTINATION include FILES_MATCHING PATTERN "*.h"
    PATTERN python EXCLUDE PATTERN gpu EXCLUDE)
install(DIRECTORY "${NNG_SOURCE}/include/nng" DESTINATION include)
