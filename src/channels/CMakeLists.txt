ram_layer(NAME channels SOURCES subscriptions.cc subscriber_count.cc bucket_counts.cc DEPENDS base)
ram_test(NAME channels
  SOURCES subscriptions_test.cc subscriber_count_test.cc bucket_counts_test.cc patterns_test.cc
  DEPENDS channels)
