// Ctrl-C and SIGTERM as a wish, of which a verb that is at work hears between two steps. The second
// ends the process: whoever repeats it does not want to wait.
//
// For main's thread.
#pragma once

namespace ram::cli {

// From now on.
void hear_stop_wish();
// The signal; 0: none.
int stop_wish();
// By that signal, so that whoever waits for this process sees why it ended.
[[noreturn]] void end_as_wished();

}  // namespace ram::cli
