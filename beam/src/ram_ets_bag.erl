%% @private
%% @doc Writes to a `bag' or `duplicate_bag', in which all objects of a key are one row.
%%
%% An insert appends to the row without reading it, so it never conflicts. In a `bag' that leaves
%% repeats, which readers skip. An inserter removes them with a probability of twice its share of
%% the row. That is constant work on average, and keeps the repeats to about the size of the rest.
-module(ram_ets_bag).

-export([insert/2, rows/2, delete_object/3]).

-include("ram.hrl").

-spec insert([tuple()], ram_options:t()) -> true.
insert([], _) ->
    true;
insert(Objects, #options{table = Table, bag = Type} = Options) ->
    Rows = rows(Objects, Options),
    case ram_data:commit([{append, Table, Key, Bytes} || {Key, Bytes} <- Rows], Options) of
        {ok, Lengths, _} ->
            Due = [Key || Type =:= bag, {{Key, Bytes}, Length} <- lists:zip(Rows, Lengths),
                          is_due(byte_size(Bytes), Length)],
            ok = try_compact(Due, Options),
            true;
        bad_number when Type =:= bag ->
            insert_into_full(Rows, Options);
        bad_number ->
            ram_value:bag_is_full()
    end.

%% @doc The encoded key and objects of each row that these objects make.
-spec rows([tuple()], ram_options:t()) -> [{binary(), binary()}].
rows(Objects, Options) ->
    ByKey = maps:groups_from_list(fun(Object) -> ram_ets_row:key(Object, Options) end, Objects),
    [{Key, ram_ets_row:encode(Key, ram_ets_row:distinct(Group, Options), Options)}
     || {Key, Group} <- maps:to_list(ByKey)].

%% Leaves the caller's `rand' state alone.
is_due(Appended, Length) ->
    Appended < Length andalso erlang:phash2(make_ref(), Length) < 2 * Appended.

%% The insert was applied, so it must neither fail nor start again. A later one compacts instead.
try_compact(Keys, Options) ->
    try
        compact(Keys, Options)
    catch
        error:Reason when Reason =:= badarg; Reason =:= noproc; element(1, Reason) =:= timeout;
                          element(1, Reason) =:= not_applied -> ok;
        throw:?START_AGAIN -> ok
    end.

%% Several rows share a commit, or a long list would take a round trip for each of its keys.
compact([], _) ->
    ok;
compact([Key], Options) ->
    rewrite(Key, fun lists:uniq/1, Options);
compact(Keys, Options) ->
    Chunk = lists:sublist(Keys, ?CHUNK_ROWS_MAX),
    Rewrite = fun() ->
        ok = ram_catalog:confirm(Options),
        lists:foreach(fun(Key) -> compact([Key], Options) end, Chunk)
    end,
    ok = ram_transaction:run(Rewrite, ram_deadline:in(?DEFAULT_TIMEOUT_MS)),
    compact(lists:nthtail(length(Chunk), Keys), Options).

%% Without their repeats, the rows may have room.
insert_into_full(Rows, #options{table = Table} = Options) ->
    Merge = fun({Key, New}) ->
        Old = ram_ets_row:decode(Key, ram_data:read(Key, Options), Options),
        {put_keeping_ttl, Table, Key,
         ram_value:encode_bag(lists:uniq(Old ++ ram_value:decode_bag(New)))}
    end,
    Insert = fun() ->
        ok = ram_catalog:confirm(Options),
        {ok, _, _} = ram_data:commit(lists:map(Merge, Rows), Options),
        true
    end,
    ram_transaction:run(Insert, ram_deadline:in(?DEFAULT_TIMEOUT_MS)).

%% @doc Removes all copies.
-spec delete_object(binary(), tuple(), ram_options:t()) -> true.
delete_object(Key, Object, Options) ->
    Remove = fun(Objects) ->
        case lists:member(Object, Objects) of
            true -> ram_ets_row:distinct([Each || Each <- Objects, Each =/= Object], Options);
            false -> Objects
        end
    end,
    ok = rewrite(Key, Remove, Options),
    true.

%% `Filter' only removes objects. Appends cannot starve this, because it can get a reservation.
rewrite(Key, Filter, Options) ->
    Step =
        fun(none) ->
                {ok, keep};
           (Stored) ->
                Objects = ram_value:decode_bag(Stored),
                case Filter(Objects) of
                    [] -> {ok, none};
                    Left when length(Left) =:= length(Objects) -> {ok, keep};
                    Left -> {ok, ram_value:encode_bag(Left)}
                end
        end,
    ok = ram_data:modify(Key, Step, Options).
