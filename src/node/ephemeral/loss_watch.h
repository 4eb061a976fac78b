// Finds the owners at this node that lose a key: the key expires, is evicted, or is deleted or
// overwritten by another writer.
//
// It sees each change while a record is applied, and forwards it to the next sink. A change in one
// of this node's own records is judged when the reply arrives, which identifies the writer.
//
// One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/hash_slot.h"
#include "base/ids.h"
#include "machine/change_sink.h"
#include "owners/owners.h"
#include "store/store_slot.h"

namespace ram::node {

class LossWatch final : public machine::ChangeSink {
 public:
  using Lose = std::function<void(uint64_t owner)>;

  // `owners` outlives this. `lose` may be called for an owner that is already gone.
  LossWatch(NodeId self, const owners::Owners& owners, Lose lose);

  // A record of `origin` is about to be applied. `next` may be null.
  machine::ChangeSink* begin(NodeId origin, machine::ChangeSink* next);
  // A transaction of this node took effect, up to `revision`.
  void on_reply(Revision revision, const owners::Writers& writers) {
    if (!changes_.empty()) judge(revision, writers);
  }
  // The record was applied.
  void end() {
    if (!changes_.empty()) judge(changes_.back().revision, {});
  }

  // A snapshot replaced the state, which had the revision `before`. It does not say who wrote a
  // key, so each change counts as somebody else's.
  void on_snapshot(const store::StoreSlot& slot, Revision before);
  // The owners that have a key outside `slots`.
  std::set<uint64_t> owners_outside(SlotRange slots) const;
  // This node has no owners any more.
  void clear() { tables_.clear(); }

 private:
  // The condition under which a change to an owned key counts as made by its owner.
  enum class OwnIf : uint8_t {
    kNever,    // it came from another node, or from expiry or eviction
    kNamed,    // the write names the owner as its writer
    kUnnamed,  // the same, or it names no writer and the owner allows that
  };
  struct Change {
    Revision revision;
    uint32_t portion = 0;
    uint64_t owner = 0;
    OwnIf own_if = OwnIf::kNever;
    bool operator==(const Change&) const = default;
  };
  using Keys = std::map<std::string, uint64_t, std::less<>>;  // with their owners

  void on_published(const value::Operation& message) override;
  bool hears_deeds() const override;
  void on_done(const value::KeyEffect& deed) override;
  void on_portion(uint32_t number) override;
  void on_changed(Revision revision, std::string_view table, std::string_view key,
                  const value::Cell& cell) override;
  void on_series_stored(const value::Cell& cell) override;
  void on_cleared(Revision revision, std::string_view table) override;

  OwnIf own_if(const value::Cell& cell) const;
  // Stops tracking the key, and returns its owner; 0: it had none.
  uint64_t forget(std::string_view table, std::string_view key);
  void note(const Change& change);
  void judge(Revision up_to, const owners::Writers& writers);
  bool is_own(const Change& change, const owners::Writers& writers) const;

  const NodeId self_;
  const owners::Owners& owners_;
  const Lose lose_;
  std::map<std::string, Keys, std::less<>> tables_;  // none is empty

  // The record that is being applied.
  bool is_local_ = false;
  uint32_t portion_ = 0;
  machine::ChangeSink* next_ = nullptr;
  std::deque<Change> changes_;  // changes to owned keys that are not judged yet, by revision
};

}  // namespace ram::node
