// Bugs that tests inject into the data directory, to show that they catch them.
#pragma once

namespace ram::disk {

struct Faults {
  bool dropdamaged = false;  // a bad sector in the last batch counts as a torn write
  bool nostartsync = false;  // files are read as the page cache has them
  bool nodirsync = false;    // the directory is not synced after the manifest is replaced
  bool retrysync = false;    // a failed sync of the log is repeated
  bool earlydelete = false;  // old files are deleted before the manifest switches
  bool forgetvote = false;   // the manifest does not repeat the term and vote
  bool trimfirst = false;    // the last segment is trimmed before the manifest says so
};

}  // namespace ram::disk
