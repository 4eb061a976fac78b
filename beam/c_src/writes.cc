// Writes, and the Owner that all names and locks of this VM belong to. One Owner serves them all,
// because the end of each Owner costs a sweep of every key that the node owns.

#include <array>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "api/detail.h"
#include "base/limits.h"
#include "beam/c_src/instance.h"
#include "beam/c_src/nifs.h"
#include "beam/c_src/reservations.h"
#include "value/tables/ordered_tables.h"

namespace ram::beam::nif {
namespace {

constexpr size_t kOperationsPerPercent = 8;

struct OwnerSlot {
  std::mutex mutex;
  std::unique_ptr<Owner> owner;
  uint64_t number = 0;  // of `owner`; a commit that names an earlier one is refused
};

// Never destroyed, like the node.
OwnerSlot& owner_slot() {
  static auto* const slot = new OwnerSlot;
  return *slot;
}

// Returns false if that owner has lost its keys.
bool add_own(Batch& batch, std::string_view table, std::string_view key, uint64_t number) {
  OwnerSlot& slot = owner_slot();
  const std::lock_guard lock(slot.mutex);
  if (slot.owner == nullptr || slot.number != number) return false;
  batch.own(table, key, *slot.owner);
  return true;
}

// Adds one ram_nif:operation(). Returns false if it names an owner that has lost its keys.
bool add_operation(ErlNifEnv* env, std::span<const Term> operation, Batch& batch) {
  std::array<char, 32> name{};
  if (operation.size() < 2 ||
      enif_get_atom(env, operation[0], name.data(), name.size(), ERL_NIF_LATIN1) == 0) {
    throw BadArgument();
  }
  const auto is = [&](std::string_view kind, size_t size) {
    return operation.size() == size && kind == name.data();
  };
  const auto bytes = [&](size_t i) { return get_bytes(env, operation[i]); };
  const auto ttl = [&](size_t i) {
    return std::chrono::milliseconds(get_signed(env, operation[i]));
  };
  const std::string_view table = bytes(1);

  if (is("put", 4)) {
    batch.put(table, bytes(2), bytes(3));
  } else if (is("put", 5)) {
    batch.put(table, bytes(2), bytes(3), ttl(4));
  } else if (is("put_keeping_ttl", 4)) {
    batch.put_keeping_end(table, bytes(2), bytes(3));
  } else if (is("append", 4)) {
    batch.append(table, bytes(2), bytes(3));
  } else if (is("set_ttl_if_none", 4)) {
    batch.expire(table, bytes(2), ttl(3), EndRule::kIfNone);
  } else if (is("set_ttl", 4)) {
    batch.expire(table, bytes(2), ttl(3));
  } else if (is("remove_ttl", 3)) {
    batch.persist(table, bytes(2));
  } else if (is("erase", 3)) {
    batch.erase(table, bytes(2));
  } else if (is("take", 3)) {
    batch.take(table, bytes(2));
  } else if (is("add", 4)) {
    batch.add(table, bytes(2), get_signed(env, operation[3]));
  } else if (is("clear", 2)) {
    batch.clear(table);
  } else if (is("create_ordered", 2)) {
    Detail::add(batch, {.kind = value::kCreateOrdered, .table = table});
  } else if (is("drop", 2)) {
    Detail::add(batch, {.kind = value::kDropTable, .table = table});
  } else if (is("if_absent", 3)) {
    batch.if_absent(table, bytes(2));
  } else if (is("if_present", 3)) {
    batch.if_present(table, bytes(2));
  } else if (is("if_unchanged", 4)) {
    batch.if_unchanged(table, bytes(2), get_unsigned(env, operation[3]));
  } else if (is("if_unchanged", 3)) {
    batch.if_unchanged(table, get_unsigned(env, operation[2]));
  } else if (is("own", 4)) {
    return add_own(batch, table, bytes(2), get_unsigned(env, operation[3]));
  } else {
    throw BadArgument();
  }
  return true;
}

// The epoch of an operation {if_epoch, Epoch}; nothing for any other.
std::optional<uint64_t> required_epoch(ErlNifEnv* env, std::span<const Term> operation) {
  if (operation.size() != 2 || operation[0] != atoms.if_epoch) return std::nullopt;
  return get_unsigned(env, operation[1]);
}

struct BatchSize {
  size_t operations = 0;
  size_t bytes = 0;

