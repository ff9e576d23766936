# libllama and ggml as Shoal::llama, and as Shoal::llama_chat the part of llama.cpp's "common" that
# has templates, tool calls and schemas. deps/llama.sh builds them as static libraries. Another
# build takes their place by ShoalLlama_INCLUDE_DIR and ShoalLlama_LIBRARY; the other libraries are
# then looked for beside it. The quick build has only the tokenizers, all in one library.
include(ShoalFindLibrary)
shoal_find_library(ShoalLlama TARGET Shoal::llama HEADER llama.h LIBRARIES llama
    HINTS "${SHOAL_LLAMA_DIR}")
if(ShoalLlama_FOUND AND ShoalLlama_LIBRARY STREQUAL "${SHOAL_LLAMA_VOCAB_DIR}/lib/libllama.a")
    set_target_properties(Shoal::llama PROPERTIES
        INTERFACE_LINK_LIBRARIES "Shoal::gomp;m;Threads::Threads;${CMAKE_DL_LIBS}")
elseif(ShoalLlama_FOUND)
    get_filename_component(_llama_lib_dir "${ShoalLlama_LIBRARY}" DIRECTORY)
    set(_places "${_llama_lib_dir}")
    if(_llama_lib_dir STREQUAL "${SHOAL_LLAMA_DIR}/lib")
        list(PREPEND _places "${SHOAL_LLAMA_EXTRAS_DIR}/lib") # Its CPU backend has all levels.
    endif()
    set(_ggml)
    foreach(library ggml ggml-cpu ggml-base)
        find_library(_${library} NAMES ${library} HINTS ${_places} NO_DEFAULT_PATH NO_CACHE)
        list(APPEND _ggml "${_${library}}")
    endforeach()
    set_target_properties(Shoal::llama PROPERTIES
        INTERFACE_LINK_LIBRARIES "${_ggml};Shoal::gomp;m;Threads::Threads;${CMAKE_DL_LIBS}")

    if(NOT SHOAL_QUICK AND NOT TARGET Shoal::llama_chat)
        find_library(_chat NAMES llama-chat llama-common HINTS ${_places} NO_DEFAULT_PATH NO_CACHE)
        if(NOT _chat)
            set(ShoalLlama_FOUND FALSE)
        endif()
        add_library(Shoal::llama_chat UNKNOWN IMPORTED GLOBAL)
        set_target_properties(Shoal::llama_chat PROPERTIES
            IMPORTED_LOCATION "${_chat}" INTERFACE_LINK_LIBRARIES Shoal::llama)
    endif()
endif()
