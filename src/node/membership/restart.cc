#include "node/membership/restart.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "node/peer/member_description.h"
#include "node/peer/standby_rotation.h"
#include "node/persistence/persistence.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

// An only member waits this long after the last answer of another cluster.
constexpr Duration kConflictLifetime = std::chrono::seconds(5);
// Tells these questions from those of the bootstrap, which count up from 1.
constexpr uint64_t kRestartQuestionBit = uint64_t{1} << 62U;

constexpr size_t kNewStandbysPerBeat = 4;

// Empty in a small cluster, whose members are all asked at once.
std::set<std::string> standbys_of_fleet(const consensus::Configuration& members) {
  std::set<std::string> addresses;
  if (rotating_standbys(members) == 0) return addresses;
  for (const consensus::Server& server : members.servers) {
    const auto member = decode_description(server.description);
    if (member && server.role != consensus::Role::kVoter) addresses.insert(member->address);
  }
  return addresses;
}

}  // namespace

const Found& Restart::found() const {
  return node_.persistence()->found();
}

bool Restart::keeps_id() const {
  return found().start == DiskStatus::Start::kResumed && !was_recovered_elsewhere_ &&
         !is_released_ && !is_refused_;
}

// A clone reports `copy` once its mark is synced, or at once if the disk has no room for the mark.
bool Restart::is_withheld() const {
  if (is_clone()) return node_.persistence()->is_synced() || node_.persistence()->is_full();
  return stage_ == Stage::kLeftOut || stage_ == Stage::kWrongCluster || stage_ == Stage::kCopy;
}

ClusterId Restart::own_cluster() const {
  return stage_ == Stage::kJoining ? found().cluster : ClusterId();
}

bool Restart::lacks_quorum(Instant now) const {
  return is_survivor() || (stage_ == Stage::kJoining && !found().has_state &&
                           now - heard_ >= node_.timeouts().no_quorum);
}

// ---- stages ----

bool Restart::turn(Instant now) {
  if (stage_ == Stage::kLoading && !node_.persistence()->is_loading()) on_loaded(now);
  if (may_recover_alone() && is_released_) {
    node_.peers().end_own_address_probe();
    join_address_.clear();
    return act(now);
  }
  if (stage_ == Stage::kAsking || stage_ == Stage::kWrongCluster || is_clone()) {
    check_own_address();
  }
  if (is_left_out(now)) return false;
  if (stage_ == Stage::kWrongCluster || (stage_ == Stage::kAsking && has_asked_enough(now))) {
    decide(now);
  }
  if (stage_ == Stage::kSyncing && node_.persistence()->is_synced()) return act(now);
  const bool has_joined = stage_ == Stage::kJoining && node_.has_replica();
  if (has_joined || (is_survivor() && node_.cluster() != found().cluster)) stage_ = Stage::kOver;
  return false;
}

void Restart::on_loaded(Instant now) {
  heard_ = now;
  node_.wake();
  const bool was_clone = found().start != DiskStatus::Start::kEmpty &&
                         node_.options().disk->is_marked_as_copy(node_.options().address);
  if (!was_clone) node_.persistence()->mark_as_copy(false);
  if (found().start == DiskStatus::Start::kEmpty) {
    node_.persistence()->discard_loaded();
    stage_ = Stage::kOver;
    founding_.set_has_data(false);
    founding_.start(now);
    return;
  }
  // A joiner takes the place of the member that has its name.
  if (const std::string& name = node_.options().disk->name(); !name.empty()) node_.set_name(name);
  founding_.add_known(stored_addresses(found()));
  if (!keeps_id()) {
    node_.log().warning(why_not_resumed() +
                        "; this node joins as a new member, and keeps its files until it has "
                        "saved a snapshot from another node");
  }
  if (was_clone) return withhold_clone();
  own_list_.on_loaded(found());
  stage_ = Stage::kAsking;
  if (found().has_state) ask();
}

// Any member may be too old for this version, and this node then leaves its files unchanged.
bool Restart::needs_all_answers() const {
  return stage_ == Stage::kAsking && found().has_state && found().level < kLevelServedMin;
}

// The repeated answers of some members must not prolong the wait for a dead one.
void Restart::note_join_address(Instant now, const std::string& address) {
  join_address_ = address;
  if (!needs_all_answers()) heard_ = now;
}

