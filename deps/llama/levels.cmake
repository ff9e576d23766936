# ggml's CPU backend, once for each level of instructions. Each copy becomes one object whose only
# name is that of its entry, and a function in C chooses among them at the start.

get_target_property(backend ggml-cpu SOURCES)
get_target_property(backend_dir ggml-cpu SOURCE_DIR)
get_target_property(definitions ggml-cpu COMPILE_DEFINITIONS)
get_directory_property(shared DIRECTORY "${backend_dir}" COMPILE_DEFINITIONS)
list(FILTER backend INCLUDE REGEX "\\.(c|cpp)$")
list(TRANSFORM backend PREPEND "${backend_dir}/")
find_package(OpenMP REQUIRED)
add_library(cpu STATIC)
set_target_properties(cpu PROPERTIES OUTPUT_NAME ggml-cpu)

# objects(<name> <flags> <file>...) compiles these files of the backend.
function(objects name flags)
    add_library(${name} OBJECT ${ARGN})
    target_compile_features(${name} PRIVATE c_std_11 cxx_std_17)
    target_compile_definitions(${name} PRIVATE ${definitions} ${shared})
    # Unique names would stay global.
    target_compile_options(${name} PRIVATE ${flags} -w
        $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fno-gnu-unique>)
    target_include_directories(${name} PRIVATE "${backend_dir}" "${backend_dir}/ggml-cpu"
        "${LLAMA_SOURCE}/ggml/include")
    target_link_libraries(${name} PRIVATE OpenMP::OpenMP_C OpenMP::OpenMP_CXX)
endfunction()

# level(<name> <objects or archive>...) adds the copy that is made of these.
function(level name)
    set(entry ggml_backend_cpu_reg)
    list(TRANSFORM ARGN REPLACE "^[^/]+$" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE files)
    add_custom_command(OUTPUT cpu_${name}.o
        COMMAND ${CMAKE_LINKER} -r --force-group-allocation --whole-archive ${files}
            -o whole_${name}.o
        COMMAND ${CMAKE_OBJCOPY} --redefine-sym ${entry}=${entry}_${name}
            --keep-global-symbol=${entry} --keep-global-symbol=${entry}_${name}
            whole_${name}.o cpu_${name}.o
        DEPENDS ${ARGN} ${files}
        COMMAND_EXPAND_LISTS VERBATIM)
    target_sources(cpu PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/cpu_${name}.o")
endfunction()

set(lowest "${LLAMA_CORE}/lib/libggml-cpu.a")
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    target_sources(cpu PRIVATE cpu_arm.c)
    objects(dotprod -march=armv8.2-a+fp16+dotprod ${backend})
    objects(i8mm -march=armv8.2-a+fp16+dotprod+i8mm ${backend})
    level(v8 "${lowest}")
    level(dotprod dotprod)
    level(i8mm i8mm)
else()
    target_sources(cpu PRIVATE cpu.c)
    set(v3 -march=x86-64-v3)
    set(v4 -march=x86-64-v4 -mavx512vnni -mavx512vbmi)
    objects(v4 "${v4}" ${backend})
    # Only these files know of AVX-VNNI, so two levels share the others.
    take(products backend "/(arch/x86|llamafile|tiled)/|/ggml-cpu\\.c(pp)?$")
    objects(v3_shared "${v3}" ${backend})
    objects(v3 "${v3}" ${products})
    level(v2 "${lowest}")
    level(v3 v3 v3_shared)
    objects(v3_vnni "${v3};-mavxvnni" ${products})
    level(v3_vnni v3_vnni v3_shared)
    level(v4 v4)
endif()
install(FILES $<TARGET_FILE:cpu> DESTINATION lib)
