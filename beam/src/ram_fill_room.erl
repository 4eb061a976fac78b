%% @private
%% @doc Keeps `get_or_store' out of the last eighth of the memory limit, unless its keys can be
%% evicted. That room is for data that cannot be computed again: sessions, counters, names, locks.
-module(ram_fill_room).

-export([has_room/1, with/3]).

-include("ram.hrl").

%% So many stores may be under way in this VM without counting each other.
-define(CONCURRENT_STORES, 1024).
%% The system table and the key of the policy that a Redis client has set for the cluster.
-define(SETTINGS, <<"settings", 0:(8 * (?TABLE_BYTES_MAX + 1 - 8))>>).
-define(POLICY, <<"maxmemory-policy">>).

-spec has_room(ram_options:t()) -> boolean().
has_room(Options) ->
    is_evictable(Options) orelse element(1, room()) > 0.

%% @doc Calls `Store' if there is room for `Bytes', or else raises `{not_applied, out_of_memory}'.
%% In a transaction, which an error would abort, it returns `false' instead.
-spec with(non_neg_integer(), fun(() -> boolean()), ram_options:t()) -> boolean().
with(Bytes, Store, Options) ->
    case {is_evictable(Options), ram_transaction:is_running()} of
        {true, _} -> Store();
        {false, true} -> element(1, room()) >= Bytes andalso Store();
        {false, false} -> store(Bytes, Store)
    end.

%% Near the limit, stores take turns, so that each sees the memory that the others have taken.
store(Bytes, Store) ->
    case free_bytes_after(Bytes) >= ?CONCURRENT_STORES * Bytes of
        true ->
            Store();
        false ->
            InTurn = fun() -> _ = free_bytes_after(Bytes), Store() end,
            case ram_turns:with(?MODULE, ram_deadline:in(?DEFAULT_TIMEOUT_MS), InTurn) of
                taken -> ram_error:raise({not_applied, overloaded}, "too many stores are waiting");
                Stored -> Stored
            end
    end.

free_bytes_after(Bytes) ->
    {ForCaches, Free} = room(),
    ForCaches >= Bytes orelse
        ram_error:raise({not_applied, out_of_memory},
                        "the last eighth of max_memory is kept for data that is no cache"),
    Free - Bytes.

%% The bytes that are left for caches, and for all data.
room() ->
    #{max_memory := Limit, memory := Used} = ram_node:figures(),
    {Limit - Limit div 8 - Used, Limit - Used}.

is_evictable(#options{ttl = Ttl}) ->
    case policy() of
        Policy when Policy =:= <<"refuse">>; Policy =:= <<"noeviction">> -> false;
        <<"volatile", _/binary>> -> is_integer(Ttl);
        <<"expire_first">> -> is_integer(Ttl);
        _ -> true
    end.

policy() ->
    case ram_node:read_now(?SETTINGS, ?POLICY) of
        {none, _} -> atom_to_binary(ram_cluster:when_full());
        {Set, _} -> Set
    end.
