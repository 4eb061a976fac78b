// The fronts of one server, as other threads reach them.
//
// A front never touches another front or its connections. It posts a task, which the other front
// runs at the start of its next turn, before it parses any request. So a client that has seen the
// reply to CONFIG SET finds the new setting on every front.
//
// Thread-safe. Shared with the node's callbacks, which may run when the server is gone.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "resp/session/front_inbox.h"

namespace ram::resp {

class FrontGroup {
 public:
  void add(FrontInbox& front) {
    const std::lock_guard lock(mutex_);
    fronts_.push_back(&front);
    size_ = fronts_.size();
  }
  // Drops the tasks that the front has not run.
  void remove(FrontInbox& front) {
    {
      const std::lock_guard lock(mutex_);
      std::erase(fronts_, &front);
      size_ = fronts_.size();
    }
    front.clear();  // without the lock, because dropping a task may complete a question
  }
  size_t size() const { return size_.load(std::memory_order_relaxed); }
  // The oldest front does the periodic work of the process.
  bool is_oldest(const FrontInbox& front) const {
    const std::lock_guard lock(mutex_);
    return fronts_.front() == &front;
  }

  // Calls `each` under a lock for every front but `except`, which may be null.
  void for_each(const Front* except, FunctionRef<void(FrontInbox&)> each) {
    const std::lock_guard lock(mutex_);
    for (FrontInbox* const front : fronts_) {
      if (!front->belongs_to(except)) each(*front);
    }
  }

  // Runs `question` on the thread of every front but `except`, which may be null. When each has
  // finished that turn, calls `done` with the answers, from any thread; at once if there is no such
  // front. A front that stops gives no answer.
  template <class Answer>
  void ask(const Front* except, std::function<Answer(Front&)> question,
           std::function<void(std::vector<Answer>)> done) {
    // Shared by the tasks, and complete when the last of them is destroyed.
    struct Answers {
      ~Answers() { done(std::move(all)); }
      std::function<void(std::vector<Answer>)> done;
      std::mutex mutex;
      std::vector<Answer> all;
    };
    const auto answers = std::make_shared<Answers>();
    answers->done = std::move(done);
    const FrontInbox::Task task = [answers, question = std::move(question)](Front& front) {
      Answer answer = question(front);
      const std::lock_guard lock(answers->mutex);
      answers->all.push_back(std::move(answer));
    };
    for_each(except, [&task](FrontInbox& front) { front.post(task); });
  }

 private:
  std::atomic<size_t> size_ = 0;
  mutable std::mutex mutex_;
  std::vector<FrontInbox*> fronts_;
};

}  // namespace ram::resp
