ram_folder(SOURCES shard_watch.cc watch_nodes.cc watch_verb.cc)
