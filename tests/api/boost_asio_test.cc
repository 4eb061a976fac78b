// The tests of ram::async_call, with Boost.Asio.

#define RAM_BOOST_ASIO
// Debian 12's Boost does not detect clang's coroutines.
#define BOOST_ASIO_HAS_CO_AWAIT 1
#define BOOST_ASIO_HAS_STD_COROUTINE 1
#include "tests/api/asio_test.cc"  // NOLINT(bugprone-suspicious-include)
