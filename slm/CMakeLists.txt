shoal_room(slm
    DEPENDS text base
    LINKS Shoal::llama_chat Shoal::llama Shoal::utf8proc Shoal::curl)

if(SHOAL_QUICK OR CMAKE_BUILD_TYPE STREQUAL "Debug") # Models spend their time here.
    file(GLOB kernels kernel/*.c encoder/*.c backend/*.c sampler.c)
    set_source_files_properties(${kernels} PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
endif()

if(SHOAL_QUICK) # converting a model goes through all its weights
    file(GLOB hub hub/*.c)
    set_source_files_properties(${hub} PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
endif()
