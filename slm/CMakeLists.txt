set(chat_library Shoal::llama_chat)
set(left_out chat/no_llama_common.c)
if(SHOAL_QUICK)
    set(chat_library)
    set(left_out chat/llama_common.cpp)
endif()
# The first answer waits for these: the encoders' kernels, and the conversion of their weights.
file(GLOB first CONFIGURE_DEPENDS kernel/*.c encoder/*.c backend/*.c hub/*.c)
# The quick build has only this processor's kernels, and the plain ones stand for the other levels.
# The order is that of kernel/tile.c, with the best first.
set(needed ${first})
if(SHOAL_QUICK AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    execute_process(COMMAND "${CMAKE_C_COMPILER}" -march=native -dM -E -x c /dev/null
        OUTPUT_VARIABLE features COMMAND_ERROR_IS_FATAL ANY)
    set(levels avx512_vnni avx512 avx_vnni avx2 ssse3)
    set(macros __AVX512VNNI__ __AVX512BW__ __AVXVNNI__ __AVX2__ __SSSE3__)
    foreach(level macro IN ZIP_LISTS levels macros)
        if(features MATCHES "#define ${macro} ")
            set(features "") # The best level is found.
        else()
            list(REMOVE_ITEM needed "${CMAKE_CURRENT_SOURCE_DIR}/kernel/tile_${level}.c")
            set_property(SOURCE kernel/tile.c APPEND PROPERTY
                COMPILE_DEFINITIONS tile__${level}=tile__plain)
        endif()
    endforeach()
endif()
add_library(shoal_slm_first OBJECT ${needed})
target_link_libraries(shoal_slm_first PRIVATE shoal_flags Shoal::llama Shoal::utf8proc)
shoal_room(slm HOT
    DEPENDS text http base
    LINKS ${chat_library} Shoal::llama Shoal::utf8proc
    EXCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/${left_out}" ${first})
target_sources(shoal_slm PRIVATE $<TARGET_OBJECTS:shoal_slm_first>)
# Every build compiles the stand-in, so that it keeps to its header.
add_library(shoal_slm_stand_in OBJECT chat/no_llama_common.c)
target_link_libraries(shoal_slm_stand_in PRIVATE shoal_flags Shoal::llama)
# deps/llama.sh compiles this one. The target only tells clang-tidy how.
add_library(shoal_slm_vocab OBJECT EXCLUDE_FROM_ALL ../deps/llama/vocab/model.cpp)
target_include_directories(shoal_slm_vocab SYSTEM PRIVATE "${SHOAL_LLAMA_SOURCE_DIR}/src")
target_link_libraries(shoal_slm_vocab PRIVATE shoal_flags Shoal::llama)

if(CMAKE_BUILD_TYPE STREQUAL "Debug") # Models spend their time here.
    file(GLOB kernels kernel/*.c encoder/*.c backend/*.c sampler.c)
    set_source_files_properties(${kernels} PROPERTIES COMPILE_OPTIONS -O2)
endif()

# The kernels keep no state, and under TSan a model has one thread for them (tests/slm/models.h).
# Watching each read of a weight would take most of the tests' time.
if(SHOAL_SANITIZE STREQUAL "thread")
    file(GLOB tiles kernel/*.c)
    set_property(SOURCE ${tiles} APPEND PROPERTY COMPILE_OPTIONS -fno-sanitize=thread)
endif()

if(CMAKE_BUILD_TYPE STREQUAL "Debug") # These go through all weights, or all logits.
    set_source_files_properties(shrink/distill.c shrink/lora.c shrink/measure_generator.c
        PROPERTIES COMPILE_OPTIONS -O2)
endif()

# ggml's RPC back end must be of the same release as libllama, so another libllama goes without it.
if(NOT SHOAL_QUICK AND EXISTS "${ShoalLlama_INCLUDE_DIR}/ggml-rpc-source.h")
    # Its messages are packed, and it reads them in place.
    set_source_files_properties(split/rpc.cpp PROPERTIES COMPILE_DEFINITIONS SHOAL_RPC
        COMPILE_OPTIONS -fno-sanitize=all)
endif()
