# libllama, ggml with its CPU backend and the chat library, out of llama.cpp's source tree. llama.sh
# runs it.
cmake_minimum_required(VERSION 3.24)
project(shoal_llama LANGUAGES C CXX)

set(LLAMA_SOURCE "" CACHE PATH "The root of llama.cpp's source tree")
set(CPU_LEVELS "" CACHE STRING
    "Levels to build the CPU backend for, one of which is chosen at start; empty: that of the flags")
option(QUICK "Optimise only what the default models spend their time in, to be ready soon" OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

set(BUILD_SHARED_LIBS OFF)
foreach(part BUILD_COMMON BUILD_TESTS BUILD_TOOLS BUILD_EXAMPLES BUILD_SERVER BUILD_APP OPENSSL)
    set(LLAMA_${part} OFF CACHE BOOL "" FORCE)
endforeach()
set(GGML_OPENMP ON)
# The compiler's -march says which instructions there are; ggml's switches would only repeat it.
foreach(part CCACHE NATIVE SSE42 AVX AVX2 BMI2 FMA F16C)
    set(GGML_${part} OFF CACHE BOOL "" FORCE)
endforeach()
add_subdirectory("${LLAMA_SOURCE}" llama EXCLUDE_FROM_ALL)

# --- libllama and the chat library --------------------------------------------------------------
# Most of the compiler's time goes into their headers, so that they are compiled in few pieces.

# libllama without its quantizer, since models are made by slm/hub/.
get_target_property(core llama SOURCES)
get_target_property(source_dir llama SOURCE_DIR)
get_target_property(binary_dir llama BINARY_DIR)
list(FILTER core INCLUDE REGEX "\\.cpp$")
list(REMOVE_ITEM core llama-quant.cpp)
set(models ${core})
list(FILTER models INCLUDE REGEX "/models/")
list(FILTER core EXCLUDE REGEX "/models/")
list(TRANSFORM core PREPEND "${source_dir}/")
set_target_properties(llama PROPERTIES SOURCES "")

# The chat library is a part of llama.cpp's "common": Jinja, chat templates with the parsers of
# their tool calls, JSON schemas as grammars, and what these refer to. The downloader, the HTTP
# library and the parser of arguments are left out.
set(common_dir "${LLAMA_SOURCE}/common")
file(GLOB jinja "${common_dir}/jinja/*.cpp")
list(REVERSE jinja) # value.cpp specialises a template that the others use.
file(GLOB parsers "${common_dir}/parsers/*.cpp")
file(GLOB chat "${common_dir}/chat*.cpp" "${common_dir}/peg-parser.cpp")
set(support common fit json json-schema json-schema-to-grammar log reasoning-budget sampling trie
    unicode)
list(TRANSFORM support REPLACE "(.+)" "${common_dir}/\\1.cpp")
file(GLOB drafts "${common_dir}/speculative.cpp" "${common_dir}/ngram-*.cpp")
set(LLAMA_BUILD_NUMBER 0)
configure_file("${common_dir}/build-info.cpp.in" build-info.cpp)
list(APPEND support "${CMAKE_CURRENT_BINARY_DIR}/build-info.cpp")
add_library(llama-chat STATIC)

# piece(<library> <name> <optimisation> <file>...) compiles the files as one.
function(piece library name optimisation)
    add_library(piece_${name} OBJECT ${ARGN})
    set_target_properties(piece_${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION OFF)
    target_compile_features(piece_${name} PRIVATE cxx_std_17)
    target_compile_options(piece_${name} PRIVATE ${optimisation} -w)
    # It is not linked to ggml, or it would wait for that: the longest piece would come last, beside
    # idle cores.
    set(headers_llama "${source_dir}" "${binary_dir}")
    set(headers_llama-chat "${common_dir}" "${LLAMA_SOURCE}/vendor")
    target_include_directories(piece_${name} PRIVATE ${headers_${library}}
        "${LLAMA_SOURCE}/include" "${LLAMA_SOURCE}/ggml/include")
    target_sources(${library} PRIVATE $<TARGET_OBJECTS:piece_${name}>)
endfunction()

if(QUICK)
    include(quick.cmake)
else()
    # Files that have static functions of the same names lie in different pieces.
    set(tokens ${core})
    list(FILTER tokens INCLUDE REGEX "/llama-(batch|context|graph|kv-cache|sampler|vocab)\\.cpp$")
    list(REMOVE_ITEM core ${tokens})
    set(first_models ${models})
    list(FILTER first_models INCLUDE REGEX "/models/[a-f][^/]*$")
    list(REMOVE_ITEM models ${first_models})
    piece(llama tokens -O2 ${tokens})
    piece(llama core -O2 ${core})
    piece(llama first_models -O2 ${first_models})
    piece(llama models -O2 ${models})
    piece(llama-chat chat -O2 ${chat} ${parsers})
    piece(llama-chat jinja -O2 ${jinja})
    piece(llama-chat support -O2 ${support})
    piece(llama-chat drafts -O2 ${drafts})
endif()

# --- the CPU backend --------------------------------------------------------------------------
# For every host it is compiled once a level. Each copy becomes one object whose only name is that
# of its entry; cpu.c chooses among them.

if(CPU_LEVELS)
    set(flags_v2 -march=x86-64-v2)
    set(flags_v3 -march=x86-64-v3)
    set(flags_v3_vnni -march=x86-64-v3 -mavxvnni)
    set(flags_v4 -march=x86-64-v4 -mavx512vnni -mavx512vbmi)
    get_target_property(backend ggml-cpu SOURCES)
    get_target_property(backend_dir ggml-cpu SOURCE_DIR)
    get_target_property(definitions ggml-cpu COMPILE_DEFINITIONS)
    get_directory_property(shared DIRECTORY "${backend_dir}" COMPILE_DEFINITIONS)
    list(FILTER backend INCLUDE REGEX "\\.(c|cpp)$")
    list(TRANSFORM backend PREPEND "${backend_dir}/")
    find_package(OpenMP REQUIRED)
    set(entry ggml_backend_cpu_reg)
    foreach(level IN LISTS CPU_LEVELS)
        add_library(cpu_${level} OBJECT ${backend})
        target_compile_features(cpu_${level} PRIVATE c_std_11 cxx_std_17)
        target_compile_definitions(cpu_${level} PRIVATE ${definitions} ${shared})
        # Unique names would stay global.
        target_compile_options(cpu_${level} PRIVATE ${flags_${level}} -w
            $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fno-gnu-unique>)
        target_include_directories(cpu_${level} PRIVATE "${backend_dir}" "${backend_dir}/ggml-cpu"
            "${LLAMA_SOURCE}/ggml/include")
        target_link_libraries(cpu_${level} PRIVATE OpenMP::OpenMP_C OpenMP::OpenMP_CXX)
        add_custom_command(OUTPUT cpu_${level}.o
            COMMAND ${CMAKE_LINKER} -r --force-group-allocation $<TARGET_OBJECTS:cpu_${level}>
                -o whole_${level}.o
            COMMAND ${CMAKE_OBJCOPY} --redefine-sym ${entry}=${entry}_${level}
                --keep-global-symbol=${entry} --keep-global-symbol=${entry}_${level}
                whole_${level}.o cpu_${level}.o
            DEPENDS cpu_${level} $<TARGET_OBJECTS:cpu_${level}>
            COMMAND_EXPAND_LISTS VERBATIM)
        list(APPEND copies "${CMAKE_CURRENT_BINARY_DIR}/cpu_${level}.o")
    endforeach()
    set_source_files_properties(${copies} PROPERTIES EXTERNAL_OBJECT ON GENERATED ON)
    add_library(cpu STATIC cpu.c ${copies})
    set_target_properties(cpu PROPERTIES OUTPUT_NAME ggml-cpu)
else()
    add_library(cpu ALIAS ggml-cpu)
endif()

# --- what others see --------------------------------------------------------------------------

add_custom_target(all_parts ALL DEPENDS llama ggml ggml-base cpu)
install(FILES $<TARGET_FILE:llama> $<TARGET_FILE:llama-chat> $<TARGET_FILE:ggml>
    $<TARGET_FILE:ggml-base> $<TARGET_FILE:cpu> DESTINATION lib)
install(DIRECTORY "${LLAMA_SOURCE}/include/" "${LLAMA_SOURCE}/ggml/include/" DESTINATION include
    FILES_MATCHING PATTERN "*.h")
# A backend outside of ggml is written against these.
install(FILES "${LLAMA_SOURCE}/ggml/src/ggml-backend-impl.h" "${LLAMA_SOURCE}/ggml/src/ggml-impl.h"
    "${LLAMA_SOURCE}/ggml/src/ggml-common.h" DESTINATION include)
install(DIRECTORY "${common_dir}" DESTINATION include FILES_MATCHING PATTERN "*.h")
