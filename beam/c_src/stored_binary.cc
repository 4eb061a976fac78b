#include "beam/c_src/stored_binary.h"

#include <new>

#include "api/server_port.h"
#include "beam/c_src/call.h"
#include "beam/c_src/nifs.h"

namespace ram::beam {
namespace {

ErlNifResourceType* shared_bytes_type = nullptr;

Term make_shared_binary(ErlNifEnv* env, const SharedBytes& bytes) {
  void* const resource = enif_alloc_resource(shared_bytes_type, sizeof(SharedBytes));
  new (resource) SharedBytes(bytes);
  const Term term = enif_make_resource_binary(env, resource, bytes.view().data(), bytes.size());
  enif_release_resource(resource);
  return term;
}

}  // namespace

bool nif::open_shared_bytes_type(ErlNifEnv* env) {
  const auto destroy = [](ErlNifEnv*, void* resource) {
    static_cast<SharedBytes*>(resource)->~SharedBytes();
  };
  const auto flags = static_cast<ErlNifResourceFlags>(ERL_NIF_RT_CREATE | ERL_NIF_RT_TAKEOVER);
  shared_bytes_type =
      enif_open_resource_type(env, nullptr, "shared_bytes", destroy, flags, nullptr);
  return shared_bytes_type != nullptr;
}

std::optional<Term> make_stored_binary(ErlNifEnv* env, const Moment& moment, std::string_view table,
                                       std::string_view key, const View& string) {
  if (string.bytes() >= kSharedStringBytesMin) {
    if (const auto large = find_large_string(moment, table, key)) {
      return make_shared_binary(env, large->bytes);
    }
    if (string.bytes() > kInlineCopyBytesMax && on_normal_scheduler()) return std::nullopt;
  }
  charge(env, string.bytes() / kCopyBytesPerPercent);
  return make_binary(env, string.string());
}

}  // namespace ram::beam
