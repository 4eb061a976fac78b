ram_layer(NAME channels SOURCES audience.cc headcount.cc DEPENDS base)
ram_test(NAME channels
  SOURCES audience_test.cc headcount_test.cc patterns_test.cc
  DEPENDS channels)
