shoal_room(server
    DEPENDS query limit shard wire index http base
    LINKS Shoal::microhttpd Shoal::gnutls Shoal::curl Shoal::deflate Shoal::zstd
        Shoal::nghttp2
    EXCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/no_module.c")

# A program links this or rag/, for server/module.h. Only the room below names that symbol, so the
# linker is told to look for it from the start.
add_library(shoal_no_module STATIC no_module.c)
target_link_libraries(shoal_no_module PRIVATE shoal_flags PUBLIC shoal_server)
target_link_options(shoal_no_module INTERFACE -Wl,-u,server_module)

# The tables of gRPC, from Qdrant's .proto files.
set(ShoalQdrant_PROTO_DIR "" CACHE PATH "Qdrant's .proto files; empty: those of deps/qdrant.sh")
set(protos "${SHOAL_QDRANT_DIR}")
if(ShoalQdrant_PROTO_DIR)
    set(protos "${ShoalQdrant_PROTO_DIR}")
endif()
if(NOT EXISTS "${protos}/points.proto")
    message(FATAL_ERROR "Qdrant's .proto files are not here: run deps/install.sh (or `make deps`), "
        "or set ShoalQdrant_PROTO_DIR.")
endif()
set(grpc "${CMAKE_CURRENT_SOURCE_DIR}/front/grpc")
add_custom_command(
    OUTPUT grpc_schema.c
    COMMAND python3 -B "${grpc}/make_schema.py" "${protos}" grpc_schema.c
    DEPENDS "${grpc}/make_schema.py" "${grpc}/dialect.py" "${protos}/points.proto"
    VERBATIM)
target_sources(shoal_server PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/grpc_schema.c")

# The console's files become a part of the library as they are, so the build needs no Node.
set(console_files html css js svg)
list(TRANSFORM console_files PREPEND "${PROJECT_SOURCE_DIR}/console/src/*.")
file(GLOB console_files CONFIGURE_DEPENDS ${console_files})
set(embed "${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake")
add_custom_command(OUTPUT console_files.c
    COMMAND "${CMAKE_COMMAND}" "-DFILES=${console_files}" -DOUT=console_files.c -P "${embed}"
    DEPENDS ${console_files} "${embed}"
    VERBATIM)
target_sources(shoal_server PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/console_files.c")
