%% @private
%% @doc Writes to a `bag' or `duplicate_bag', in which all objects of a key are one row.
%%
%% An insert appends to the row without reading it, so it never conflicts. In a `bag' that leaves
%% repeats, which readers skip. An inserter removes them with a probability of twice its share of
%% the row. That is constant work on average, and keeps the repeats to about the size of the rest.
-module(ram_ets_bag).

-export([insert/2, rows/2, delete_object/3, select_delete/3]).

-include("ram.hrl").

%% A decoded row. A removal only takes the object out of `copies', so a batch of them passes over
%% the list once.
-record(row, {
    objects :: [tuple()],
    copies :: #{tuple() => pos_integer()},
    %% The objects by one of their elements, for the positions that patterns have bound.
    indexes = #{} :: #{pos_integer() => #{term() => [tuple()]}}
}).

%% A specification is first tried on so many objects at once.
-define(MATCH_CHUNK, 64).

-spec insert([tuple()], ram_options:t()) -> true.
insert([], Options) ->
    ram_data:confirm_skipped(Options);
insert(Objects, Options) ->
    Rows = rows(Objects, Options),
    append(Rows, Options) orelse insert_into_full(Rows, committed(Options)).

committed(#options{barrier = skipped} = Options) ->
    Options#options{barrier = ram_node:own_commit()};
committed(Options) ->
    Options.

%% Returns `false' if a row of a `bag' has no room.
append(Rows, #options{table = Table, bag = Type} = Options) ->
    case ram_data:commit([{append, Table, Key, Bytes} || {Key, Bytes} <- Rows], Options) of
        {ok, Lengths, _} ->
            Due = [Key || Type =:= bag, {{Key, Bytes}, Length} <- lists:zip(Rows, Lengths),
                          is_due(byte_size(Bytes), Length)],
            ok = try_compact(Due, committed(Options)),
            true;
        bad_number when Type =:= bag ->
            false;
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
    Compact = fun(#row{objects = Objects, copies = Copies} = Row) ->
        case length(Objects) > map_size(Copies) of
            true -> {ok, new(Row, Options)};
            false -> {ok, keep}
        end
    end,
    ok = rewrite(Key, Compact, Options);
compact(Keys, Options) ->
    Chunk = lists:sublist(Keys, ?CHUNK_ROWS_MAX),
    Rewrite = fun() ->
        ok = ram_catalog:confirm(Options),
        lists:foreach(fun(Key) -> compact([Key], Options) end, Chunk)
    end,
    Deadline = ram_deadline:in(?DEFAULT_TIMEOUT_MS),
    ok = ram_transaction:run(Rewrite, Options#options.barrier, Deadline),
    compact(lists:nthtail(length(Chunk), Keys), Options).

%% Without their repeats, the rows may have room. Callers take turns, because each decodes 16 MiB.
%% The one before may have made room, so each first tries to append again.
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
    Deadline = ram_deadline:in(?DEFAULT_TIMEOUT_MS),
    Run = fun() -> ram_transaction:run(Insert, Options#options.barrier, Deadline) end,
    InTurn = fun() -> append(Rows, Options) orelse Run() end,
    case ram_transaction:is_running() of
        true -> Run();
        false -> ram_turns:with({?MODULE, Table}, Deadline, InTurn) =/= taken orelse
                     ram_reservation:give_up()
    end.

%% @doc Removes all copies.
-spec delete_object(binary(), tuple(), ram_options:t()) -> true.
delete_object(Key, Object, Options) ->
    _ = rewrite(Key, fun(Row) -> remove([Object], Row, Options) end, Options),
    true.

%% @doc Removes the objects of one key for which a valid specification returns `true', and returns
%% their number. `Options' need no guard. Another process may do the matching, so it returns `false'
%% at once if the specification uses `self()'.
-spec select_delete(binary(), ets:match_spec(), ram_options:t()) -> non_neg_integer() | false.
select_delete(Key, Spec, Options) ->
    not uses_self(Spec) andalso remove_selected(Key, Spec, Options).

uses_self({self}) -> true;
uses_self([Head | Tail]) -> uses_self(Head) orelse uses_self(Tail);
uses_self(Tuple) when is_tuple(Tuple) -> uses_self(tuple_to_list(Tuple));
uses_self(Map) when is_map(Map) -> uses_self(maps:to_list(Map));
uses_self(_) -> false.

remove_selected(Key, Spec, #options{keypos = At} = Options) ->
    Compiled = ets:match_spec_compile(Spec),
    Bound = [Element || [{Head, _, _}] <- [Spec],
                        {Position, Pattern} = Element <- lists:enumerate(tuple_to_list(Head)),
                        Position =/= At, ram_key:is_bound(Pattern)],
    Remove = fun(Row) ->
        {Candidates, Indexed} = candidates(Bound, Row),
        remove(matching(Candidates, Compiled), Indexed, Options)
    end,
    %% The index is part of decoding, or building it could use up the time of every batch.
    Decode = fun(Stored) -> element(2, candidates(Bound, decode(Stored))) end,
    ram_catalog:retry(fun() ->
        Guarded = ram_catalog:describe(write, Options),
        ok = ram_catalog:confirm(Options),
        ram_data:modify(Key, {bag, Decode, Remove}, Guarded)
    end).

candidates([], #row{objects = Objects} = Row) ->
    {Objects, Row};
candidates([{Position, Element} | _] = Bound, #row{objects = Objects, indexes = Indexes} = Row) ->
    case Indexes of
        #{Position := Index} ->
            {maps:get(Element, Index, []), Row};
        _ ->
            Long = [Object || Object <- Objects, tuple_size(Object) >= Position],
            Index = maps:groups_from_list(fun(Object) -> element(Position, Object) end, Long),
            candidates(Bound, Row#row{indexes = Indexes#{Position => Index}})
    end.

matching([], _) ->
    [];
matching(Objects, Compiled) ->
    Matches = fun(Some) -> lists:member(true, ets:match_spec_run(Some, Compiled)) end,
    Chunk = lists:sublist(Objects, ?MATCH_CHUNK),
    [Object || Matches(Chunk), Object <- Chunk, Matches([Object])] ++
        matching(lists:nthtail(length(Chunk), Objects), Compiled).

remove(Unwanted, #row{copies = Copies} = Row, #options{bag = Type} = Options) ->
    Removed = maps:with(Unwanted, Copies),
    Count = case Type of bag -> map_size(Removed); _ -> lists:sum(maps:values(Removed)) end,
    case Count of
        0 -> {0, {Row, keep}};
        _ -> {Count, new(Row#row{copies = maps:without(Unwanted, Copies)}, Options)}
    end.

%% Appends cannot starve this, because it can get a reservation.
rewrite(Key, Change, Options) ->
    ram_data:modify(Key, {bag, fun decode/1, Change}, Options).

decode(none) ->
    #row{objects = [], copies = #{}};
decode(Stored) ->
    Objects = ram_value:decode_bag(Stored),
    Count = fun(Object, Copies) -> Copies#{Object => maps:get(Object, Copies, 0) + 1} end,
    #row{objects = Objects, copies = lists:foldl(Count, #{}, Objects)}.

new(#row{copies = Copies}, _) when map_size(Copies) =:= 0 ->
    none;
new(#row{objects = Objects, copies = Copies} = Row, Options) ->
    Encode = fun() ->
        Left = [Object || Object <- Objects, is_map_key(Object, Copies)],
        ram_value:encode_bag(case length(Left) > map_size(Copies) of
                                 true -> ram_ets_row:distinct(Left, Options);
                                 false -> Left
                             end)
    end,
    {Row, Encode}.
