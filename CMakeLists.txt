cmake_minimum_required(VERSION 4.4)
project(shoal VERSION 0.7.0 DESCRIPTION "Distributed vector search engine for RAG" LANGUAGES C CXX)
# The number in libshoal's soname. It rises with each change that breaks the ABI of client/shoal.h.
set(SHOAL_ABI 1)

list(APPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")
include(GNUInstallDirs)
include(ShoalOptions)
include(ShoalDeps)
include(ShoalGpu)
include(ShoalRoom)

# In the order of the arrows: a room may name only rooms that stand above it in this list.
add_subdirectory(base)
add_subdirectory(index)
add_subdirectory(wire)
add_subdirectory(limit)
add_subdirectory(shard)
add_subdirectory(query)
if(NOT SHOAL_CORE)
    add_subdirectory(text)
    add_subdirectory(slm)
    add_subdirectory(extract)
    add_subdirectory(sync)
endif()
add_subdirectory(server)
if(NOT SHOAL_CORE)
    add_subdirectory(models models_room) # In a build tree, models/ is a link to the model files.
    add_subdirectory(rag)
endif()
add_subdirectory(client)
add_subdirectory(cmake/core)

if(SHOAL_TESTS)
    enable_testing()
    add_subdirectory(tests)
endif()
if(SHOAL_CORE)
    return()
endif()

# The default models, fetched and converted once by the program that was built.
if(SHOAL_TESTS)
    set(all ALL)
    add_subdirectory(bench)
endif()
add_custom_target(models ${all}
    COMMAND "${PROJECT_SOURCE_DIR}/deps/models.sh" build $<TARGET_FILE:shoal>
    DEPENDS shoal
    USES_TERMINAL)

# What `make` builds and `make install` installs; tests and benchmarks come with "all".
add_custom_target(product DEPENDS shoald shoal shoal-extract libshoal libshoal_embedded manuals)
