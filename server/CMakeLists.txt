shoal_room(server
    DEPENDS query limit slm text extract_pool sync shard wire index http base
    LINKS Shoal::microhttpd Shoal::gnutls Shoal::curl Shoal::deflate Shoal::zstd
        Shoal::nghttp2)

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

if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/process/main_shoald.c")
    shoal_program(shoald
        SOURCES process/main_shoald.c
        ROOMS server)
    add_dependencies(shoald shoal-extract) # it stores no document without it
    if(SHOAL_SANITIZE)
        # A sanitizer makes the models' kernels so slow that end-to-end tests take hours. The server
        # gets plain copies, which come before those of the room; the unit tests keep the others.
        file(GLOB kernels "${PROJECT_SOURCE_DIR}/slm/kernel/*.c")
        target_sources(shoald PRIVATE ${kernels})
        target_link_libraries(shoald PRIVATE Shoal::llama)
        set_source_files_properties(${kernels} PROPERTIES COMPILE_OPTIONS "-O2;-fno-sanitize=all")
    endif()
    shoal_install(shoald "${CMAKE_INSTALL_BINDIR}")
endif()

# Where an installed shoald looks for models: ../share/shoal/models beside its bin/.
install(DIRECTORY "${SHOAL_MODELS_DIR}/" DESTINATION "${CMAKE_INSTALL_DATADIR}/shoal/models"
    COMPONENT models OPTIONAL)
