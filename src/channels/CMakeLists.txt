ram_layer(NAME channels SOURCES subscriptions.cc subscriber_count.cc DEPENDS base)
ram_test(NAME channels
  SOURCES subscriptions_test.cc subscriber_count_test.cc patterns_test.cc
  DEPENDS channels)
