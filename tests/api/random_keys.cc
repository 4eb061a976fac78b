// Prints random keys and integer values of a TypedTable, for compare_keys.escript. Each line is the
// Erlang term {key or value, Term, Bytes}.
//
//   random_keys SEED

#include <concepts>
#include <cstdint>
#include <cstdio>
#include <random>
#include <string>
#include <tuple>

#include "ram/codec.h"

namespace {

enum class Shelf : int16_t {};

template <class T>
void draw(std::mt19937_64& random, T& number) {
  // Powers of two and their neighbours are where the length of the encoding changes.
  const uint64_t bits =
      random() % 2 == 0 ? random() >> random() % 64 : (1ULL << random() % 64) + random() % 3 - 1;
  number = static_cast<T>(random() % 2 == 0 ? bits : 0 - bits);
}
void draw(std::mt19937_64& random, std::string& text) {
  text.resize(random() % 6);
  for (char& byte : text) byte = static_cast<char>(random() % 2 == 0 ? random() % 3 : random());
}
template <class... Parts>
void draw(std::mt19937_64& random, std::tuple<Parts...>& tuple) {
  std::apply([&](Parts&... part) { (draw(random, part), ...); }, tuple);
}

std::string term_of(std::integral auto number) {
  return std::to_string(number);
}
std::string term_of(Shelf shelf) {
  return term_of(static_cast<int16_t>(shelf));
}
std::string term_of(const std::string& bytes) {
  std::string list;
  for (const char byte : bytes) {
    list += (list.empty() ? "" : ",") + std::to_string(static_cast<unsigned char>(byte));
  }
  return "<<" + list + ">>";
}
template <class... Parts>
std::string term_of(const std::tuple<Parts...>& tuple) {
  std::string list =
      std::apply([](const Parts&... part) { return (("," + term_of(part)) + ...); }, tuple);
  list.front() = '{';
  return list + '}';
}

template <class T, class Codec = ram::KeyCodec<T>>
void print(std::mt19937_64& random, const char* role = "key") {
  T drawn{};
  draw(random, drawn);
  std::printf("{%s,%s,%s}.\n", role, term_of(drawn).c_str(), term_of(Codec::encode(drawn)).c_str());
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 2) return 2;
  std::mt19937_64 random(std::stoull(arguments[1]));
  for (int i = 0; i < 1'000; ++i) {
    print<int8_t>(random);
    print<uint32_t>(random);
    print<int64_t>(random);
    print<uint64_t>(random);
    print<Shelf>(random);
    print<std::tuple<std::string, int>>(random);
    print<std::tuple<uint64_t, std::tuple<std::string, Shelf>, std::tuple<std::string>>>(random);
    print<int64_t, ram::Codec<int64_t>>(random, "value");
  }
}
