%% Terms that only newer releases of OTP have: the native records of OTP 29. beam/test/newest_otp
%% runs this with them. An older release runs it with a closure, which is no key either.
-module(ram_new_types_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-if(?OTP_RELEASE >= 29).
-record #box{content}.
box(Content) -> #box{content = Content}.
-else.
box(Content) -> fun() -> Content end.
-endif.

all() ->
    [it_is_no_key, it_is_a_value, a_huge_one_is_refused_without_being_expanded,
     no_argument_aborts_the_vm, it_is_no_setting].

init_per_testcase(_, Config) ->
    ok = ram:start(),
    [ram_ets:new(Type, [Type, named_table]) || Type <- types()],
    Config.

end_per_testcase(_, _) ->
    ram:stop().

types() ->
    [set, ordered_set, bag, duplicate_bag].

nestings(Box) ->
    [Box, {a, Box}, [a, Box], [a | Box], #{Box => a}, #{a => Box}, {lists:seq(1, 1000), Box}].

it_is_no_key(_) ->
    lists:foreach(
      fun(Key) ->
          [?assertError(badarg, apply(ram, Call, [Key | Arguments]))
           || {Call, Arguments} <- [{get, []}, {put, [1]}, {watch, []}, {register_name, [self()]},
                                    {get_or_store, [fun() -> 1 end]}]],
          [begin
               ?assertError(badarg, ram_ets:insert(Table, {Key, 1})),
               ?assertEqual([], ram_ets:lookup(Table, Key))
           end || Table <- types()]
      end, nestings(box(1))).

it_is_a_value(_) ->
    Values = nestings(box(1)) ++ [box(lists:seq(1, 20000)), lists:duplicate(5000, box(1))],
    lists:foreach(
      fun(Value) ->
          ok = ram:put(key, Value),
          ok = ram:update(key, none, fun(Old) -> {Old, Value} end),
          ?assert(ram:get(key) =:= {Value, Value}),
          [begin
               true = ram_ets:insert(Table, {key, Value}),
               ?assert(ram_ets:tab2list(Table) =:= [{key, Value}]),
               true = ram_ets:delete_object(Table, {key, Value}),
               ?assertNot(ram_ets:member(Table, key))
           end || Table <- types()]
      end, Values).

a_huge_one_is_refused_without_being_expanded(_) ->
    Huge = box(lists:foldl(fun(_, Half) -> {Half, Half} end, <<0:8000>>, lists:seq(1, 60))),
    ?assertError(badarg, ram:get({Huge})),
    ?assertError(badarg, ram:put(key, Huge)),
    ?assertError(badarg, ram_ets:insert(set, {key, 1, Huge})).

%% Each function gets it in each place, and in the options, patterns and operations there.
no_argument_aborts_the_vm(_) ->
    Box = box(1),
    Odd = [Box, {Box, Box}, {Box, '_'}, [Box], [{{{Box, '_'}, '_'}, [], [true]}],
           [{put, <<"t">>, Box, Box}] | [#{Name => Box} || Name <- [table, ttl, timeout, Box]]],
    Skipped = [module_info, start, stop, leave, stop_cluster, tab2file, file2tab],
    [catch apply(Module, Function, [case At of Place -> Term; _ -> Usual end || At <- Places])
     || {Module, Usuals} <- [{ram, [key]}, {ram_ets, [set, ordered_set]}, {ram_nif, [<<"t">>, 1]}],
        {Function, Arity} <- Module:module_info(exports), not lists:member(Function, Skipped),
        Places <- [lists:seq(1, Arity)], Place <- Places, Term <- Odd, Usual <- Usuals],
    ?assertEqual(ok, ram:put(key, value)).

it_is_no_setting(_) ->
    ok = ram:stop(),
    ok = logger:set_primary_config(level, none),
    lists:foreach(
      fun(Name) ->
          ok = application:set_env(ram, Name, box(1)),
          ?assertMatch({error, _}, ram:start_cluster([node()]), Name),
          _ = ram:stop(),
          ok = application:unset_env(ram, Name)
      end, [max_memory, when_full, secret, data_dir, join, leases]).
