#include "runtime/peer_routes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "runtime/testing/model_network.h"

namespace ram::node::model {
namespace {

constexpr uint64_t kSeeds = 100;

// Each machine has two IP addresses. Names lead to the first, and aliases to the second.
net::Endpoint ip_of(size_t machine, bool is_alias = false) {
  const std::string host = "10.0." + std::to_string(machine) + (is_alias ? ".2" : ".1");
  return net::Endpoint::literal({host, 7379}).front();
}

// Nodes that use their routes as a NodeCore does, and seeded faults.
class Cluster {
 public:
  Cluster(uint64_t seed, bool has_members) : network_(seed), has_members_(has_members) {
    network_.dns = [this](const Process& asker, const std::string& name) {
      return answer(asker, name);
    };
    nodes_.resize(random().between(2, 4));
    for (size_t i = 0; i < nodes_.size(); ++i) {
      Node& node = nodes_[i];
      node.name = "n" + std::to_string(i) + ".test:7379";
      node.alias = "alias-of-" + node.name;
      node.machine = i;
      start(node, Stage::kJoining);
    }
  }

  // A burst of faults. Afterwards all nodes run, but DNS may be wrong for any of them.
  void shake() {
    is_shaking_ = true;
    for_pairs([&](Node& asker, Node& node) {
      if (random().one_in(2)) spoil_record(asker, node);
    });
    for (uint64_t ticks = random().between(4, 12); ticks > 0; --ticks) {
      for (uint64_t faults = random().below(3); faults > 0; --faults) add_fault();
      tick();
    }
    is_shaking_ = false;
    copy_.reset();
    for (Node& node : nodes_) {
      if (node.process == nullptr && !node.is_removed) start(node, Stage::kResuming);
    }
  }

  void correct_dns() { records_.clear(); }
  // Wrong answers stay, but stop changing.
  void freeze_dns() {
    for (auto& [key, record] : records_) record.resize(1);
  }
  // Two nodes cannot meet while both names are wrong, so one of each pair gets the right answer.
  // Each node also finds itself, as in a pod's /etc/hosts.
  void correct_half_of_dns() {
    for_pairs([&](Node& one, Node& other) {
      if (&one > &other) return;
      const bool is_first = random().one_in(2);
      records_.erase({is_first ? one.name : other.name, is_first ? other.name : one.name});
    });
  }
  // Each node still finds itself.
  void fail_dns() {
    records_.clear();
    for_pairs([&](Node& asker, Node& node) {
      if (&asker != &node) records_[{asker.name, node.name}] = {Endpoints()};
    });
  }
  // One node restarts in place, takes a new id, or loses its connections. While it is down, DNS may
  // briefly give wrong answers for it, and a copy may connect. DNS fails afterwards.
  void disturb_in_place() {
    Node& node = any_node();
    if (node.is_removed) return;
    if (random().one_in(4)) return take_new_id(node);
    if (random().one_in(4)) return node.process->cut_connections(1.0);
    node.process.reset();
    if (random().one_in(2)) start_copy(node);
    for (const Node& asker : nodes_) {
      if (random().one_in(2)) spoil_record(asker, node);
    }
    for (uint64_t ticks = random().below(12); ticks > 0; --ticks) tick();
    copy_.reset();
    fail_dns();
    for (uint64_t ticks = random().below(4); ticks > 0; --ticks) tick();
    start(node, Stage::kResuming);
  }
  void stop_sending() { is_sending_ = false; }

  ::testing::AssertionResult all_lanes_reach_their_nodes() {
    if (settles([&] { return lost_.empty(); })) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "frames do not arrive:" << lost_;
  }
  bool all_become_members() {
    return settles([&] {
      return lost_.empty() && std::ranges::all_of(nodes_, [](const Node& node) {
               return node.is_removed || node.stage == Stage::kMember;
             });
    });
  }
  bool connections_end() { return stops_growing(network_.connections); }
  bool lookups_end() { return stops_growing(network_.lookups); }