bool Restart::has_asked_enough(Instant now) const {
  if (!join_address_.empty() && !needs_all_answers()) return true;
  // Only a node that asks nobody waits for the probe. Members send their answers to the original.
  if (!found().has_state || questions_.empty()) {
    return own_address_ != OwnAddress::kPending || now - heard_ >= node_.timeouts().silence;
  }
  // After a restart of all nodes, the intact ones need time for an election.
  if (!keeps_id() && now - heard_ < node_.timeouts().no_quorum) return false;
  // A silent address may have a recovered cluster.
  if (founding_.resolved() && silent_addresses(now).empty()) return true;
  if (now - heard_ < node_.timeouts().dead_address) return false;
  const std::set<std::string> standbys = standbys_of_fleet(found().members);
  return std::ranges::none_of(silent_addresses(now), [&](const std::string& address) {
    return standbys.contains(address) && !questions_.contains(address);
  });
}

std::vector<std::string> Restart::silent_addresses(Instant now) const {
  // Nodes that are started together need a moment to listen.
  const bool counts_refusals = now - heard_ >= node_.timeouts().silence;
  std::vector<std::string> silent;
  for (const std::string& address : addresses_to_ask()) {
    const auto question = questions_.find(address);
    if (question != questions_.end() && question->second.answered_by) continue;
    if (!(counts_refusals && node_.peers().is_refused(address))) silent.push_back(address);
  }
  return silent;
}

// A list may have this node under a DNS name or an alias, at which it has answered itself.
bool Restart::names_this_node(const std::vector<std::string>& list) const {
  return std::ranges::any_of(list_.addresses_of(list), [&](const std::string& address) {
    const auto question = questions_.find(address);
    return address == node_.options().address ||
           (question != questions_.end() && question->second.answered_by == node_.id());
  });
}

// Describes the cluster that an only member's --join means instead of its own; empty: none.
std::string Restart::conflict(Instant now) const {
  if (!keeps_id() || found().members.servers.size() != 1) return "";
  // A joiner may have saved a snapshot from before its admission, which lists only the leader.
  if (found().members.find(found().member) == nullptr) return "";
  if (!node_.options().shard.empty() || list_.is_replaced()) return "";
  for (const auto& [address, question] : questions_) {
    if (now >= question.conflict_until) continue;
    // Otherwise an unrelated cluster has been given an address that this one used to have.
    if (names_this_node(question.list) || !names_this_node(list_.entries())) {
      return question.other_cluster;
    }
  }
  return "";
}

void Restart::decide(Instant now) {
  if (const std::string other = conflict(now); !other.empty()) {
    withheld_for_ =
        found().directory + " holds a cluster of one, but --join leads elsewhere: " + other;
    if (std::exchange(stage_, Stage::kWrongCluster) == Stage::kAsking) {
      node_.log().error(why_withheld().second);
    }
    return;
  }
  const std::vector<std::string> silent = silent_addresses(now);
  if (now - heard_ >= node_.timeouts().dead_address && !silent.empty()) {
    node_.log().info("starting without an answer from " + as_line(silent));
  }
  stage_ = Stage::kSyncing;
  node_.peers().end_own_address_probe();
  if (keeps_id()) node_.persistence()->resume();
}

bool Restart::act(Instant now) {
  node_.wake();
  if (keeps_id() && !found().has_state) {
    stage_ = Stage::kOver;
    founding_.resume(now, node_.id(), found().bootstrap);
    return false;
  }
  if (keeps_id() || (found().has_state && join_address_.empty())) {
    stage_ = keeps_id() ? Stage::kOver : Stage::kSurviving;
    founding_.joined();
    return true;
  }
  stage_ = Stage::kJoining;
  heard_ = now;
  node_.persistence()->discard_loaded();
  founding_.start(now);
  return false;
}

void Restart::beat(Instant now, bool is_fetching) {
  if (stage_ == Stage::kLoading || stage_ == Stage::kSyncing || is_withheld_copy()) return;
  if (stage_ == Stage::kJoining && (is_fetching || node_.has_replica())) heard_ = now;
  ask();
  if (lacks_quorum(now)) {
    if (!std::exchange(has_advised_, true)) node_.log().error(advice(now));
  } else if (stage_ == Stage::kJoining && now - heard_ >= node_.timeouts().no_quorum) {
    node_.log().warning("the cluster has no leader that could admit this node; loading " +
                        found().directory + " again, in case a recovery needs its data");
    departure_.expel();
  }
}

// ---- copies ----

bool Restart::may_be_copy(Instant now) const {
  if (stage_ != Stage::kJoining || node_.has_replica() || now < listed_leader_until_) return false;
  return found().address != node_.options().address;
}

