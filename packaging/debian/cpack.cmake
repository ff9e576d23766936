# One Debian package from a staged tree; packaging/deb.sh says which.
set(files "${CMAKE_CURRENT_LIST_DIR}")

set(CPACK_GENERATOR DEB)
set(CPACK_INSTALLED_DIRECTORIES "$ENV{SHOAL_ROOT}" /)
set(CPACK_PACKAGING_INSTALL_PREFIX /)
set(CPACK_PACKAGE_NAME "$ENV{SHOAL_PACKAGE}")
set(CPACK_PACKAGE_FILE_NAME "$ENV{SHOAL_PACKAGE}")
set(CPACK_TOPLEVEL_TAG debian)
set(CPACK_PACKAGE_VERSION "$ENV{SHOAL_VERSION}")
set(CPACK_PACKAGE_CONTACT "$ENV{SHOAL_MAINTAINER}")
set(CPACK_PACKAGE_VENDOR Shoal)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_DEBIAN_COMPRESSION_TYPE gzip)
if(DEFINED ENV{DEB_HOST_ARCH})
    set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE "$ENV{DEB_HOST_ARCH}")
endif()

if("$ENV{SHOAL_PACKAGE}" STREQUAL "shoal")
    set(other shoal-core)
    set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "shoal-models, tesseract-ocr (>= 5.1)")
    set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "vector database that answers questions from documents")
    set(CPACK_PACKAGE_DESCRIPTION
        "Shoal splits, embeds and indexes documents, finds passages by meaning and by
words, and answers questions from them with citations. It speaks Qdrant's and
OpenAI's HTTP APIs.

The package has the server as a service of systemd, the command line, and the
C library with the engine.")
elseif("$ENV{SHOAL_PACKAGE}" STREQUAL "shoal-core")
    set(other shoal)
    set(scripts "${files}/core/preinst")
    set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "distributed vector database")
    set(CPACK_PACKAGE_DESCRIPTION
        "Shoal stores vectors with their payloads and finds the nearest ones, with
clusters, tenants, limits and backups. It speaks Qdrant's HTTP and gRPC APIs.

The package has the server as a service of systemd, the command line, and the
C library with the engine. The package shoal adds documents and models.")
endif()

if(DEFINED other)
    set(CPACK_DEBIAN_PACKAGE_CONFLICTS ${other})
    set(CPACK_DEBIAN_PACKAGE_REPLACES ${other})
    set(CPACK_DEBIAN_PACKAGE_SECTION database)
    set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
    set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS "$ENV{SHOAL_ROOT}/usr/libexec/shoal"
        "$ENV{SHOAL_ROOT}/usr/lib")
    if(DEFINED ENV{SHOAL_SYSROOT})
        list(APPEND CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS
            "$ENV{SHOAL_SYSROOT}/usr/lib/$ENV{SHOAL_CROSS}")
    endif()
    set(control "$ENV{SHOAL_ROOT}.control")
    # CPack's own list would offer the carried libraries to other packages, too.
    file(STRINGS "${CMAKE_CURRENT_LIST_DIR}/../../CMakeLists.txt" abi REGEX "^set\\(SHOAL_ABI ")
    string(REGEX MATCH "[0-9]+" abi "${abi}")
    set(package "$ENV{SHOAL_PACKAGE} (= $ENV{SHOAL_VERSION})")
    file(WRITE "${control}/shlibs"
        "libshoal ${abi} ${package}\nlibshoal-embedded ${abi} ${package}\n")
    set(CPACK_DEBIAN_PACKAGE_DEPENDS adduser)
    # The modes are set here, because CPack's strict ones would make `triggers` executable.
    set(readable OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
    file(COPY "${files}/conffiles" "${files}/triggers" DESTINATION "${control}"
        FILE_PERMISSIONS ${readable})
    file(COPY ${scripts} "${files}/postinst" "${files}/prerm" "${files}/postrm"
        DESTINATION "${control}"
        FILE_PERMISSIONS ${readable} OWNER_EXECUTE GROUP_EXECUTE WORLD_EXECUTE)
    file(GLOB CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA "${control}/*")
elseif("$ENV{SHOAL_PACKAGE}" STREQUAL "shoal-models")
    set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "language models for the Shoal vector database")
    set(CPACK_PACKAGE_DESCRIPTION
        "Small models that turn texts into vectors, judge passages, find the words that
answer a question, check sentences against their sources, and write answers.")
    set(CPACK_DEBIAN_PACKAGE_SECTION database)
    set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE all)
else()
    set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "debug symbols for shoal")
    set(CPACK_PACKAGE_DESCRIPTION "Debuggers and profilers find them by themselves.")
    set(CPACK_DEBIAN_PACKAGE_SECTION debug)
    set(CPACK_DEBIAN_PACKAGE_DEPENDS "shoal (= $ENV{SHOAL_VERSION})")
endif()
