# tests/<room>/**/test_<subject>.c    a part of the cmocka program test_<room>, which is linked to its room and
#                                      what that stands on; ctest's test test_<room>_<subject>, label unit
# tests/sim/test_<subject>.c           the same over every room, label sim: many nodes in one process
# tests/e2e/test_<subject>.py or .sh   real processes, label e2e
# tests/fuzz/fuzz_<subject>.c          a libFuzzer target; outside the preset fuzz the program test_fuzz replays its
#                                      corpus, label fuzz-smoke
# tests/core.txt                       the end-to-end tests that also run against the core, as core_<subject>, with
#                                      `ctest -C core`; they and the database's unit tests have the label core
# tests/support/*.c is linked into all of them.

set(SHOAL_ROOMS client rag models server sync slm text extract_kinds extract query shard limit wire index base)
set(core_directories base index wire limit shard query server sim)

# The tests' own code is hardly optimised in any build: compiling it would take longer than running it.
add_compile_options(-Og)

file(GLOB support CONFIGURE_DEPENDS support/*.c)
add_library(test_support STATIC ${support})
target_link_libraries(test_support PRIVATE shoal_flags Shoal::cmocka PUBLIC shoal_wire shoal_base)

# How much longer than without a sanitizer anything may take: the end-to-end tests multiply their bounds on
# time by it, and so does each TIMEOUT below.
set(SHOAL_TEST_SLOWDOWN 1)
if(SHOAL_SANITIZE)
    set(SHOAL_TEST_SLOWDOWN 5)
endif()
math(EXPR unit_timeout "300 * ${SHOAL_TEST_SLOWDOWN}")
math(EXPR e2e_timeout "900 * ${SHOAL_TEST_SLOWDOWN}")

# What every test finds in its environment. A sanitizer's finding ends the process that made it, with an exit
# code that no program of ours has; tests/e2e/conftest.py says how it fails the test that started the process.
# UBSan beside ASan aborts, and ASan reports that: GCC's runtime of UBSan reports to stderr alone then.
# ASan guesses the bounds of a loaded library's thread-local block from its address. With glibc 2.25 and later
# the guess is wrong for some addresses, and the leak check then crashes.
set(asan_options detect_stack_use_after_return=1 strict_string_checks=1 check_initialization_order=1
    handle_abort=1 exitcode=99 intercept_tls_get_addr=0)
list(JOIN asan_options ":" asan_options)
set(SHOAL_TEST_ENVIRONMENT
    "SHOAL_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}"
    "SHOAL_LIB_DIR=${CMAKE_LIBRARY_OUTPUT_DIRECTORY}"
    "SHOAL_CORE_BIN_DIR=${SHOAL_OUTPUT_DIR}/core/bin"
    "SHOAL_TEST_DIR=${CMAKE_BINARY_DIR}/tests"
    "SHOAL_MODELS=${SHOAL_MODELS_DIR}"
    "SHOAL_VERSION=${PROJECT_VERSION}"
    "SHOAL_TEST_FILES=${CMAKE_CURRENT_SOURCE_DIR}"
    "SHOAL_TEST_SLOWDOWN=${SHOAL_TEST_SLOWDOWN}"
    "SHOAL_SETTINGS=/nonexistent" # A developer's own provider gets no text of the tests.
    "OMP_NUM_THREADS=1"
    "GOMP_SPINCOUNT=5000"
    "ASAN_OPTIONS=${asan_options}"
    "LSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/lsan.supp:print_suppressions=0:exitcode=99"
    "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp:second_deadlock_stack=1:exitcode=99"
    "UBSAN_OPTIONS=print_stacktrace=1:abort_on_error=1")

# A run builds only what it needs. `make test` takes both of these, and `make test-sanitized` the first.
add_custom_target(programs_unit)
add_custom_target(programs_e2e)
# `make test-core` takes this one.
add_custom_target(programs_core)
add_custom_target(e2e_tools)
add_dependencies(programs_core core e2e_tools)

# `make test-sanitized` leaves out the tests with the label plain, which `make asan` has. A sanitizer is in the way
# of the first ones, or they need the models, which that run does not fetch. The others repeat, over many rows and
# restarts, code that shorter tests run under ASan.
set(plain_tests base_mem extract_sandbox index_recall models_model_cache models_model_fit slm_chat slm_embedder
    slm_encoder_pass slm_generator slm_model slm_model_head slm_probe slm_reader slm_reranker slm_serving)
list(APPEND plain_tests index_codec shard_rlog_core shard_shard_change shard_shard_fields shard_shard_life
    shard_shard_search shard_snapshot shard_tenants)
list(TRANSFORM plain_tests PREPEND test_)

# Each of these has a program to itself. The first two start it again in another role, and the others replace
# functions of the C library.
set(lone_tests extract_parser_pool shard_shard_build_faults
    shard_log_store shard_rlog_faults shard_shard_syncs shard_store shard_store_sync slm_pull)
list(TRANSFORM lone_tests PREPEND test_)

# shoal_test_program(<target> <rooms> <source>...)
function(shoal_test_program target rooms)
    shoal_program(${target} SOURCES ${ARGN} ROOMS ${rooms} LINKS test_support Shoal::cmocka shoal_fast_link)
    set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
    if(SHOAL_SANITIZE MATCHES "address")
        # UBSan's checks of a test's own code cost much time and say nothing about the product.
        set_source_files_properties(${ARGN} PROPERTIES COMPILE_OPTIONS -fno-sanitize=undefined)
        # As a shared library, ASan's runtime takes long to find its own thread-local variables.
        target_link_options(${target} PRIVATE $<$<C_COMPILER_ID:GNU>:-static-libasan -static-libubsan>)
    endif()
    if(rooms MATCHES "extract|sync|rag|client")
        add_dependencies(${target} shoal-extract)
    elseif(NOT rooms MATCHES "text|slm|models")
        add_dependencies(programs_core ${target})
    endif()
    add_dependencies(programs_unit ${target})
endfunction()

# shoal_joint_program(<target> <rooms> <main file> <entry> <source>...)
#
# One program of files that each have the function <entry>. That is renamed, and the main file finds them all in
# subjects.inc.
function(shoal_joint_program target rooms main entry)
    set(subjects)
    foreach(source IN LISTS ARGN)
        shoal_subject(subject "${source}")
        set_property(SOURCE "${source}" PROPERTY COMPILE_DEFINITIONS ${entry}=${target}_${subject}_entry)
        string(APPEND subjects "SUBJECT(${subject}, ${target}_${subject}_entry)\n")
    endforeach()
    file(CONFIGURE OUTPUT ${target}_subjects/subjects.inc CONTENT "${subjects}")
    shoal_test_program(${target} "${rooms}" ${main} ${ARGN})
    target_include_directories(${target} PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/${target}_subjects")
    set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS -Wno-missing-prototypes)
endfunction()

# shoal_subject(<variable> <file>): "rows" for tests/shard/test_rows.c.
function(shoal_subject variable source)
    get_filename_component(name "${source}" NAME_WE)
    string(REGEX REPLACE "^(test|fuzz)_(.*)" "\\2" name "${name}")
    set(${variable} ${name} PARENT_SCOPE)
endfunction()

# shoal_tests(<directory> <label> <room>...): the program test_<directory>, and a test for each of its files.
function(shoal_tests directory label)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${directory}/test_*.c)
    foreach(source IN LISTS sources)
        shoal_subject(subject "${source}")
        set(name test_${directory}_${subject})
        if(name IN_LIST lone_tests)
            list(REMOVE_ITEM sources "${source}")
            shoal_test_program(${name} "${ARGN}" "${source}")
            add_test(NAME ${name} COMMAND ${name})
        else()
            add_test(NAME ${name} COMMAND test_${directory} ${subject})
        endif()
        set(environment ${SHOAL_TEST_ENVIRONMENT})
        if(NOT name IN_LIST plain_tests)
            # Such a test must not pass only because an earlier run has left the models in the cache.
            list(FILTER environment EXCLUDE REGEX "^SHOAL_MODELS=")
        endif()
        set_tests_properties(${name} PROPERTIES
            LABELS ${label} TIMEOUT ${unit_timeout} ENVIRONMENT "${environment}")
        if(directory IN_LIST core_directories)
            set_property(TEST ${name} APPEND PROPERTY LABELS core)
        endif()
    endforeach()
    shoal_joint_program(test_${directory} "${ARGN}" main.c main ${sources})
endfunction()

foreach(room base index wire limit shard query)
    shoal_tests(${room} unit ${room})
endforeach()
shoal_tests(server unit no_module)
shoal_tests(sim sim no_module)
target_link_libraries(test_base PRIVATE shoal_http)

# A sanitizer gets the first seeds; more are run where they take a fifth of the time.
if(NOT SHOAL_SANITIZE)
    set_property(TEST test_sim_cluster APPEND PROPERTY LABELS plain)
    set_property(TEST test_sim_cluster APPEND PROPERTY ENVIRONMENT SHOAL_SIM_SEEDS=120)
endif()

# Durability: a recorder of system calls to preload, and what records, makes crash images and checks them. Run
# by end-to-end tests.
if(TARGET shoal_shard)
    add_library(test_recorder MODULE durability/record.c)
    target_include_directories(test_recorder PRIVATE "${CMAKE_SOURCE_DIR}")
    target_compile_definitions(test_recorder PRIVATE _GNU_SOURCE)
    # Not shoal_flags: preloaded, it comes before a sanitizer's runtime.
    target_compile_options(test_recorder PRIVATE -Wall -Wextra -Wshadow -Wconversion -U_FORTIFY_SOURCE
        $<$<C_COMPILER_ID:GNU>:-Wno-missing-attributes>)
    target_link_libraries(test_recorder PRIVATE Threads::Threads)
    set_target_properties(test_recorder PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
    file(GLOB sources CONFIGURE_DEPENDS durability/*.c)
    list(FILTER sources EXCLUDE REGEX "/record\\.c$")
    shoal_program(test_durability SOURCES ${sources} ROOMS shard LINKS test_support Shoal::cmocka)
    set_target_properties(test_durability PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
    add_dependencies(e2e_tools test_recorder test_durability)
endif()

# A wrong clock and a bad disk, and larger pages, to preload.
foreach(name machine_faults page_size)
    add_library(test_${name} MODULE e2e/${name}.c)
    target_compile_definitions(test_${name} PRIVATE _GNU_SOURCE)
    target_link_libraries(test_${name} PRIVATE ${CMAKE_DL_LIBS})
    set_target_properties(test_${name} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
    add_dependencies(e2e_tools test_${name})
endforeach()

# The store's seeded tests with the pages of ARM kernels; LMDB's largest have 32 KiB. A sanitizer wants to be loaded
# first.
if(NOT SHOAL_SANITIZE)
    add_dependencies(test_shard test_page_size)
    foreach(subject store_pages store_overlay store_many)
        foreach(bytes 16384 32768)
            add_test(NAME test_shard_${subject}_${bytes} COMMAND test_shard ${subject})
            set_tests_properties(test_shard_${subject}_${bytes} PROPERTIES LABELS "unit;core" TIMEOUT ${unit_timeout}
                ENVIRONMENT "${SHOAL_TEST_ENVIRONMENT};TEST_PAGE_BYTES=${bytes};LD_PRELOAD=$<TARGET_FILE:test_page_size>")
        endforeach()
    endforeach()
endif()

# End to end: the programs and, for Python, the pinned environment that `make test` fills.
execute_process(
    COMMAND "${CMAKE_SOURCE_DIR}/deps/venv.sh" path "${CMAKE_CURRENT_SOURCE_DIR}/requirements.txt"
    OUTPUT_VARIABLE SHOAL_TEST_VENV OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
# Those that measure time run when no other test does.
set(e2e_alone e2e_cluster e2e_hostile e2e_http e2e_start_stop)

# shoal_e2e_test(<label> <file> <environment> [<option of add_test>...])
function(shoal_e2e_test label source environment)
    shoal_subject(subject "${source}")
    set(name ${label}_${subject})
    if(source MATCHES "\\.py$")
        add_test(NAME ${name} ${ARGN} COMMAND "${SHOAL_TEST_VENV}/bin/python" -m pytest -q -rs
            -p no:cacheprovider "${source}")
    else()
        add_test(NAME ${name} ${ARGN} COMMAND bash "${source}")
    endif()
    set_tests_properties(${name} PROPERTIES
        LABELS ${label} TIMEOUT ${e2e_timeout} COST 100
        ENVIRONMENT "${environment};PYTEST_DISABLE_PLUGIN_AUTOLOAD=1")
    if(e2e_${subject} IN_LIST e2e_alone)
        set_tests_properties(${name} PROPERTIES RUN_SERIAL TRUE)
    endif()
endfunction()

set(core_environment ${SHOAL_TEST_ENVIRONMENT})
list(FILTER core_environment EXCLUDE REGEX "^SHOAL_(BIN_DIR|LIB_DIR|MODELS)=")
list(APPEND core_environment "SHOAL_BIN_DIR=${SHOAL_OUTPUT_DIR}/core/bin" "SHOAL_LIB_DIR=${SHOAL_OUTPUT_DIR}/core/lib")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS core.txt)
file(STRINGS core.txt lines REGEX "^[a-z]")
foreach(words IN LISTS lines)
    separate_arguments(words)
    list(POP_FRONT words subject)
    file(GLOB source e2e/test_${subject}.py e2e/test_${subject}.sh)
    if(NOT source)
        message(FATAL_ERROR "tests/core.txt names ${subject}, which is no end-to-end test")
    endif()
    list(TRANSFORM words PREPEND "not ")
    list(JOIN words " and " selection)
    shoal_e2e_test(core "${source}" "${core_environment};PYTEST_ADDOPTS=-k '${selection}'" CONFIGURATIONS core)
endforeach()

if(SHOAL_CORE)
    return()
endif()

add_dependencies(programs_e2e product models core e2e_tools)
file(GLOB tests CONFIGURE_DEPENDS e2e/test_*.py e2e/test_*.sh)
foreach(source IN LISTS tests)
    shoal_e2e_test(e2e "${source}" "${SHOAL_TEST_ENVIRONMENT}")
endforeach()

foreach(room slm sync rag client)
    shoal_tests(${room} unit ${room})
endforeach()
shoal_tests(models unit models no_module)
shoal_tests(text unit text text_parse)
shoal_tests(extract unit extract extract_kinds)
foreach(program test_slm test_slm_pull) # The room's private headers have libllama's types.
    target_link_libraries(${program} PRIVATE Shoal::llama)
endforeach()
target_link_libraries(test_rag PRIVATE Shoal::sqlite shoal_text_parse)
# This test has vectors that are wider than the registers, and passes none to another file.
set_property(SOURCE slm/test_tile.c APPEND PROPERTY COMPILE_OPTIONS -Wno-psabi)

foreach(name IN LISTS plain_tests)
    set_property(TEST ${name} APPEND PROPERTY LABELS plain)
endforeach()

# The clients that people have: e2e/clients/test_<file>.py in the environment of a requirements file. Every run
# has the newest one; the others come with `ctest -C clients`, for which `make test-clients` fetches them.
execute_process(
    COMMAND "${CMAKE_SOURCE_DIR}/deps/npm.sh" path "${CMAKE_CURRENT_SOURCE_DIR}/e2e/clients/js"
    OUTPUT_VARIABLE SHOAL_TEST_NPM OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
function(shoal_client_test name file requirements)
    execute_process(
        COMMAND "${CMAKE_SOURCE_DIR}/deps/venv.sh" path "${CMAKE_CURRENT_SOURCE_DIR}/${requirements}"
        OUTPUT_VARIABLE venv OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    add_test(NAME clients_${name} ${ARGN} COMMAND "${venv}/bin/python" -m pytest -q -rs -p no:cacheprovider
        --rootdir "${CMAKE_CURRENT_SOURCE_DIR}/e2e"
        "${CMAKE_CURRENT_SOURCE_DIR}/e2e/clients/test_${file}.py")
    set_tests_properties(clients_${name} PROPERTIES LABELS clients TIMEOUT ${e2e_timeout} RUN_SERIAL TRUE
        ENVIRONMENT "${SHOAL_TEST_ENVIRONMENT};SHOAL_NPM=${SHOAL_TEST_NPM}")
endfunction()
shoal_client_test(python_1_21 client e2e/clients/client_1_21.txt)
shoal_client_test(newest_queries newest_queries e2e/clients/client_1_21.txt)
# Random requests beside the client's local mode; three times as many with the other clients.
shoal_client_test(like_local_mode like_local_mode e2e/clients/client_1_21.txt)
shoal_client_test(like_local_mode_longer like_local_mode e2e/clients/client_1_21.txt CONFIGURATIONS clients)
set_tests_properties(clients_python_1_21 clients_newest_queries clients_like_local_mode
    PROPERTIES RUN_SERIAL FALSE)
set_property(TEST clients_like_local_mode_longer APPEND PROPERTY ENVIRONMENT SHOAL_TEST_ROUNDS=3)
shoal_client_test(python_1_18 client requirements.txt CONFIGURATIONS clients)
shoal_client_test(python_1_9 client e2e/clients/client_1_9.txt CONFIGURATIONS clients)
foreach(version 1_9 1_21)
    shoal_client_test(python_${version}_grpc client e2e/clients/client_${version}.txt CONFIGURATIONS clients)
    set_property(TEST clients_python_${version}_grpc APPEND PROPERTY ENVIRONMENT SHOAL_TEST_GRPC=1)
endforeach()
shoal_client_test(grpc_like_rest grpc_like_rest e2e/clients/client_1_21.txt CONFIGURATIONS clients)
set_property(TEST clients_grpc_like_rest APPEND PROPERTY ENVIRONMENT SHOAL_TEST_ROUNDS=10)
shoal_client_test(grpc_clients grpc_clients requirements.txt CONFIGURATIONS clients)
shoal_client_test(python_types python_types requirements.txt CONFIGURATIONS clients)
shoal_client_test(js js requirements.txt CONFIGURATIONS clients)
shoal_client_test(typescript_browser typescript_browser e2e/clients/browser.txt CONFIGURATIONS clients)
shoal_client_test(console screens e2e/clients/browser.txt CONFIGURATIONS clients)
# Every run signs in, asks, opens a citation and drops files in a browser.
shoal_client_test(console_first_steps screens e2e/clients/browser.txt)
set_tests_properties(clients_console_first_steps PROPERTIES RUN_SERIAL FALSE COST 200)
set_property(TEST clients_console_first_steps APPEND PROPERTY ENVIRONMENT
    "PYTEST_ADDOPTS=-k 'signs_in or keyboard_alone or page_of_a_pdf or file_of_a_folder'")
shoal_client_test(console_reading reading_screens e2e/clients/browser.txt)
set_tests_properties(clients_console_reading PROPERTIES RUN_SERIAL FALSE COST 200)
shoal_client_test(console_operating operating_screens e2e/clients/browser.txt)
set_tests_properties(clients_console_operating PROPERTIES RUN_SERIAL FALSE COST 200)
shoal_client_test(console_keeping keeping_screens e2e/clients/browser.txt)
set_tests_properties(clients_console_keeping PROPERTIES RUN_SERIAL FALSE COST 200)
shoal_client_test(example example_chat e2e/clients/browser.txt CONFIGURATIONS clients)
# Every run has two users chat with a mock of a provider.
shoal_client_test(example_two_users example_chat e2e/clients/browser.txt)
set_tests_properties(clients_example_two_users PROPERTIES RUN_SERIAL FALSE)
set_property(TEST clients_example_two_users APPEND PROPERTY ENVIRONMENT
    "PYTEST_ADDOPTS=-k 'not default_models and not typescript'")
shoal_client_test(ray ray e2e/clients/ray.txt CONFIGURATIONS clients)
shoal_client_test(scaled_workers scaled_workers e2e/clients/ray.txt CONFIGURATIONS clients)
shoal_client_test(providers providers requirements.txt CONFIGURATIONS clients)
shoal_client_test(seaweedfs seaweedfs requirements.txt CONFIGURATIONS clients)
shoal_client_test(published published requirements.txt CONFIGURATIONS clients)
shoal_client_test(remote_sources remote_sources requirements.txt CONFIGURATIONS clients)
shoal_client_test(openapi_tools openapi_tools e2e/clients/openapi.txt CONFIGURATIONS clients)
shoal_client_test(limits limits requirements.txt CONFIGURATIONS clients)
foreach(name langchain llama_index haystack mem0 python_package)
    shoal_client_test(${name} ${name} e2e/clients/frameworks.txt CONFIGURATIONS clients)
endforeach()
shoal_client_test(langgraph langgraph e2e/clients/langgraph.txt)
set_tests_properties(clients_langgraph PROPERTIES RUN_SERIAL FALSE)
shoal_client_test(langgraph_suite langgraph_suite e2e/clients/langgraph.txt CONFIGURATIONS clients)
foreach(name model_clients langchain_chat)
    shoal_client_test(${name} ${name} e2e/clients/model_clients.txt CONFIGURATIONS clients)
endforeach()
execute_process(
    COMMAND "${CMAKE_SOURCE_DIR}/deps/npm.sh" path "${CMAKE_CURRENT_SOURCE_DIR}/e2e/clients/mcp_js"
    OUTPUT_VARIABLE npm_mcp OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
shoal_client_test(mcp mcp_clients e2e/clients/model_clients.txt CONFIGURATIONS clients)
shoal_client_test(sign_on sign_on e2e/clients/browser.txt CONFIGURATIONS clients)
set_property(TEST clients_mcp clients_sign_on APPEND PROPERTY ENVIRONMENT SHOAL_NPM_MCP=${npm_mcp})
shoal_client_test(console_sign_on sign_on e2e/clients/browser.txt)
set_tests_properties(clients_console_sign_on PROPERTIES RUN_SERIAL FALSE)
set_property(TEST clients_console_sign_on APPEND PROPERTY ENVIRONMENT "PYTEST_ADDOPTS=-k small_issuer")

file(GLOB targets CONFIGURE_DEPENDS fuzz/fuzz_*.c)
if(NOT SHOAL_FUZZ)
    shoal_joint_program(test_fuzz "${SHOAL_ROOMS}" fuzz/replay.c LLVMFuzzerTestOneInput ${targets})
endif()
foreach(source IN LISTS targets)
    shoal_subject(subject "${source}")
    set(name fuzz_${subject})
    set(corpus "${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${name}")
    if(SHOAL_FUZZ)
        shoal_program(${name} SOURCES "${source}" ROOMS ${SHOAL_ROOMS})
        target_link_options(${name} PRIVATE -fsanitize=fuzzer)
        set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/fuzz")
        add_test(NAME ${name} COMMAND ${name} -runs=20000 -seed=1 -max_len=65536 "${corpus}")
    else()
        add_test(NAME ${name} COMMAND test_fuzz ${subject} "${corpus}")
    endif()
    set_tests_properties(${name} PROPERTIES
        LABELS fuzz-smoke TIMEOUT ${unit_timeout} ENVIRONMENT "${SHOAL_TEST_ENVIRONMENT}")
endforeach()
# When this one loads Tesseract, TSan takes OpenBLAS for two libraries, and refuses its suppression.
set_property(TEST fuzz_ocr APPEND PROPERTY ENVIRONMENT TSAN_OPTIONS=exitcode=99)