// Nothing is stored, because the refused node may be the original.
void Restart::withhold_copy(const std::string& original) {
  stage_ = Stage::kCopy;
  withheld_for_ =
      found().directory + " is a copy of " + node_.options().name + ", which runs at " + original;
  node_.log().error(why_withheld().second);
  founding_.joined();  // so that it asks nobody
  stop_asking();
}

// Only an answer changes anything: the original may be down, and this node may be behind NAT.
void Restart::check_own_address() {
  own_address_ = node_.peers().probe_own_address();
  if (own_address_ == OwnAddress::kOriginal && !is_clone()) {
    node_.persistence()->mark_as_copy(true);
    withhold_clone();
  } else if (node_.peers().is_refused_as_copy() && !is_clone()) {
    store_refusal();
    withhold_clone();
  } else if (own_address_ == OwnAddress::kThisNode && is_clone() && keeps_id()) {
    node_.log().info(node_.options().address + " now leads to this node, so it starts");
    node_.persistence()->mark_as_copy(false);
    departure_.expel();  // the members may still refuse this incarnation
  }
}

// The id goes too, because a hosts file may lead a clone's address to itself. The mark comes first:
// without it, the next start would join as a new member.
void Restart::store_refusal() {
  node_.log().warning("this node gives up its member id: the members still hear its original");
  is_refused_ = true;
  Persistence& disk = *node_.persistence();
  disk.mark_as_copy(true);
  disk.give_up_id(found().heir);
}

// Nothing is stored, and the node keeps its id: the others may be about to move too.
bool Restart::is_left_out(Instant now) {
  if (stage_ != Stage::kAsking && stage_ != Stage::kLeftOut) return false;
  if (!join_address_.empty() || !own_list_.is_left_out(now)) {
    stage_ = Stage::kAsking;
    return false;
  }
  if (stage_ == Stage::kAsking && now - heard_ >= node_.timeouts().no_quorum) {
    stage_ = Stage::kLeftOut;
    withheld_for_ = found().directory + " is a copy of " + node_.options().name +
                    ", or has been moved: " + own_list_.cause() + "; their cluster answers at " +
                    own_list_.answered_at();
    node_.log().error(why_withheld().second);
  }
  return true;
}

void Restart::withhold_clone() {
  stage_ = Stage::kClone;
  withheld_for_ = found().directory + " is a copy of " + node_.options().name +
                  ", which has answered at this node's own advertised address, " +
                  node_.options().address;
  node_.log().error(why_withheld().second);
  stop_asking();
}

void Restart::stop_asking() {
  for (const auto& [address, question] : std::exchange(questions_, {})) {
    node_.peers().forget(address);
  }
}

// ---- questions and answers ----

std::set<std::string> Restart::addresses_to_ask() const {
  std::set<std::string> addresses = founding_.addresses_to_ask();
  if (is_survivor()) {
    // Members may return at other addresses.
    addresses.insert(node_.options().join.begin(), node_.options().join.end());
    for (std::string& one : node_.peers().addresses_of_members()) addresses.insert(std::move(one));
  }
  addresses.erase(node_.options().address);
  return addresses;
}

void Restart::ask() {
  std::set<std::string> addresses = addresses_to_ask();
  std::erase_if(questions_, [&](const auto& asked) { return !addresses.contains(asked.first); });
  if (stage_ == Stage::kAsking) {
    // The handshakes with a fleet must not delay those with the voters, so its standbys come later,
    // a few at a time. Each still gets the full time to answer.
    const std::set<std::string> standbys = standbys_of_fleet(found().members);
    const Instant now = node_.clock().now();
    const auto is_standby = [&](const std::string& one) { return standbys.contains(one); };
    const auto is_asked = [&](const std::string& one) { return questions_.contains(one); };
    const bool has_begun = std::ranges::any_of(standbys, is_asked);
    const bool awaits_voters = !standbys.empty() && !has_begun &&
                               now - heard_ < node_.timeouts().link_hello &&
                               !std::ranges::all_of(silent_addresses(now), is_standby);
    size_t room = awaits_voters ? 0 : kNewStandbysPerBeat;
    for (const std::string& address : standbys) {
      if (is_asked(address) || !addresses.contains(address)) continue;
      if (room == 0) {
        addresses.erase(address);
      } else {
        --room;
        heard_ = now;
      }
    }
  }
  Standing standing = founding_.standing(Nonce(), "");
  for (const std::string& address : addresses) {
    Nonce& nonce = questions_[address].nonce;
    if (!nonce) nonce = Nonce(node_.draw_random() | kRestartQuestionBit);
    standing.question = nonce;
    node_.peers().ask_at_start(found().cluster, address, standing);
  }
}