 private:
  enum class Stage {
    kJoining,   // it has no data; with members, they learn its id after a while
    kResuming,  // it has a member's data; the members learn its id once they all reach it
    kMember,
  };
  struct Node {
    std::string name, alias;
    size_t machine = 0;
    std::unique_ptr<Process> process;  // null: stopped
    Stage stage = Stage::kJoining;
    NodeId known_id;  // what the members take for its incarnation
    bool is_removed = false;
  };

  static constexpr size_t kMachines = 5;             // more than nodes
  static constexpr size_t kCopyMachine = kMachines;  // no DNS answer leads there
  static constexpr size_t kDeadMachine = kMachines + 1;
  static constexpr NodeId kCopy{1'000'000};

  Random& random() { return network_.random; }
  Node& any_node() { return nodes_[random().below(nodes_.size())]; }
  template <typename Step>
  void for_pairs(const Step& step) {
    for (Node& one : nodes_) {
      for (Node& other : nodes_) step(one, other);
    }
  }

  void start(Node& node, Stage stage) {
    node.process.reset();
    if (node.is_removed) return;
    node.process = std::make_unique<Process>(
        network_, NodeId(++last_id_), node.name,
        Endpoints{ip_of(node.machine), ip_of(node.machine, /*is_alias=*/true)});
    node.stage = node.known_id ? stage : Stage::kJoining;
  }
  void restart(Node& node) { start(node, random().one_in(2) ? Stage::kJoining : Stage::kResuming); }

  // ---- DNS ----

  Endpoints answer(const Process& asker, const std::string& name) {
    if (const auto found = records_.find({asker.address, name}); found != records_.end()) {
      std::rotate(found->second.begin(), found->second.begin() + 1, found->second.end());
      return found->second.front();
    }
    const Node& node = *std::ranges::find_if(
        nodes_, [&](const Node& one) { return one.name == name || one.alias == name; });
    // A right answer also has a dead IP address, in either order.
    Endpoints right = {ip_of(node.machine, name == node.alias), ip_of(kDeadMachine)};
    if (random().one_in(2)) std::swap(right[0], right[1]);
    return right;
  }

  // One to three answers in rotation, each a failure or any machine.
  void spoil_record(const Node& asker, const Node& node) {
    std::vector<Endpoints>& record = records_[{asker.name, node.name}];
    record.assign(random().one_in(3) ? random().between(2, 3) : 1, {});
    for (Endpoints& one : record) {
      if (random().one_in(5)) continue;
      one = {ip_of(random().one_in(5) ? random().below(kMachines) : any_node().machine)};
    }
  }

  // ---- faults ----

  void add_fault() {
    Node& node = any_node();
    switch (random().below(9)) {
      case 0:
      case 1:
        return move(node, random().below(kMachines));
      case 2:
        return restart(node);
      case 3:
        return node.process.reset();
      case 4:
        return spoil_record(any_node(), node);
      case 5:
        return take_new_id(node);
      case 6:
        return start_copy(node);
      case 7:
        return remove(node);
      default:
        if (node.process != nullptr) node.process->cut_connections(0.5);
    }
  }

  // Swaps with the node that is there. Some askers keep the old answers.
  void move(Node& node, size_t machine) {
    for_pairs([&](Node& asker, Node& one) {
      if ((&one == &node || one.machine == machine) && random().one_in(2)) {
        records_[{asker.name, one.name}] = {{ip_of(one.machine)}};
      }
    });
    const auto other = std::ranges::find(nodes_, machine, &Node::machine);
    if (other != nodes_.end()) other->machine = node.machine;
    node.machine = machine;
    if (other != nodes_.end()) restart(*other);
    restart(node);
  }

  // As a node does that joins again. The links of its peers stay up.
  void take_new_id(Node& node) {
    if (node.process == nullptr) return;
    node.process->become(NodeId(++last_id_));
    node.stage = Stage::kJoining;
  }

  // A process without data that advertises the name of `node`.
  void start_copy(const Node& node) {
    copy_.reset();
    copy_ = std::make_unique<Process>(network_, kCopy, node.name, Endpoints{ip_of(kCopyMachine)});
  }

