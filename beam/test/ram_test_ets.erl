%% Random programs for a table of ram_ets, and their comparison with a local table of ets. Both are
%% named `model'.
-module(ram_test_ets).

-export([with_tables/1, with_tables/2, check_calls/2, check_transaction/1, run/3, walk/3]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [pick/1]).

with_tables(Test) ->
    with_tables([], Test).

%% The table of ram_ets gets an index at each of the positions but that of its key.
with_tables(Positions, Test) ->
    lists:foreach(
      fun({Type, KeyPosition}) ->
          Options = [{index, Positions -- [KeyPosition]}],
          [model = Module:new(model, [named_table, public, Type, {keypos, KeyPosition} | More])
           || {Module, More} <- [{ets, []}, {ram_ets, Options}]],
          Test(),
          [true = Module:delete(model) || Module <- [ets, ram_ets]]
      end, [{Type, KeyPosition} || Type <- [set, ordered_set, bag, duplicate_bag],
                                   KeyPosition <- [1, 2]]).

%% Each call goes to one of `Nodes'.
check_calls(Count, Nodes) ->
    lists:foreach(fun(_) -> compare(call(), Nodes) end, lists:seq(1, Count)).

compare(Call, Nodes) ->
    Type = ets:info(model, type),
    ?assertEqual({Type, Call, run(ets, Type, Call)},
                 {Type, Call, erpc:call(pick(Nodes), ?MODULE, run, [ram_ets, Type, Call])}).

check_transaction(Nodes) ->
    Type = ets:info(model, type),
    Expected = [{Call, run(ets, Type, Call)} || _ <- lists:seq(1, 20), Call <- [call()]],
    Program = fun() -> [{Call, run(ram_ets, Type, Call)} || {Call, _} <- Expected] end,
    Got = erpc:call(pick(Nodes), ram, transaction, [Program]),
    [?assertEqual({Type, E}, {Type, G}) || {E, G} <- lists:zip(Expected, Got)],
    compare({tab2list, []}, Nodes).

run(Module, Type, {Function, Arguments}) ->
    try answer(Module, Type, Function, Arguments) of
        Results when is_list(Results), Type =/= ordered_set ->
            %% Only the objects of one key have an order.
            case lists:member(Function, [lookup, lookup_element, take, update_counter]) of
                true -> Results;
                false -> sorted(Results)
            end;
        Result ->
            Result
    catch
        error:badarg -> badarg
    end.

answer(Module, _, walk, Steps) ->
    walk(Module, model, Steps);
answer(Module, _, pages, [Select, Between | Arguments]) ->
    First = apply(Module, Select, [model | Arguments]),
    [run(Module, ordered_set, Call) || Call <- Between],
    pages(Module, Select, First);
answer(Module, _, Fold, []) when Fold =:= foldl; Fold =:= foldr ->
    Module:Fold(fun(Object, Acc) -> [Object | Acc] end, [], model);
answer(Module, _, table, []) ->
    qlc:e(Module:table(model));
answer(Module, _, init_table, [Objects]) ->
    Module:init_table(model, fun(read) -> {Objects, fun(_) -> end_of_input end} end);
%% OTP 23 to 25.2 insert a list into a bag backwards.
answer(ets, Type, Insert, [[_, _ | _] = Objects])
  when Insert =:= insert orelse Insert =:= insert_new, Type =:= bag orelse Type =:= duplicate_bag ->
    At = ets:info(model, keypos),
    Keys = [try element(At, Object) catch error:_ -> error(badarg) end || Object <- Objects],
    (Insert =:= insert orelse not lists:any(fun(Key) -> ets:member(model, Key) end, Keys))
        andalso lists:all(fun(Object) -> ets:insert(model, Object) end, Objects);
answer(Module, _, Function, Arguments) ->
    invoke(Module, Function, [model | Arguments]).

