shoal_room(index HOT TESTED_HOT
    DEPENDS base
    LINKS Shoal::faiss)
