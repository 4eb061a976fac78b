// The geo commands. They keep positions in a sorted set (geo.h), and log only its operations.
#include <array>
#include <charconv>
#include <cmath>
#include <memory>
#include <optional>
#include <string>

#include "api/detail.h"
#include "resp/data/collections.h"
#include "resp/data/common_replies.h"
#include "resp/data/geo.h"
#include "resp/data/geo_search.h"
#include "resp/protocol/scores.h"
#include "resp/registry/command_table.h"
#include "resp/registry/missing_options.h"
#include "resp/registry/run_memory.h"
#include "resp/registry/stream.h"
#include "value/arguments.h"
#include "value/collections/sorted_set.h"

namespace ram::resp {
namespace {
namespace geo_family {

using std::string_view;

// ---- arguments and replies ----

double take_number(Args& args, string_view error) {
  const std::optional<double> number = parse_score(args.next());
  args.require(number.has_value(), error);
  return number.value_or(0);
}

// The result is valid even after an error.
geo::Point take_point(Args& args) {
  const geo::Point point{take_number(args, kNotAScore), take_number(args, kNotAScore)};
  if (geo::is_valid(point)) return point;
  args.fail("ERR invalid longitude,latitude pair " + std::to_string(point.longitude) + "," +
            std::to_string(point.latitude));
  return {};
}

double take_unit_meters(Args& args) {
  return args.choice<double>({{"M", 1}, {"KM", 1'000}, {"FT", 0.3048}, {"MI", 1609.34}},
                             "ERR unsupported unit provided. please use M, KM, FT, MI");
}

// With four decimals.
void write_distance(Reply& reply, double distance) {
  constexpr int64_t kScale = 10'000;
  const int64_t scaled = std::llrint(distance * kScale);
  std::string decimals = std::to_string(kScale + scaled % kScale);
  decimals[0] = '.';
  reply.bulk(std::to_string(scaled / kScale) + decimals);
}

// With up to 17 decimals.
void write_point(Reply& reply, geo::Point point) {
  reply.array(2);
  for (const double degrees : {point.longitude, point.latitude}) {
    std::array<char, 32> bytes{};
    string_view text(bytes.data(), std::to_chars(bytes.data(), bytes.data() + bytes.size(), degrees,
                                                 std::chars_format::fixed, 17)
                                       .ptr);
    text = text.substr(0, text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.remove_suffix(1);
    reply.version() == Version::k3 ? reply.raw("," + std::string(text) + "\r\n") : reply.bulk(text);
  }
}

// ---- single members ----

void geoadd(WriteCall& call, Reply& error) {
  constexpr uint32_t kBothConditions = value::kScoreIfAbsent | value::kScoreIfPresent;
  Args args(call.words, error, 2);
  value::Operation add{.kind = value::kSortedSetAdd, .table = call.table, .key = call.words[1]};
  while (true) {
    if (args.flag("NX")) {
      add.flags |= value::kScoreIfAbsent;
    } else if (args.flag("XX")) {
      add.flags |= value::kScoreIfPresent;
    } else if (args.flag("CH")) {
      add.flags |= value::kScoreCountsChanges;
    } else {
      break;
    }
  }
  args.require(args.more() && args.left() % 3 == 0);
  args.require((add.flags & kBothConditions) != kBothConditions);
  value::ArgumentWriter members;
  while (args.more()) {
    members.add_score(geo::score_of(take_point(args)));
    members.add(args.next());
  }
  if (!args.ok()) return;
  Detail::add(call.batch, members.in(add));
  call.answer = answer_count;
}

std::optional<geo::Point> position_of(const View& set, string_view member) {
  const std::optional<Element> found = set.find(member);
  return found ? std::optional(geo::point_of(found->score)) : std::nullopt;
}

template <bool kAsGeohash>
void positions(ReadCall& call, Reply& reply) {
  const View set = call.view(call.words[1], Kind::kSortedSet);
  const auto write = [&set](Reply& out, string_view member) {
    if (const std::optional<geo::Point> point = position_of(set, member)) {
      kAsGeohash ? out.bulk(geo::geohash_of(*point)) : write_point(out, *point);
    } else {
      kAsGeohash ? out.null() : out.null_array();
    }
    return true;
  };
  stream(call, reply, each_of(call.words.subspan(2)), write, array_of_count);
}

void geodist(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 4);
  const double unit_meters = args.left() == 1 ? take_unit_meters(args) : 1;
  if (!args.finish()) return;
  const View set = call.view(call.words[1], Kind::kSortedSet);
  const std::optional<geo::Point> from = position_of(set, call.words[2]);
  const std::optional<geo::Point> to = position_of(set, call.words[3]);
  if (!from || !to) return reply.null();
  write_distance(reply, geo::meters_between(*from, *to) / unit_meters);
}

// ---- the request of a search ----

enum class Form : uint8_t { kRadius, kRadiusByMember, kSearch };

constexpr KeySpec store_key(Form form, bool of_distances) {
  return key_after(of_distances ? "STOREDIST" : "STORE", form == Form::kRadius ? 6 : 5,
                   use::kOverwrite);
}

constexpr size_t source_position(Form form, bool may_store) {
  return form == Form::kSearch && may_store ? 2 : 1;
}

struct Request {
  geo::Query query;
  bool with_distance = false;
  bool with_score = false;
  bool with_point = false;
  size_t destination_at = 0;  // its position among the words; 0: none
  bool stores_distances = false;

  size_t details() const { return size_t{with_distance} + with_score + with_point; }
};

class RequestParser {
 public:
  RequestParser(Words words, const View& set, Form form, bool may_store, Reply& error)
      : words_(words),
        set_(set),
        form_(form),
        may_store_(may_store),
        args_(words, error, source_position(form, may_store) + 1) {}

  // On failure, writes the error and returns nullopt.
  std::optional<Request> parse() {
    if (form_ == Form::kSearch) {
      request_.destination_at = may_store_ ? 1 : 0;
    } else if (form_ == Form::kRadius || set_.exists()) {
      form_ == Form::kRadius ? take_centre() : take_member();
      take_circle();
    } else {
      // Without the key, Redis checks neither the radius nor its unit.
      for (int i = 0; i < 3; ++i) args_.next();
    }
    while (args_.more()) {
      args_.require(take_reply_option() ||
                    (form_ == Form::kSearch ? take_search_option() : take_store_option()));
    }
    check();
    geo::Query& query = request_.query;
    if (query.count != UINT64_MAX && !query.takes_any && query.order == geo::Order::kAsFound) {
      query.order = geo::Order::kNearestFirst;
    }
    return args_.ok() ? std::optional(request_) : std::nullopt;
  }

 private:
  geo::Area& area() { return request_.query.area; }

  void take_centre() {
    has_centre_ = true;
    area().centre = take_point(args_);
  }
  void take_member() {
    has_member_ = true;
    const std::optional<geo::Point> point = position_of(set_, args_.next());
    args_.require(point || !set_.exists(), "ERR could not decode requested zset member");
    area().centre = point.value_or(geo::Point());
  }
  void take_circle() {
    has_circle_ = true;
    area().half_width = area().half_height = take_number(args_, "ERR need numeric radius");
    args_.require(area().half_width >= 0, "ERR radius cannot be negative");
    area().unit_meters = take_unit_meters(args_);
  }
  void take_box() {
    area().is_box = true;
    area().half_width = take_number(args_, "ERR need numeric width") / 2;
    area().half_height = take_number(args_, "ERR need numeric height") / 2;
    args_.require(area().half_width >= 0 && area().half_height >= 0,
                  "ERR height or width cannot be negative");
    area().unit_meters = take_unit_meters(args_);
  }

  // These three return false if the next argument is none of their options.

  bool take_reply_option() {
    if (args_.flag("WITHDIST")) {
      request_.with_distance = true;
    } else if (args_.flag("WITHHASH")) {
      request_.with_score = true;
    } else if (args_.flag("WITHCOORD")) {
      request_.with_point = true;
    } else if (args_.flag("ASC")) {
      request_.query.order = geo::Order::kNearestFirst;
    } else if (args_.flag("DESC")) {
      request_.query.order = geo::Order::kFarthestFirst;
    } else if (args_.flag("ANY")) {
      request_.query.takes_any = true;
    } else if (args_.option("COUNT")) {
      request_.query.count =
          static_cast<uint64_t>(args_.integer_in(1, INT64_MAX, "ERR COUNT must be > 0"));
    } else {
      return false;
    }
    return true;
  }

  bool take_search_option() {
    if (!has_centre_ && args_.option("FROMMEMBER")) {
      take_member();
    } else if (!has_member_ && args_.option("FROMLONLAT", 2)) {
      take_centre();
    } else if (!area().is_box && args_.option("BYRADIUS", 2)) {
      take_circle();
    } else if (!has_circle_ && args_.option("BYBOX", 3)) {
      take_box();
    } else if (may_store_ && args_.flag("STOREDIST")) {
      request_.stores_distances = true;
    } else if (args_.flag("BYPOLYGON")) {
      args_.fail(kNoPolygon.error());
    } else {
      return false;
    }
    return true;
  }

  bool take_store_option() {
    if (!may_store_) return false;
    request_.stores_distances = args_.option("STOREDIST");
    if (!request_.stores_distances && !args_.option("STORE")) return false;
    request_.destination_at = words_.size() - args_.left();
    args_.next();
    // ACL checks and the order of a pipeline know only the keys that the specs find.
    args_.require(
        request_.destination_at == store_key(form_, request_.stores_distances).find(words_).begin,
        "ERR the words STORE and STOREDIST may each be given only once");
    return true;
  }

  void check() {
    const bool is_search = form_ == Form::kSearch;
    if (request_.destination_at != 0 && request_.details() > 0) {
      args_.fail(std::string(is_search ? "ERR GEOSEARCHSTORE" : "ERR STORE option in GEORADIUS") +
                 " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    const auto lacks = [this](const std::string& options) {
      args_.fail("ERR exactly one of " + options + " can be specified for " +
                 std::string(words_[0]));
    };
    if (is_search && !has_member_ && !has_centre_) lacks("FROMMEMBER or FROMLONLAT");
    if (is_search && !has_circle_ && !area().is_box) lacks("BYRADIUS and BYBOX");
    args_.require(!request_.query.takes_any || request_.query.count != UINT64_MAX,
                  "ERR the ANY argument requires COUNT argument");
  }

  const Words words_;
  const View& set_;
  const Form form_;
  const bool may_store_;
  Args args_;
  Request request_;
  bool has_centre_ = false;
  bool has_member_ = false;
  bool has_circle_ = false;
};

// ---- searches ----

void write_match(Reply& out, const Request& request, const geo::Match& match) {
  if (request.details() > 0) out.array(1 + request.details());
  out.bulk(match.member);
  if (request.with_distance) write_distance(out, match.meters / request.query.area.unit_meters);
  if (request.with_score) out.integer(static_cast<int64_t>(match.score));
  if (request.with_point) write_point(out, geo::point_of(match.score));
}

template <Form kForm>
void search_and_reply(ReadCall& call, Reply& reply) {
  const View set = call.view(call.words[1], Kind::kSortedSet);
  const std::optional<Request> request =
      RequestParser(call.words, set, kForm, /*may_store=*/false, reply).parse();
  if (!request) return;
  const auto write_slice = [&](Reply& out, Progress& progress) {
    if (progress.position == 0) progress.state = std::make_shared<geo::Search>(set, request->query);
    progress.position = 1;
    auto& search = *static_cast<geo::Search*>(progress.state.get());
    const size_t most = call.context.keys_per_turn;
    // Without a `progress` the work of this turn would be lost.
    if (call.progress == nullptr && search.candidates() > most) return;
    search.examine(most);
    if (search.candidates() > 0) return;
    const size_t start = out.output().size();
    for (size_t written = 0; search.matches_left() > 0; ++written, ++progress.count) {
      if (written == most || out.output().size() - start > call.context.turn_bytes_max) return;
      write_match(out, *request, search.take());
    }
    progress.position = 0;
    progress.state.reset();
  };
  stream_slices(call, reply, write_slice, array_of_count, "use COUNT");
}

void write_all(const UpdateCall& call, const Request& request, geo::Search& search, Reply& reply) {
  const size_t start = reply.output().size();
  reply.array(search.matches_left());
  while (search.matches_left() > 0) {
    write_match(reply, request, search.take());
    if (reply.output().size() - start <= call.context.reply_bytes_max) continue;
    reply.output().resize(start);
    return reply.error("ERR the reply would be larger than " +
                       std::to_string(call.context.reply_bytes_max) + " bytes: use COUNT");
  }
}

template <Form kForm>
void search_or_store(UpdateCall& call, Reply& reply) {
  const View set = call.view(call.words[source_position(kForm, true)], Kind::kSortedSet);
  const std::optional<Request> request =
      RequestParser(call.words, set, kForm, /*may_store=*/true, reply).parse();
  if (!request) return;
  geo::Search search(set, request->query);
  if (call.moves_to_worker(search.candidates())) return;
  while (search.candidates() > 0) {
    search.examine(kElementsPerCheck);
    if (search.candidates() > 0 && !may_go_on(call.memory)) return reply.error(kNoClientMemory);
  }
  if (request->destination_at == 0) return write_all(call, *request, search, reply);

  Replacement result(call, call.table, call.words[request->destination_at], Kind::kSortedSet);
  for (bool has_room = true; has_room && search.matches_left() > 0;) {
    const geo::Match match = search.take();
    const double distance = match.meters / request->query.area.unit_meters;
    has_room = result.add(
        {.key = match.member, .score = request->stores_distances ? distance : match.score});
  }
  if (result.store(kForm == Form::kSearch ? "z geosearchstore" : "z georadiusstore", reply)) {
    reply.integer(result.size());
  }
}

// ---- the rows ----

constexpr string_view kMemberCost = "O(log n) for each member, n: the set's size";
constexpr string_view kSearchCost =
    "O(log n + m + r log m), n: the set's size, m: members in and near the area, r: results";
constexpr string_view kReplyOrCount = "as GEOSEARCH; with a destination, as GEOSEARCHSTORE";

constexpr KeySpecs source_and_destinations(Form form) {
  return {key_at(1, use::kRead), store_key(form, false), store_key(form, true)};
}

const Command kRows[] = {
    row("geoadd", "key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]", -5,
        kWrite | kDenyOom, one_key(use::kChange), kMemberCost,
        "Adds members to a sorted set, with their positions as scores. The options are those of "
        "ZADD.",
        "integer: the new members; with CH also those that have moved", geoadd, "0.4.0"),
    row("geodist", "key member1 member2 [M|KM|FT|MI]", -4, kReadonly, one_key(use::kRead),
        kMemberCost, "The distance between two members, in meters by default.",
        "bulk; null if one is absent", geodist, "0.4.0"),
    row("geohash", "key [member [member ...]]", -2, kReadonly, one_key(use::kRead), kMemberCost,
        "The positions of members as geohash strings.", "array; null for an absent member",
        positions<true>, "0.4.0"),
    row("geopos", "key [member [member ...]]", -2, kReadonly, one_key(use::kRead), kMemberCost,
        "The positions of members.", "array of longitude and latitude; null for an absent member",
        positions<false>, "0.4.0"),
    row("georadius",
        "key longitude latitude radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] "
        "[COUNT count [ANY]] [ASC|DESC] [STORE destination | STOREDIST destination]",
        -6, kWrite | kDenyOom, source_and_destinations(Form::kRadius), kSearchCost,
        "The older form of GEOSEARCH and GEOSEARCHSTORE. It runs as an optimistic transaction even "
        "without a destination.",
        kReplyOrCount, search_or_store<Form::kRadius>, "0.4.0"),
    row("georadius_ro",
        "key longitude latitude radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] "
        "[COUNT count [ANY]] [ASC|DESC]",
        -6, kReadonly, one_key(use::kRead), kSearchCost, "GEORADIUS as a plain read.",
        "as GEOSEARCH", search_and_reply<Form::kRadius>, "0.4.0"),
    row("georadiusbymember",
        "key member radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] "
        "[ASC|DESC] [STORE destination | STOREDIST destination]",
        -5, kWrite | kDenyOom, source_and_destinations(Form::kRadiusByMember), kSearchCost,
        "GEORADIUS around a member.", kReplyOrCount, search_or_store<Form::kRadiusByMember>,
        "0.4.0"),
    row("georadiusbymember_ro",
        "key member radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] "
        "[ASC|DESC]",
        -5, kReadonly, one_key(use::kRead), kSearchCost, "GEORADIUSBYMEMBER as a plain read.",
        "as GEOSEARCH", search_and_reply<Form::kRadiusByMember>, "0.4.0"),
    row("geosearch",
        "key [FROMMEMBER member | FROMLONLAT longitude latitude] "
        "[BYRADIUS radius M|KM|FT|MI | BYBOX width height M|KM|FT|MI] [ASC|DESC] "
        "[COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
        -7, kReadonly, one_key(use::kRead), kSearchCost,
        "The members in a circle or a box. One FROM and one BY option are required. COUNT returns "
        "the nearest members, or with ANY the first that are found.",
        "array of members; with WITH options, each is an array of member, distance, score and "
        "position",
        search_and_reply<Form::kSearch>, "0.4.0"),
    row("geosearchstore",
        "destination source [FROMMEMBER member | FROMLONLAT longitude latitude] "
        "[BYRADIUS radius M|KM|FT|MI | BYBOX width height M|KM|FT|MI] [ASC|DESC] "
        "[COUNT count [ANY]] [STOREDIST]",
        -8, kWrite | kDenyOom, {key_at(1, use::kOverwrite), key_at(2, use::kRead)}, kSearchCost,
        "Stores the result of GEOSEARCH as a sorted set. With STOREDIST the scores are the "
        "distances.",
        "integer: the members stored", search_or_store<Form::kSearch>, "0.4.0"),
};

}  // namespace geo_family
}  // namespace

std::span<const Command> geo_commands() {
  return geo_family::kRows;
}

}  // namespace ram::resp