std::string Restart::asked_at(const Frame& frame) const {
  const auto* const standing = std::get_if<Standing>(&frame.message);
  for (const auto& [address, question] : questions_) {
    if (standing != nullptr && standing->answer == question.nonce) return address;
  }
  return "";
}

bool Restart::consume(Instant now, const std::string& address, const Frame& frame) {
  const Heading& heading = frame.heading;
  const bool is_loaded = stage_ != Stage::kLoading;
  // A member can be asked without DNS. A copy without data names no cluster.
  if (stage_ == Stage::kAsking && heading.cluster == found().cluster &&
      questions_.contains(address)) {
    node_.peers().locate(address);
  }
  if (const auto* standing = std::get_if<Standing>(&frame.message)) {
    if (take_answer(now, address, heading, *standing)) return true;
    // A member asks whenever its link comes up, and would learn nothing. In a fleet, the answers
    // would open a link to every standby at once.
    const bool is_from_member =
        standing->phase == Phase::kMember && !heading.cluster &&
        (!is_loaded || find_incarnation(found().members, heading.source) != nullptr);
    if (standing->question && is_starting() && !is_from_member)
      answer(address, heading, standing->question);
  } else if (node_.has_replica()) {
    return false;
  } else if (const auto* refounded = std::get_if<Refounded>(&frame.message)) {
    if (is_loaded && found().cluster && refounded->ancestor == found().cluster) {
      on_recovered(now, address, heading.cluster);
    }
  } else if (const auto* survey = std::get_if<RecoveryQuestion>(&frame.message)) {
    // The recovery must wait for this node, which may have the most data.
    const bool matters = !is_loaded || (found().has_state && found().cluster == heading.cluster);
    if (survey->nonce && matters) answer(address, heading, survey->nonce);
  }
  return is_starting();
}

// An initial member starts its proposal when an answer names that cluster. So only a node with a
// state names one. Phase::kMember without a cluster says that the answer is not known yet.
void Restart::answer(const std::string& address, const Heading& heading, Nonce question) {
  const bool has_state = stage_ != Stage::kLoading && found().has_state;
  const ClusterId cluster = has_state ? found().cluster : ClusterId();
  if (has_state && std::ranges::count(found().ancestors, heading.cluster) > 0) {
    node_.peers().post_as(cluster, address, heading.source, Refounded{heading.cluster});
    return;
  }
  Standing standing = founding_.standing(question, "");
  standing.phase = Phase::kMember;
  // A node that has resumed takes only answers that name its incarnation.
  node_.peers().reply_as(cluster, address, heading, standing);
}

// Returns false if `standing` answers no question that this object asked.
bool Restart::take_answer(Instant now, const std::string& address, const Heading& heading,
                          const Standing& standing) {
  const ClusterId cluster = heading.cluster;
  const auto asked = std::ranges::find_if(
      questions_, [&](const auto& question) { return question.second.nonce == standing.answer; });
  if (asked == questions_.end()) return false;
  if (standing.phase == Phase::kMember && !cluster) return true;
  Question& question = asked->second;
  question.answered_by = heading.source;
  question.answered = now;
  question.list = standing.list;
  node_.wake();
  const bool is_listed = list_.addresses().contains(asked->first);
  if (meetings_.on_answer(now, address, cluster, standing) && is_listed) {
    question.other_cluster = meetings_.describe(address, cluster);
    question.conflict_until = now + node_.timeouts().patience(kConflictLifetime);
  }
  if (cluster && found().cluster && cluster != found().cluster) return true;
  if (standing.leader.empty()) return true;
  if (is_listed) listed_leader_until_ = now + node_.timeouts().no_quorum;
  note_join_address(now, standing.leader);
  if (found().cluster && !keeps_id()) joining_.turn_to(join_address_);
  if (is_survivor() && cluster == node_.cluster()) {
    node_.log().info("the cluster has a leader again; joining it as a new member");
    departure_.expel();
  }
  return true;
}

void Restart::on_recovered(Instant now, const std::string& address, ClusterId heir) {
  // A node that has begun to resume ignores this. Like any member, it is notified again later.
  if (stage_ == Stage::kSyncing && keeps_id()) return;
  note_join_address(now, address);
  joining_.add_member_address(address);
  node_.wake();
  if (std::exchange(was_recovered_elsewhere_, true) || found().heir.cluster == heir) return;
  node_.log().warning("the cluster was recovered elsewhere, as " + text_of(heir) +
                      "; this node joins it, and then replaces its files");
  node_.persistence()->give_up_id({heir, {address}});
}

