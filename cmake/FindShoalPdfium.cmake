# PDFium. From deps/pdfium.sh: a shared library, which is installed beside shoal-extract. Its header
# is our own (extract/pdf/pdfium.h).
include(FindPackageHandleStandardArgs)
find_library(ShoalPdfium_LIBRARY NAMES pdfium HINTS "${SHOAL_PDFIUM_DIR}" PATH_SUFFIXES lib)
find_package_handle_standard_args(ShoalPdfium REQUIRED_VARS ShoalPdfium_LIBRARY)
mark_as_advanced(ShoalPdfium_LIBRARY)
if(ShoalPdfium_FOUND AND NOT TARGET Shoal::pdfium)
    add_library(Shoal::pdfium SHARED IMPORTED)
    set_target_properties(Shoal::pdfium PROPERTIES IMPORTED_LOCATION "${ShoalPdfium_LIBRARY}")
endif()
