%% @private
%% @doc The node, in C++ (beam/c_src).
%%
%% A function that takes a reference is asynchronous. The caller gets exactly one message
%% `{Ref, Result | stopped | failure()}', by the timeout if the function has one. So callers wait
%% without `after', and no reply can come late.
%%
%% Functions named `_dirty' run on a dirty scheduler. {@link ram_cost} says when to use them.
-module(ram_nif).

-export([encode_key/1, encode_key_dirty/1, encode_ordered_key/1, encode_ordered_key_dirty/1]).
-export([encode_term_dirty/1, decode_term/1, decode_term_dirty/1, decode_terms/3, decode_pairs/2]).
-export([send_dirty/2]).
-export([epoch/0, fetch/3, get/1, lookup/2, lookup_element/3, member/2, definition/2]).
-export([contains/3, read/3, ttl/2]).
-export([scan/2, range/4, walk/4, listed_rows/4, position/1]).
-export([cluster_time/0, expires_before/3, changed_keys/3]).
-export([await_key/4, fence/2, table_size/4, may_read/1, revision/0, table_change/1]).
-export([commit/3, commit_dirty/3, reserve/4, release/1, new_owner/1, drop_owner/0, watch/2]).
-export([start/1, stop/0, leave/0, available_memory/0]).
-export([set_join/1, status/1, members/1, evict/3, may_leave/1, recover/2]).
-export_type([read_mode/0, epoch/0, revision/0, operation/0, outcome/0, failure/0]).
-export_type([table/0, selection/0, row/0]).

-on_load(load/0).

-type read_mode() :: lease | now.
-type epoch() :: non_neg_integer().
-type revision() :: non_neg_integer().
-type milliseconds() :: non_neg_integer().

%% With a definition, a read answers `redefined()' if its snapshot has another one for the table.
-type table() :: binary() | {Name :: binary(), Definition :: binary()}.
-type redefined() :: {redefined, Definition :: binary()}.

%% The most rows to return. A filter leaves out rows that cannot match, and they do not count. With
%% `objects', small rows are decoded, as those of a `set' or an `ordered_set'.
-type selection() :: pos_integer() | {Limit :: pos_integer(), rows | objects, ram_ets_filter:t()}.
%% Consecutive decoded rows come as one tuple of their objects.
-type row() :: {Key :: binary(), Stored :: binary()} | {Objects :: tuple()}.

%% The conditions and edits of ram::Batch. The second element is the table, the third the key.
-type operation() ::
    {put | put_keeping_ttl | append, binary(), binary(), Value :: binary()}
    | {put, binary(), binary(), Value :: binary(), Ttl :: milliseconds()}
    | {set_ttl | set_ttl_if_none, binary(), binary(), Ttl :: milliseconds()}
    | {erase | take | remove_ttl | if_absent | if_present, binary(), binary()}
    | {add, binary(), binary(), integer()}
    | {clear | create_ordered | drop, binary()}
    | {if_unchanged, binary(), binary(), revision()}
    | {if_unchanged, binary(), revision()}
    | {if_epoch, epoch()}
    | {in_reservation, reference()}
    | {own, binary(), binary(), Owner :: pos_integer()}.

%% The answer is that of the first edit: a value, or else a number. Appends get the new length of
%% each value. `bad_number' is also for a value that would grow too long.
-type outcome() ::
    {ok, Answer :: binary() | integer() | [integer()], revision()} | conflict | bad_number.

-type looked_up() :: [tuple()] | {stored | bag | duplicate_bag, binary()}
                   | {row, binary(), binary()} | wait.

-type failure() ::
    {error, invalid | unavailable | joining | overloaded | out_of_memory | unknown_outcome,
     Text :: binary()}.

-define(NIF, erlang:nif_error(not_loaded)).

load() ->
    load_libcrypto_of_otp(),
    erlang:load_nif(filename:join(code:priv_dir(ram), "ram_nif"), 0).

%% The NIF and `crypto' share the libcrypto that is loaded first, and OTP may need a newer one than
%% the system has. While a release boots, `crypto' cannot be loaded on demand. Then its library is
%% opened here. The VM refuses it for this module and closes it, but libcrypto is never unloaded.
load_libcrypto_of_otp() ->
    _ = code:ensure_loaded(crypto) =:= {module, crypto} orelse
        erlang:load_nif(filename:join([code:priv_dir(crypto), "lib", "crypto"]), 0),
    ok.

-spec encode_key(term()) -> binary() | bad_key.
encode_key(_Key) -> ?NIF.

-spec encode_key_dirty(term()) -> binary() | bad_key.
encode_key_dirty(_Key) -> ?NIF.

-spec encode_ordered_key(term()) -> binary() | bad_key.
encode_ordered_key(_Key) -> ?NIF.

-spec encode_ordered_key_dirty(term()) -> binary() | bad_key.
encode_ordered_key_dirty(_Key) -> ?NIF.

%% @doc As `term_to_binary/1', which does not yield within a large tuple, map or integer.
-spec encode_term_dirty(term()) -> binary().
encode_term_dirty(_Term) -> ?NIF.

