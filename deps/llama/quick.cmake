# The demo's first build, which is to be ready soon. It optimises only what the default models spend
# their time in. CMakeLists.txt includes it.

# It has only the two families of the default models; the others are refused with the reason.
file(READ "${source_dir}/llama-model.cpp" text)
string(REGEX REPLACE "return new llama_model_(llama|bert)\\(" "return new ::llama_model_\\1("
    text "${text}")
string(REGEX REPLACE "return new llama_model_[a-z0-9_]+\\(params\\)"
    "throw std::runtime_error(\"this quick build lacks its family; run `make`\")" text "${text}")
file(CONFIGURE OUTPUT few-models.cpp CONTENT "@text@" @ONLY)
list(FILTER models INCLUDE REGEX "/models/(llama|bert)\\.cpp$")
list(FILTER core EXCLUDE REGEX "/llama-(model|kv-cache-dsv4)\\.cpp$")
piece(llama core -O0 ${core} ${models} "${CMAKE_CURRENT_BINARY_DIR}/few-models.cpp")
# This file shares a static name with the graph.
piece(llama dsv4 -O0 "${source_dir}/llama-kv-cache-dsv4.cpp")
piece(llama-chat chat -O0 ${jinja} ${chat} ${parsers} ${support})
piece(llama-chat drafts -O0 ${drafts})

# quickly(<optimisation> <file below ggml/src>...)
function(quickly optimisation)
    list(TRANSFORM ARGN PREPEND "${LLAMA_SOURCE}/ggml/src/" OUTPUT_VARIABLE files)
    set_source_files_properties(${files} TARGET_DIRECTORY ggml-base ggml ggml-cpu
        PROPERTIES COMPILE_OPTIONS ${optimisation})
endfunction()

quickly(-O0 gguf.cpp ggml-backend.cpp ggml-backend-meta.cpp ggml-backend-reg.cpp
    ggml-backend-dl.cpp ggml-opt.cpp ggml-cpu/ggml-cpu.cpp ggml-cpu/quants.c ggml-cpu/repack.cpp
    ggml-cpu/arch/x86/repack.cpp ggml-cpu/tiled/tiled.cpp ggml-cpu/tiled/tiled-kernel.cpp)
quickly(-O1 ggml.c ggml-quants.c ggml-cpu/ops.cpp ggml-cpu/unary-ops.cpp ggml-cpu/binary-ops.cpp)
