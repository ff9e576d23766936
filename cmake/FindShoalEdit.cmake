# libedit, the line editing and history of `shoal chat`: apt libedit-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalEdit TARGET Shoal::edit HEADER histedit.h LIBRARIES edit)
