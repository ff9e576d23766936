# One of ggml's backends for GPUs, as a static library beside those of llama.sh. gpu.sh runs it.
cmake_minimum_required(VERSION 4.4)
project(shoal_gpu LANGUAGES C CXX)

set(LLAMA_SOURCE "" CACHE PATH "The root of llama.cpp's source tree")
set(BACKEND "" CACHE STRING "vulkan or cuda")
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

set(BUILD_SHARED_LIBS OFF)
string(TOUPPER "${BACKEND}" upper)
set(GGML_${upper} ON CACHE BOOL "")
set(GGML_CUDA_GRAPHS ON CACHE BOOL "") # This is llama.cpp's default.
# Without virtual memory management the programs are not linked to NVIDIA's driver, and so they
# start on a machine that has none.
set(GGML_CUDA_NO_VMM ON CACHE BOOL "")
foreach(part CPU CCACHE NATIVE OPENMP ALL_WARNINGS CUDA_NCCL)
    set(GGML_${part} OFF CACHE BOOL "")
endforeach()
add_subdirectory("${LLAMA_SOURCE}/ggml" ggml EXCLUDE_FROM_ALL)

# Vulkan's headers before 1.3.272, such as Debian 12's, have no settings for layers. ggml has one,
# for a validation layer that this build never loads, so the setting is taken out of the source.
if(BACKEND STREQUAL "vulkan")
    find_package(Vulkan REQUIRED)
    if(Vulkan_VERSION VERSION_LESS 1.3.272)
        set(source "${LLAMA_SOURCE}/ggml/src/ggml-vulkan/ggml-vulkan.cpp")
        file(READ "${source}" text)
        string(REGEX REPLACE "std::vector<vk::LayerSettingEXT>[^;]*;[^;]*;" "" text "${text}")
        string(REPLACE ", &layer_setting_info)" ")" text "${text}")
        file(WRITE "${source}" "${text}")
    endif()
endif()

# The programs get ggml-base from llama.sh, so only its headers are needed here.
get_target_property(libraries ggml-${BACKEND} LINK_LIBRARIES)
list(REMOVE_ITEM libraries ggml-base)
set_target_properties(ggml-${BACKEND} PROPERTIES
    LINK_LIBRARIES "${libraries}" EXCLUDE_FROM_ALL OFF)
target_include_directories(ggml-${BACKEND} PRIVATE "${LLAMA_SOURCE}/ggml/include")
target_compile_definitions(ggml-${BACKEND} PRIVATE
    $<TARGET_PROPERTY:ggml-base,INTERFACE_COMPILE_DEFINITIONS>)
install(FILES $<TARGET_FILE:ggml-${BACKEND}> DESTINATION lib)
