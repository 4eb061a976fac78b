// ram-sim: a cluster in one thread from one seed, or many of them.
#include <cstdio>
#include <fstream>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "sim/copies/copies_run.h"
#include "sim/fleet/fleet_run.h"
#include "sim/mutants/injected.h"
#include "sim/raise/raise_run.h"
#include "sim/run.h"
#include "sim/runner.h"
#include "sim/small/small_run.h"

namespace ram::sim {
namespace {

constexpr const char* kHelp =
    R"(usage: ram-sim --seed S [--nodes N] [--seconds T] [--mistake NAME]
               [--collections] [--delay-stable] [--disks] [--shards] [--twice]
               [--single-tries] [--operator] [--small-rooms] [--visits]
               [--distant] [--controller] [--wrong-secret] [--fleet]
               [--frozen-clocks] [--machines] [--raise] [--small] [--copies]
               [--no-trace | --frames]
           replays one run, with its trace; --frames: with every frame, too
       ram-sim --from S --count N [--nodes N] [--seconds T] [--mistake NAME]
               [--collections] [--delay-stable] [--disks] [--shards] [--twice]
               [--single-tries] [--operator] [--jobs J] [--budget SECONDS]
               [--small-rooms] [--visits] [--distant] [--controller]
               [--wrong-secret] [--fleet] [--frozen-clocks] [--raise]
               [--machines] [--small] [--copies] [--stop-at-first]
           makes many runs, and prints the line that replays each that fails
       ram-sim --replay-file FILE [--jobs J]
           makes the runs that the lines of FILE name

