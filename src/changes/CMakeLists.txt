ram_layer(NAME changes SOURCES block.cc history.cc index.cc page.cc place.cc watches.cc
          DEPENDS base)
# GCC 12 takes the long messages of this layer for short strings when they are moved, and warns.
target_compile_options(ram_changes PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-stringop-overread>)
ram_test(NAME changes SOURCES history_test.cc index_test.cc packing_test.cc watches_test.cc
         DEPENDS changes)
