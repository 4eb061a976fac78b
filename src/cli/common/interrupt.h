// Ctrl-C and SIGTERM as a request to stop, which a subcommand checks between two steps. A second
// signal ends the process at once.
//
// Main thread only, except interrupt_signal().
#pragma once

namespace ram::cli {

// From now on, the first signal is only recorded.
void catch_interrupts();
// The recorded signal, or 0.
int interrupt_signal();
// Ends the process by the recorded signal, so that its parent sees why it ended.
[[noreturn]] void exit_by_interrupt();

}  // namespace ram::cli
