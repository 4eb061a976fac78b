// Watches. The listener sends bytes to a process, which decodes them. A watch ends when its
// resource is garbage collected. An index reads the same history at its own pace.

#include <algorithm>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "api/server_port.h"
#include "beam/c_src/instance.h"
#include "beam/c_src/nifs.h"
#include "changes/change_page.h"

namespace ram::beam::nif {
namespace {

// Of one call of changed_keys(): the changes of its table, and those of others.
constexpr size_t kPageChangesMax = 512;
constexpr size_t kSkippedChangesMax = 4096;

ErlNifResourceType* watch_type = nullptr;

Term make_change(ErlNifEnv* env, const Result<Change>& change) {
  if (!change.ok()) return make_failure(env, change.status());
  std::string cause(cause_name(change->cause));
  std::ranges::replace(cause, '-', '_');
  return make_tuple(env, make_atom(env, "change"), make_atom(env, cause),
                    make_binary(env, change->key), make_binary(env, change->value.value_or("")));
}

}  // namespace

bool open_watch_type(ErlNifEnv* env) {
  const auto destroy = [](ErlNifEnv*, void* resource) { static_cast<Watch*>(resource)->~Watch(); };
  const auto flags = static_cast<ErlNifResourceFlags>(ERL_NIF_RT_CREATE | ERL_NIF_RT_TAKEOVER);
  watch_type = enif_open_resource_type(env, nullptr, "watch", destroy, flags, nullptr);
  return watch_type != nullptr;
}

Term watch(ErlNifEnv* env, const Term* arguments) {
  ErlNifPid to;
  enif_self(env, &to);
  const auto listener = [to](const Result<Change>& change) {
    send(to, [&change](ErlNifEnv* own) { return make_change(own, change); });
  };
  const PinnedNode node;
  if (!node) return atoms.stopped;
  const Table table = node->table(get_bytes(env, arguments[0]));
  Result<Watch> made = enif_is_atom(env, arguments[1]) != 0
                           ? table.watch_prefix("", listener)
                           : table.watch(get_bytes(env, arguments[1]), listener);
  if (!made.ok()) return make_failure(env, made.status());
  void* const resource = enif_alloc_resource(watch_type, sizeof(Watch));
  new (resource) Watch(std::move(*made));
  const Term term = enif_make_resource(env, resource);
  enif_release_resource(resource);
  return make_tuple(env, atoms.ok, term);
}

Term changed_keys(ErlNifEnv* env, const Term* arguments) {
  ChangePage page{.table = std::string(get_bytes(env, arguments[0])),
                  .key = "",
                  .is_prefix = true,
                  .count_max = kPageChangesMax,
                  .bytes_max = kInlineCopyBytesMax,
                  .place = {.revision = get_unsigned(env, arguments[1]),
                            .left = static_cast<uint32_t>(get_unsigned(env, arguments[2]))}};
  const PinnedNode node;
  if (!node) return atoms.stopped;
  std::vector<Term> keys;
  bool is_cleared = false;
  const auto add = [&](const Change& change) {
    is_cleared |= change.cause == Cause::kCleared;
    keys.push_back(make_binary(env, change.key));
  };
  // A write is visible before it is in the history.
  if (node->place().revision >= page.place.revision) {
    const Status status = read_changes(*node, page, kSkippedChangesMax, add);
    if (!status.ok()) return make_failure(env, status);
  }
  if (is_cleared) return make_atom(env, "cleared");
  return make_tuple(env, make_list(env, keys), enif_make_uint64(env, page.place.revision),
                    enif_make_uint64(env, page.place.left));
}

}  // namespace ram::beam::nif
