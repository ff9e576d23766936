# FAISS. From deps/native.sh: libfaiss.a, built from the source in the crate faiss-sys. Another
# build takes its place by ShoalFaiss_INCLUDE_DIR and ShoalFaiss_LIBRARY.
include(ShoalFindLibrary)
shoal_find_library(ShoalFaiss TARGET Shoal::faiss HEADER faiss/Clustering.h LIBRARIES faiss
    HINTS "${SHOAL_NATIVE_DIR}")
if(ShoalFaiss_FOUND)
    set_target_properties(Shoal::faiss PROPERTIES
        INTERFACE_LINK_LIBRARIES "Shoal::openblas;Shoal::gomp")
endif()
