%% @doc Replicated tables with the interface of `ets'.
%%
%% Each function behaves like its namesake in `ets' on a named, public `set' or `ordered_set'. The
%% differences:
%% <ul>
%% <li>A table has no owner. It exists on all nodes until {@link delete/1}.</li>
%% <li>Each call on one key, and each insert of a list, is atomic and linearizable. A traversal goes
%% in chunks: it sees every object once that exists throughout, but is no snapshot. Use
%% {@link ram:transaction/1} for that.</li>
%% <li>Keys and objects have the limits of {@link ram:key()} and {@link ram:value()}, and calls can
%% raise a {@link ram:error()}.</li>
%% </ul>
%% With `keypos' 1, the object `{Key, Value}' is what `ram:put(Key, Value, #{table => Table})'
%% writes.
-module(ram_ets).

-export([new/2, delete/1, delete_all_objects/1, info/1, info/2, all/0, whereis/1, safe_fixtable/2]).
-export([insert/2, insert_new/2, lookup/2, lookup_element/3, lookup_element/4, member/2, delete/2,
         delete_object/2, take/2, update_counter/3, update_counter/4, update_element/3]).
-export([first/1, next/2, last/1, prev/2, foldl/3, foldr/3, tab2list/1]).
-export([select/1, select/2, select/3, select_count/2, select_delete/2, match/2, match_object/2,
         match_delete/2, select_reverse/1, select_reverse/2, select_reverse/3]).
-export([select_replace/2, match/1, match/3, match_object/1, match_object/3]).
-export_type([table/0, option/0, counter_operation/0, continuation/0]).

-compile({no_auto_import, [whereis/1]}).

-include("ram.hrl").

-type table() :: atom().

-type option() :: set | ordered_set | {keypos, pos_integer()} | named_table | public
                | {read_concurrency, boolean()} | {write_concurrency, boolean() | auto}
                | compressed | {decentralized_counters, boolean()} | {heir, none}.
%% Only the type and `keypos' have an effect.

-type counter_operation() ::
    {Position :: pos_integer(), Increment :: integer()}
    | {Position :: pos_integer(), Increment :: integer(), Threshold :: integer(),
       SetValue :: integer()}.

-type continuation() :: ram_ets_select:continuation() | '$end_of_table'.
%% For {@link select/1}, on the same node.

