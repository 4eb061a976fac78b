// Reads. Under a read lease they are answered on the caller's scheduler. A Moment is bound to its
// thread, and processes migrate, so none outlives a call.

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "api/detail.h"
#include "beam/c_src/definition.h"
#include "beam/c_src/instance.h"
#include "beam/c_src/nifs.h"
#include "beam/c_src/row.h"
#include "ram/view.h"

namespace ram::beam::nif {

Term epoch(ErlNifEnv* env, const Term* /*arguments*/) {
  const PinnedNode node;
  return enif_make_uint64(env, node ? epoch_of(*node) : 0);
}

Term read(ErlNifEnv* env, const Term* arguments) {
  const TableArgument argument(env, arguments[0]);
  const std::string_view table = argument.name();
  const std::string_view key = get_bytes(env, arguments[1]);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  if (arguments[2] == atoms.lease && !node->may_read(table, key)) return atoms.wait;
  const Moment moment = node->moment();
  if (const Term other = argument.redefinition(moment); other != kNoTerm) return other;
  const View found = moment.find(table, key);
  if (found.kind() != Kind::kString) {
    return make_failure(env,
                        Status::invalid("the key holds a " + std::string(kind_name(found.kind())) +
                                        ", which only a Redis client can read"));
  }
  const Term value = found.exists() ? copy_string(env, found) : atoms.none;
  if (value == kNoTerm) return restart_dirty<read>(env, "read", 3, arguments);
  charge(env, key.size() / kCopyBytesPerPercent);
  return make_tuple(env, value, enif_make_uint64(env, moment.last_change(table, key)));
}

Term time_to_live(ErlNifEnv* env, const Term* arguments) {
  const TableArgument argument(env, arguments[0]);
  const std::string_view table = argument.name();
  const std::string_view key = get_bytes(env, arguments[1]);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  const Moment moment = node->moment();
  if (const Term other = argument.redefinition(moment); other != kNoTerm) return other;
  Term left = atoms.none;
  if (const std::optional<Ending> ending = moment.ending(table, key)) {
    left = enif_make_int64(env, std::max<int64_t>(0, ending->left.count()));
  } else if (moment.peek(table, key).exists()) {
    left = make_atom(env, "infinity");
  }
  return make_tuple(env, left, enif_make_uint64(env, moment.last_change(table, key)));
}

Term cluster_time(ErlNifEnv* env, const Term* /*arguments*/) {
  const PinnedNode node;
  return enif_make_int64(env, node ? Detail::cluster_time_ms(node->moment()) : 0);
}

Term expires_before(ErlNifEnv* env, const Term* arguments) {
  const std::string_view table = get_bytes(env, arguments[0]);
  const std::string_view key = get_bytes(env, arguments[1]);
  const std::chrono::milliseconds time(get_signed(env, arguments[2]));
  const PinnedNode node;
  if (!node) return atoms.no;
  charge(env, key.size() / kCopyBytesPerPercent);
  const std::optional<Ending> ending = node->moment().ending(table, key);
  return ending && ending->cluster_time < time ? atoms.yes : atoms.no;
}

Term await_key(ErlNifEnv* env, const Term* arguments) {
  const ReadOptions options{.timeout = get_timeout(env, arguments[1])};
  const std::string_view table = get_bytes(env, arguments[2]);
  const std::string_view key = get_bytes(env, arguments[3]);
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    node.table(table).contains(key, options, reply.with([](ErlNifEnv*, bool) { return atoms.ok; }));
  });
}

Term fence(ErlNifEnv* env, const Term* arguments) {
  const ReadOptions options{.timeout = get_timeout(env, arguments[1])};
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    // The node outlives its callbacks.
    node.fence(options, [&node, reply](const Status& fenced) {
      fenced.ok() ? reply.send(enif_make_uint64(reply.env(), node.moment().revision()))
                  : reply.send(fenced);
    });
  });
}

Term table_size(ErlNifEnv* env, const Term* arguments) {
  const ReadOptions options{.reads = arguments[3] == atoms.lease ? Reads::kLocal : Reads::kStale,
                            .timeout = get_timeout(env, arguments[1])};
  const std::string_view table = get_bytes(env, arguments[2]);
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    node.table(table).size(options, reply.with([](ErlNifEnv* to, uint64_t size) {
      return enif_make_uint64(to, size);
    }));
  });
}

}  // namespace ram::beam::nif
