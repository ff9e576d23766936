shoal_room(text
    DEPENDS base
    LINKS Shoal::utf8proc Shoal::stemmer Shoal::gumbo Shoal::cmark_extensions Shoal::cmark)