  // Its peers keep their routes to its name, which may lead to another node.
  void remove(Node& node) {
    if (!has_members_ || std::ranges::count(nodes_, false, &Node::is_removed) <= 2) return;
    if (!node.known_id) return;
    node.is_removed = true;
    node.process.reset();
  }

  // ---- what the nodes do ----

  void tick() {
    network_.now += kTick;
    lost_.clear();
    if (is_sending_) {
      for_pairs([&](Node& from, Node& to) { talk(from, to); });
      if (copy_ != nullptr) copy_->send(any_node().name, Lane::kControl);
    }
    for (Process* const process : network_.processes) process->tick();
    for (Node& node : nodes_) {
      if (!has_members_ || node.process == nullptr || !is_admitted(node)) continue;
      node.stage = Stage::kMember;
      node.known_id = node.process->id;
    }
  }

  bool is_admitted(const Node& node) {
    if (node.stage != Stage::kResuming) return random().one_in(3);
    return std::ranges::all_of(nodes_, [&](const Node& other) {
      return other.process == nullptr || other.stage != Stage::kMember ||
             other.process->routes.live_peer(node.name) == node.process->id;
    });
  }

  void talk(Node& from, Node& to) {
    if (from.process == nullptr || to.is_removed) return;
    Process& process = *from.process;
    // Join lists make a node dial its own name, and aliases.
    if (!has_members_) process.send(to.alias, Lane::kControl);
    for (const Lane lane : kLanes) {
      if (&from == &to && lane != Lane::kControl) continue;
      if (is_shaking_ && random().one_in(2)) continue;  // the lanes come up in any order
      const NodeId receiver = process.send(to.name, lane);
      EXPECT_NE(receiver, kCopy) << "a frame has reached a copy";
      if (const NodeId control = process.routes.live_peer(to.name); control && receiver) {
        EXPECT_EQ(receiver, control) << "the lanes lead to different processes";
      }
      if (to.process != nullptr && receiver == to.process->id) continue;
      lost_ += "\n" + from.name + " to " + to.name + ", " + std::string(net::lane_name(lane));
    }
    if (&from == &to) return;
    const bool have_data = from.stage != Stage::kJoining && to.stage != Stage::kJoining;
    const bool one_resumes = from.stage == Stage::kResuming || to.stage == Stage::kResuming;
    if (have_data && one_resumes && to.process != nullptr && process.hears(to.process->id)) {
      process.routes.locate(network_.now, to.name, NodeId());
    }
    if (from.stage == Stage::kMember && to.known_id) {
      process.routes.locate(network_.now, to.name, to.known_id);
      process.routes.note_described(to.name, to.known_id);
    }
  }

  // Runs until `holds` has been true after each tick for longer than any retry waits.
  template <typename Condition>
  bool settles(const Condition& holds) {
    constexpr int kTicksInARow = kShortcutRetry / kTick + 2;
    int in_a_row = 0;
    for (int ticks = 0; ticks < 200 && in_a_row < kTicksInARow; ++ticks) {
      tick();
      in_a_row = holds() ? in_a_row + 1 : 0;
    }
    return in_a_row == kTicksInARow;
  }
  bool stops_growing(const size_t& count) {
    size_t before = count;
    return settles([&] { return std::exchange(before, count) == count; });
  }

