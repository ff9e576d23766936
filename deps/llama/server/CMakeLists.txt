# llama-server from the sources that Shoal is built from, as the peer of `make bench`. peers.sh runs
# it. ggml, which has nearly all of a token's time, is compiled with llama.cpp's own defaults: for
# this host, with -O3. The rest is compiled so as to be ready in minutes.
cmake_minimum_required(VERSION 4.4)
project(llama_peer LANGUAGES C CXX)

set(LLAMA_SOURCE "" CACHE PATH "The root of llama.cpp's source tree")
set(LLAMA_CORE "" CACHE PATH "The directory of llama.sh with libllama")
set(LLAMA_EXTRAS "" CACHE PATH "Its directory with the chat library")

set(BUILD_SHARED_LIBS OFF)
foreach(part BUILD_COMMON BUILD_TOOLS BUILD_SERVER)
    set(LLAMA_${part} ON CACHE BOOL "")
endforeach()
foreach(part OPENSSL USE_PREBUILT_UI ALL_WARNINGS)
    set(LLAMA_${part} OFF CACHE BOOL "")
endforeach()
add_subdirectory("${LLAMA_SOURCE}" llama EXCLUDE_FROM_ALL)

# libllama and the chat library are the very archives that Shoal has.
set_target_properties(llama PROPERTIES SOURCES "${LLAMA_SOURCE}/src/llama-cparams.cpp")
target_link_libraries(llama INTERFACE "${LLAMA_CORE}/lib/libllama.a" ggml)
get_target_property(sources llama-common SOURCES)
list(FILTER sources INCLUDE REGEX "^(arg|console|debug|download|hf-cache|imatrix|preset|subproc)")
get_target_property(needs llama-common INTERFACE_LINK_LIBRARIES)
list(TRANSFORM needs REPLACE "^llama-common-base$" "${LLAMA_EXTRAS}/lib/libllama-chat.a")
set_target_properties(llama-common PROPERTIES
    SOURCES "${sources}" INTERFACE_LINK_LIBRARIES "${needs}")

# What serves a request is optimised. What only starts the server, or is
# for pictures, sound, agents and several models, does not run while it is measured.
foreach(target server-context llama-server-impl cpp-httplib)
    target_compile_options(${target} PRIVATE -O2)
endforeach()
target_compile_options(llama-common PRIVATE -O0)
target_compile_options(mtmd PRIVATE -O0)
set_target_properties(mtmd PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
get_target_property(sources mtmd SOURCES)
list(FILTER sources EXCLUDE REGEX "^models/")
list(TRANSFORM sources PREPEND "${LLAMA_SOURCE}/tools/mtmd/")
set_source_files_properties(${sources} TARGET_DIRECTORY mtmd
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set(idle server server-mcp server-models server-tools)
list(TRANSFORM idle REPLACE "(.+)" "${LLAMA_SOURCE}/tools/server/\\1.cpp")
set_source_files_properties(${idle} TARGET_DIRECTORY server-context PROPERTIES COMPILE_OPTIONS -O0)

set_target_properties(llama-server PROPERTIES EXCLUDE_FROM_ALL OFF)
install(PROGRAMS $<TARGET_FILE:llama-server> DESTINATION .)