-define(ON(Table, Call), ?REPORTED(#{table => Table}, Call)).

%% Tables

%% @doc Creates the table on all nodes, unless it exists. So every node may call it at its start.
%% It raises `badarg' if the table exists with another type or `keypos'.
-spec new(table(), [option()]) -> table().
new(Table, Options) ->
    ?ON(Table, create(Table, Options)).

create(Table, Options) when is_atom(Table), length(Options) >= 0 ->
    {Ordered, KeyPosition} = lists:foldl(fun option/2, {false, 1}, Options),
    case find(Table) of
        {#options{ordered = Ordered}, KeyPosition} ->
            Table;
        undefined ->
            case define(Table, Ordered, KeyPosition) of
                true -> Table;
                false -> create(Table, Options)
            end;
        Other ->
            ram_error:badarg("the table exists with another type or keypos",
                             [{Item, item(Item, Table, Other)} || Item <- [type, keypos]])
    end;
create(Table, Options) ->
    ram_error:badarg("expected an atom and a list of options", {Table, Options}).

option({keypos, Position}, {Ordered, _}) when is_integer(Position), Position > 0 ->
    {Ordered, Position};
option(Type, {_, Position}) when Type =:= set; Type =:= ordered_set ->
    {Type =:= ordered_set, Position};
option(Option, Chosen) when Option =:= named_table; Option =:= public; Option =:= compressed;
                            Option =:= {heir, none} ->
    Chosen;
option({Hint, _}, Chosen) when Hint =:= read_concurrency; Hint =:= write_concurrency;
                               Hint =:= decentralized_counters ->
    Chosen;
option(Option, _) ->
    ram_error:badarg("unsupported option; ram_ets has only public tables of type set and "
                     "ordered_set", Option).

%% Returns `false' if another process was first.
define(Table, Ordered, KeyPosition) ->
    write(ram_catalog:define(ram_options:table_name(Table), Ordered, KeyPosition), #options{}).

%% @doc Deletes the table and its objects.
-spec delete(table()) -> true.
delete(Table) ->
    ?ON(Table, begin
        {Options, _} = open(Table),
        write(ram_catalog:undefine(Options), Options)
    end).

%% @doc Returns the names of all tables.
-spec all() -> [table()].
all() ->
    [binary_to_atom(Name) || Name <- ram_sandbox:visible(?REPORTED(none, ram_catalog:names()))].

%% @doc Returns `Table' if it exists. A table has no other identifier than its name.
-spec whereis(table()) -> table() | undefined.
whereis(Table) ->
    info(Table, name).

%% @doc Has no effect: every traversal sees each object once that exists throughout.
-spec safe_fixtable(table(), boolean()) -> true.
safe_fixtable(Table, Fix) ->
    ?ON(Table, begin
        _ = open(Table),
        is_boolean(Fix) orelse ram_error:badarg("not a boolean", Fix)
    end).

%% @doc Deletes all objects at once, at a cost that does not depend on their number.
-spec delete_all_objects(table()) -> true.
delete_all_objects(Table) ->
    ?ON(Table, begin
        {#options{table = Name} = Options, _} = open(Table),
        write([{clear, Name}], Options)
    end).

%% @doc Returns `name', `type', `keypos', `size', `named_table' and `protection', or `undefined' if
%% there is no such table.
-spec info(table()) -> [{atom(), term()}] | undefined.
info(Table) ->
    ?ON(Table, case find(Table) of
        undefined -> undefined;
        Found -> [{Item, item(Item, Table, Found)}
                  || Item <- [name, type, keypos, size, named_table, protection]]
    end).

%% @doc Returns one item of {@link info/1}, or `memory': the size of the encoded keys and objects in
%% words, for which it reads the whole table.
-spec info(table(), atom()) -> term().
info(Table, Item) ->
    ?ON(Table, case find(Table) of
        undefined -> undefined;
        Found -> item(Item, Table, Found)
    end).

item(name, Table, _) -> Table;
item(type, _, {#options{ordered = true}, _}) -> ordered_set;
item(type, _, _) -> set;
item(keypos, _, {_, KeyPosition}) -> KeyPosition;
item(size, _, {Options, _}) -> ram_data:size(Options);
item(memory, _, {Options, _}) ->
    Add = fun({Key, Value}, Bytes) -> Bytes + byte_size(Key) + byte_size(Value) end,
    ceil(ram_data:fold(Add, 0, Options) / erlang:system_info(wordsize));
item(named_table, _, _) -> true;
item(protection, _, _) -> public;
item(Other, _, _) -> ram_error:badarg("unsupported item", Other).

find(Table) when is_atom(Table) ->
    case ram_catalog:find(ram_options:table_name(Table)) of
        undefined -> undefined;
        Options -> {Options, Options#options.keypos}
    end;
find(Other) ->
    ram_error:badarg("a table is named by an atom", Other).

open(Table) ->
    case find(Table) of
        undefined -> ram_error:badarg("no such table; create it with ram_ets:new/2", Table);
        Found -> Found
    end.

write(Operations, Options) ->
    Operations =:= [] orelse ram_data:commit(Operations, Options) =/= conflict.

%% Single objects

%% @doc Inserts one object, or a list of them atomically, replacing those with the same keys.
-spec insert(table(), tuple() | [tuple()]) -> true.
insert(Table, Objects) ->
    ?ON(Table, begin
        {Options, KeyPosition} = open(Table),
        write(puts(Objects, KeyPosition, Options), Options)
    end).

%% @doc As {@link insert/2}, but inserts nothing and returns `false' if any of the keys exists.
-spec insert_new(table(), tuple() | [tuple()]) -> boolean().
insert_new(Table, Objects) ->
    ?ON(Table, begin
        {Options, KeyPosition} = open(Table),
        Puts = puts(Objects, KeyPosition, Options),
        write([{if_absent, Name, Key} || {put, Name, Key, _} <- Puts] ++ Puts, Options)
    end).

puts(Objects, KeyPosition, Options) when length(Objects) >= 0 ->
    ram_value:check_size(Objects),
    [put_operation(Object, KeyPosition, Options) || Object <- Objects];
puts(Object, KeyPosition, Options) ->
    [put_operation(Object, KeyPosition, Options)].

put_operation(Object, KeyPosition, Options) when tuple_size(Object) >= KeyPosition ->
    Encoded = ram_options:encode_key(element(KeyPosition, Object), Options),
    {put, Options#options.table, Encoded, encode_object(Object, Encoded, KeyPosition, Options)};
put_operation(Other, _, _) ->
    ram_error:badarg("an object is a tuple that has the key position", Other).

%% A pair is stored without its key. In an `ordered_set' the bytes of 1.0 decode to 1, so there
%% they may not be enough.
encode_object({Key, _} = Pair, Encoded, 1, #options{ordered = true}) ->
    case ram_key:decode(Encoded) of
        Key -> ram_value:encode_object(Pair, 1);
        _ -> ram_value:encode_with_key(Pair)
    end;
encode_object(Object, _, KeyPosition, _) ->
    ram_value:encode_object(Object, KeyPosition).

%% `Key' is the one that the caller asked for.
decode_object(_, Encoded, Stored, #options{ordered = true}) ->
    ram_value:decode_object(ram_key:decode(Encoded), Stored);
decode_object(Key, _, Stored, _) ->
    ram_value:decode_object(Key, Stored).

%% @doc Returns the object with `Key' in a list, or `[]'.
-spec lookup(table(), ram:key()) -> [tuple()].
lookup(Table, Key) ->
    ?ON(Table, begin
        {Options, _} = open(Table),
        find_object(Key, Options)
    end).

find_object(Key, #options{ordered = true} = Options) ->
    Encoded = ram_key:encode_ordered(Key),
    [decode_object(Key, Encoded, Stored, Options)
     || Stored <- [ram_data:read(Encoded, Options)], Stored =/= none];
find_object(Key, Options) ->
    case ram_data:fetch(Key, Options) of
        {ok, Value} -> [{Key, Value}];
        {stored, Bytes} -> [ram_value:decode_object(Key, Bytes)];
        error -> []
    end.

%% @doc Returns one element of the object with `Key'. Raises `badarg' if there is none.
-spec lookup_element(table(), ram:key(), pos_integer()) -> term().
lookup_element(Table, Key, Position) ->
    ?ON(Table, case lookup(Table, Key) of
        [Object] -> element_of(Object, Position);
        [] -> ram_error:badarg("no such key", Key)
    end).

%% @doc As {@link lookup_element/3}, but returns `Default' if there is no such key.
-spec lookup_element(table(), ram:key(), pos_integer(), term()) -> term().
lookup_element(Table, Key, Position, Default) ->
    ?ON(Table, case lookup(Table, Key) of
        [Object] -> element_of(Object, Position);
        [] -> Default
    end).

element_of(Object, Position) when is_integer(Position), Position > 0,
                                  Position =< tuple_size(Object) ->
    element(Position, Object);
element_of(_, Position) ->
    ram_error:badarg("the object has no such position", Position).

%% @doc Returns whether there is an object with `Key'.
-spec member(table(), ram:key()) -> boolean().
member(Table, Key) ->
    ?ON(Table, begin
        {Options, _} = open(Table),
        ram_data:fetch(Key, Options) =/= error
    end).

%% @doc Deletes the object with `Key', if there is one.
-spec delete(table(), ram:key()) -> true.
delete(Table, Key) ->
    ?ON(Table, begin
        {#options{table = Name} = Options, _} = open(Table),
        write([{erase, Name, ram_options:encode_key(Key, Options)}], Options)
    end).

%% @doc Deletes exactly this object, if it is there.
-spec delete_object(table(), tuple()) -> true.
delete_object(Table, Object) ->
    Delete = fun() ->
        {Options, KeyPosition} = open(Table),
        Key = element_of(Object, KeyPosition),
        find_object(Key, Options) =/= [Object] orelse delete(Table, Key)
    end,
    ?ON(Table, ram_transaction:run(Delete, ram_deadline:in(?DEFAULT_TIMEOUT_MS))).

%% @doc Deletes the object with `Key', and returns it as {@link lookup/2} would.
-spec take(table(), ram:key()) -> [tuple()].
take(Table, Key) ->
    ?ON(Table, begin
        {#options{table = Name} = Options, _} = open(Table),
        Encoded = ram_options:encode_key(Key, Options),
        {ok, Taken, _} = ram_data:commit([{take, Name, Encoded}], Options),
        [decode_object(Key, Encoded, Taken, Options) || is_binary(Taken)]
    end).

%% @doc Atomically adds to one or more integers of the object with `Key', and returns the sums. A
%% bare increment is for the element after the key.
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
update_counter(Table, Key, Operations, Default) when is_tuple(Default) ->
    Absent =
        fun(KeyPosition) ->
            _ = element_of(Default, KeyPosition),
            setelement(KeyPosition, Default, Key)
        end,
    ?ON(Table, modify(Table, Key, Absent, counter(Operations)));
update_counter(Table, _, _, Default) ->
    ?ON(Table, ram_error:badarg("the default object is no tuple", Default)).

%% @doc Atomically sets one or more elements of the object with `Key'. Returns `false' if there is
%% no such object. The key cannot be changed.
-spec update_element(table(), ram:key(), {pos_integer(), term()} | [{pos_integer(), term()}]) ->
    boolean().
update_element(Table, Key, Updates) when length(Updates) >= 0 ->
    Set =
        fun(Object, KeyPosition) ->
            {true, lists:foldl(fun(Each, In) -> set(Each, In, KeyPosition) end, Object, Updates)}
        end,
    ?ON(Table, modify(Table, Key, fun(_) -> false end, Set));
update_element(Table, Key, {_, _} = Update) ->
    update_element(Table, Key, [Update]);
update_element(Table, _, Other) ->
    ?ON(Table, ram_error:badarg("expected {Position, Value}, or a list of them", Other)).

%% `Absent' returns the object to start from, or else the call's result.
modify(Table, Key, Absent, Change) ->
    {Options, KeyPosition} = open(Table),
    Encoded = ram_options:encode_key(Key, Options),
    Apply =
        fun(Object) ->
            {Result, Changed} = Change(Object, KeyPosition),
            {Result, encode_object(Changed, Encoded, KeyPosition, Options)}
        end,
    Step =
        fun(Stored) ->
            case Stored =:= none andalso {absent, Absent(KeyPosition)} of
                false -> Apply(decode_object(Key, Encoded, Stored, Options));
                {absent, Default} when is_tuple(Default) -> Apply(Default);
                {absent, Result} -> {Result, keep}
            end
        end,
    ram_data:modify(Encoded, Step, Options).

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

%% @doc Returns the lowest key of an `ordered_set', any key of a `set', or `'$end_of_table''.
-spec first(table()) -> ram:key() | '$end_of_table'.
first(Table) ->
    ?ON(Table, walk(open(Table), forward)).

%% @doc Returns the key after `Key'. In an `ordered_set', `Key' need not exist.
%%
%% For a `set', the caller's process dictionary remembers its position, so a walk is cheap, and may
%% delete the current key. From any other key the table is searched for it, and `badarg' is raised
%% if it does not exist.
-spec next(table(), ram:key()) -> ram:key() | '$end_of_table'.
next(Table, Key) ->
    ?ON(Table, walk(open(Table), Key, forward)).

%% @doc Returns the highest key of an `ordered_set'. For a `set' it is the same as {@link first/1}.
-spec last(table()) -> ram:key() | '$end_of_table'.
last(Table) ->
    ?ON(Table, walk(open(Table), backward)).

%% @doc Returns the key before `Key'. For a `set' it is the same as {@link next/2}.
-spec prev(table(), ram:key()) -> ram:key() | '$end_of_table'.
prev(Table, Key) ->
    ?ON(Table, walk(open(Table), Key, backward)).

walk({#options{ordered = true} = Options, KeyPosition}, Direction) ->
    ram_ets_walk:first_in(ram_range:all(Direction), KeyPosition, Options);
walk({Options, _}, _) ->
    ram_ets_walk:first(Options).

walk({#options{ordered = true} = Options, KeyPosition}, Key, Direction) ->
    Range = ram_range:beyond(ram_key:encode_ordered(Key), ram_range:all(Direction)),
    ram_ets_walk:first_in(Range, KeyPosition, Options);
walk({Options, _}, Key, _) ->
    ram_ets_walk:next(ram_key:encode(Key), Options).

%% @doc Folds `Fun' over all objects; in an `ordered_set' from the lowest key on.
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

%% @doc Returns the results of a match specification. If every clause binds the key, only those
%% keys are read. In an `ordered_set', a key such as `{user, '_'}' reads only the range that its
%% bound beginning selects. Otherwise the whole table is read.
-spec select(table(), ets:match_spec()) -> [term()].
select(Table, Spec) ->
    ?ON(Table, all_matches(query(Table, Spec, forward))).

%% @doc As {@link select/2}, but returns at most `Limit' results, and a continuation.
-spec select(table(), ets:match_spec(), pos_integer()) ->
    {[term()], continuation()} | '$end_of_table'.
select(Table, Spec, Limit) ->
    ?ON(Table, first_page(query(Table, Spec, forward), Limit)).

%% @doc As {@link select/2}, but from the highest key of an `ordered_set' on.
-spec select_reverse(table(), ets:match_spec()) -> [term()].
select_reverse(Table, Spec) ->
    ?ON(Table, all_matches(query(Table, Spec, backward))).

%% @doc As {@link select/3}, but from the highest key of an `ordered_set' on.
-spec select_reverse(table(), ets:match_spec(), pos_integer()) ->
    {[term()], continuation()} | '$end_of_table'.
select_reverse(Table, Spec, Limit) ->
    ?ON(Table, first_page(query(Table, Spec, backward), Limit)).

%% @doc Continues a {@link select_reverse/3}.
-spec select_reverse(continuation()) -> {[term()], continuation()} | '$end_of_table'.
select_reverse(Continuation) ->
    select(Continuation).

all_matches(Query) ->
    lists:reverse(ram_ets_select:fold(fun(Match, Matches) -> [Match | Matches] end, [], Query)).

first_page(Query, Limit) when is_integer(Limit), Limit > 0 ->
    ram_ets_select:page(Query, Limit);
first_page(_, Limit) ->
    ram_error:badarg("the limit is no positive integer", Limit).

%% @doc Continues a {@link select/3}.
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
                            query(Table, Spec, forward))
    end).

%% @doc Deletes the objects for which the match specification returns `true', and returns their
%% number. An object is deleted only if it still matches at that moment.
-spec select_delete(table(), ets:match_spec()) -> non_neg_integer().
select_delete(Table, Spec) ->
    ?ON(Table, begin
        {#options{table = Name} = Options, KeyPosition} = open(Table),
        Erase = fun(Key, Result) -> [{erase, Name, Key} || Result =:= true] end,
        ram_ets_select:edit(Erase, ram_ets_select:new(Spec, KeyPosition, forward, Options))
    end).

%% @doc Replaces each object that matches with the result of the match specification, which must
%% keep the key, and returns their number. It is atomic for each object.
-spec select_replace(table(), ets:match_spec()) -> non_neg_integer().
select_replace(Table, Spec) ->
    ?ON(Table, begin
        {#options{table = Name} = Options, KeyPosition} = open(Table),
        check_keeps_key(Spec, KeyPosition),
        Replace = fun(Key, Object) ->
            [{put_keeping_ttl, Name, Key, encode_object(Object, Key, KeyPosition, Options)}]
        end,
        ram_ets_select:edit(Replace, ram_ets_select:new(Spec, KeyPosition, forward, Options))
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
    {Options, KeyPosition} = open(Table),
    ram_ets_select:new(Spec, KeyPosition, Direction, Options).
