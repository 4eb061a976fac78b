#include "resp/admin/changes_call.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "api/detail.h"
#include "api/server_port.h"
#include "base/reason.h"
#include "changes/change_page.h"
#include "resp/exec/transaction.h"
#include "resp/push/change_reply.h"
#include "resp/registry/request_slots.h"
#include "resp/session/blocked_command.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

class ChangesCall : public std::enable_shared_from_this<ChangesCall> {
 public:
  ChangesCall(const ControlCall& call, const ChangesRequest& request)
      : front_(call.front()),
        connection_(call.connection()),
        after_(request.after),
        parked_bytes_(bytes_of_waiting(call.words, /*keys=*/1, call.table.size())),
        blocks_until_(request.blocks_until),
        page_{.table = call.table,
              .key = std::string(call.words[1]),
              .is_prefix = request.is_prefix,
              .count_max = request.count,
              .bytes_max = kReplyBytes} {
    request_.table = call.table;
    (void)request_.add(*connection_.client().last_command, call.words);  // a few short words
  }

  // After the read barrier, and again whenever the connection runs, until it has written the reply.
  void answer(Reply& reply) {
    if (!is_ready()) return connection_.pipeline().postpone_answer();
    if (error_.empty()) error_ = connection_.login().lost_rights(request_);
    if (!error_.empty()) return reply.error(error_);
    // The changes so far are valid, and the next call reports the failure.
    if (!failure_.ok() && page_.count == 0) return write_watch_error(failure_, reply);
    reply.array(2);
    reply.bulk(page_.place.text());
    reply.array(page_.count);
    reply.raw(encoded_);
  }

 private:
  static constexpr size_t kReplyBytes = size_t{1} << 20;
  // A larger part of a reply is sent at once, since no output limit counts it.
  static constexpr size_t kKeptBytesMax = size_t{64} << 10;
  static constexpr size_t kSkippedPerTurn = 1'024;

  bool is_ready() {
    if (!has_started_ && !start()) return continue_next_turn();
    if (is_waiting_ && keeps_waiting()) return false;
    if (failure_.ok()) failure_ = read_slice();
    if (!failure_.ok()) return true;
    if (page_.count == 0 && blocks_until_) return !start_waiting();
    return page_.is_full() || is_current() || encoded_.size() > kKeptBytesMax ||
           continue_next_turn();
  }

  bool continue_next_turn() {
    front_.again(connection_);
    return false;
  }

  // A write is visible, and so passes a barrier, shortly before it is in the history. Returns false
  // until it is in both.
  bool start() {
    const Node& node = front_.node();
    revision_ = std::min(revision_, node.moment().revision());
    const Place end = node.place();
    ChangePage empty;
    empty.place = end;
    failure_ = read_changes(node, empty, 0, [](const Change&) {});
    page_.place = after_.value_or(end);
    has_started_ = !failure_.ok() || end.revision >= revision_;
    return has_started_;
  }

  // Whether the page covers every write that was acknowledged before the request.
  bool is_current() const {
    return page_.place.revision > revision_ ||
           (page_.place.revision == revision_ && page_.place.left == 0);
  }

  Status read_slice() {
    Reply to(encoded_, Version::k2);
    Status status = read_changes(front_.node(), page_, kSkippedPerTurn,
                                 [&to](const Change& change) { write_change(change, to); });
    // After the read, so that a position from after a split is never returned for a key that left.
    const bool is_served = front_.options().shard.empty() || page_.is_prefix ||
                           serves_slots(front_.node().moment(), slots_of_key(page_.key));
    if (!is_served) error_ = kNotServedLine;
    return is_served ? status : not_served();
  }

  // Returns false if the node refuses the watch.
  bool start_waiting() {
    if (!connection_.try_block(parked_bytes_)) {
      error_ = kTooMuchParked;
      return false;
    }
    const auto listener = wait_.listener([&server = front_.server(), id = connection_.client().id] {
      server.with_inbox_of(id, [id](FrontInbox& inbox) {
        inbox.post([id](Front& front) {
          if (Connection* const connection = front.find(id)) front.mark(*connection);
        });
      });
    });
    const Table table = front_.node().table(page_.table);
    const WatchOptions options{.after = page_.place, .timeout = Duration::zero()};
    Result<Watch> watch = page_.is_prefix ? table.watch_prefix(page_.key, listener, options)
                                          : table.watch(page_.key, listener, options);
    failure_ = watch.status();
    if (!watch.ok()) return false;
    Detail::defer_values(*watch);
    wait_.start(*std::move(watch));
    is_waiting_ = true;
    set_timer();

    const std::shared_ptr<ChangesCall> self = shared_from_this();
    connection_.pipeline().block(std::make_unique<BlockedCommand>(BlockedCommand::Handlers{
        .cancel = [self] { self->stop_waiting(); },
        .interrupt = [self](const Interruption& how) { self->interrupt(how.error); },
        .request = &request_,
        .finish_without_waiting = [self] { return self->finish_without_waiting(); },
        .parked_bytes = parked_bytes_}));
    return true;
  }

  void set_timer() {
    if (*blocks_until_ == kNever) return;
    connection_.wake_within(std::max(*blocks_until_ - front_.clock().now(), Duration::zero()));
  }

  // A node that is cut off still gives the client a fresh position, to take to another node.
  bool keeps_waiting() {
    if (wait_.is_woken() || front_.clock().now() >= *blocks_until_ || front_.is_cut_off()) {
      stop_waiting();
      return false;
    }
    set_timer();
    return true;
  }

  void stop_waiting() {
    if (!std::exchange(is_waiting_, false)) return;
    page_.place = wait_.stop();
    blocks_until_.reset();
  }

  void interrupt(const std::string& error) {
    if (!is_waiting_) return;
    error_ = error;
    stop_waiting();
    front_.again(connection_);
  }

  // A call that has not read up to its barrier may yet find changes that needed no waiting.
  bool finish_without_waiting() {
    if (is_waiting_ && is_current()) return false;
    interrupt({});
    return true;
  }

  Front& front_;
  Connection& connection_;  // exists while its reply is written, and while it is blocked
  const std::optional<Place> after_;
  const size_t parked_bytes_;
  std::optional<Instant> blocks_until_;  // empty: it does not wait, or not again
  Transaction request_;                  // to check the rights again
  uint64_t revision_ = UINT64_MAX;       // of the node, after the barrier
  bool has_started_ = false;
  bool is_waiting_ = false;
  ChangePage page_;
  std::string encoded_;  // the changes of page_
  Status failure_;
  std::string error_;  // not empty: the reply, whatever page_ has
  ChangeWait wait_;
};

}  // namespace

void start_changes_call(ControlCall& call, const ChangesRequest& request) {
  ReadOptions options = call.read_options();
  // The position may be from a node that is ahead of this one.
  if (options.reads == Reads::kStale) options.reads = Reads::kLocal;
  call.node().fence(call.barrier_options(options),
                    [changes = std::make_shared<ChangesCall>(call, request),
                     finish = call.later()](const Status& fenced) {
                      finish([changes, fenced](Reply& reply) {
                        fenced.ok() ? changes->answer(reply) : reply.error(fenced);
                      });
                    });
}

}  // namespace ram::resp
