// For Control commands that concern the clients of all fronts, such as CLIENT LIST and INFO.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "resp/registry/calls.h"
#include "resp/session/front.h"

namespace ram::resp {

// Runs `ask` on the thread of each front, and replies with `write(answers, reply)` on the thread of
// the call. With a single front the reply is immediate. Neither function may refer to `call` or its
// words. Requires: the call is not from a script.
template <class Ask, class Write>
void ask_every_front(ControlCall& call, Reply& reply, Ask ask, const Write& write) {
  using Answer = decltype(ask(call.front()));
  Answer own = ask(call.front());
  if (call.server().front_count() == 1) {
    std::vector<Answer> answers;
    answers.push_back(std::move(own));
    return write(answers, reply);
  }
  call.server().fronts()->ask<Answer>(
      &call.front(), std::move(ask),
      [own = std::move(own), write, finish = call.later()](std::vector<Answer> answers) {
        answers.push_back(own);
        finish([all = std::move(answers), write](Reply& to) { write(all, to); });
      });
}

// The statistics of the whole server. Call it only while the reply is written, on the call's
// thread.
using ServerReport = std::function<FrontReport()>;

// Collects the reports of the other fronts, and then calls `next` from any thread. `next` may ask
// the node, and must finish the call. Also for calls from scripts.
inline void collect_reports(ControlCall& call, FrontReport::Detail detail,
                            std::function<void(const ServerReport&)> next) {
  const Front* const own = &call.front();
  call.server().fronts()->ask<FrontReport>(
      own, [detail](Front& front) { return front.report(detail); },
      [own, detail, next = std::move(next)](std::vector<FrontReport> reports) {
        next([own, detail, others = std::move(reports)] {
          FrontReport sum = own->report(detail);
          for (const FrontReport& other : others) sum += other;
          return sum;
        });
      });
}

}  // namespace ram::resp