%% @doc As `binary_to_term/1', for bytes that are exactly one term and are quick to decode. They
%% must start at a byte boundary, as stored ones do.
-spec decode_term(binary()) -> {ok, term()} | error.
decode_term(_Bytes) -> ?NIF.

%% @doc The same for any term that is not compressed.
-spec decode_term_dirty(binary()) -> {ok, term()} | error.
decode_term_dirty(_Bytes) -> ?NIF.

%% @doc Decodes at most `Max' terms from the start of `Bytes', which lack the version byte, and puts
%% each in front of `List'. It stops after a few kilobytes, and before a large or malformed term.
-spec decode_terms(binary(), pos_integer(), list()) ->
    {Count :: non_neg_integer(), BytesUsed :: non_neg_integer(), list()}.
decode_terms(_Bytes, _Max, _List) -> ?NIF.

%% @doc The same for at most `Max' keys with their values, which it returns as a map.
-spec decode_pairs(binary(), pos_integer()) ->
    {Count :: non_neg_integer(), BytesUsed :: non_neg_integer(), map()}.
decode_pairs(_Bytes, _Max) -> ?NIF.

-spec send_dirty(pid(), term()) -> ok.
send_dirty(_Pid, _Message) -> ?NIF.

%% @doc Revisions can be compared only within one epoch. It changes when the node starts, stops, or
%% enters another cluster, as after a recovery.
-spec epoch() -> epoch().
epoch() -> ?NIF.

%% @doc The fast path of a read: encodes a small key, and decodes a small value. It answers `wait'
%% to everything that it cannot finish at once; then use {@link read/3}. An atom is the name that
%% the caller has given the table. `none' is a miss in a table that may not be a `set'.
-spec fetch(binary() | atom(), term(), read_mode()) ->
    {ok, term()} | {stored, binary()} | error | none | wait.
fetch(_Table, _Key, _Mode) -> ?NIF.

%% @doc The same without the value. A miss in a bag is `error' too.
-spec contains(binary(), term(), read_mode()) -> ok | error | none | wait.
contains(_Table, _Key, _Mode) -> ?NIF.

%% @doc As {@link fetch/3} of the default table with `lease', but a value that is stored as its
%% bytes or digits comes without a tuple. That leaves less garbage.
-spec get(term()) -> binary() | integer() | {ok, term()} | {stored, binary()} | error | wait.
get(_Key) -> ?NIF.

%% @doc The fast path of {@link ram_ets:lookup/2}, for a small key. It leaves a large or damaged row
%% to Erlang; that of an `ordered_set' comes with its key. It answers `wait' to everything else that
%% it cannot finish at once, and to every error.
-spec lookup(term(), term()) -> looked_up().
lookup(_Table, _Key) -> ?NIF.

%% @doc The same, but for a usual object of a `set' or `ordered_set' it decodes only one element.
%% The objects of a bag come with a tag.
-spec lookup_element(term(), term(), term()) -> {ok, term()} | {objects, [tuple()]} | looked_up().
lookup_element(_Table, _Key, _Position) -> ?NIF.

%% @doc The same for {@link ram_ets:member/2}.
-spec member(term(), term()) -> boolean() | wait.
member(_Table, _Key) -> ?NIF.

%% @doc The same for the stored definition of a table.
-spec definition(binary(), read_mode()) -> binary() | none | wait.
definition(_Table, _Mode) -> ?NIF.

%% @doc Returns the value, and the revision that last changed the key. After `wait', call
%% {@link await_key/4} and read with `now'. A key that holds a collection is a failure.
-spec read(table(), binary(), read_mode()) ->
    {binary() | none, revision()} | redefined() | wait | stopped | failure().
read(_Table, _Key, _Mode) -> ?NIF.

%% @doc As {@link read/3} with `now', for the time that the key has left.
-spec ttl(table(), binary()) ->
    {milliseconds() | infinity | none, revision()} | redefined() | stopped.
ttl(_Table, _Key) -> ?NIF.

%% @doc This node's estimate of the time in which TTLs count, in milliseconds.
-spec cluster_time() -> integer().
cluster_time() -> ?NIF.

%% @doc Whether the key is stored, with a deadline before that cluster time.
-spec expires_before(binary(), binary(), integer()) -> boolean().
expires_before(_Table, _Key, _Time) -> ?NIF.

%% @doc Returns some rows, the next cursor (0 at the end), and the table's last change.
-spec scan(table(), non_neg_integer()) ->
    {[{binary(), binary()}], non_neg_integer(), revision()} | redefined() | stopped.
scan(_Table, _Cursor) -> ?NIF.

%% @doc Returns the selected rows from the start of the range, the last key that it has examined
%% (`none' if the range has ended), and the table's last change. Under a lease, that may lack
%% writes outside the range. After `wait', call {@link fence/2} and read with `now'.
-spec range(table(), ram_range:t(), selection(), read_mode()) ->
    {[row()], binary() | none, revision()} | redefined() | wait | stopped | failure().
