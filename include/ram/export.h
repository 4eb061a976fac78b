// What every public header needs: C++20, and RAM_EXPORT, which marks what libram.so exports.
#pragma once

#if __cplusplus < 202002L
#error "ram needs C++20: compile with -std=c++20 or later"
#endif

#define RAM_EXPORT [[gnu::visibility("default")]]
