# shoal_text         documents as sections, their chunks, and the tools for sentences
# shoal_text_parse   parse/ with its libraries, for shoal-extract and tests alone

file(GLOB parsers CONFIGURE_DEPENDS parse/*.c)

shoal_room(text WARM
    DEPENDS base
    LINKS Shoal::utf8proc Shoal::stemmer Shoal::deflate
    EXCLUDE ${parsers})
shoal_hot_files(chunk/unit.c encoded.c overlap.c place.c)

add_library(shoal_text_parse STATIC ${parsers})
shoal_optimise(shoal_text_parse WARM)
shoal_hot_files(parse/css.c parse/css_cascade.c parse/css_selector.c parse/html_look.c)
target_link_libraries(shoal_text_parse
    PRIVATE shoal_flags Shoal::gumbo Shoal::cmark_extensions Shoal::cmark
    PUBLIC shoal_text)
