# The demo's first build, which is to be ready soon. It optimises only what the default models spend
# their time in, and leaves out what they cannot need. CMakeLists.txt includes it.

# edited(<variable> <file> <pattern> <replacement>...) writes a copy of the file with these
# replacements, and sets the variable to its path.
function(edited variable file)
    file(READ "${file}" text)
    while(ARGN)
        list(POP_FRONT ARGN pattern replacement)
        if(NOT text MATCHES "${pattern}")
            message(FATAL_ERROR "${file} has nothing like ${pattern}")
        endif()
        string(REGEX REPLACE "${pattern}" "${replacement}" text "${text}")
    endwhile()
    get_filename_component(name "${file}" NAME)
    file(CONFIGURE OUTPUT "edited/${name}" CONTENT "@text@" @ONLY)
    set(${variable} "${CMAKE_CURRENT_BINARY_DIR}/edited/${name}" PARENT_SCOPE)
endfunction()

set(refusal "throw std::runtime_error(\"this quick build lacks the model's family: run `make`\")")

# --- libllama has only the two families of the default models ---------------------------------

edited(families "${source_dir}/llama-model.cpp"
    "return new llama_model_(llama|bert)\\(" "return new ::llama_model_\\1("
    "return new llama_model_[a-z0-9_]+\\(params\\)" "${refusal}")
# These two have static functions of the same name.
edited(graph "${source_dir}/llama-graph.cpp" "dsv4_plan_positions" "graph_\\0")
list(FILTER models INCLUDE REGEX "/models/(llama|bert)\\.cpp$")
list(FILTER core EXCLUDE REGEX "/llama-(model|graph)\\.cpp$")
piece(llama core -O0 ${core} ${models} ${families} ${graph})

# --- the chat library has no parsers that were written for one family -------------------------

edited(templates "${common_dir}/chat.cpp"
    "return common_chat_params_init_[a-z0-9_]+\\(tmpl, params[^)]*\\)" "${refusal}"
    "is_lfm2_template\\(([^)]*\\(\\)|src)\\)"
        "(\\1.find(\"<|tool_list_end|>\") != std::string::npos)"
    "workaround::convert_tool_responses_gemma4" "(void)")
# Its helpers for strings and tokens are all that the rest calls.
edited(helpers "${common_dir}/common.cpp"
    "// CPU utils.*// String utils" "//" "// Filesystem utils.*// TTY utils" "//"
    "// Model utils.*// Vocab utils" "//" "// Embedding utils.*" "//")
# Another file has this name for another type.
edited(json "${common_dir}/json.cpp" "([^:])ordered_json" "\\1nlohmann::ordered_json"
    "using nlohmann::ordered_json" " ")
list(FILTER chat EXCLUDE REGEX "/chat\\.cpp$")
list(FILTER support EXCLUDE REGEX "/(build-info|common|fit|json|sampling)\\.cpp$")
piece(llama-chat chat -O0 ${json} ${jinja} ${templates} ${chat} ${helpers} ${support}
    "${common_dir}/parsers/parsers.cpp")

# --- ggml -------------------------------------------------------------------------------------

# quickly(<optimisation> <file below ggml/src>...) compiles each of the files by itself.
function(quickly optimisation)
    list(TRANSFORM ARGN PREPEND "${LLAMA_SOURCE}/ggml/src/" OUTPUT_VARIABLE files)
    set_source_files_properties(${files} TARGET_DIRECTORY ggml-base ggml-cpu
        PROPERTIES COMPILE_OPTIONS ${optimisation})
endfunction()

# The files that it does not name become one piece of each library.
set_target_properties(ggml ggml-base ggml-cpu PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_compile_options(ggml PRIVATE -O0)
target_compile_options(ggml-base PRIVATE -O0)
target_compile_options(ggml-cpu PRIVATE -O0)
quickly(-O1 ggml.c ggml-alloc.c ggml-quants.c ggml-cpu/ops.cpp)
quickly(-O0 ggml-cpu/unary-ops.cpp ggml-cpu/binary-ops.cpp)
quickly(-O3 ggml-cpu/ggml-cpu.c ggml-cpu/vec.cpp ggml-cpu/arch/x86/quants.c)

# The default models have no weights that would be repacked, slm/backend/ multiplies their matrices
# in place of llamafile, and llama.sh switches AMX off.
get_target_property(sources ggml-cpu SOURCES)
get_target_property(definitions ggml-cpu COMPILE_DEFINITIONS)
list(FILTER sources EXCLUDE REGEX "/repack\\.cpp$|/amx/|/llamafile/")
list(REMOVE_ITEM definitions GGML_USE_CPU_REPACK GGML_USE_LLAMAFILE)
set_target_properties(ggml-cpu PROPERTIES SOURCES "${sources}" COMPILE_DEFINITIONS "${definitions}")