invoke(ets, Function, Arguments) ->
    case erlang:function_exported(ets, Function, length(Arguments)) of
        true -> apply(ets, Function, Arguments);
        false -> of_later_otp(Function, Arguments)
    end;
invoke(ram_ets, Function, Arguments) ->
    apply(ram_ets, Function, Arguments).

of_later_otp(lookup_element, [Table, Key, Position, Default]) ->
    case ets:member(Table, Key) of
        true -> ets:lookup_element(Table, Key, Position);
        false -> Default
    end;
of_later_otp(update_element, [Table, Key, Updates, Default]) ->
    Start = setelement(ets:info(Table, keypos), Default, Key),
    IsNew = ets:insert_new(Table, Start),
    try
        ets:update_element(Table, Key, Updates)
    catch
        error:badarg -> IsNew andalso ets:delete(Table, Key), error(badarg)
    end;
of_later_otp(Function, [Table | Arguments]) ->
    [Step, "lookup"] = string:split(atom_to_list(Function), "_"),
    case apply(ets, list_to_atom(Step), [Table | Arguments]) of
        '$end_of_table' -> '$end_of_table';
        Key -> {Key, ets:lookup(Table, Key)}
    end.

%% lists:sort/1 leaves 1 and 1.0 in the order in which they came.
sorted(Terms) ->
    [Term || {_, Term} <- lists:sort([{term_to_binary(Term), Term} || Term <- Terms])].

walk(Module, Table, [First, Next]) ->
    Step = fun Step('$end_of_table') ->
                   [];
               Step(Found) ->
                   Key = if Next =:= next; Next =:= prev -> Found; true -> element(1, Found) end,
                   [Found | Step(invoke(Module, Next, [Table, Key]))]
           end,
    Step(invoke(Module, First, [Table])).

pages(_, _, '$end_of_table') -> [];
pages(Module, Select, {Page, Rest}) -> Page ++ pages(Module, Select, Module:Select(Rest)).

call() ->
    case ram_ets_indexes:positions(<<"model">>) =/= [] andalso rand:uniform(3) =:= 1 of
        true -> indexed_call();
        false -> any_call()
    end.

%% It binds another element than the key, often as a stored object has it.
indexed_call() ->
    Object = pick([{key(), key(), field()} | ets:tab2list(model)]),
    At = ets:info(model, keypos),
    Head = list_to_tuple([if Position =:= At -> pick(['$1', '$1', '$1', {a, '$1'}]);
                             true -> pick([Element, Element, '$2'])
                          end || {Position, Element} <- lists:enumerate(tuple_to_list(Object))]),
    Copy = setelement(At, {a, 2, 1}, '$1'),
    pick([{match, [Head]}, {match_object, [Head]}, {match_delete, [Head]},
          {pick([select, select_reverse]), [[{Head, guards(), ['$_']}]]},
          {pick([select_count, select_delete]), [[{Head, [], [{'>', '$1', 1}]}]]},
          {select_replace, [[{Head, [], [{Copy}]}]]}]).

