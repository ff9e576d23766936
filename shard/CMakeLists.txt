shoal_room(shard HOT
    DEPENDS index base
    LINKS Shoal::raft_face Shoal::lmdb Shoal::utf8proc Shoal::stemmer)
