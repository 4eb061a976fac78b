// Draws what happens in a run with copies, one episode after the other.
//
// An episode is an honest restart, a membership change, the start of copies, a rollback, or an
// outage. Copies outlive their episode. After each one the network is repaired, and all originals
// are started and must get in by themselves, unless the run is excused.
//
// generator.cc has the episodes of honest nodes, and generator_copies.cc the others.
//
// One thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "sim/copies/copy_checker.h"
#include "sim/copies/site.h"
#include "sim/copies/verdict.h"

namespace ram::sim::copies {

class Generator {
 public:
  // All three outlive this object.
  Generator(Site& site, CopyChecker& checker, Verdict& verdict);

  void bootstrap();
  void play_episode();

 private:
  // The directory of one node, as a snapshot of its volume has it.
  struct Image {
    Launch options;
    DiskImage disk;
  };
  using Backup = std::vector<Image>;  // of one moment

  // ---- generator.cc ----
  void restart_in_place();
  void restart_without_dns();
  void move_one();
  void move_all();
  void move_with_stray_list();
  void repair_disk();
  void change_members();
  void suffer_outage();

  Launch new_launch(const std::string& name, bool non_voting);
  // Gives the node a new host, which is not started yet.
  Host& move(Host& from, bool keeps_name);
  std::vector<std::string> cluster_list() const;
  void take_down(Host& host);
  // A crash, a partition or an election that spares `spared`, or nothing.
  void disturb(const Hosts& spared);
  bool is_whole() const;
  // Returns whether all originals are in.
  bool settle(const std::string& after);
  void expect_in(Event event, const std::string& after);
  void wait_up_to(Duration most) { site_.wait(duration_up_to(random_, most)); }
  template <class Item>
  void erase_any(std::vector<Item>& items) {
    items.erase(items.begin() + static_cast<std::ptrdiff_t>(random_.below(items.size())));
  }
  Hosts shuffled(Hosts hosts);
  Hosts some_of(Hosts hosts);
  Host& any_original() { return *shuffled(site_.originals()).front(); }

  // ---- generator_copies.cc ----
  void start_copies();
  void roll_back();

  void take_backups();
  Backup backup_of_now() const;
  // Images of distinct nodes, from one moment or from several.
  Backup draw_images();
  Host& restore(const Image& image, Launch launch, Copy copy);
  Hosts make_clones(const Backup& images);
  Hosts make_moved_copies(const Backup& images, bool has_own_list);
  void retire_unexposed_copies();
  void restart_copy(Host& host);

  Site& site_;
  CopyChecker& checker_;
  Verdict& verdict_;
  Random random_;
  std::vector<Backup> backups_;
  size_t names_ = 0;
};

}  // namespace ram::sim::copies
