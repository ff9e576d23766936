# bench_<subject>.c: a program over the rooms, and over libshoal as its users link it. files.c and framing.c
# are linked into each.
set(embedded bench_bare bench_filter bench_server) # over libshoal-embedded instead
file(GLOB benches CONFIGURE_DEPENDS bench_*.c)
add_custom_target(benches)
foreach(source IN LISTS benches)
    get_filename_component(name "${source}" NAME_WE)
    set(library libshoal)
    if(name IN_LIST embedded)
        set(library libshoal_embedded)
    endif()
    shoal_program(${name} SOURCES ${source} files.c framing.c ROOMS slm text query shard index wire limit base
        LINKS ${library} shoal_fast_link)
    add_dependencies(benches ${name})
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bench")
endforeach()
target_link_libraries(bench_grammar PRIVATE Shoal::llama)
target_link_libraries(bench_outline PRIVATE shoal_extract_kinds)
target_link_libraries(bench_outputs PRIVATE Shoal::llama) # It reads tokens and logits.
target_link_libraries(bench_scheduler PRIVATE shoal_models)
target_link_libraries(bench_tables PRIVATE shoal_rag shoal_text_parse)
