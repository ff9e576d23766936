# libllama with ggml's CPU backend, out of llama.cpp's source tree. llama.sh runs it.
cmake_minimum_required(VERSION 3.24)
project(shoal_llama LANGUAGES C CXX)

set(LLAMA_SOURCE "" CACHE PATH "The root of llama.cpp's source tree")
set(CPU_LEVELS "" CACHE STRING
    "Levels to build the CPU backend for, one of which is chosen at start; empty: that of the flags")
option(QUICK "Optimise only what the default models spend their time in, to be ready soon" OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

set(BUILD_SHARED_LIBS OFF)
foreach(part BUILD_COMMON BUILD_TESTS BUILD_TOOLS BUILD_EXAMPLES BUILD_SERVER BUILD_APP OPENSSL)
    set(LLAMA_${part} OFF CACHE BOOL "" FORCE)
endforeach()
set(GGML_OPENMP ON)
# The compiler's -march says which instructions there are; ggml's switches would only repeat it.
foreach(part CCACHE NATIVE SSE42 AVX AVX2 BMI2 FMA F16C)
    set(GGML_${part} OFF CACHE BOOL "" FORCE)
endforeach()
add_subdirectory("${LLAMA_SOURCE}" llama EXCLUDE_FROM_ALL)

# --- libllama ---------------------------------------------------------------------------------
# Nearly all of the time is spent on reading its headers, so that it is compiled in few pieces. What
# works on every token is optimised a little: the time of a token goes into ggml. What loads a model,
# or draws up the operations of a batch for one of 150 families, is not. Models are made by slm/hub/,
# not by what libllama has for it.

get_target_property(core llama SOURCES)
get_target_property(source_dir llama SOURCE_DIR)
get_target_property(binary_dir llama BINARY_DIR)
list(FILTER core INCLUDE REGEX "\\.cpp$")
list(REMOVE_ITEM core llama-quant.cpp)
set(models ${core})
list(FILTER models INCLUDE REGEX "/models/")
list(FILTER core EXCLUDE REGEX "/models/")
list(TRANSFORM core PREPEND "${source_dir}/")

# llama_part(<name> <optimisation> <file>...): the files in one piece
function(llama_part name optimisation)
    add_library(llama_${name} OBJECT ${ARGN})
    set_target_properties(llama_${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION OFF)
    target_compile_features(llama_${name} PRIVATE cxx_std_17)
    target_compile_options(llama_${name} PRIVATE ${optimisation} -w)
    # It is not linked to ggml, or it would wait for that: the longest piece would come last, beside
    # idle cores.
    target_include_directories(llama_${name} PRIVATE "${source_dir}" "${binary_dir}"
        "${LLAMA_SOURCE}/include" "${LLAMA_SOURCE}/ggml/include")
    target_sources(llama PRIVATE $<TARGET_OBJECTS:llama_${name}>)
endfunction()

set_target_properties(llama PROPERTIES SOURCES "")
if(QUICK)
    # Only the two families that slm/hub/ writes; the others are refused with the reason.
    file(READ "${source_dir}/llama-model.cpp" text)
    string(REGEX REPLACE "return new llama_model_(llama|bert)\\(" "return new ::llama_model_\\1("
        text "${text}")
    string(REGEX REPLACE "return new llama_model_[a-z0-9_]+\\(params\\)"
        "throw std::runtime_error(\"this quick build lacks its family; run `make`\")" text "${text}")
    file(CONFIGURE OUTPUT few-models.cpp CONTENT "@text@" @ONLY)
    list(FILTER models INCLUDE REGEX "/models/(llama|bert)\\.cpp$")
    list(FILTER core EXCLUDE REGEX "/llama-(model|kv-cache-dsv4)\\.cpp$")
    llama_part(core -O0 ${core} ${models} "${CMAKE_CURRENT_BINARY_DIR}/few-models.cpp")
    llama_part(dsv4 -O0 "${source_dir}/llama-kv-cache-dsv4.cpp") # it shares a static name with the graph
else()
    set(tokens ${core})
    list(FILTER tokens INCLUDE REGEX "/llama-(batch|context|graph|kv-cache|sampler|vocab)\\.cpp$")
    list(REMOVE_ITEM core ${tokens})
    llama_part(tokens -O1 ${tokens})
    llama_part(core -O0 ${core})
    # In two pieces, since deepseek4 and glm5-next have static functions of the same names.
    set(first_models ${models})
    list(FILTER first_models INCLUDE REGEX "/models/[a-f][^/]*$")
    list(REMOVE_ITEM models ${first_models})
    llama_part(first_models -O0 ${first_models})
    llama_part(models -O0 ${models})
endif()

# --- ggml -------------------------------------------------------------------------------------
# The CPU backend keeps its -O3: with -O2 an embedding takes twice as long. Files, devices and
# training are there to be linked.

set(cold gguf ggml-backend-meta ggml-backend-reg ggml-backend-dl ggml-opt)
list(TRANSFORM cold REPLACE "(.+)" "${LLAMA_SOURCE}/ggml/src/\\1.cpp")
set_source_files_properties(${cold} TARGET_DIRECTORY ggml-base ggml
    PROPERTIES COMPILE_OPTIONS -O0)
# Most of it quantizes to formats that Shoal does not write.
set_source_files_properties("${LLAMA_SOURCE}/ggml/src/ggml-quants.c" TARGET_DIRECTORY ggml-base
    PROPERTIES COMPILE_OPTIONS -O2)

# quickly(<optimisation> <file below ggml/src>...)
function(quickly optimisation)
    list(TRANSFORM ARGN PREPEND "${LLAMA_SOURCE}/ggml/src/" OUTPUT_VARIABLE files)
    set_source_files_properties(${files} TARGET_DIRECTORY ggml-base ggml-cpu
        PROPERTIES COMPILE_OPTIONS ${optimisation})
endfunction()

if(QUICK)
    quickly(-O0 ggml-backend.cpp ggml-cpu/ggml-cpu.cpp ggml-cpu/quants.c ggml-cpu/repack.cpp
        ggml-cpu/arch/x86/repack.cpp ggml-cpu/tiled/tiled.cpp ggml-cpu/tiled/tiled-kernel.cpp)
    quickly(-O1 ggml.c ggml-quants.c ggml-cpu/ops.cpp ggml-cpu/unary-ops.cpp
        ggml-cpu/binary-ops.cpp)
endif()

# --- the CPU backend --------------------------------------------------------------------------
# For every host it is compiled once a level. Each copy becomes one object whose only name is that
# of its entry; cpu.c chooses among them.

if(CPU_LEVELS)
    set(flags_v2 -march=x86-64-v2)
    set(flags_v3 -march=x86-64-v3)
    set(flags_v3_vnni -march=x86-64-v3 -mavxvnni)
    set(flags_v4 -march=x86-64-v4 -mavx512vnni -mavx512vbmi)
    get_target_property(backend ggml-cpu SOURCES)
    get_target_property(backend_dir ggml-cpu SOURCE_DIR)
    get_target_property(definitions ggml-cpu COMPILE_DEFINITIONS)
    get_directory_property(shared DIRECTORY "${backend_dir}" COMPILE_DEFINITIONS)
    list(FILTER backend INCLUDE REGEX "\\.(c|cpp)$")
    list(TRANSFORM backend PREPEND "${backend_dir}/")
    find_package(OpenMP REQUIRED)
    set(entry ggml_backend_cpu_reg)
    foreach(level IN LISTS CPU_LEVELS)
        add_library(cpu_${level} OBJECT ${backend})
        target_compile_features(cpu_${level} PRIVATE c_std_11 cxx_std_17)
        target_compile_definitions(cpu_${level} PRIVATE ${definitions} ${shared})
        # Unique names would stay global.
        target_compile_options(cpu_${level} PRIVATE ${flags_${level}} -w
            $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fno-gnu-unique>)
        target_include_directories(cpu_${level} PRIVATE "${backend_dir}" "${backend_dir}/ggml-cpu"
            "${LLAMA_SOURCE}/ggml/include")
        target_link_libraries(cpu_${level} PRIVATE OpenMP::OpenMP_C OpenMP::OpenMP_CXX)
        add_custom_command(OUTPUT cpu_${level}.o
            COMMAND ${CMAKE_LINKER} -r --force-group-allocation $<TARGET_OBJECTS:cpu_${level}>
                -o whole_${level}.o
            COMMAND ${CMAKE_OBJCOPY} --redefine-sym ${entry}=${entry}_${level}
                --keep-global-symbol=${entry} --keep-global-symbol=${entry}_${level}
                whole_${level}.o cpu_${level}.o
            DEPENDS cpu_${level} $<TARGET_OBJECTS:cpu_${level}>
            COMMAND_EXPAND_LISTS VERBATIM)
        list(APPEND copies "${CMAKE_CURRENT_BINARY_DIR}/cpu_${level}.o")
    endforeach()
    set_source_files_properties(${copies} PROPERTIES EXTERNAL_OBJECT ON GENERATED ON)
    add_library(cpu STATIC cpu.c ${copies})
    set_target_properties(cpu PROPERTIES OUTPUT_NAME ggml-cpu)
else()
    add_library(cpu ALIAS ggml-cpu)
endif()

# --- what others see --------------------------------------------------------------------------

add_custom_target(all_parts ALL DEPENDS llama ggml ggml-base cpu)
install(FILES $<TARGET_FILE:llama> $<TARGET_FILE:ggml> $<TARGET_FILE:ggml-base> $<TARGET_FILE:cpu>
    DESTINATION lib)
install(DIRECTORY "${LLAMA_SOURCE}/include/" "${LLAMA_SOURCE}/ggml/include/" DESTINATION include
    FILES_MATCHING PATTERN "*.h")
