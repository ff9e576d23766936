# libllama and ggml with their headers: all that embedders, rerankers and readers need.

# libllama goes without its quantizer, since models are made by slm/hub/.
get_target_property(files llama SOURCES)
set_target_properties(llama PROPERTIES SOURCES "")
list(FILTER files INCLUDE REGEX "\\.cpp$")
list(REMOVE_ITEM files llama-quant.cpp)
take(families files "/models/")
list(TRANSFORM files PREPEND "${LLAMA_SOURCE}/src/")
take(clashing families "/models/(deepseek[^/]*|lfm2\\.cpp)$")
take(loading files
    "/(llama|llama-(adapter|arch|chat|mmap|model|model-loader|model-saver)|unicode-data)\\.cpp$")
take(tokens files "/llama-(batch|context|graph|kv-cache|sampler|vocab)\\.cpp$")
piece(llama tokens -O2 ${tokens})
piece(llama memory -O2 ${files})
piece(llama loading -O1 ${loading} ${clashing})
piece(llama families -O0 ${families})

# These train, split a model over several GPUs, and read the head of a file.
set(cold ggml-opt.cpp ggml-backend-meta.cpp gguf.cpp)
list(TRANSFORM cold PREPEND "${LLAMA_SOURCE}/ggml/src/")
set_source_files_properties(${cold} TARGET_DIRECTORY ggml-base PROPERTIES COMPILE_OPTIONS -O1)

# Without AVX there are no kernels for repacked weights, and none of llamafile.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    get_target_property(sources ggml-cpu SOURCES)
    get_target_property(definitions ggml-cpu COMPILE_DEFINITIONS)
    list(FILTER sources EXCLUDE REGEX "/repack\\.cpp$|/amx/|/llamafile/")
    list(REMOVE_ITEM definitions GGML_USE_CPU_REPACK GGML_USE_LLAMAFILE)
    set_target_properties(ggml-cpu PROPERTIES
        SOURCES "${sources}" COMPILE_DEFINITIONS "${definitions}")
endif()

add_custom_target(all_parts ALL DEPENDS llama ggml ggml-base ggml-cpu)
install(FILES $<TARGET_FILE:llama> $<TARGET_FILE:ggml> $<TARGET_FILE:ggml-base>
    $<TARGET_FILE:ggml-cpu> DESTINATION lib)
install(DIRECTORY "${LLAMA_SOURCE}/include/" "${LLAMA_SOURCE}/ggml/include/" "${common_dir}"
    DESTINATION include FILES_MATCHING PATTERN "*.h")
# A backend outside of ggml is written against these.
install(FILES "${LLAMA_SOURCE}/ggml/src/ggml-backend-impl.h" "${LLAMA_SOURCE}/ggml/src/ggml-impl.h"
    "${LLAMA_SOURCE}/ggml/src/ggml-common.h" DESTINATION include)

# slm/split/rpc.cpp includes the source of ggml's RPC back end, and stands in for its transport.
set(rpc "")
foreach(name log.h log.cpp ggml-rpc.cpp)
    file(READ "${LLAMA_SOURCE}/ggml/src/ggml-rpc/${name}" text)
    string(REGEX REPLACE "#include \"(transport|log)\\.h\"" "" text "${text}")
    string(APPEND rpc "${text}")
endforeach()
file(WRITE "${CMAKE_CURRENT_BINARY_DIR}/ggml-rpc-source.h" "${rpc}")
install(FILES "${CMAKE_CURRENT_BINARY_DIR}/ggml-rpc-source.h" DESTINATION include)