  Network network_;
  const bool has_members_;
  std::vector<Node> nodes_;
  std::unique_ptr<Process> copy_;
  // The wrong records, by the asker's address and the name: the answers that DNS gives in turn.
  std::map<std::pair<std::string, std::string>, std::vector<Endpoints>> records_;
  uint64_t last_id_ = 0;
  bool is_shaking_ = false;
  bool is_sending_ = true;
  std::string lost_;  // the frames of the last tick that have not reached their nodes
};

template <typename Scenario>
void for_seeds(bool has_members, const Scenario& scenario) {
  for (uint64_t seed = 1; seed <= kSeeds && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Cluster cluster(seed, has_members);
    scenario(cluster);
  }
}

// Before a bootstrap, only claims and DNS can help.
TEST(PeerRoutes, NodesWithoutMembersMeetOnceDnsIsCorrect) {
  for_seeds(/*has_members=*/false, [](Cluster& cluster) {
    cluster.shake();
    cluster.freeze_dns();
    ASSERT_TRUE(cluster.connections_end()) << "while DNS is wrong";
    cluster.correct_dns();
    ASSERT_TRUE(cluster.all_lanes_reach_their_nodes());
    ASSERT_TRUE(cluster.connections_end());
    cluster.stop_sending();
    ASSERT_TRUE(cluster.lookups_end());
  });
}

TEST(PeerRoutes, AllLanesReachTheMembersOnceDnsIsCorrect) {
  for_seeds(/*has_members=*/true, [](Cluster& cluster) {
    for (int round = 0; round < 2; ++round) {
      cluster.shake();
      cluster.freeze_dns();
      ASSERT_TRUE(cluster.connections_end()) << "while DNS is wrong";
      cluster.correct_dns();
      ASSERT_TRUE(cluster.all_lanes_reach_their_nodes());
      ASSERT_TRUE(cluster.lookups_end());
    }
  });
}

TEST(PeerRoutes, AllLanesReachTheMembersIfOneOfEachPairHasTheRightAnswer) {
  for_seeds(/*has_members=*/true, [](Cluster& cluster) {
    for (int round = 0; round < 2; ++round) {
      cluster.shake();
      cluster.correct_half_of_dns();
      ASSERT_TRUE(cluster.all_lanes_reach_their_nodes());
      ASSERT_TRUE(cluster.lookups_end());
    }
  });
}

// Half of the names never had a right answer, so only shortcuts have led to those nodes.
TEST(PeerRoutes, APeerThatHasNotMovedSinceItWasLastReachedNeedsNoDns) {
  for_seeds(/*has_members=*/true, [](Cluster& cluster) {
    cluster.shake();
    cluster.correct_half_of_dns();
    ASSERT_TRUE(cluster.all_become_members());
    cluster.fail_dns();
    for (int round = 0; round < 3; ++round) {
      cluster.disturb_in_place();
      ASSERT_TRUE(cluster.all_lanes_reach_their_nodes()) << "without DNS";
      ASSERT_TRUE(cluster.all_become_members());
      ASSERT_TRUE(cluster.connections_end());
    }
  });
}

TEST(PeerRoutes, AnUnclaimedNameIsLookedUpOnlyWhileTheNodeKnowsNoMembers) {
  Network network(1);
  network.dns = [](const Process&, const std::string&) { return Endpoints{ip_of(1)}; };
  Process process(network, NodeId(1), "self.test:1", {ip_of(0)});
  const Process peer(network, NodeId(2), "peer.test:1", {ip_of(1)});
  const auto lookups_go_on = [&] {
    size_t halfway = 0;
    for (int tick = 0; tick < 40; ++tick) {
      if (tick == 20) halfway = network.lookups;
      network.now += kTick;
      process.send("alias.test:1", Lane::kControl);
      process.tick();
    }
    EXPECT_EQ(process.routes.live_peer("alias.test:1"), peer.id);
    return network.lookups > halfway;
  };
  EXPECT_TRUE(lookups_go_on());
  process.routes.locate(network.now, peer.address, peer.id);
  EXPECT_FALSE(lookups_go_on());
  process.become(NodeId(3));
  EXPECT_TRUE(lookups_go_on());
}

TEST(PeerRoutes, AFullLaneMakesRoomOnlyByDroppingUnusedRoutes) {
  Network network(1);
  Process process(network, NodeId(1), "self.test:1", {ip_of(0)});
  const auto use = [&](size_t port) {
    return process.routes.use(network.now, "peer.test:" + std::to_string(port), Lane::kLog);
  };
  for (size_t port = 1; port <= kPeerLinksMax; ++port) ASSERT_NE(use(port), nullptr);
  network.now += kUnusedMax;
  EXPECT_EQ(use(kPeerLinksMax + 1), nullptr);
  EXPECT_NE(use(1), nullptr);
  network.now += kTick;
  EXPECT_NE(use(kPeerLinksMax + 1), nullptr);
  EXPECT_EQ(process.links(), 2U);
}

}  // namespace
}  // namespace ram::node::model
