# Adds to Shoal::llama ggml's backend for the kind of GPU that SHOAL_GPU_BACKEND names, and a
# definition that tells slm/gpu.c which it is.

set(SHOAL_GPU_BACKEND off CACHE STRING "The kind of GPU that models may use: vulkan, cuda or off")
if(NOT SHOAL_GPU_BACKEND OR SHOAL_CORE OR SHOAL_QUICK)
    return()
endif()

execute_process(COMMAND "${PROJECT_SOURCE_DIR}/deps/gpu.sh" ${SHOAL_GPU_BACKEND} path
    OUTPUT_VARIABLE _gpu OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
if(NOT EXISTS "${_gpu}")
    message(FATAL_ERROR "ggml's backend for ${SHOAL_GPU_BACKEND} is not built: run "
        "`make GPU=${SHOAL_GPU_BACKEND}`, or `make GPU=off` to do without it.")
endif()

if(SHOAL_GPU_BACKEND STREQUAL "vulkan")
    find_package(Vulkan REQUIRED)
    set(_needs Vulkan::Vulkan)
else()
    file(STRINGS "${_gpu}/toolkit" CUDAToolkit_ROOT)
    find_package(CUDAToolkit REQUIRED)
    set(_needs CUDA::cudart CUDA::cublas)
endif()
string(TOUPPER "${SHOAL_GPU_BACKEND}" _upper)
get_target_property(_ggml Shoal::llama INTERFACE_LINK_LIBRARIES)
set_target_properties(Shoal::llama PROPERTIES
    INTERFACE_COMPILE_DEFINITIONS SHOAL_${_upper}
    INTERFACE_LINK_LIBRARIES "${_gpu}/lib/libggml-${SHOAL_GPU_BACKEND}.a;${_needs};${_ggml}")