any_call() ->
    IsOrdered = ets:info(model, type) =:= ordered_set,
    case rand:uniform(46) of
        N when N =< 10 -> {insert, [objects()]};
        N when N =< 12 -> {insert_new, [objects()]};
        13 -> {pick([lookup, lookup, member]), [any_key()]};
        14 -> {lookup, [key()]};
        15 -> pick([{lookup_element, [key(), position()]}, {lookup_element, [key(), 2, default]}]);
        16 -> {pick([delete, take]), [any_key()]};
        17 -> {take, [key()]};
        N when N =< 20 -> {update_counter, [key(), counter()]};
        21 -> {update_counter, [key(), counter(), {0, 0, 0}]};
        22 -> {update_element, [any_key(), {position(), field()}]};
        23 -> {update_element, [key(), [{position(), field()} || _ <- lists:seq(1, 2)]]};
        24 -> {update_element, [key(), {3, field()}, {0, 0, 0}]};
        25 -> {info, [pick([size, size, keypos, type, name, named_table, protection, heir,
                            compressed, read_concurrency, write_concurrency, safe_fixed])]};
        26 -> pick([{tab2list, []}, {foldl, []}, {foldr, []}, {table, []}]);
        27 -> {walk, pick([[first, next], [last, prev], [first_lookup, next_lookup],
                           [last_lookup, prev_lookup]])};
        N when N =< 29 -> {pick([select, select_reverse]), [spec()]};
        30 -> {pages, [pick([select, select_reverse]), [], spec(), rand:uniform(3)]};
        31 -> {select_count, [spec()]};
        32 -> {select_delete, [[{pattern(), guards(), [pick([true, false])]}]]};
        N when N =< 34 -> {pick([match, match_object]), [pattern()]};
        35 -> pick([{delete_all_objects, []}, {match_delete, [pattern()]}, {insert, [no_tuple]},
                    {insert, [[{1, 2} | 3]]}, {select, [[no_clause]]}, {select, [[]]},
                    {safe_fixtable, [false]},
                    {init_table, [[{key(), key(), N} || N <- lists:seq(1, 5)]]}]);
        N when N =< 37 -> {delete_object, [pick([object(), no_tuple | ets:tab2list(model)])]};
        38 -> {insert, [pick([object() | ets:tab2list(model)])]};
        39 -> {pages, [pick([match, match_object]), [], pattern(), rand:uniform(3)]};
        N when N =< 42 ->
            Head = pick([{'$1', '$2'}, {'$1', '$2', '_'}, {a, '$2', '$1'}]),
            Body = pick([{'$1', '$2', 7}, {'$1', '$2'}, {'$2', '$1'}, {a, '$2'}]),
            {select_replace, [[{Head, guards(), [{Body}]}]]};
        N when N =< 44, IsOrdered ->
            Writes = [{insert, [{key(), key()}]}, {delete, [key()]}, {delete, [key()]}],
            {pages, [pick([select, select_reverse]), Writes, [{'_', [], ['$_']}], 2]};
        _ when IsOrdered ->
            pick([{Step, []} || Step <- [first, last, first_lookup, last_lookup]] ++
                 [{Step, [key()]} || Step <- [next, prev, next_lookup, prev_lookup]]);
        _ ->
            any_call()
    end.

%% No table of ram_ets can have a local fun as a key.
any_key() ->
    pick([key(), key(), fun() -> ok end]).

key() ->
    pick([1, 1.0, 2, -1, a, '_', '$1', <<"1">>, <<>>, {a, 1}, {a, 1.0}, {a, b}, {-1, 1}, "s", "st",
          #{a => 1, b => 2}]).
field() -> pick([key(), rand:uniform(5), 1 bsl 64]).
position() -> pick([1, 2, 2, 3, 3, 4, 0]).

objects() -> pick([object(), object(), [object() || _ <- lists:seq(1, rand:uniform(4) - 1)]]).
object() -> pick([{key(), field()}, {key(), key(), field()}, {key(), key(), 3}, {key()}]).

counter() ->
    One = fun() -> pick([{position(), pick([1, -2])}, {position(), pick([2, 0, -2]), 3, 0}]) end,
    pick([1, -3, One(), One(), [One(), One()], [], {2, nan}]).

pattern() ->
    Part = fun() -> pick(['_', '$1', '$2', key(), {a, '$1'}, {-1, '_'}, [$s | '_']]) end,
    %% No partial map as the key: OTP 25 takes it for a bound key, and misses larger maps.
    pick([{Part(), Part()}, {Part(), Part(), Part()}, {key(), '_', '$1'}, {'_', '_', #{a => 1}},
          '_', '$1']).

guards() -> pick([[], [], [{is_integer, '$1'}], [{'>', '$1', 1}]]).

spec() ->
    [{pattern(), guards(), [pick(['$_', '$$', true, {{'$1', x}}])]}
     || _ <- lists:seq(1, rand:uniform(2))].
