# libllama and ggml as Shoal::llama, and as Shoal::llama_chat the part of llama.cpp's "common" that
# has templates, tool calls and schemas. deps/llama.sh builds them as static libraries. Another
# build takes their place by ShoalLlama_INCLUDE_DIR and ShoalLlama_LIBRARY; the other libraries are
# then looked for beside it.
include(ShoalFindLibrary)
shoal_find_library(ShoalLlama TARGET Shoal::llama HEADER llama.h LIBRARIES llama
    HINTS "${SHOAL_LLAMA_DIR}")
if(ShoalLlama_FOUND)
    get_filename_component(_llama_lib_dir "${ShoalLlama_LIBRARY}" DIRECTORY)
    set(_ggml)
    foreach(library ggml ggml-cpu ggml-base)
        find_library(ShoalLlama_${library}_LIBRARY NAMES ${library}
            HINTS "${_llama_lib_dir}" NO_DEFAULT_PATH)
        list(APPEND _ggml "${ShoalLlama_${library}_LIBRARY}")
        mark_as_advanced(ShoalLlama_${library}_LIBRARY)
    endforeach()
    set_target_properties(Shoal::llama PROPERTIES
        INTERFACE_LINK_LIBRARIES
            "${_ggml};Shoal::gomp;stdc++;m;Threads::Threads;${CMAKE_DL_LIBS}")

    find_library(ShoalLlama_chat_LIBRARY NAMES llama-chat llama-common
        HINTS "${_llama_lib_dir}" NO_DEFAULT_PATH)
    mark_as_advanced(ShoalLlama_chat_LIBRARY)
    if(NOT TARGET Shoal::llama_chat)
        add_library(Shoal::llama_chat UNKNOWN IMPORTED GLOBAL)
    endif()
    set_target_properties(Shoal::llama_chat PROPERTIES
        IMPORTED_LOCATION "${ShoalLlama_chat_LIBRARY}"
        INTERFACE_LINK_LIBRARIES Shoal::llama)
endif()
