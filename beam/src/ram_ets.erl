%% @doc Replicated tables with the interface of `ets'.
%%
%% Each function behaves like its namesake in `ets' on a named, public table.
%% docs/embedding/ets-and-mnesia.md lists all differences. The main ones:
%% <ul>
%% <li>A table has no owner. It exists on all nodes until {@link delete/1}.</li>
%% <li>Each call on one key, and each insert of a list, is atomic and linearizable. A traversal goes
%% in chunks: it sees every object once that exists throughout, but is no snapshot. Use
%% {@link ram:transaction/1} for that.</li>
%% <li>Keys and objects have the limits of {@link ram:key()} and {@link ram:value()}, and calls can
%% raise a {@link ram:error()}.</li>
%% </ul>
%% In a `set' or `ordered_set' with `keypos' 1, the object `{Key, Value}' is what
%% `ram:put(Key, Value, #{table => Table})' writes.
-module(ram_ets).

-export([new/2, delete/1, delete_all_objects/1, info/1, info/2, all/0, whereis/1, safe_fixtable/2]).
-export([insert/2, insert_new/2, lookup/2, lookup_element/3, lookup_element/4, member/2, delete/2,
         delete_object/2, take/2, update_counter/3, update_counter/4, update_element/3,
         update_element/4]).
-export([first/1, next/2, last/1, prev/2, foldl/3, foldr/3, tab2list/1, table/1]).
-export([first_lookup/1, next_lookup/2, last_lookup/1, prev_lookup/2]).
-export([select/1, select/2, select/3, select_count/2, select_delete/2, match/2, match_object/2,
         match_delete/2, select_reverse/1, select_reverse/2, select_reverse/3]).
-export([select_replace/2, match/1, match/3, match_object/1, match_object/3]).
-export([tab2file/2, tab2file/3, file2tab/1, file2tab/2, init_table/2, from_dets/2, to_dets/2]).
-export([await_index/2, take/3]).
-export_type([table/0, type/0, option/0, counter_operation/0, continuation/0, input_fun/0]).

-compile({no_auto_import, [whereis/1]}).

-include("ram.hrl").

-type table() :: atom().

-type type() :: set | ordered_set | bag | duplicate_bag.

-type option() :: type() | {keypos, pos_integer()} | {index, [pos_integer()]}
                | named_table | public | protected
                | {read_concurrency, boolean()} | {write_concurrency, boolean() | auto}
                | compressed | {decentralized_counters, boolean()} | {heir, none}.
%% Only the type, `keypos' and `index' have an effect. Without `named_table' the table is named all
%% the same, and a warning is logged.

-type counter_operation() ::
    {Position :: pos_integer(), Increment :: integer()}
    | {Position :: pos_integer(), Increment :: integer(), Threshold :: integer(),
       SetValue :: integer()}.

-type continuation() :: ram_ets_select:continuation() | '$end_of_table'.
%% For {@link select/1}, on the same node.

-type input_fun() :: fun((read | close) -> end_of_input | {[tuple()], input_fun()} | term()).

-type update() :: {Position :: pos_integer(), Value :: term()}.

-define(QLC_PAGE, 100).

-define(ON(Table, Call), ?REPORTED(#{table => Table}, Call)).

%% Tables

%% @doc Creates the table on all nodes, unless it exists. So every node may call it at its start.
%% It raises `badarg' if the table exists with another type or `keypos'.
%%
%% With `index', this VM keeps a secondary index of those positions: see {@link select/2}. It is
%% built in the background: see {@link await_index/2}. It lasts until this VM deletes the table.
%% A further call adds positions. The position of the key raises `badarg'.
%%
%% Outside a transaction, it waits 10 s for a missing quorum before it raises. So a worker that
%% calls it in `init' does not use up the restarts of its supervisor during an outage.
-spec new(table(), [option()]) -> table().
new(Table, Options) ->
    ?ON(Table, ram_ets_table:new(Table, Options)).

%% @doc Waits until this VM has built the table's index, for all its positions, and has indexed the
%% rows written so far. Until then matches scan, so call it once, after {@link new/2} and before the
%% VM takes requests. Returns `ok' if this VM has no index of the table.
-spec await_index(table(), timeout()) -> ok | {error, timeout}.
await_index(Table, Timeout) ->
    ?ON(Table, begin
        Name = ram_ets_table:stored_name(Table),
        Deadline = ram_deadline:in(ram_options:timeout(Timeout)),
        %% A misspelled name must not pass for a table without an index.
        _ = ram_ets_indexes:positions(Name) =:= [] andalso ram_ets_table:open(Table),
        ram_ets_index:await_built(Name, Deadline)
    end).

%% @doc Deletes the table and its objects.
-spec delete(table()) -> true.
delete(Table) ->
    ?ON(Table, begin
        true = write(Table, fun ram_catalog:undefine/1),
        Name = ram_ets_table:stored_name(Table),
        ok = ram_transaction:after_commit(fun() -> ram_ets_indexes:forget(Name) end),
        true
    end).

%% @doc Returns the names of all tables.
-spec all() -> [table()].
all() ->
    [binary_to_atom(Name) || Name <- ram_sandbox:visible(?REPORTED(none, ram_catalog:names()))].

%% @doc Returns `Table' if it exists. A table has no other identifier than its name.
-spec whereis(table()) -> table() | undefined.
whereis(Table) ->
    info(Table, name).

%% @doc Has no effect, because every table is safe to traverse: each object that exists throughout
%% is seen once, and {@link next/2} continues from a deleted key.
-spec safe_fixtable(table(), boolean()) -> true.
safe_fixtable(Table, Fix) ->
    ?ON(Table, begin
        _ = open(Table),
        is_boolean(Fix) orelse ram_error:badarg("not a boolean", Fix)
    end).

%% @doc Deletes all objects at once, at a cost that does not depend on their number.
-spec delete_all_objects(table()) -> true.
delete_all_objects(Table) ->
    ?ON(Table, write(Table, fun(#options{table = Name}) -> [{clear, Name}] end)).

%% @doc Returns the items of `ets:info/1' but `owner' and `memory', or `undefined' if there is no
%% such table. For its `size', a bag is read in full.
-spec info(table()) -> [{atom(), term()}] | undefined.
info(Table) ->
    ?ON(Table, case ram_ets_table:find(Table) of
        undefined -> undefined;
        Found -> ram_ets_table:info(Table, Found)
    end).

%% @doc Returns one item of {@link info/1}, or `memory': the size of the encoded keys and objects in
%% words, for which it reads the whole table. `index' is the list of positions that this VM indexes.
%% `fixed' and `safe_fixed' are `false'.
-spec info(table(), atom()) -> term().
info(Table, Item) ->
    ?ON(Table, case ram_ets_table:find(Table) of
        undefined -> undefined;
        Found -> ram_ets_table:item(Item, Table, Found)
    end).

open(Table) ->
    ram_ets_table:open(Table).

%% Commits what `Plan' makes of the open table. Returns whether its conditions held.
write(Table, Plan) ->
    ram_ets_table:write(Table, fun(Options) -> commit(Plan(Options), Options) end).

commit([], Options) ->
    ram_data:confirm_skipped(Options);
commit(Operations, Options) ->
    ram_data:commit(Operations, Options) =/= conflict.

%% Single keys

%% @doc Inserts one object, or a list of them atomically. In a `set' or `ordered_set' they replace
%% those with the same keys. In a bag they are added, at a cost that does not depend on how many
%% objects the key has.
-spec insert(table(), tuple() | [tuple()]) -> true.
insert(Table, Objects) ->
    Insert =
        fun(#options{bag = false} = Options) -> commit(puts(listed(Objects), Options), Options);
           (Options) -> ram_ets_bag:insert(listed(Objects), Options)
        end,
    ?ON(Table, ram_ets_table:write(Table, Insert)).

%% @doc As {@link insert/2}, but inserts nothing and returns `false' if any of the keys exists.
-spec insert_new(table(), tuple() | [tuple()]) -> boolean().
insert_new(Table, Objects) ->
    ?ON(Table, write(Table, fun(Options) ->
        Puts = puts(listed(Objects), Options),
        [{if_absent, Name, Key} || {put, Name, Key, _} <- Puts] ++ Puts
    end)).

listed(Objects) when length(Objects) >= 0 ->
    ram_value:check_size(Objects),
    Objects;
listed(Object) ->
    [Object].

puts(Objects, #options{table = Name, bag = false} = Options) ->
    [{put, Name, Key, ram_ets_row:encode(Key, [Object], Options)}
     || Object <- Objects, Key <- [ram_ets_row:key(Object, Options)]];
puts(Objects, #options{table = Name} = Options) ->
    [{put, Name, Key, Row} || {Key, Row} <- ram_ets_bag:rows(Objects, Options)].

%% @doc Returns the objects with `Key'; those of a bag in the order of their insertion.
-spec lookup(table(), ram:key()) -> [tuple()].
lookup(Table, Key) ->
    case ?MAY_READ_QUICKLY(Key) andalso ram_nif:lookup(Table, Key) of
        Objects when is_list(Objects) -> Objects;
        Tried -> ?ON(Table, objects(Key, finish(Tried, Table, Key)))
    end.

%% Continues where ram_nif:lookup/2 has stopped.
finish(Slow, Table, Key) when Slow =:= wait; Slow =:= false -> fetch(Table, Key);
finish({Bag, Row}, _, _) when Bag =/= stored -> {{stored, Row}, #options{bag = Bag}};
finish(Found, _, _) -> {Found, #options{}}.

objects(Key, {Found, #options{bag = Bag} = Options}) ->
    case Found of
        {stored, Row} when Bag =:= false -> [ram_value:decode_object(Key, Row)];
        {stored, Row} -> ram_ets_row:distinct(ram_value:decode_bag(Row), Options);
        {row, Encoded, Row} -> ram_ets_row:decode(Encoded, Row, Options);
        error -> []
    end.

fetch(Table, Key) ->
    ram_ets_table:read(Table, fun(Options) ->
        {read(ram_ets_row:try_key(Key, Options), Options), Options}
    end).

read(bad_key, _) ->
    error;
read(Encoded, Options) ->
    case ram_data:read(Encoded, Options) of
        none -> error;
        Row -> {row, Encoded, Row}
    end.

%% @doc Returns one element of the object with `Key', or in a bag a list with that of each object.
%% Raises `badarg' if there is no such key.
-spec lookup_element(table(), ram:key(), pos_integer()) -> term().
lookup_element(Table, Key, Position) ->
    ?ON(Table, case find_elements(Table, Key, Position) of
        {ok, Found} -> Found;
        error -> ram_error:badarg("no such key", Key)
    end).

%% @doc As {@link lookup_element/3}, but returns `Default' if there is no such key.
-spec lookup_element(table(), ram:key(), pos_integer(), term()) -> term().
lookup_element(Table, Key, Position, Default) ->
    ?ON(Table, case find_elements(Table, Key, Position) of
        {ok, Found} -> Found;
        error -> Default
    end).

find_elements(Table, Key, Position) ->
    case ?MAY_READ_QUICKLY(Key) andalso ram_nif:lookup_element(Table, Key, Position) of
        {ok, _} = Found -> Found;
        [Object] -> {ok, element_of(Object, Position)};
        {objects, OfBag} -> {ok, [element_of(Object, Position) || Object <- OfBag]};
        [] -> error;
        Tried -> elements(Key, finish(Tried, Table, Key), Position)
    end.

elements(Key, {_, #options{bag = Bag}} = Fetched, Position) ->
    case objects(Key, Fetched) of
        [] -> error;
        [Object] when Bag =:= false -> {ok, element_of(Object, Position)};
        Objects -> {ok, [element_of(Object, Position) || Object <- Objects]}
    end.

element_of(Object, Position) when is_integer(Position), Position > 0,
                                  Position =< tuple_size(Object) ->
    element(Position, Object);
element_of(_, Position) ->
    ram_error:badarg("the object has no such position", Position).

%% @doc Returns whether there is an object with `Key'.
-spec member(table(), ram:key()) -> boolean().
member(Table, Key) ->
    case ?MAY_READ_QUICKLY(Key) andalso {ram_nif:member(Table, Key)} of
        {Exists} when is_boolean(Exists) -> Exists;
        _ -> ?ON(Table, element(1, fetch(Table, Key)) =/= error)
    end.

%% @doc Deletes the objects with `Key', if there are any.
-spec delete(table(), ram:key()) -> true.
delete(Table, Key) ->
    ?ON(Table, write(Table, fun(#options{table = Name} = Options) ->
        [{erase, Name, Encoded} || Encoded <- [ram_ets_row:try_key(Key, Options)],
                                   Encoded =/= bad_key]
    end)).

%% @doc Deletes exactly this object, and in a `duplicate_bag' all its copies.
-spec delete_object(table(), tuple()) -> true.
delete_object(Table, Object) ->
    ?ON(Table, ram_ets_table:update(Table, fun(#options{keypos = At, bag = Bag} = Options) ->
        case ram_ets_row:try_key(element_of(Object, At), Options) of
            bad_key -> true;
            Encoded when Bag =:= false -> delete_only(Encoded, Object, Options);
            Encoded -> ram_ets_bag:delete_object(Encoded, Object, Options)
        end
    end)).

%% Unlike an update, a transaction cancels the fills of the keys that it deletes.
delete_only(Encoded, Object, #options{table = Name} = Options) ->
    Delete = fun() ->
        ok = ram_catalog:confirm(Options),
        ram_ets_row:decode(Encoded, ram_data:read(Encoded, Options), Options) =/= [Object] orelse
            commit([{erase, Name, Encoded}], Options)
    end,
    ram_transaction:run(Delete, Options#options.barrier, ram_deadline:in(?DEFAULT_TIMEOUT_MS)).

%% @doc Deletes the objects with `Key', and returns them as {@link lookup/2} would.
-spec take(table(), ram:key()) -> [tuple()].
take(Table, Key) ->
    take(Table, Key, all).

%% @private
%% @doc `one' is for `Ram.Table.take/2'. The type is checked here, where the commit depends on it.
-spec take(table(), ram:key(), one | all) -> [tuple()].
take(Table, Key, Wanted) ->
    Take = fun(#options{table = Name, bag = Bag} = Options) ->
        Wanted =:= all orelse Bag =:= false orelse
            ram_error:badarg("take/2 returns one object, but a key of a bag can have many; use "
                             "Ram.Table.take_all/2 for this table", Table),
        Encoded = ram_ets_row:try_key(Key, Options),
        case Encoded =/= bad_key andalso ram_data:commit([{take, Name, Encoded}], Options) of
            {ok, Row, _} when is_binary(Row) -> {Encoded, Row, Options};
            false -> ram_data:confirm_skipped(Options), none;
            _ -> none
        end
    end,
    ?ON(Table, case ram_ets_table:write(Table, Take) of
        {Encoded, Row, Options} -> ram_ets_row:decode(Encoded, Row, Options);
        none -> []
    end).

%% @doc Atomically adds to one or more integers of the object with `Key', and returns the sums. A
%% bare increment is for the element after the key. Bags have no counters.
-spec update_counter(table(), ram:key(), integer() | counter_operation()) -> integer();
                    (table(), ram:key(), [counter_operation()]) -> [integer()].
update_counter(Table, Key, Operations) ->
    ?ON(Table, begin
        Absent = fun(_) -> no_such_key end,
        case modify(Table, Key, Absent, counter(Operations)) of
            no_such_key -> ram_error:badarg("no such key", Key);
            Sums -> Sums
        end
    end).

%% @doc As {@link update_counter/3}, but starts from the object `Default' if the key is absent.
-spec update_counter(table(), ram:key(), integer() | counter_operation(), tuple()) -> integer();
                    (table(), ram:key(), [counter_operation()], tuple()) -> [integer()].
update_counter(Table, Key, Operations, Default) ->
    ?ON(Table, modify(Table, Key, default(Key, Default), counter(Operations))).

%% @doc Atomically sets one or more elements of the object with `Key'. Returns `false' if there is
%% no such object. The key cannot be changed, and neither can the objects of a bag.
-spec update_element(table(), ram:key(), update() | [update()]) -> boolean().
update_element(Table, Key, Updates) ->
    ?ON(Table, modify(Table, Key, fun(_) -> false end, setter(Updates))).

%% @doc As {@link update_element/3}, but starts from the object `Default' if the key is absent.
-spec update_element(table(), ram:key(), update() | [update()], tuple()) -> true.
update_element(Table, Key, Updates, Default) ->
    ?ON(Table, modify(Table, Key, default(Key, Default), setter(Updates))).

default(Key, Default) when is_tuple(Default) ->
    fun(KeyPosition) ->
        _ = element_of(Default, KeyPosition),
        setelement(KeyPosition, Default, Key)
    end;
default(_, Other) ->
    ram_error:badarg("the default object is no tuple", Other).

setter(Updates) when length(Updates) >= 0 ->
    fun(Object, KeyPosition) ->
        {true, lists:foldl(fun(Each, In) -> set(Each, In, KeyPosition) end, Object, Updates)}
    end;
setter({_, _} = Update) ->
    setter([Update]);
setter(Other) ->
    ram_error:badarg("expected {Position, Value}, or a list of them", Other).

%% `Absent' returns the object to start from, or else the call's result.
modify(Table, Key, Absent, Change) ->
    ram_ets_table:update(Table, fun(#options{keypos = At} = Options) ->
        Options#options.bag =:= false orelse
            ram_error:badarg("only the objects of a set or an ordered_set can be updated", Table),
        Encoded = ram_ets_row:try_key(Key, Options),
        Apply = fun(Object) ->
            {Result, Changed} = Change(Object, At),
            Row = ram_ets_row:key(Changed, Options),
            {Result, {[Changed], fun() -> ram_ets_row:encode(Row, [Changed], Options) end}}
        end,
        Update = fun(Objects) ->
            case Objects =:= [] andalso {absent, Absent(At)} of
                false -> Apply(hd(Objects));
                {absent, Default} when is_tuple(Default) -> Apply(Default);
                {absent, Result} -> {Result, keep}
            end
        end,
        Step = {object, fun(Stored) -> ram_ets_row:decode(Encoded, Stored, Options) end, Update},
        case Encoded of
            bad_key -> element(1, Update([]));  % raises if it would write
            _ -> ram_data:modify(Encoded, Step, Options)
        end
    end).

set({Position, Value}, Object, KeyPosition) when Position =/= KeyPosition ->
    _ = element_of(Object, Position),
    setelement(Position, Object, Value);
set(Update, _, _) ->
    ram_error:badarg("expected {Position, Value}, and not the position of the key", Update).

counter(Increment) when is_integer(Increment) ->
    fun(Object, KeyPosition) -> count({KeyPosition + 1, Increment}, Object, KeyPosition) end;
counter(Operations) when length(Operations) >= 0 ->
    fun(Object, KeyPosition) ->
        lists:mapfoldl(fun(Each, In) -> count(Each, In, KeyPosition) end, Object, Operations)
    end;
counter(Operation) ->
    fun(Object, KeyPosition) -> count(Operation, Object, KeyPosition) end.

count(Operation, Object, KeyPosition) when tuple_size(Operation) >= 2 ->
    Position = element(1, Operation),
    Sum = sum(Operation, element_of(Object, Position)),
    {Sum, set({Position, Sum}, Object, KeyPosition)};
count(Other, _, _) ->
    ram_error:badarg("not a counter operation", Other).

sum({_, Increment}, Old) when is_integer(Increment), is_integer(Old) ->
    Old + Increment;
sum({Position, Increment, Threshold, SetValue}, Old)
  when is_integer(Threshold), is_integer(SetValue) ->
    case sum({Position, Increment}, Old) of
        Sum when Increment >= 0, Sum > Threshold; Increment < 0, Sum < Threshold -> SetValue;
        Sum -> Sum
    end;
sum(Operation, Old) ->
    ram_error:badarg("a counter and its operation consist of integers", {Operation, Old}).

%% Traversals

%% @doc Returns the lowest key of an `ordered_set', any key of another table, or `'$end_of_table''.
-spec first(table()) -> ram:key() | '$end_of_table'.
first(Table) ->
    ?ON(Table, ram_ets_walk:first(Table, forward, key)).

%% @doc Returns the key after `Key', which need not exist.
-spec next(table(), ram:key()) -> ram:key() | '$end_of_table'.
next(Table, Key) ->
    ?ON(Table, ram_ets_walk:next(Table, Key, forward, key)).

%% @doc Returns the highest key of an `ordered_set'. Otherwise it is the same as {@link first/1}.
-spec last(table()) -> ram:key() | '$end_of_table'.
last(Table) ->
    ?ON(Table, ram_ets_walk:first(Table, backward, key)).

%% @doc Returns the key before `Key' in an `ordered_set'. Otherwise it is {@link next/2}.
-spec prev(table(), ram:key()) -> ram:key() | '$end_of_table'.
prev(Table, Key) ->
    ?ON(Table, ram_ets_walk:next(Table, Key, backward, key)).

%% @doc As {@link first/1}, but also returns the key's objects, from the same read.
-spec first_lookup(table()) -> {ram:key(), [tuple()]} | '$end_of_table'.
first_lookup(Table) ->
    ?ON(Table, ram_ets_walk:first(Table, forward, with_objects)).

%% @doc As {@link next/2}, but also returns the key's objects, from the same read.
-spec next_lookup(table(), ram:key()) -> {ram:key(), [tuple()]} | '$end_of_table'.
next_lookup(Table, Key) ->
    ?ON(Table, ram_ets_walk:next(Table, Key, forward, with_objects)).

%% @doc As {@link last/1}, but also returns the key's objects, from the same read.
-spec last_lookup(table()) -> {ram:key(), [tuple()]} | '$end_of_table'.
last_lookup(Table) ->
    ?ON(Table, ram_ets_walk:first(Table, backward, with_objects)).

%% @doc As {@link prev/2}, but also returns the key's objects, from the same read.
-spec prev_lookup(table(), ram:key()) -> {ram:key(), [tuple()]} | '$end_of_table'.
prev_lookup(Table, Key) ->
    ?ON(Table, ram_ets_walk:next(Table, Key, backward, with_objects)).

%% @doc Folds `Fun' over all objects; in an `ordered_set' from the lowest key on. Up to 512
%% keys are read ahead, so `Fun' may get an object that it has itself changed or deleted.
-spec foldl(fun((tuple(), Acc) -> Acc), Acc, table()) -> Acc.
foldl(Fun, Acc, Table) ->
    ?ON(Table, ram_ets_select:fold(Fun, Acc, query(Table, [{'_', [], ['$_']}], forward))).

%% @doc As {@link foldl/3}, but from the highest key of an `ordered_set' on.
-spec foldr(fun((tuple(), Acc) -> Acc), Acc, table()) -> Acc.
foldr(Fun, Acc, Table) ->
    ?ON(Table, ram_ets_select:fold(Fun, Acc, query(Table, [{'_', [], ['$_']}], backward))).

%% @doc Returns all objects.
-spec tab2list(table()) -> [tuple()].
tab2list(Table) ->
    match_object(Table, '_').

%% @doc Returns a handle for `qlc'. A query that binds the key reads only that key.
-spec table(table()) -> qlc:query_handle().
table(Table) ->
    #options{keypos = At, ordered = Ordered, bag = Bag} = ?ON(Table, open(Table)),
    Info = #{keypos => At, is_sorted_key => Ordered, is_unique_objects => Bag =/= duplicate_bag},
    Lookup = fun(_, Keys) -> lists:flatmap(fun(Key) -> lookup(Table, Key) end, Keys) end,
    qlc:table(fun(Spec) -> lazy_pages(select(Table, Spec, ?QLC_PAGE)) end,
              [{info_fun, fun(Item) -> maps:get(Item, Info, undefined) end}, {lookup_fun, Lookup},
               {key_equality, case Ordered of true -> '=='; false -> '=:=' end}]).

%% `qlc' takes a list whose tail is a fun.
-dialyzer({no_improper_lists, lazy_pages/1}).
lazy_pages('$end_of_table') -> [];
lazy_pages({Page, Continuation}) -> Page ++ fun() -> lazy_pages(select(Continuation)) end.

%% @doc Returns the results of a match specification. If every clause binds the key, only those
%% keys are read. In an `ordered_set', a key such as `{user, '_'}' reads only the range that its
%% bound beginning selects. A single clause that binds an indexed position reads only the objects
%% with that value, unless it is common. Otherwise the whole table is read.
-spec select(table(), ets:match_spec()) -> [term()].
select(Table, Spec) ->
    ?ON(Table, ram_ets_select:all(query(Table, Spec, forward))).

%% @doc As {@link select/2}, but returns at most `Limit' results, and a continuation. It uses
%% no index.
-spec select(table(), ets:match_spec(), pos_integer()) ->
    {[term()], continuation()} | '$end_of_table'.
select(Table, Spec, Limit) ->
    ?ON(Table, first_page(query(Table, Spec, forward), Limit)).

%% @doc As {@link select/2}, but from the highest key of an `ordered_set' on.
-spec select_reverse(table(), ets:match_spec()) -> [term()].
select_reverse(Table, Spec) ->
    ?ON(Table, ram_ets_select:all(query(Table, Spec, backward))).

%% @doc As {@link select/3}, but from the highest key of an `ordered_set' on.
-spec select_reverse(table(), ets:match_spec(), pos_integer()) ->
    {[term()], continuation()} | '$end_of_table'.
select_reverse(Table, Spec, Limit) ->
    ?ON(Table, first_page(query(Table, Spec, backward), Limit)).

%% @doc Continues a {@link select_reverse/3}.
-spec select_reverse(continuation()) -> {[term()], continuation()} | '$end_of_table'.
select_reverse(Continuation) ->
    select(Continuation).

first_page(Query, Limit) when is_integer(Limit), Limit > 0 ->
    ram_ets_select:page(Query, Limit);
first_page(_, Limit) ->
    ram_error:badarg("the limit is no positive integer", Limit).

%% @doc Continues a {@link select/3}. It reads the table anew, so it returns no deleted object.
-spec select(continuation()) -> {[term()], continuation()} | '$end_of_table'.
select('$end_of_table') ->
    '$end_of_table';
select(Continuation) ->
    ?REPORTED(none, ram_ets_select:next_page(Continuation)).

%% @doc Returns the number of objects for which the match specification returns `true'.
-spec select_count(table(), ets:match_spec()) -> non_neg_integer().
select_count(Table, Spec) ->
    ?ON(Table, begin
        ram_ets_select:fold(fun(true, Count) -> Count + 1; (_, Count) -> Count end, 0,
                            ram_ets_select:only_true(query(Table, Spec, forward)))
    end).

%% @doc Deletes the objects for which the match specification returns `true', and returns their
%% number. An object is deleted only if it still matches at that moment.
-spec select_delete(table(), ets:match_spec()) -> non_neg_integer().
select_delete(Table, Spec) ->
    Delete = fun(true) -> delete; (_) -> keep end,
    ?ON(Table, ram_ets_select:edit(Delete, ram_ets_select:only_true(query(Table, Spec, forward)))).

%% @doc Replaces each object that matches with the result of the match specification, which must
%% keep the key, and returns their number. It is atomic for each key. A `bag' raises `badarg'.
-spec select_replace(table(), ets:match_spec()) -> non_neg_integer().
select_replace(Table, Spec) ->
    ?ON(Table, begin
        #options{keypos = At, bag = Bag} = Options = open(Table),
        Bag =/= bag orelse ram_error:badarg("select_replace does not work on a bag", Table),
        check_keeps_key(Spec, At),
        Replace = fun(Object) -> {replace, Object} end,
        ram_ets_select:edit(Replace, ram_ets_select:new(Spec, forward, Options))
    end).

%% `ets' checks that before it looks at any object.
check_keeps_key(Spec, KeyPosition) ->
    Empty = ets:new(?MODULE, [{keypos, KeyPosition}]),
    try ets:select_replace(Empty, Spec) of
        _ -> ok
    catch
        error:badarg -> ram_error:badarg("not a match specification that keeps the key", Spec)
    after
        ets:delete(Empty)
    end.

%% @doc Returns the bindings of the pattern's variables for each object that matches.
-spec match(table(), ets:match_pattern()) -> [[term()]].
match(Table, Pattern) ->
    select(Table, [{Pattern, [], ['$$']}]).

%% @doc Returns the objects that match the pattern.
-spec match_object(table(), ets:match_pattern()) -> [tuple()].
match_object(Table, Pattern) ->
    select(Table, [{Pattern, [], ['$_']}]).

%% @doc As {@link match/2}, but returns at most `Limit' results, and a continuation.
-spec match(table(), ets:match_pattern(), pos_integer()) ->
    {[[term()]], continuation()} | '$end_of_table'.
match(Table, Pattern, Limit) ->
    select(Table, [{Pattern, [], ['$$']}], Limit).

%% @doc Continues a {@link match/3}.
-spec match(continuation()) -> {[[term()]], continuation()} | '$end_of_table'.
match(Continuation) ->
    select(Continuation).

%% @doc As {@link match_object/2}, but returns at most `Limit' results, and a continuation.
-spec match_object(table(), ets:match_pattern(), pos_integer()) ->
    {[tuple()], continuation()} | '$end_of_table'.
match_object(Table, Pattern, Limit) ->
    select(Table, [{Pattern, [], ['$_']}], Limit).

%% @doc Continues a {@link match_object/3}.
-spec match_object(continuation()) -> {[tuple()], continuation()} | '$end_of_table'.
match_object(Continuation) ->
    select(Continuation).

%% @doc Deletes the objects that match the pattern.
-spec match_delete(table(), ets:match_pattern()) -> true.
match_delete(Table, Pattern) ->
    _ = select_delete(Table, [{Pattern, [], [true]}]),
    true.

query(Table, Spec, Direction) ->
    ram_ets_select:new(Spec, Direction, open(Table)).

%% Files and DETS

%% @equiv tab2file(Table, File, [])
-spec tab2file(table(), file:name()) -> ok | {error, term()}.
tab2file(Table, File) ->
    tab2file(Table, File, []).

%% @doc Writes the objects, without their TTLs, to a file that `ets' reads as an unnamed table. The
%% options are those of `ets:tab2file/3'. It needs memory for one copy of the table.
-spec tab2file(table(), file:name(), [{extended_info, [md5sum | object_count]} | {sync, boolean()}])
    -> ok | {error, term()}.
tab2file(Table, File, Options) ->
    ?ON(Table, ram_ets_copy:tab2file(Table, File, Options)).

%% @equiv file2tab(File, [])
-spec file2tab(file:name()) -> {ok, table()} | {error, term()}.
file2tab(File) ->
    file2tab(File, []).

%% @doc Creates the table that `ets' or {@link tab2file/2} has written to a file. It first reads the
%% whole file, and then inserts in chunks. If the table exists, the error is `cannot_create_table'.
-spec file2tab(file:name(), [{verify, boolean()}]) -> {ok, table()} | {error, term()}.
file2tab(File, Options) ->
    ?REPORTED(none, ram_ets_copy:file2tab(File, Options)).

%% @doc Replaces the objects with those that `Input' yields, in chunks.
-spec init_table(table(), input_fun()) -> true.
init_table(Table, Input) ->
    ?ON(Table, ram_ets_copy:init_table(Table, Input)).

%% @doc Inserts all objects of an open DETS table, in chunks.
-spec from_dets(table(), dets:tab_name()) -> true.
from_dets(Table, Dets) ->
    ?ON(Table, ram_ets_copy:from_dets(Table, Dets)).

%% @doc Replaces the objects of an open DETS table with those of `Table'.
-spec to_dets(table(), dets:tab_name()) -> dets:tab_name().
to_dets(Table, Dets) ->
    ?ON(Table, ram_ets_copy:to_dets(Table, Dets)).
