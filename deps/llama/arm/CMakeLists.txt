# The libraries of the directory above for every 64-bit ARM host. The levels of the CPU backend are
# ARM's, and cpu.c here chooses among them.
cmake_minimum_required(VERSION 3.24)
project(shoal_llama_arm LANGUAGES C CXX)

set(flags_v8 -march=armv8-a)
set(flags_dotprod -march=armv8.2-a+fp16+dotprod)
set(flags_i8mm -march=armv8.2-a+fp16+dotprod+i8mm)
add_subdirectory(.. libraries)

get_target_property(sources cpu SOURCES)
list(REMOVE_ITEM sources cpu.c)
set_target_properties(cpu PROPERTIES SOURCES "${CMAKE_CURRENT_SOURCE_DIR}/cpu.c;${sources}")
