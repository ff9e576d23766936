shoal_room(query HOT
    DEPENDS shard wire index base)
