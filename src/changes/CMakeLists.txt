ram_layer(NAME changes SOURCES block.cc history.cc index.cc page.cc place.cc watches.cc
          DEPENDS base)
ram_test(NAME changes SOURCES history_test.cc index_test.cc packing_test.cc watches_test.cc
         DEPENDS changes)
