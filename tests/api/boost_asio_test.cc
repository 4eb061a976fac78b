// The tests of ram::async_call, with Boost.Asio.

#define RAM_BOOST_ASIO
#include "tests/api/asio_test.cc"  // NOLINT(bugprone-suspicious-include)
