shoal_room(slm
    DEPENDS text base
    LINKS Shoal::llama_chat Shoal::llama Shoal::utf8proc Shoal::curl)

if(SHOAL_QUICK OR CMAKE_BUILD_TYPE STREQUAL "Debug") # Models spend their time here.
    file(GLOB kernels kernel/*.c encoder/*.c backend/*.c sampler.c)
    set_source_files_properties(${kernels} PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
endif()

if(CMAKE_BUILD_TYPE STREQUAL "Debug") # These go through all weights, or all logits.
    set_source_files_properties(shrink/distill.c shrink/lora.c shrink/measure_generator.c
        PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
endif()

if(SHOAL_QUICK) # converting a model goes through all its weights
    file(GLOB hub hub/*.c)
    set_source_files_properties(${hub} PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
endif()

# ggml's RPC back end must be of the same release as libllama, so another libllama goes without it.
string(FIND "${ShoalLlama_LIBRARY}" "${SHOAL_LLAMA_DIR}/" pinned_llama_at)
if(NOT SHOAL_QUICK AND pinned_llama_at EQUAL 0)
    execute_process(COMMAND "${PROJECT_SOURCE_DIR}/deps/llama.sh" rpc
        OUTPUT_VARIABLE rpc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    # Its messages are packed, and it reads them in place.
    set_source_files_properties(split/rpc.cpp PROPERTIES COMPILE_DEFINITIONS SHOAL_RPC
        COMPILE_OPTIONS "-isystem${rpc};-fno-sanitize=all")
endif()
