ram_folder(
  SOURCES absent_keys.cc cached_keys.cc change_feed.cc channels.cc completions.cc
          held_switches.cc sentinel_events.cc tracking.cc watch_index.cc watchers.cc
  TESTS absent_keys_test.cc channels_test.cc completions_test.cc held_switches_test.cc
        key_events_test.cc tracking_model_test.cc tracking_test.cc watchers_test.cc)
