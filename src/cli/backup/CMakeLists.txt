ram_folder(SOURCES dump.cc dump_directory.cc dump_filter.cc dump_rdb.cc dump_shards.cc)
