%% @private
%% @doc The secondary index of one table of `ram_ets'. Each VM derives it from its own copy of the
%% table, so every kind of write reaches it: expiry, eviction and Redis clients too.
%%
%% One process builds the index, and then learns from the watch history which keys have changed. It
%% reads their rows from the store, so it never sees a part of a transaction. It adds a row's new
%% entries before it removes the old ones. If it cannot follow, it exits, its ETS tables go with it,
%% and {@link ram_ets_indexes} starts another.
%%
%% The index only proposes keys. The reader runs its specification on their rows, so a collision of
%% hashes or an outdated entry is harmless.
-module(ram_ets_index).

-export([keys/3, run/2]).
%% So that a code upgrade does not kill the process.
-export([follow/1]).
-export_type([t/0]).

-include("ram.hrl").

-define(PULL_EVERY_MS, 50).
%% A reader scans if the index takes longer to catch up.
-define(CATCH_UP_MS_MAX, 100).
%% The hash of a bag's row that cannot be decoded.
-define(DAMAGED, damaged).

-record(index, {
    options :: ram_options:t(),
    positions :: [pos_integer(), ...],
    process :: pid(),
    %% A hash is of a position and its value.
    entries :: ram_ets_entries:t(),
    %% A `set' of `{Key, Hashes}'.
    rows :: ets:table(),
    epoch :: ram_nif:epoch(),
    %% The index has all changes up to this revision, but for its last `left' ones.
    revision :: ram_nif:revision(),
    left = 0 :: non_neg_integer()
}).

-opaque t() :: #index{}.

%% Reading

%% @doc Passes the table's read barrier, and returns keys among which are those of all objects in
%% the range that match the pattern throughout the call. Returns `scan' if the index cannot tell.
-spec keys(tuple(), ram_range:t(), ram_options:t()) -> [binary()] | scan.
keys(Pattern, Range, #options{table = Table, definition = Definition} = Options) ->
    case ram_ets_indexes:find(Table) of
        #index{options = #options{definition = Definition}, positions = Positions} = Index ->
            case [hash(At, Pattern) || At <- Positions, At =< tuple_size(Pattern),
                                       ram_key:is_bound(element(At, Pattern))] of
                [] -> scan;
                Hashes -> current_keys(Hashes, Range, Index, Options)
            end;
        _ ->
            scan
    end.

%% A transaction starts again if the table changes between its two guards, so the entries are exact.
current_keys(Hashes, Range, Index, #options{table = Table} = Options) ->
    Keys = keys_at(ram_data:table_change(Options), Hashes, Range, Index),
    case Keys =/= scan andalso ram_transaction:is_running() of
        true ->
            _ = ram_transaction:table_change(Table),
            maps:keys(ram_transaction:own_writes(Table)) ++ Keys;
        false ->
            Keys
    end.

keys_at(Change, Hashes, Range, #index{entries = Entries, epoch = Epoch} = Index) ->
    try
        IsCurrent = Change =< Index#index.revision orelse await(Index),
        Keys = IsCurrent andalso not is_damaged(Index) andalso
            ram_ets_entries:fewest(Hashes, Range, Entries),
        case is_list(Keys) andalso ram_nif:epoch() =:= Epoch of
            true -> Keys;
            false -> scan
        end
    catch
        error:badarg -> scan  % the process has ended
    end.

await(#index{process = Process}) ->
    Alias = monitor(process, Process, [{alias, reply_demonitor}]),
    Process ! {catch_up, Alias},
    receive
        {Alias, current} -> true;
        {'DOWN', Alias, _, _, _} -> false
    after ?CATCH_UP_MS_MAX ->
        demonitor(Alias, [flush]),
        receive {Alias, current} -> true after 0 -> false end
    end.

%% A scan raises at such a row.
is_damaged(#index{options = #options{bag = Bag}, entries = Entries}) ->
    Bag =/= false andalso ram_ets_entries:has(?DAMAGED, Entries).

hash(Position, Tuple) ->
    erlang:phash2({Position, element(Position, Tuple)}, 1 bsl 32).

%% The process

%% @doc Exits with `deleted' if there is no such table, and with `{gap, Rows}' if it has missed
%% changes. It also ends when the table is cleared or replaced, and when the node does not serve.
-spec run(binary(), [pos_integer(), ...]) -> ok.
run(Table, Positions) ->
    Epoch = ram_nif:epoch(),
    %% Unlike ram_node:fence/1, this neither waits for a cluster nor starts one.
    Revision = ram_node:ask(fun(Ref) -> ram_nif:fence(Ref, ?DEFAULT_TIMEOUT_MS) end),
    try is_integer(Revision) andalso start(ram_catalog:find(Table, now), Positions, Epoch, Revision)
    of
        _ -> ok
    catch
        error:Reason when Reason =:= noproc; Reason =:= badarg -> ok;
        throw:{?REDEFINED, _} -> ok
    end.

-spec start(ram_options:t() | undefined, [pos_integer(), ...], ram_nif:epoch(),
            ram_nif:revision()) -> no_return().
start(undefined, _, Epoch, _) ->
    exit(case ram_nif:epoch() of Epoch -> deleted; _ -> normal end);
start(Options, Positions, Epoch, Revision) ->
    Index = #index{options = Options, positions = Positions, process = self(), epoch = Epoch,
                   revision = Revision, rows = ets:new(?MODULE, []),
                   entries = ram_ets_entries:new()},
    Built = build(ram_range:hashed(), Index),  % a read in key order would count as uses for LRU
    ok = ram_ets_indexes:publish(Options#options.table, Built),
    follow(Built).

%% It follows the history between chunks, or a large table could outlast that.
build(done, Index) ->
    Index;
build(Range, #index{options = Options} = Index) ->
    {Rows, Rest} = ram_data:range(Range, ?CHUNK_ROWS_MAX, Options),
    lists:foreach(fun({Key, Stored}) -> store(Key, Stored, Index) end, Rows),
    build(Rest, catch_up(Index)).

-spec follow(t()) -> no_return().
follow(#index{options = #options{table = Table}} = Index) ->
    Readers = readers(?PULL_EVERY_MS),
    Current = catch_up(Index),
    ok = ram_ets_indexes:publish(Table, Current),
    lists:foreach(fun(Alias) -> Alias ! {Alias, current} end, Readers),
    ?MODULE:follow(Current).

readers(Timeout) ->
    receive
        {catch_up, Alias} -> [Alias | readers(0)]
    after Timeout -> []
    end.

%% The revision is read first, so a table that has not changed until later has not until then.
catch_up(Index) ->
    catch_up(ram_nif:revision(), Index).

catch_up(Target, #index{options = Options, revision = Revision, left = Left} = Index) ->
    #options{table = Table} = Options,
    IsValid = is_integer(Target) andalso ram_nif:epoch() =:= Index#index.epoch andalso
        ram_catalog:find(Table, now) =:= Options,
    IsValid orelse exit(normal),
    case Left =:= 0 andalso (Revision >= Target orelse ram_node:table_change_now(Table) =< Revision)
    of
        true -> Index#index{revision = max(Revision, Target)};
        false -> catch_up(Target, pull(Index))
    end.

pull(#index{options = Options, revision = Revision, left = Left, rows = Rows} = Index) ->
    case ram_nif:changed_keys(Options#options.table, Revision, Left) of
        {[], Revision, Left} ->
            timer:sleep(1),  % a write is visible before it is in the history
            Index;
        {error, _, _} ->
            exit({gap, ets:info(Rows, size)});
        {Keys, Reached, LeftThere} ->
            Changed = lists:usort(Keys),
            ok = store_each(Changed, read(ram_range:listed(Changed), Options), Index),
            Index#index{revision = Reached, left = LeftThere};
        _ClearedOrStopped ->
            exit(normal)
    end.

read(done, _) ->
    [];
read(Range, Options) ->
    {Rows, Rest} = ram_data:range(Range, ?CHUNK_ROWS_MAX, Options),
    Rows ++ read(Rest, Options).

%% The rows are in the order of the keys, and a deleted key has none.
store_each([Key | Keys], [{Key, Stored} | Rows], Index) ->
    true = store(Key, Stored, Index),
    store_each(Keys, Rows, Index);
store_each([Key | Keys], Rows, Index) ->
    true = store(Key, none, Index),
    store_each(Keys, Rows, Index);
store_each([], [], _) ->
    ok.

store(Key, Stored, #index{entries = Entries, rows = Rows} = Index) ->
    Old = case ets:lookup(Rows, Key) of [{_, Hashes}] -> Hashes; [] -> [] end,
    New = hashes(Key, Stored, Index),
    _ = [ram_ets_entries:add(Hash, Key, Entries) || Hash <- ordsets:subtract(New, Old)],
    _ = [ram_ets_entries:remove(Hash, Key, Entries) || Hash <- ordsets:subtract(Old, New)],
    case New of
        Old -> true;
        [] -> ets:delete(Rows, Key);
        _ -> ets:insert(Rows, {Key, New})
    end.

hashes(Key, Stored, #index{options = Options, positions = Positions}) ->
    try ram_ets_row:decode(Key, Stored, Options) of
        Objects ->
            lists:usort([hash(At, Object) || Object <- Objects, At <- Positions,
                                             At =< tuple_size(Object)])
    catch
        error:badarg -> [?DAMAGED]
    end.