  bool is_too_large() const {
    return operations > kTransactionParts || bytes > kTransactionBytesMax;
  }
};

// Stops counting when the batch is too large.
BatchSize size_of(ErlNifEnv* env, Term operations) {
  BatchSize size;
  Term operation = 0;
  while (!size.is_too_large() &&
         enif_get_list_cell(env, operations, &operation, &operations) != 0) {
    ++size.operations;
    for (const Term field : get_tuple(env, operation)) {
      if (enif_is_binary(env, field) != 0) size.bytes += get_bytes(env, field).size();
    }
  }
  return size;
}

// The first edit's value or number; with `all_numbers`, a list of each edit's number.
Term make_answer(ErlNifEnv* env, const std::vector<Answer>& answers, bool all_numbers) {
  if (all_numbers) {
    std::vector<Term> numbers;
    numbers.reserve(answers.size());
    for (const Answer& answer : answers) numbers.push_back(enif_make_int64(env, answer.number));
    return make_list(env, numbers);
  }
  if (answers.empty()) return enif_make_int64(env, 0);
  const Answer& first = answers.front();
  return first.value ? make_binary(env, *first.value) : enif_make_int64(env, first.number);
}

// Runs on the node's thread, which decodes no terms.
Term make_outcome(ErlNifEnv* env, const BatchResult& result, bool all_numbers) {
  if (result.outcome == Outcome::kConditionFailed) return make_atom(env, "conflict");
  if (result.outcome == Outcome::kWrongKind) {
    return make_failure(
        env, Status::invalid("the key holds a collection, which only a Redis client can read"));
  }
  if (result.outcome == Outcome::kExists) {
    return make_failure(
        env, Status::invalid("a table of that name has keys and is not ordered; create it as a "
                             "set and delete that, or use another name"));
  }
  if (result.outcome != Outcome::kApplied) return make_atom(env, "bad_number");
  return make_tuple(env, atoms.ok, make_answer(env, result.answers, all_numbers),
                    enif_make_uint64(env, result.revision));
}

}  // namespace

Term commit(ErlNifEnv* env, const Term* arguments) {
  const BatchSize size = size_of(env, arguments[2]);
  // Before anything is copied: a list can name one large binary many times.
  if (size.is_too_large()) {
    Reply(env, arguments[0])
        .send(Status::invalid("a transaction has at most 32 MiB and 1,048,576 reads and writes"));
    return atoms.ok;
  }
  charge(env, size.operations / kOperationsPerPercent + size.bytes / kCopyBytesPerPercent);
  const WriteOptions options{.timeout = get_timeout(env, arguments[1])};
  Batch batch;
  bool owner_holds = true;
  bool appends = false;
  std::optional<uint64_t> epoch;
  HeldReservation* reservation = nullptr;
  Term rest = arguments[2];
  for (Term operation = 0; enif_get_list_cell(env, rest, &operation, &rest) != 0;) {
    const std::span<const Term> fields = get_tuple(env, operation);
    if (const auto required = required_epoch(env, fields)) {
      epoch = required;
    } else if (fields.size() == 2 && fields[0] == atoms.in_reservation) {
      reservation = &get_reservation(env, fields[1]);
    } else {
      owner_holds &= add_operation(env, fields, batch);
      appends |= fields[0] == atoms.append;
    }
  }
  if (enif_is_empty_list(env, rest) == 0) throw BadArgument();
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    if (epoch && *epoch != epoch_of(node)) return reply.send(make_atom(env, "conflict"));
    if (!owner_holds) return reply.send(Status::invalid("the owner has lost its keys"));
    const auto done = [&reply, appends] {
      return reply.with([appends](ErlNifEnv* to, const BatchResult& result) {
        return make_outcome(to, result, appends);
      });
    };
    reservation == nullptr ? node.commit(std::move(batch), options, done())
                           : commit_reserved(*reservation, node, std::move(batch), options, done());
  });
}

Term new_owner(ErlNifEnv* env, const Term* arguments) {
  const ErlNifPid to = get_pid(env, arguments[0]);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  Result<Owner> made =
      node->owner([to] { send(to, [](ErlNifEnv* own) { return make_atom(own, "owner_lost"); }); });
  if (!made.ok()) return make_failure(env, made.status());
  OwnerSlot& slot = owner_slot();
  const std::lock_guard lock(slot.mutex);
  slot.owner = std::make_unique<Owner>(std::move(*made));
  return make_tuple(env, atoms.ok, enif_make_uint64(env, ++slot.number));
}

Term drop_owner(ErlNifEnv* /*env*/, const Term* /*arguments*/) {
  OwnerSlot& slot = owner_slot();
  const std::lock_guard lock(slot.mutex);
  slot.owner.reset();
  return atoms.ok;
}

}  // namespace ram::beam::nif
