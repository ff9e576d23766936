# The chat library is a part of llama.cpp's "common": Jinja, chat templates with the parsers of
# their tool calls, JSON schemas as grammars, and what these refer to. The downloader, the HTTP
# library and the parser of arguments are left out.
file(GLOB jinja "${common_dir}/jinja/*.cpp")
list(REVERSE jinja) # value.cpp specialises a template that the others use.
file(GLOB parsers "${common_dir}/parsers/*.cpp")
file(GLOB chat "${common_dir}/chat*.cpp" "${common_dir}/peg-parser.cpp")
take(last chat "/chat-tts-norm\\.cpp$") # It opens a namespace to all that follows.
set(support common fit json json-schema json-schema-to-grammar log reasoning-budget sampling trie
    unicode)
list(TRANSFORM support REPLACE "(.+)" "${common_dir}/\\1.cpp")
file(GLOB drafts "${common_dir}/speculative.cpp" "${common_dir}/ngram-*.cpp")
set(LLAMA_BUILD_NUMBER 0)
configure_file("${common_dir}/build-info.cpp.in" build-info.cpp)
list(APPEND support "${CMAKE_CURRENT_BINARY_DIR}/build-info.cpp")

add_library(llama-chat STATIC)
piece(llama-chat chat -O1 ${chat} ${parsers} ${last})
piece(llama-chat jinja -O1 ${jinja})
piece(llama-chat support -O1 ${support})
piece(llama-chat drafts -O1 ${drafts})
install(FILES $<TARGET_FILE:llama-chat> DESTINATION lib)