  --nodes N       nodes that found the cluster; 0 or absent: the seed says
  --seconds T     virtual seconds until the network is healed; 30 when absent
  --collections   adds clients that use collections, ranges and blocking calls
  --single-tries  the same, and some blocking calls try only once, as pipelined pops do
  --delay-stable  lets the stable index wait 100 times as long for the next write;
                  simulated writes are otherwise too far apart for it to wait
  --disks         gives nodes data directories, and adds power losses of all nodes
                  and slow, full and damaged disks
  --shards        splits the cluster twice, with --nodes in each shard; the
                  network is healed as soon as that is done
  --operator      an operator makes one to three mistakes, most of which need
                  --disks, and then does only what the health codes advise
  --controller    an operator that acts as Kubernetes does: rollouts, undos and
                  scaling beside lost machines, with the Helm chart's options
  --wrong-secret  an operator starts some nodes with a wrong cluster secret, reads
                  what all nodes report, and then corrects the secret
  --fleet         a service embeds ram in its pods, beside three servers or none:
                  deploys, scaling, crash loops, jobs, CPU quotas and partitions.
                  --nodes counts the pods, 3 to 64; --disks is for the servers
  --small         supervisors start, restart and replace 1 to 5 memory-only nodes,
                  beside crashes, freezes, partitions and namesakes; no operator
                  helps. 40 runs or more fail if they lack a heal, a blocked
                  bootstrap, a shrink, or a last copy that waited
  --copies        copies and rolls back the directories of 1 to 5 durable voters, and
                  starts them with any address, list and resolver, beside honest
                  restarts. 40 runs or more fail if they lack one kind of these
  --raise         starts the nodes from data directories of level 3 or 4, which
                  must rise to level 5; some members are dead or run an old release
  --small-rooms   gives nodes unequal rooms, in which most must drop their data to
                  receive a snapshot; an --operator also acts during a transfer
  --visits        sends most writes at a resting node without a full pass, as the
                  I/O threads of ram serve do; many runs fail if none has a visit
  --frozen-clocks a long pause also stops the machine's clocks, and a clock device
                  shows it
  --machines      nodes share machines, which have any kind of guard or none, and
                  are paused as a whole; nodes move between them. Many runs fail
                  if none has paused a lease holder
  --distant       puts some nodes far away, and gives random nodes --no-read-lease
                  and --avoid-leading
  --mistake NAME  breaks a rule on purpose, on every node; names are below
  --twice         makes each run twice, and compares their traces; of many runs
                  those of each 20th seed are, in any case
  --jobs J        processes at a time; 1 when absent
  --budget T      begins no run later than T seconds after the start
  --stop-at-first begins no run after the first that failed

Exit code: 0 all is well, 1 a run failed, 2 wrong usage.

Most mistakes are bugs of src/, which only the mutated build has (sim/mutants/README.md).
The mistakes of this build:
)";

std::string mistake_lines() {
  std::string text, line = " ";
  for (const std::string& name : mistake_names()) {
    if (line.size() + 1 + name.size() > 80) text += std::exchange(line, " ") + "\n";
    line += " " + name;
  }
  return text + line + "\n";
}

struct Arguments {
  Job job;
  bool one = false;
  bool many = false;
  bool trace = true;
  bool stop_at_first = false;
  uint64_t count = 1;
  std::string replay_file;
  RunnerOptions runner;
};

int wrong_usage(const std::string& why) {
  std::cerr << "ram-sim: " << why << "; ram-sim --help says more\n";
  return 2;
}

bool number(const std::string& text, uint64_t& out) {
  if (text.empty() || text.size() > 19 ||
      text.find_first_not_of("0123456789") != std::string::npos) {
    return false;
  }
  out = std::stoull(text);
  return true;
}

// Nothing if they are good, else why not.
std::string parse(const std::vector<std::string>& words, Arguments& arguments) {
  RunOptions& options = arguments.job.options;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& flag = words[i];
    if (flag == "--no-trace") {
      arguments.trace = false;
      continue;
    }
    if (flag == "--frames") {
      options.trace_frames = true;
      continue;
    }
    if (flag == "--collections" || flag == "--single-tries") {
      options.collections = true;
      options.single_tries |= flag == "--single-tries";
      continue;
    }
    if (flag == "--delay-stable") {
      options.delay_stable = true;
      continue;
    }
    if (flag == "--disks") {
      options.disks = true;
      continue;
    }
    if (flag == "--shards") {
      options.shards = true;
      continue;
    }
    if (flag == "--operator" || flag == "--controller" || flag == "--wrong-secret") {
      options.has_operator = true;
      options.has_controller |= flag == "--controller";
      options.wrong_secret |= flag == "--wrong-secret";
      continue;
    }
    if (flag == "--fleet") {
      options.fleet = true;
      continue;
    }
    if (flag == "--small") {
      options.small = true;
      continue;
    }
    if (flag == "--copies") {
      options.copies = true;
      continue;
    }
    if (flag == "--raise") {
      options.raise = true;
      continue;
    }
    if (flag == "--small-rooms") {
      options.small_rooms = true;
      continue;
    }
    if (flag == "--frozen-clocks") {
      options.frozen_clocks = true;
      continue;
    }
    if (flag == "--machines") {
      options.machines = true;
      continue;
    }
    if (flag == "--distant") {
      options.distant = true;
      continue;
    }
    if (flag == "--visits") {
      options.visits = true;
      continue;
    }
    if (flag == "--twice") {
      arguments.job.twice = true;
      continue;
    }
    if (flag == "--stop-at-first") {
      arguments.stop_at_first = true;
      continue;
    }
    if (i + 1 == words.size()) return flag + " is unknown, or lacks its value";
    const std::string& text = words[++i];
    if (flag == "--mistake") {
      if (std::string why = set_mistake(text, arguments.job); !why.empty()) return why;
      continue;
    }
    if (flag == "--replay-file") {
      arguments.replay_file = text;
      continue;
    }
    uint64_t value = 0;
    if (!number(text, value)) return flag + " needs a number, not " + text;
    if (flag == "--seed") {
      options.seed = value;
      arguments.one = true;
    } else if (flag == "--from") {
      options.seed = value;
      arguments.many = true;
    } else if (flag == "--count") {
      arguments.count = value;
      arguments.many = true;
    } else if (flag == "--nodes") {
      options.nodes = value;
    } else if (flag == "--seconds") {
      if (value < 1 || value > 3'600) return "--seconds is from 1 to 3600";
      options.length = std::chrono::seconds(value);
    } else if (flag == "--jobs") {
      if (value < 1 || value > 64) return "--jobs is from 1 to 64";
      arguments.runner.processes = value;
    } else if (flag == "--budget") {
      arguments.runner.budget = std::chrono::seconds(value);
    } else {
      return flag + " is unknown";
    }
  }
  if (options.copies) return copies::check_options(options);
  if (options.small) return small::check_options(options);
  if (options.machines &&
      (options.has_operator || options.fleet || options.raise || options.frozen_clocks)) {
    return "--machines excludes --fleet, --raise, --frozen-clocks and all operators";
  }
  if (options.raise) return check_raise_options(options);
  if (options.has_operator && (options.shards || options.collections || options.delay_stable)) {
    return "--operator, --controller and --wrong-secret exclude --shards, --collections, "
           "--single-tries and --delay-stable";
  }
  if (options.frozen_clocks && (options.has_operator || options.shards || options.fleet)) {
    return "--frozen-clocks excludes --shards, --fleet and all operators";
  }
  if (options.has_controller && options.wrong_secret) return "--controller excludes --wrong-secret";
  if (options.fleet) return check_fleet_options(options);
  if (options.nodes > 9) return "--nodes is at most 9, except with --fleet";
  return {};
}

int replay(const Arguments& arguments) {
  Job job = arguments.job;
  std::cout << std::unitbuf;  // all lines are out when it dies
  if (arguments.trace) job.options.trace = &std::cout;
  const RunResult result = run_job(job);
  std::cout << describe(result.counters) << "trace hash " << std::hex << result.trace_hash
            << std::dec << "\n";
  if (result.failure.empty()) {
    std::cout << "1 runs, 0 failed\n";
    return 0;
  }
  std::cout << "FAILED: " << result.failure << "\n1 runs, 1 failed\n";
  return 1;
}

// What these runs should have met, and have not. Empty: nothing.
std::string missing_from(const RunOptions& options, const RunCounters& sum) {
  if (options.copies && options.nodes == 0) return copies::missing_from(sum.copies);
  if (options.small && options.nodes == 0) return small::missing_from(sum);
  if (options.visits && sum.visits == 0) return "no node was visited";
  const uint64_t paused_holders = sum.paused_holders_on_one_kernel + sum.paused_holders_with_device;
  // A few seeds may have only steady machines, or no leases.
  if (options.machines && sum.runs >= 10 && paused_holders == 0)
    return "no lease holder was paused";
  return "";
}

int run_jobs(const std::vector<Job>& jobs, const std::vector<std::string>& lines,
             const Arguments& arguments) {
  std::map<std::string, std::string> line_of;
  for (size_t i = 0; i < jobs.size(); ++i) line_of[replay_line(jobs[i].options)] = lines[i];
  RunnerResult total =
      run_all(jobs, arguments.runner, [&](const Job& job, const RunResult& result) {
        if (result.failure.empty()) return true;
        std::cout << line_of[replay_line(job.options)] << "\n  " << result.failure << std::endl;
        return !arguments.stop_at_first;
      });
  const std::string missing = missing_from(arguments.job.options, total.counters);
  if (!missing.empty() && total.runs > 0 && total.failed == 0) {
    std::cout << lines.front() << "\n  " << missing << ", in this run or any other\n";
    total.failed = total.runs;
  }
  std::cout << describe(total.counters);
  if (total.runs < jobs.size()) {
    std::cout << jobs.size() - total.runs << " were not begun\n";
  }
  std::cout << total.runs << " runs, " << total.failed << " failed" << std::endl;
  return total.failed == 0 ? 0 : 1;
}

int run_many(const Arguments& arguments) {
  std::vector<Job> jobs;
  std::vector<std::string> lines;
  for (uint64_t i = 0; i < arguments.count; ++i) {
    Job job = arguments.job;
    job.options.seed += i;
    job.twice = job.twice || job.options.seed % 20 == 0;
    lines.push_back(replay_line(job.options, job.mistake));
    jobs.push_back(job);
  }
  return run_jobs(jobs, lines, arguments);
}

// Lines of flags, as replay lines have them; what follows a # is for people.
int run_file(const Arguments& arguments) {
  std::ifstream file(arguments.replay_file);
  if (!file) {
    std::cerr << "ram-sim: cannot read " << arguments.replay_file << "\n";
    return 1;
  }
  std::vector<Job> jobs;
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    std::istringstream text(line.substr(0, line.find('#')));
    std::vector<std::string> words;
    for (std::string word; text >> word;) words.push_back(word);
    if (!words.empty() && words[0] == "ram-sim") words.erase(words.begin());
    if (words.empty()) continue;
    Arguments one;
    if (const std::string why = parse(words, one); !why.empty() || !one.one) {
      return wrong_usage(arguments.replay_file + ": " + line + ": " + why);
    }
    jobs.push_back(one.job);
    lines.push_back(line);
  }
  return run_jobs(jobs, lines, arguments);
}

int main_of(int count, char** values) {
  std::vector<std::string> words(values + 1, values + count);
  if (!injected::chosen().empty()) words.insert(words.begin(), {"--mistake", injected::chosen()});
  for (const std::string& word : words) {
    if (word == "--help" || word == "-h") {
      std::cout << kHelp << mistake_lines();
      return 0;
    }
  }
  Arguments arguments;
  if (const std::string why = parse(words, arguments); !why.empty()) return wrong_usage(why);
  const int ways = arguments.one + arguments.many + !arguments.replay_file.empty();
  if (ways != 1) return wrong_usage("one of --seed, --from and --replay-file is needed");
  if (!arguments.replay_file.empty() && !arguments.job.mistake.empty()) {
    return wrong_usage("with --replay-file, --mistake belongs in the lines of the file");
  }
  if (arguments.one) return replay(arguments);
  return arguments.many ? run_many(arguments) : run_file(arguments);
}

}  // namespace
}  // namespace ram::sim

int main(int count, char** values) {
  return ram::sim::main_of(count, values);
}
