# llama.cpp out of its source tree, in two parts. llama.sh runs it once for each.
#
#   without LLAMA_CORE   libllama, and ggml with its CPU backend for the oldest CPUs
#   with it              the extras: the chat library, and the CPU backend for every level
cmake_minimum_required(VERSION 4.4)
project(shoal_llama LANGUAGES C CXX)

set(LLAMA_SOURCE "" CACHE PATH "The root of llama.cpp's source tree")
set(LLAMA_CORE "" CACHE PATH "Where the first part is installed")
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

set(BUILD_SHARED_LIBS OFF)
foreach(part BUILD_COMMON BUILD_TESTS BUILD_TOOLS BUILD_EXAMPLES BUILD_SERVER BUILD_APP OPENSSL)
    set(LLAMA_${part} OFF CACHE BOOL "" FORCE)
endforeach()
set(GGML_OPENMP ON)
# The compiler's -march says which instructions there are; ggml's switches would only repeat it.
foreach(part CCACHE NATIVE SSE42 AVX AVX2 BMI2 FMA F16C ALL_WARNINGS)
    set(GGML_${part} OFF CACHE BOOL "" FORCE)
endforeach()
add_subdirectory("${LLAMA_SOURCE}" llama EXCLUDE_FROM_ALL)
set(common_dir "${LLAMA_SOURCE}/common")

# piece(<library> <name> <optimisation> <file>...) compiles the files as one, since most of the
# compiler's time goes into their headers. Files that have static functions of the same names lie
# in different pieces. What runs for each token has -O2, and what runs once for a model or a request
# has -O1. The families of models only describe their graphs, and are not optimised.
function(piece library name optimisation)
    add_library(piece_${name} OBJECT ${ARGN})
    set_target_properties(piece_${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION OFF)
    target_compile_features(piece_${name} PRIVATE cxx_std_17)
    target_compile_options(piece_${name} PRIVATE ${optimisation} -w)
    # It is not linked to ggml, or it would wait for that: the longest piece would come last, beside
    # idle cores.
    set(headers_llama "${LLAMA_SOURCE}/src" "${CMAKE_CURRENT_BINARY_DIR}/llama/src")
    set(headers_llama-chat "${common_dir}" "${LLAMA_SOURCE}/vendor")
    target_include_directories(piece_${name} PRIVATE ${headers_${library}}
        "${LLAMA_SOURCE}/include" "${LLAMA_SOURCE}/ggml/include")
    target_sources(${library} PRIVATE $<TARGET_OBJECTS:piece_${name}>)
endfunction()

# take(<variable> <list> <pattern>) moves the files that match out of the list.
macro(take variable list pattern)
    set(${variable} ${${list}})
    list(FILTER ${variable} INCLUDE REGEX "${pattern}")
    list(FILTER ${list} EXCLUDE REGEX "${pattern}")
endmacro()

if(LLAMA_CORE)
    include(chat.cmake)
    include(levels.cmake)
else()
    include(core.cmake)
endif()
