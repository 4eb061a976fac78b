ram_folder(
  SOURCES cached_keys.cc channels.cc completions.cc sentinel_events.cc tracking.cc watchers.cc
  TESTS channels_test.cc completions_test.cc key_events_test.cc tracking_model_test.cc
        tracking_test.cc watchers_test.cc)