range(_Table, _Range, _Selection, _Mode) -> ?NIF.

%% @doc As {@link range/4}, for the rows of any table that follow a key, which need not exist. Their
%% order is that of `{position(Key), Key}'.
-spec walk(table(), binary() | none, selection(), read_mode()) ->
    {[row()], binary() | none, revision()} | redefined() | wait | stopped.
walk(_Table, _After, _Selection, _Mode) -> ?NIF.

%% @doc As {@link range/4}, for the rows of these keys. It counts no use of them.
-spec listed_rows(table(), [binary()], selection(), read_mode()) ->
    {[row()], binary() | none, revision()} | redefined() | wait | stopped.
listed_rows(_Table, _Keys, _Selection, _Mode) -> ?NIF.

-spec position(binary()) -> non_neg_integer() | stopped.
position(_Key) -> ?NIF.

%% @doc Answers `ok' when this node has every acknowledged write of the key.
-spec await_key(reference(), milliseconds(), binary(), binary()) -> ok.
await_key(_Ref, _Timeout, _Table, _Key) -> ?NIF.

%% @doc A read barrier for all keys. Answers with this node's revision after it.
-spec fence(reference(), milliseconds()) -> ok.
fence(_Ref, _Timeout) -> ?NIF.

-spec table_size(reference(), milliseconds(), binary(), read_mode()) -> ok.
table_size(_Ref, _Timeout, _Table, _Mode) -> ?NIF.

%% @doc Whether the key or table, if read after this call, needs no read barrier. With `none',
%% whether this node has a read lease.
-spec may_read({binary(), binary()} | binary() | none) -> boolean().
may_read(_KeyOrTable) -> ?NIF.

%% @doc The last revision that this node has applied.
-spec revision() -> revision() | stopped.
revision() -> ?NIF.

%% @doc The revision that last changed the table.
-spec table_change(binary()) -> revision() | stopped.
table_change(_Table) -> ?NIF.

%% @doc Answers with an {@link outcome()}.
-spec commit(reference(), milliseconds(), [operation()]) -> ok.
commit(_Ref, _Timeout, _Operations) -> ?NIF.

-spec commit_dirty(reference(), milliseconds(), [operation()]) -> ok.
commit_dirty(_Ref, _Timeout, _Operations) -> ?NIF.

%% @doc Answers `{ok, Reservation, Revision}' once other writes are held back, or `none' if so few
%% conflicts need no reservation. A commit with `{in_reservation, Reservation}' ends it.
-spec reserve(reference(), milliseconds(), non_neg_integer(), milliseconds()) -> ok.
reserve(_Ref, _Timeout, _Conflicts, _RunTime) -> ?NIF.

-spec release(reference()) -> ok.
release(_Reservation) -> ?NIF.

%% @doc Replaces this VM's owner. `Pid' is sent `owner_lost' when the new one loses its keys.
-spec new_owner(pid()) -> {ok, pos_integer()} | stopped | failure().
new_owner(_Pid) -> ?NIF.

-spec drop_owner() -> ok.
drop_owner() -> ?NIF.

%% @doc Sends the caller `{change, Cause, Key, Value}' for each change, and perhaps a last
%% {@link failure()}, until the result is garbage collected.
-spec watch(binary(), binary() | all) -> {ok, reference()} | stopped | failure().
watch(_Table, _Key) -> ?NIF.

%% @doc Reads one page of the watch history, after the change that `Left' more of its revision
%% follow. Returns the keys that have changed in the table, and the position that it has reached. It
%% fails if the history no longer has those changes. It runs on a dirty scheduler.
-spec changed_keys(binary(), revision(), Left :: non_neg_integer()) ->
    {[binary()], revision(), Left :: non_neg_integer()} | cleared | stopped | failure().
changed_keys(_Table, _Revision, _Left) -> ?NIF.

-spec start(#{atom() => term()}) -> ok | failure().
start(_Options) -> ?NIF.

-spec stop() -> ok | failure().
stop() -> ?NIF.

-spec leave() -> ok | failure().
leave() -> ?NIF.

%% @doc The memory of the machine or of the container, in bytes.
-spec available_memory() -> non_neg_integer().
available_memory() -> ?NIF.

-spec set_join([binary()]) -> ok | stopped | failure().
set_join(_Addresses) -> ?NIF.

-spec status(reference()) -> ok.
status(_Ref) -> ?NIF.

-spec members(reference()) -> ok.
members(_Ref) -> ?NIF.

-spec evict(reference(), milliseconds(), binary()) -> ok.
evict(_Ref, _Timeout, _Name) -> ?NIF.

-spec may_leave(reference()) -> ok.
may_leave(_Ref) -> ?NIF.

-spec recover(reference(), boolean()) -> ok.
recover(_Ref, _OthersAreDead) -> ?NIF.