// ---- texts for operators ----

std::string Restart::why_not_resumed() const {
  const std::string directory = "the data directory " + found().directory;
  return found().damage.empty() ? directory + " is of a member that has given up its id"
                                : directory + " is damaged (" + found().damage + ")";
}

std::pair<HealthCode, std::string> Restart::why_withheld() const {
  if (is_clone()) {
    return {HealthCode::kCopy,
            withheld_for_ +
                "; stop this node, and read the copy with `ram dump --data-dir`, or make it a "
                "cluster of its own with `ram recover --others-are-dead` and then its own "
                "--advertise. If this node is the original, stop the other one" +
                (keeps_id() ? ": this node starts once that address leads to it"
                            : ", and restart this one on an empty data directory")};
  }
  if (stage_ == Stage::kLeftOut) {
    return {HealthCode::kCopy,
            withheld_for_ +
                "; stop a copy, or make it a cluster of its own with `ram recover "
                "--others-are-dead`; " +
                own_list_.way_in()};
  }
  if (!is_withheld_copy()) {
    return {HealthCode::kWrongCluster,
            withheld_for_ + "; correct --join, or " + std::string(kKeepOneCluster) +
                ". To compare or save a side first, stop its node and run `ram dump --data-dir`"};
  }
  return {HealthCode::kCopy,
          withheld_for_ +
              "; stop this node, and read the copy with `ram dump --data-dir`. If this "
              "node is the original, stop the other one, and then restart this one"};
}

// Only a node that has resumed answers under its member id.
bool Restart::hears_majority(Instant now) const {
  const auto answers = [&](const consensus::Server& server) {
    return server.role == consensus::Role::kVoter &&
           std::ranges::any_of(questions_, [&](const auto& asked) {
             return asked.second.answered_by == server.id &&
                    now - asked.second.answered < node_.timeouts().no_quorum;
           });
  };
  const consensus::Configuration& members = found().members;
  return static_cast<size_t>(std::ranges::count_if(members.servers, answers)) >= members.majority();
}

Rejections Restart::rejections(Instant now) const {
  Rejections found;
  for (const std::string& address : silent_addresses(now)) {
    if (address != node_.options().address) found.add(address, node_.peers().rejection(address));
  }
  return found;
}

std::string Restart::advice(Instant now) const {
  const std::string cause = why_not_resumed() + ", and there is no leader to repair it from. ";
  if (hears_majority(now)) {
    return cause + "A majority of the voters is running, so wait for its election";
  }
  if (const Rejections running = rejections(now); !running.empty()) return cause + running.advice();
  const std::string& client = node_.options().client;
  const std::string command =
      "`ram recover " + (client.empty() ? "" : client + " ") + "--others-are-dead`";
  if (!found().has_state) {
    return cause +
           "None of its data can be loaded. If other nodes have data, start them, and recover "
           "there if they have no quorum. Otherwise, to keep the files as *.damaged and start "
           "EMPTY, run " +
           command + ", and then restore a backup";
  }
  const std::string last = found().last_write == WallMs(0)
                               ? "No write is readable"
                               : "The last readable write is of " + text_of(found().last_write);
  return cause + last + ". " +
         (found().members.servers.size() > 1 ? "Start the other nodes first. " : "") +
         "To continue with the readable data, and lose any later writes, run " + command;
}

std::string Restart::waiting_for(Instant now) const {
  if (stage_ == Stage::kLoading) return "its data directory to be loaded";
  if (stage_ == Stage::kSyncing || (is_clone() && !is_withheld())) {
    return (node_.persistence()->is_full() ? "room in " : "a write to ") + found().directory;
  }
  if (lacks_quorum(now)) return "a leader: " + advice(now);
  if (is_withheld()) return "an operator: " + withheld_for_;
  const std::string& name = node_.options().name;
  // With Instant::max(), every report of a leader has expired, so this ignores where the list
  // leads.
  if (may_be_copy(Instant::max()) &&
      joining_.refusal().starts_with("name " + name + " is in use by ")) {
    return joining_.refusal() + "; " + found().directory +
           " may be a copy of that node's data directory. This node takes the place of that one "
           "as soon as it stops or restarts, so stop this node now if it is a copy";
  }
  if (stage_ != Stage::kAsking) return "";
  if (own_list_.is_left_out(now)) return "its --join to lead to its cluster";
  const std::vector<std::string> silent = silent_addresses(now);
  return silent.empty() ? "a leader" : "other members; no answer from " + as_line(silent);
}

}  // namespace ram::node
