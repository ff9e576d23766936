shoal_room(models
    DEPENDS server slm text
    LINKS Shoal::curl)
