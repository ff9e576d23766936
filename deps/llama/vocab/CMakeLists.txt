# The part of llama.cpp that a first answer needs: GGUF files, the formats of weights, and
# tokenizers. Shoal computes its default encoders itself (slm/encoder/), and takes only their
# vocabularies from libllama. This takes a sixth of the time of the whole library.
cmake_minimum_required(VERSION 4.4)
project(llama_vocab LANGUAGES C CXX)

set(LLAMA_SOURCE "" CACHE PATH "The root of llama.cpp's source tree")
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(llama "${LLAMA_SOURCE}/src")
set(ggml "${LLAMA_SOURCE}/ggml/src")

# Only its header with the version is taken.
set(GGML_CPU OFF)
set(GGML_OPENMP OFF)
add_subdirectory("${LLAMA_SOURCE}/ggml" ggml EXCLUDE_FROM_ALL)

# Each function of these headers is there, so that the programs link. One that is left out is a weak
# symbol that ends the program. model.cpp refuses every model that would need it.
set(declared "")
foreach(header include/llama.h ggml/include/ggml-alloc.h ggml/include/ggml-backend.h
        ggml/src/ggml-backend-impl.h)
    file(READ "${LLAMA_SOURCE}/${header}" text)
    string(REGEX MATCHALL "(llama|ggml)_[a-z0-9_]+ *\\(" names "${text}")
    list(APPEND declared ${names})
endforeach()
list(TRANSFORM declared REPLACE " *\\($" "")
list(REMOVE_DUPLICATES declared)
list(TRANSFORM declared REPLACE ".+" "ABSENT(\\0)")
list(TRANSFORM declared REPLACE "ABSENT(.*_free\\))" "FREES_NULL\\1")
list(JOIN declared "\n" declared)
configure_file(absent.c.in absent.c @ONLY)

# Each group is compiled as one file, since reading the headers takes longest.
add_library(tokens OBJECT "${llama}/llama-vocab.cpp" "${ggml}/gguf.cpp")
add_library(loading OBJECT "${llama}/llama-arch.cpp" "${llama}/llama-hparams.cpp"
    "${llama}/llama-impl.cpp" "${llama}/llama-mmap.cpp" "${llama}/llama-model-loader.cpp"
    "${llama}/unicode.cpp" "${llama}/unicode-data.cpp" "${ggml}/ggml-threading.cpp" model.cpp)
add_library(weights OBJECT "${ggml}/ggml.c" "${ggml}/ggml-quants.c"
    "${CMAKE_CURRENT_BINARY_DIR}/absent.c")
set_target_properties(tokens loading PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
set(objects "")
foreach(group tokens loading weights)
    target_compile_features(${group} PRIVATE c_std_11 cxx_std_17)
    target_compile_definitions(${group} PRIVATE _GNU_SOURCE)
    target_compile_options(${group} PRIVATE -w $<IF:$<STREQUAL:${group},loading>,-O0,-O1>)
    target_include_directories(${group} PRIVATE "${LLAMA_SOURCE}/include" "${llama}"
        "${LLAMA_SOURCE}/ggml/include" "${ggml}" "${CMAKE_CURRENT_BINARY_DIR}/ggml/src")
    list(APPEND objects $<TARGET_OBJECTS:${group}>)
endforeach()

# In one object no weak symbol can be taken for a function that is there.
add_custom_command(OUTPUT vocab.o
    COMMAND ${CMAKE_LINKER} -r ${objects} -o vocab.o
    DEPENDS tokens loading weights ${objects}
    COMMAND_EXPAND_LISTS VERBATIM)
add_library(llama STATIC "${CMAKE_CURRENT_BINARY_DIR}/vocab.o")
set_target_properties(llama PROPERTIES LINKER_LANGUAGE CXX)

install(FILES $<TARGET_FILE:llama> DESTINATION lib)
install(DIRECTORY "${LLAMA_SOURCE}/include/" "${LLAMA_SOURCE}/ggml/include/" DESTINATION include)
install(FILES "${ggml}/ggml-backend-impl.h" "${ggml}/ggml-impl.h" "${ggml}/ggml-common.h"
    DESTINATION include)
