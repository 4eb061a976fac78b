// The episodes in which directories are copied or rolled back.
#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/copies/generator.h"

namespace ram::sim::copies {

using std::chrono::seconds;

namespace {

constexpr size_t kBackupsMax = 8;
constexpr Duration kBackupGapMax = seconds(8);
constexpr size_t kCopiesMax = 5;

}  // namespace

// ---- backups ----

// They are taken at any time, also in the middle of an episode.
void Generator::take_backups() {
  if (backups_.size() == kBackupsMax) erase_any(backups_);
  backups_.push_back(backup_of_now());
  site_.world().after(duration_up_to(random_, kBackupGapMax), [this] { take_backups(); });
}

Generator::Backup Generator::backup_of_now() const {
  Backup backup;
  for (const Host* const host : site_.originals()) {
    const SimDisk& disk = host->place.disk();
    if (disk.member()) backup.push_back({host->options, disk.copy()});
  }
  return backup;
}

Generator::Backup Generator::draw_images() {
  const auto draw_backup = [this] {
    return random_.one_in(3) ? backup_of_now() : backups_[random_.below(backups_.size())];
  };
  Backup images = draw_backup();
  const size_t count = random_.one_in(2) ? 1 : random_.between(1, kCopiesMax);
  while (images.size() > count) erase_any(images);
  if (!random_.one_in(3)) return images;
  for (Image& image : images) {
    for (Image& other : draw_backup()) {
      if (other.options.name == image.options.name) image = std::move(other);
    }
  }
  return images;
}

// ---- copies ----

void Generator::start_copies() {
  const bool is_careful = !site_.setup().is_reckless;
  for (Host* const host : site_.copies()) {
    if (site_.copies().size() >= kCopiesMax || random_.one_in(2)) site_.retire(*host);
  }
  Backup images = draw_images();
  const uint64_t kind = random_.below(5);
  const bool has_own_list = kind < 2 && !random_.one_in(3);
  if (is_careful && !has_own_list) {
    std::erase_if(images, [&](const Image& image) {
      const Host* const original = site_.original_named(image.options.name);
      return original == nullptr || original->place.disk().member() != image.disk.member;
    });
  }
  if (images.empty()) return;
  if ((has_own_list || !is_careful) && random_.one_in(2)) {
    if (is_careful) retire_unexposed_copies();
    for (Host* const host : some_of(site_.originals())) take_down(*host);
    wait_up_to(seconds(3));
  }
  Hosts spared;
  for (Host* const host :
       kind < 2 ? make_moved_copies(images, has_own_list) : make_clones(images)) {
    spared.push_back(site_.original_named(host->copy->original));
    site_.start(*host);
    checker_.look();
    if (random_.one_in(3)) wait_up_to(seconds(1));
  }
  disturb(is_careful ? spared : Hosts());
  if (is_careful || random_.one_in(2))
    site_.wait((random_.one_in(2) ? kExposureTime : kReportTime) + seconds(1));
  if (is_careful) retire_unexposed_copies();
  suffer_outage();
}

Host& Generator::restore(const Image& image, Launch launch, Copy copy) {
  Host& host = site_.add(std::move(launch));
  host.place.disk().restore(image.disk);
  if (random_.one_in(2)) host.place.disk().lose_power(Unsynced::kTorn);
  copy.original = image.options.name;
  copy.member = image.disk.member;
  host.copy = std::move(copy);
  return host;
}

// A clone has the name and the address of its original, and a host of its own.
Hosts Generator::make_clones(const Backup& images) {
  enum class View : uint8_t { kShared, kHostsFile, kSplit };
  const auto view = static_cast<View>(random_.below(3));
  Hosts clones;
  for (const Image& image : images) {
    const Host* const original = site_.original_named(image.options.name);
    Launch launch = original != nullptr && random_.one_in(2) ? original->options : image.options;
    if (original != nullptr) launch.address = original->options.address;
    launch.endpoint = site_.new_endpoint();
    launch.is_behind_nat = site_.setup().has_nat && random_.one_in(2);
    launch.own_view.clear();
    if (random_.one_in(6)) launch.join.clear();
    clones.push_back(&restore(image, std::move(launch), {}));
    verdict_.count(view == View::kShared ? Event::kClone : Event::kCloneThatResolvesToItself);
  }
  for (Host* const host : clones) {
    for (const Host* const other : clones) {
      if (view == View::kShared || (view == View::kHostsFile && other != host)) continue;
      host->options.own_view[other->options.address] = other->options.endpoint;
    }
  }
  return clones;
}

Hosts Generator::make_moved_copies(const Backup& images, bool has_own_list) {
  Hosts hosts;
  std::vector<std::string> own_list;
  for (const Image& image : images) {
    Launch launch = new_launch(image.options.name, image.options.non_voting);
    Copy copy;
    copy.has_new_address = true;
    copy.is_barred = has_own_list;
    copy.lists_cluster = !has_own_list && random_.one_in(2);
    if (copy.lists_cluster) launch.join = cluster_list();
    if (copy.lists_cluster && random_.one_in(2)) launch.name = "n" + std::to_string(++names_);
    own_list.push_back(launch.address);
    hosts.push_back(&restore(image, std::move(launch), std::move(copy)));
    site_.publish(*hosts.back());
    verdict_.count(has_own_list ? Event::kCopyWithOwnList : Event::kMovedCopy);
  }
  // A volume that was not restored.
  if (hosts.size() == 1 || random_.one_in(3)) own_list.push_back(site_.new_endpoint());
  for (Host* const host : hosts) {
    if (has_own_list) host->options.join = own_list;
  }
  return hosts;
}

// Any harm to their originals would excuse the run.
void Generator::retire_unexposed_copies() {
  checker_.look();
  for (Host* const host : site_.copies()) {
    if (!host->copy->was_exposed && !host->copy->is_barred) site_.retire(*host);
  }
}

void Generator::restart_copy(Host& host) {
  if (!site_.setup().is_reckless && host.copy->is_barred && has_lost_its_bars(host)) return;
  random_.one_in(2) ? site_.kill(host) : site_.cut_power(host);
  site_.start(host);
  checker_.look();
}

// ---- rollbacks ----

// The nodes that keep their data are often away meanwhile, so that two histories grow and meet.
void Generator::roll_back() {
  Backup images = draw_images();
  if (!random_.one_in(3)) {
    // All nodes but one, which have a quorum without it.
    images = backup_of_now();
    if (images.size() > 1) erase_any(images);
    if (random_.one_in(3)) suffer_outage();
  }
  wait_up_to(seconds(3));
  std::erase_if(images, [&](const Image& image) {
    return site_.original_named(image.options.name) == nullptr;
  });
  if (images.empty()) return;
  verdict_.count(Event::kRollback);
  const bool stops_all = !random_.one_in(4);
  for (Host* const host : site_.originals()) {
    if (stops_all) take_down(*host);
  }
  Hosts hosts;
  for (const Image& image : images) {
    Host* const host = site_.original_named(image.options.name);
    if (host == nullptr) continue;
    take_down(*host);
    verdict_.excuse(host->label() + " is rolled back");
    site_.world().line("ROLL BACK ", host->label());
    host->place.disk().restore(image.disk);
    hosts.push_back(host);
  }
  for (Host* const host : hosts) site_.start(*host);
  const auto has_leader = [&] { return site_.leader() != nullptr && site_.leader()->is_active(); };
  if (stops_all && hosts.size() < site_.originals().size() &&
      site_.wait_until(has_leader, seconds(7))) {
    verdict_.count(Event::kHistoriesMet);
  }
  wait_up_to(seconds(10));
  settle("a rollback");
}

}  // namespace ram::sim::copies
