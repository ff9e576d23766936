# Every external library as one imported target Shoal::<name>, found by cmake/FindShoal<Name>.cmake,
# so that a distribution's own package can take the place of each. deps/install.sh makes what Debian
# has no fit package for and tells here where it is.

if(NOT PROJECT_IS_TOP_LEVEL)
    set(_core OFF)
    if(SHOAL_CORE)
        set(_core ON)
    endif()
    # Who takes Shoal into a build of their own has no moment to run this by hand.
    execute_process(
        COMMAND env SHOAL_CORE=${_core} "${PROJECT_SOURCE_DIR}/deps/install.sh"
        COMMAND_ERROR_IS_FATAL ANY)
endif()
execute_process(
    COMMAND "${PROJECT_SOURCE_DIR}/deps/install.sh" paths
    OUTPUT_VARIABLE _paths OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
foreach(name native native_quick lmdb llama llama_source llama_vocab llama_extras pdfium qdrant
        models cache)
    string(REGEX MATCH "(^|\n)${name}=([^\n]*)" _ "${_paths}")
    string(TOUPPER ${name} upper)
    set(SHOAL_${upper}_DIR "${CMAKE_MATCH_2}")
endforeach()
if(SHOAL_QUICK)
    set(SHOAL_LLAMA_DIR "${SHOAL_LLAMA_VOCAB_DIR}")
    if(NOT EXISTS "${SHOAL_NATIVE_DIR}")
        set(SHOAL_NATIVE_DIR "${SHOAL_NATIVE_QUICK_DIR}")
    endif()
endif()

# The libraries are conda-forge's, if deps/tools.sh has installed them.
if(IS_SYMLINK "${SHOAL_CACHE_DIR}/tools")
    file(REAL_PATH "${SHOAL_CACHE_DIR}/tools" _conda)
    list(PREPEND CMAKE_PREFIX_PATH "${_conda}")
endif()

# A build directory outlives a change of versions: what was found in an older cache directory is
# forgotten, and a changed pin configures anew.
foreach(variable ShoalFaiss_INCLUDE_DIR ShoalFaiss_LIBRARY ShoalNng_INCLUDE_DIR
        ShoalNng_LIBRARY ShoalLlama_INCLUDE_DIR ShoalLlama_LIBRARY)
    if("${${variable}}" MATCHES "/(native|llama|pdfium)[a-z_]*-[0-9a-f]+/"
            AND NOT "${${variable}}" MATCHES
                "^(${SHOAL_NATIVE_DIR}|${SHOAL_LLAMA_DIR}|${SHOAL_PDFIUM_DIR})/")
        unset(${variable} CACHE)
    endif()
endforeach()
foreach(file native/Cargo.lock native/CMakeLists.txt native/no_fused.cpp native.sh llama.txt
        llama/CMakeLists.txt llama/core.cmake llama/chat.cmake llama/levels.cmake llama/cpu.c
        llama/cpu_arm.c llama/vocab/CMakeLists.txt llama/vocab/absent.c.in llama/vocab/model.cpp
        llama.sh pdfium.txt pdfium.sh lmdb.txt lmdb.sh
        qdrant.txt qdrant.sh models.txt models.sh lib.sh install.sh)
    set_property(DIRECTORY APPEND PROPERTY
        CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/deps/${file}")
endforeach()

# The compiler cache outlives a checkout, and serves all checkouts alike: they compile with paths
# relative to their root. The compiler's list of included files spares it a run of the preprocessor.
# It costs a first build a fifth more, so only tests install it. A build tree that began without it
# stays so, or all would be compiled again.
if(NOT DEFINED CACHE{SHOAL_CCACHE})
    find_program(SHOAL_CCACHE ccache)
endif()
if(SHOAL_CCACHE AND NOT CMAKE_C_COMPILER_LAUNCHER)
    set(CMAKE_C_COMPILER_LAUNCHER env "CCACHE_DIR=${SHOAL_CACHE_DIR}/ccache"
        "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_DEPEND=1
        CCACHE_SLOPPINESS=pch_defines,time_macros "${SHOAL_CCACHE}")
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
    target_compile_options(shoal_flags INTERFACE "-fdebug-prefix-map=${PROJECT_SOURCE_DIR}=.")
endif()

# Where the programs of the build tree look for models: beside bin/. The target "models" fills it.
if(NOT SHOAL_CORE)
    file(MAKE_DIRECTORY "${SHOAL_OUTPUT_DIR}")
    file(CREATE_LINK "${SHOAL_MODELS_DIR}" "${SHOAL_OUTPUT_DIR}/models" SYMBOLIC)
endif()

find_package(Threads REQUIRED)
# FAISS and ggml are built by GCC, so they want its OpenMP runtime whichever compiler builds Shoal.
add_library(Shoal::gomp INTERFACE IMPORTED)
set_target_properties(Shoal::gomp PROPERTIES INTERFACE_LINK_LIBRARIES gomp)
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set_target_properties(Shoal::gomp PROPERTIES
        INTERFACE_INCLUDE_DIRECTORIES "${PROJECT_SOURCE_DIR}/cmake/omp")
endif()
# LMDB's files are Shoal's format, so no other build may take the place of this one.
if(NOT EXISTS "${SHOAL_LMDB_DIR}")
    message(FATAL_ERROR "The pinned LMDB is not built yet: run deps/install.sh (or `make deps`).")
endif()
add_library(Shoal::lmdb STATIC IMPORTED)
set_target_properties(Shoal::lmdb PROPERTIES
    IMPORTED_LOCATION "${SHOAL_LMDB_DIR}/lib/liblmdb.a"
    INTERFACE_INCLUDE_DIRECTORIES "${SHOAL_LMDB_DIR}/include"
    INTERFACE_LINK_LIBRARIES Threads::Threads)
set(_libraries OpenBlas Microhttpd Gnutls Deflate Zlib Zstd Simdjson Xxhash Utf8proc
    Uchardet Stemmer Curl Hiredis Faiss Nng Nghttp2)
if(NOT SHOAL_CORE)
    list(APPEND _libraries Sqlite CmarkExtensions Cmark Gumbo Expat Minizip Pdfium Llama Edit)
endif()
if(SHOAL_TESTS)
    list(APPEND _libraries Cmocka)
endif()
foreach(library IN LISTS _libraries)
    find_package(Shoal${library} QUIET MODULE)
    if(NOT Shoal${library}_FOUND)
        message(FATAL_ERROR "${library} is not here: run deps/install.sh (or `make deps`), "
            "or set Shoal${library}_INCLUDE_DIR and Shoal${library}_LIBRARY to your own build.")
    endif()
endforeach()

# Faces are Rust crates behind C functions. They are built with the tree, since their source is part
# of it; their crates come out of the cargo directories that the script keeps.
#
# shoal_face(<crate below deps/> [<library>...]): Shoal::<crate>_face, which needs these libraries
function(shoal_face crate)
    set(archive "${PROJECT_BINARY_DIR}/native/libshoal_${crate}_face.a")
    set(script "${PROJECT_SOURCE_DIR}/deps/face.sh")
    file(GLOB sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/deps/${crate}/src/*.rs"
        "${PROJECT_SOURCE_DIR}/deps/${crate}/Cargo.*")
    add_custom_command(
        OUTPUT "${archive}"
        COMMAND "${script}" ${crate} "${archive}"
        DEPENDS ${sources} "${script}"
        COMMENT "Face: ${crate}"
        VERBATIM)
    add_custom_target(${crate}_face_archive DEPENDS "${archive}")
    add_library(Shoal::${crate}_face STATIC IMPORTED GLOBAL)
    set_target_properties(Shoal::${crate}_face PROPERTIES
        IMPORTED_LOCATION "${archive}"
        INTERFACE_LINK_LIBRARIES "${ARGN};Threads::Threads;${CMAKE_DL_LIBS};m")
    add_dependencies(Shoal::${crate}_face ${crate}_face_archive)
endfunction()

shoal_face(raft)
shoal_face(encoding)
if(NOT SHOAL_CORE)
    shoal_face(parquet zstd)
    shoal_face(compound)
    shoal_face(mime)
    shoal_face(regex)
endif()
