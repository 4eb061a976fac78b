ram_layer(NAME tree
  SOURCES allocator.cc deadlines.cc draft.cc draft_index.cc editor.cc node.cc prefetch.cc version.cc
  DEPENDS base
  PRIVATE_THIRD_PARTY xxhash)
ram_test(NAME tree
  OPTIMISED draft_test.cc tree_model_test.cc
  DEPENDS tree)
