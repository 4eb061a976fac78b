%% Locks under contention, supervisors, singletons, caches and telemetry, on a cluster of one.
-module(ram_applications_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").
-include("../src/ram.hrl").

-import(ram_test, [eventually/1, parallel/1, next_message/0, messages/0, idle_process/0]).

all() ->
    [a_waiter_that_dies_or_times_out_leaves_the_queue, holders_survive_a_purge,
     a_queued_waiter_learns_that_there_is_no_cluster, the_wait_for_the_catalog_uses_up_the_timeout,
     only_a_supervisor_is_ended_by_force, a_singleton_outlives_crashes_and_the_cluster,
     a_singleton_is_killed_while_it_starts, a_killed_managers_child_keeps_the_lock_until_it_ends,
     ttls_are_read_and_renewed, get_and_update_replies_to_each_caller,
     the_next_caller_fills_after_a_failure, waiters_take_a_value_that_is_put,
     a_deletion_cancels_a_fill, other_deletions_cancel_no_fill, a_cache_that_fails_is_bypassed,
     waiters_outlast_a_slow_source, waiters_for_a_fill_that_raised_run_side_by_side,
     a_cache_leaves_room_for_other_data, a_cache_that_can_be_evicted_uses_all_room,
     waiters_get_a_value_that_finds_no_room, a_full_cache_returns_a_value_that_is_put,
     a_value_that_finds_no_room_is_freed, only_one_call_waits_in_vain_for_a_cluster,
     a_fill_never_waits_for_its_own_process, a_result_that_is_too_large_is_returned,
     a_fill_is_part_of_a_transaction, telemetry_gets_each_event, the_shell_has_documentation,
     a_prebuilt_nif_needs_its_checksum, tokens_from_the_clock_rise_across_a_restart].

init_per_testcase(_, Config) ->
    logger:set_primary_config(level, none),
    ok = ram:start(),
    ok = ram:await(infinity),
    Config.

end_per_testcase(_, _) ->
    ram:stop().

queued() ->
    lists:sum([gb_trees:size(Queue) || {Queue, _} <- maps:values(sys:get_state(ram_turns))]).

%% Returns when the call is the `Place'th that waits. Its result comes as a message.
start_waiter(Place, Call) ->
    Test = self(),
    eventually(fun() -> queued() =:= Place - 1 end),
    Pid = spawn(fun() -> Test ! Call() end),
    eventually(fun() -> queued() =:= Place end),
    Pid.

%% Names and locks

a_waiter_that_dies_or_times_out_leaves_the_queue(_) ->
    Lock = fun(Result, Options) -> ram:with_lock(lock, fun(_) -> Result end, Options) end,
    ram:with_lock(lock, fun(_) ->
        [First, _, Third, _] = [start_waiter(N, fun() -> Lock(N, #{}) end) || N <- lists:seq(1, 4)],
        ?assertError({not_applied, conflict}, Lock(late, #{timeout => 1})),
        [exit(Pid, kill) || Pid <- [Third, First]]
    end),
    ?assertEqual([2, 4], lists:sort([next_message(), next_message()])),
    eventually(fun() -> {sys:get_state(ram_turns), ets:tab2list(ram_claims)} =:= {#{}, []} end).

tokens_from_the_clock_rise_across_a_restart(_) ->
    Token = fun() ->
        ok = ram:stop(),
        ok = ram:start(),
        ram:with_lock(lock, fun(Given) -> Given end)
    end,
    First = Token(),
    ?assert(First > 1 bsl 32, First),
    ?assert(Token() > First),
    ok = application:set_env(ram, revisions_from_clock, false),
    try
        ?assert(Token() < 100)
    after
        application:unset_env(ram, revisions_from_clock)
    end.

a_queued_waiter_learns_that_there_is_no_cluster(_) ->
    ok = ram:stop(),
    ok = ram:start(),
    ok = sys:suspend(ram_cluster),
    Lock = fun(Options) -> ram:with_lock(lock, fun(_) -> locked end, Options) end,
    start_waiter(1, fun() -> Lock(#{}) end),
    ?assertError(noproc, Lock(#{timeout => 0})),
    ok = sys:resume(ram_cluster),
    ?assertEqual(locked, next_message()).

the_wait_for_the_catalog_uses_up_the_timeout(_) ->
    ok = ram:stop(),
    ok = ram:start(),
    ok = sys:suspend(ram_cluster),
    Test = self(),
    Options = ram_options:parse(#{table => t, timeout => 60000}),
    Writer = spawn(fun() -> Test ! ram_catalog:locate(write, key, Options) end),
    eventually(fun() -> {_, {gen, do_call, _}} = process_info(Writer, current_function) end),
    Later = ram_deadline:in(1),
    eventually(fun() -> ram_deadline:passed(Later) end),
    ok = sys:resume(ram_cluster),
    ?assertMatch({_, #options{timeout = Left}} when Left < 60000, next_message()).

holders_survive_a_purge(_) ->
    yes = ram:register_name(name, idle_process()),
    {_, Owner} = ram_owner:current(),
    eventually(fun() -> process_info(Owner, status) =:= {status, waiting} end),
    {module, _} = code:load_file(ram_owner),
    code:purge(ram_owner),
    ?assert(is_process_alive(Owner)).

only_a_supervisor_is_ended_by_force(_) ->
    process_flag(trap_exit, true),
    Inner = #{id => inner, type => supervisor,
              start => {supervisor, start_link, [ram_test_child, [ram_test_child:spec(stubborn)]]}},
    {ok, _} = supervisor:start_link({via, ram, tree}, ram_test_child, [Inner]),
    {started, Worker} = next_message(),
    Tree = ram:whereis_name(tree),
    yes = ram:register_name(trapping, self()),
    ok = ram:stop_cluster([node()]),
    eventually(fun() -> not lists:any(fun is_process_alive/1, [Tree, Worker]) end),
    eventually(fun() -> lists:keymember({ram, {name_lost, trapping}}, 3, messages()) end).

%% Singletons

a_singleton_outlives_crashes_and_the_cluster(_) ->
    ok = ram:stop(),
    Test = self(),
    Spec = ram_test_child:spec(polite),
    Child = fun(Token) ->
        Test ! Token,
        case ram:incr(starts, 1) of
            2 -> Spec#{start := {erlang, error, [cannot_start]}};
            _ -> Spec
        end
    end,
    {ok, Manager} = ram_singleton:start_link(one, Child),
    ok = ram:start(),
    [First, {started, Crashing}] = [next_message() || _ <- [1, 2]],
    eventually(fun() -> ram_singleton:whereis(one) =:= Crashing end),
    exit(Crashing, kill),
    [Second, Third, {started, Losing}] = [next_message() || _ <- [1, 2, 3]],
    ?assert(First < Second andalso Second < Third),
    ok = ram:stop(),
    eventually(fun() -> not is_process_alive(Losing) end),
    ok = ram:start(),
    [_, {started, Last}] = [next_message() || _ <- [1, 2]],
    ok = gen_server:stop(Manager),
    ?assertEqual({false, undefined}, {is_process_alive(Last), ram_singleton:whereis(one)}),
    ?assertError(badarg, ram_singleton:start_link(one, #{id => no_start})).

a_singleton_is_killed_while_it_starts(_) ->
    {ok, Manager} = ram_singleton:start_link(one, ram_test_child:spec(never_starts)),
    {started, Child} = next_message(),
    ok = ram:stop_cluster([node()]),
    eventually(fun() -> not is_process_alive(Child) end),
    ok = gen_server:stop(Manager).

a_killed_managers_child_keeps_the_lock_until_it_ends(_) ->
    {ok, Killed} = ram_singleton:start_link(one, ram_test_child:spec(stubborn)),
    {started, Child} = next_message(),
    eventually(fun() -> ram_singleton:whereis(one) =:= Child end),
    unlink(Killed),
    exit(Killed, kill),
    {ok, Manager} = ram_singleton:start_link(one, ram_test_child:spec(polite)),
    eventually(fun() -> ets:info(ram_watches, size) =:= 1 end),  % it waits
    ?assertEqual([], messages()),
    exit(Child, kill),
    {started, _} = next_message(),
    ok = gen_server:stop(Manager).

%% Caches

ttls_are_read_and_renewed(_) ->
    Hour = 3600000,
    Hours = fun() ->
        case ram:ttl(key) of {ok, Ms} when is_integer(Ms) -> round(Ms / Hour); Other -> Other end
    end,
    Same = fun(N) -> N end,
    Never = {ok, infinity},
    Steps = [{expire, [key, Hour], false, error},
             {put, [key, 1, #{ttl => Hour}], ok, 1},
             {expire, [key, 2 * Hour], true, 2},
             {incr, [key, 1, #{ttl => Hour}], 2, 2},
             {expire, [key, infinity], true, Never},
             {expire, [key, infinity], true, Never},
             {incr, [key, 1, #{ttl => Hour}], 3, 1},
             {update, [key, 0, Same, #{ttl => infinity}], ok, Never},
             {update, [key, 0, Same, #{ttl => Hour}], ok, 1},
             {put, [key, 1, #{ttl => infinity}], ok, Never},
             {expire, [key, Hour], true, 1},
             {clear, [#{}], ok, error},
             {incr, [key, 1, #{ttl => infinity}], 1, Never},
             {delete, [key], ok, error}],
    Check = fun({Call, Arguments, _, _} = Step) ->
        Result = apply(ram, Call, Arguments),
        ?assertEqual(Step, {Call, Arguments, Result, Hours()})
    end,
    lists:foreach(Check, Steps),
    ram:transaction(fun() -> lists:foreach(Check, Steps) end),
    [ram:transaction(fun() -> Check(Step) end) || Step <- Steps],
    ?assertError(badarg, ram:expire(key, 0)).

get_and_update_replies_to_each_caller(_) ->
    Take = fun() -> ram:get_and_update(key, 1, fun(N) -> {N, N + 1} end) end,
    ?assertEqual(lists:seq(1, 100), lists:sort(parallel(lists:duplicate(100, Take)))),
    ?assertError(badarg, ram:get_and_update(key, 1, fun(N) -> N end)).

%% The filler runs the fun that it is sent.
start_filler(Key) ->
    start_filler(Key, #{}).

start_filler(Key, Options) ->
    Test = self(),
    Fill = fun() -> Test ! self(), (next_message())() end,
    Filler = spawn(fun() -> Test ! ram:get_or_store(Key, Fill, Options) end),
    Filler = next_message().

the_next_caller_fills_after_a_failure(_) ->
    lists:foreach(
      fun({Key, Failure}) ->
          Filler = start_filler(Key),
          Get = fun(Timeout) ->
              ram:get_or_store(Key, fun() -> next end, #{timeout => Timeout, ttl => 600000})
          end,
          ?assertError({not_applied, conflict}, Get(20)),
          start_waiter(1, fun() -> Get(infinity) end),
          Filler ! Failure,
          ?assertEqual(next, next_message()),
          ?assertMatch({ok, Ms} when is_integer(Ms), ram:ttl(Key))
      end, [{raises, fun() -> exit(normal) end}, {dies, fun() -> exit(self(), kill) end}]).

waiters_take_a_value_that_is_put(_) ->
    Filler = start_filler(key),
    [start_waiter(N, fun() -> ram:get_or_store(key, fun() -> N end) end) || N <- [1, 2]],
    ok = ram:put(key, newer),
    ?assertEqual([newer, newer], [next_message(), next_message()]),
    ok = ram_owner:give_up(),  % the loss of its claim does not end the filler
    Filler ! fun() -> older end,
    ?assertEqual({newer, newer}, {next_message(), ram:get(key)}).

%% Returns what is stored after a fill that `Meanwhile' interrupts.
fill_around(Meanwhile, Options) ->
    Filler = start_filler(key, Options),
    _ = Meanwhile(),
    Filler ! fun() -> computed end,
    ?assertEqual(computed, next_message()),
    ram:take(key, Options).

a_deletion_cancels_a_fill(_) ->
    lists:foreach(
      fun(Type) ->
          Options = #{table => ram_ets:new(Type, [Type, named_table])},
          Many = fun() -> [ram:delete(Key, Options) || Key <- [key | lists:seq(1, 1000)]] end,
          Calls = [fun() -> ram:delete(key, Options) end,
                   fun() -> ram:take(key, Options) end,
                   fun() -> ram:clear(Options) end,
                   fun() -> ram:put(key, newer, Options), ram:delete(key, Options) end,
                   fun() -> ram_ets:delete(Type, key) end,
                   fun() -> ram_ets:delete_all_objects(Type) end,
                   fun() -> ram_ets:delete(Type), ram_ets:new(Type, [Type, named_table]) end],
          InTransactions = [fun() -> ram:transaction(Call) end || Call <- [Many | Calls]],
          [?assertEqual(error, fill_around(Call, Options)) || Call <- Calls ++ InTransactions]
      end, [set, ordered_set]),
    Filler = start_filler(key),
    ok = ram:delete(key),
    start_waiter(1, fun() -> ram:get_or_store(key, fun() -> fresh end) end),
    Filler ! fun() -> stale end,
    ?assertEqual([fresh, stale], lists:sort([next_message(), next_message()])),
    ?assertEqual(fresh, ram:get(key)),
    {Marks, _} = ram_fill_mark:of_key(?DEFAULT_TABLE, <<>>),
    exit(start_filler(killed), kill),
    eventually(fun() -> ram_data:size(#options{table = Marks}) =:= 0 end).

other_deletions_cancel_no_fill(_) ->
    Others = fun() ->
        ram:delete(other), ram:delete(key, #{table => other}), ram:clear(#{table => other})
    end,
    ?assertEqual({ok, computed}, fill_around(Others, #{})).

a_cache_that_fails_is_bypassed(_) ->
    ok = ram:stop(),
    ?assertError(noproc, ram:get_or_store(key, fun() -> computed end)),
    ok = application:set_env(ram, max_memory, 1 bsl 20),
    ok = ram:start(),
    ok = ram:await(infinity),
    ok = application:unset_env(ram, max_memory),
    Large = binary:copy(<<"x">>, 2 bsl 20),
    ?assert(ram:get_or_store(key, fun() -> Large end) =:= Large),  % the store is refused
    FillUp = fun FillUp(Size) ->
        (catch ram:put(make_ref(), binary:part(Large, 0, Size))) =:= ok andalso FillUp(Size)
    end,
    lists:foreach(FillUp, [100000, 1000, 1]),
    ?assertEqual(computed, ram:get_or_store(key, fun() -> computed end)),  % and so is the claim
    eventually(fun() ->
        maps:with([health, health_codes], ram:status()) =:=
            #{health => degraded, health_codes => [memory_full]}
    end),
    ?assertError({not_applied, out_of_memory},
                 ram:get_or_store(key, fun() -> ram:put(by_the_fun, Large) end)),
    Filler = begin ok = ram:clear(#{}), start_filler(key) end,
    ok = ram:stop_cluster([node()]),
    Filler ! fun() -> computed end,
    ?assertEqual(computed, next_message()),
    ?assertEqual(computed, ram:get_or_store(key, fun() -> computed end)).

waiters_outlast_a_slow_source(_) ->
    Filler = start_filler(key),
    [start_waiter(N, fun() -> catch ram:get_or_store(key, fun() -> N end) end) || N <- [1, 2]],
    ?assertError({not_applied, conflict},
                 ram:get_or_store(key, fun() -> late end, #{timeout => ?DEFAULT_TIMEOUT_MS + 100})),
    Filler ! fun() -> slow end,
    ?assertEqual([slow, slow, slow], [next_message() || _ <- [1, 2, 3]]).

waiters_for_a_fill_that_raised_run_side_by_side(_) ->
    Test = self(),
    Source = fun() -> Test ! {running, self()}, throw(next_message()) end,
    Filler = start_filler(key),
    [start_waiter(N, fun() -> catch ram:get_or_store(key, Source) end) || N <- lists:seq(1, 5)],
    Filler ! fun() -> exit(normal) end,
    Running = [element(2, {running, _} = next_message()) || _ <- lists:seq(1, 5)],
    [Pid ! down || Pid <- Running],
    ?assertEqual(lists:duplicate(5, down), [next_message() || _ <- Running]),
    %% Later callers wait for one fill again.
    Next = start_filler(key),
    start_waiter(1, fun() -> ram:get_or_store(key, fun() -> own end) end),
    Next ! fun() -> shared end,
    ?assertEqual([shared, shared], [next_message(), next_message()]).

restart_with(Settings) ->
    ok = ram:stop(),
    ok = application:set_env([{ram, Settings}]),
    ok = ram:start(),
    ok = ram:await(infinity),
    [ok = application:unset_env(ram, Name) || {Name, _} <- Settings].

%% Many callers at once offer the cache twice the memory. Returns the share of it that is used then.
crawl(Bytes, Options) ->
    #{max_memory := Limit} = ram:status(),
    Page = binary:copy(<<"x">>, Bytes),
    Crawler = fun() ->
        [Page = ram:get_or_store(make_ref(), fun() -> Page end, Options#{table => pages})
         || _ <- lists:seq(1, 2 * Limit div (50 * Bytes))]
    end,
    parallel(lists:duplicate(50, Crawler)),
    map_get(memory, ram:status()) / Limit.

a_cache_leaves_room_for_other_data(_) ->
    [begin
         restart_with([{max_memory, 8 bsl 20}]),
         ?assertMatch(Share when Share > 0.7 andalso Share < 0.9, crawl(Bytes, #{ttl => 3600000})),
         [ok = ram:put({session, N}, <<0:8000>>) || N <- lists:seq(1, 300)],
         ?assertEqual({1, yes}, {ram:incr(hits, 1), ram:register_name(name, idle_process())}),
         ?assertEqual(locked, ram:with_lock(lock, fun(_) -> locked end))
     end || Bytes <- [10000, 150000]].

waiters_get_a_value_that_finds_no_room(_) ->
    restart_with([{max_memory, 8 bsl 20}]),
    ram_test:use_room_of_caches(),
    Wait = fun(Place) -> start_waiter(Place, fun() -> ram:get_or_store(key, fun self/0) end) end,
    Filler = start_filler(key),
    lists:foreach(Wait, lists:seq(1, 5)),
    Filler ! fun() -> shared end,
    ?assertEqual(lists:duplicate(6, shared), [next_message() || _ <- lists:seq(1, 6)]),
    ?assertEqual({error, later}, {ram:fetch(key), ram:get_or_store(key, fun() -> later end)}),
    %% No caller gets a value from before a deletion that preceded its call: neither one during the
    %% fill, nor one after it, while an earlier waiter keeps the offer alive.
    Cancelled = start_filler(key),
    ok = ram:delete(key),
    Fresh = Wait(1),
    Cancelled ! fun() -> stale end,
    ?assertEqual([stale, Fresh], lists:sort([next_message(), next_message()])),
    Finished = start_filler(key),
    Early = Wait(1),
    true = erlang:suspend_process(Early),
    Finished ! fun() -> old end,
    ?assertEqual(old, next_message()),
    ok = ram:delete(key),
    Late = Wait(2),
    true = erlang:resume_process(Early),
    ?assertEqual([old, Late], lists:sort([next_message(), next_message()])),
    %% A source that fails leaves nothing in the room of other data.
    [catch ram:get_or_store(N, fun() -> throw(down) end) || N <- lists:seq(1, 20)],
    ?assert(ram_data:size(#options{table = <<"ram.fills">>}) < 10).

a_full_cache_returns_a_value_that_is_put(_) ->
    restart_with([{max_memory, 8 bsl 20}]),
    ram_test:use_room_of_caches(),
    ?assertEqual(newer, ram:get_or_store(key, fun() -> ok = ram:put(key, newer), older end)).

a_value_that_finds_no_room_is_freed(_) ->
    restart_with([{max_memory, 8 bsl 20}]),
    Large = <<0:(9 bsl 20)/unit:8>>,
    Filler = start_filler(key),
    start_waiter(1, fun() -> ram:get_or_store(key, fun() -> own end) end),
    Filler ! fun() -> Large end,
    ?assert([next_message(), next_message()] =:= [Large, Large]),
    eventually(fun() -> process_info(whereis(ram_turns), binary) =:= {binary, []} end).

a_cache_that_can_be_evicted_uses_all_room(_) ->
    [begin
         restart_with([{max_memory, 8 bsl 20}, {when_full, Policy}]),
         crawl(50000, Options),
         ?assertEqual(Evicts, map_get(evicted_keys, ram:status()) > 0),
         ok = ram:put(session, <<0:8000>>)
     end || {Policy, Options, Evicts} <- [{allkeys_lru, #{}, true},
                                          {volatile_lru, #{ttl => 3600000}, true},
                                          {volatile_lru, #{}, false}]].

only_one_call_waits_in_vain_for_a_cluster(_) ->
    ok = ram:stop(),
    ok = application:set_env(ram, expect, 2),
    ok = ram:start(),
    Get = fun(Timeout) -> ram:get_or_store(key, fun() -> Timeout end, #{timeout => Timeout}) end,
    Deadline = ram_deadline:in(60000),
    try
        ?assertEqual([50, 60000], [Get(50), Get(60000)]),
        ?assertEqual(stale, ram:get_or_store(key, fun() -> stale end,
                                             #{reads => stale, timeout => 60000})),
        ?assertNot(ram_deadline:passed(Deadline))
    after
        application:unset_env(ram, expect)
    end,
    ok = ram:start_cluster([node()]),
    ?assertEqual([1000, 1000], [Get(1000), Get(2000)]).

a_fill_never_waits_for_its_own_process(_) ->
    Get = fun(Key, Fun) -> ram:get_or_store(Key, Fun, #{timeout => 1000}) end,
    Filler = start_filler(key),
    start_waiter(1, fun() -> ram:get_or_store(key, fun() -> own end) end),
    Inner = fun(N) -> Get(key, fun() -> N end) end,
    Filler ! fun() -> [Inner(1), Get(other, fun() -> Inner(2) end)] end,
    ?assertEqual([[1, 2], [1, 2], [1, 2], 2],
                 [next_message(), next_message(), ram:get(key), ram:get(other)]),
    Nested = fun(Key) -> {page, ram:transaction(fun() -> Get(Key, fun() -> 1 end) end)} end,
    ?assertEqual({page, 1}, Get(outside, fun() -> Nested(outside) end)),
    ?assertEqual({page, 1}, ram:transaction(fun() -> Get(inside, fun() -> Nested(inside) end) end)),
    %% Afterwards the process stores again.
    ?assertThrow(down, Get(again, fun() -> throw(down) end)),
    ?assertEqual({3, 3}, {Get(again, fun() -> 3 end), ram:get(again)}).

a_result_that_is_too_large_is_returned(_) ->
    Large = <<0:(17 bsl 20)/unit:8>>,
    Objects = #{table => ram_ets:new(objects, [named_table, {keypos, 2}])},
    [begin
         Get = fun() -> ram:get_or_store(key, fun() -> Value end, Options) end,
         ?assert([Get(), ram:transaction(Get)] =:= [Value, Value]),
         ?assertEqual(error, ram:fetch(key, Options))
     end || {Value, Options} <- [{Large, #{}}, {lists:duplicate(9, Large), #{}},
                                 {{Large, key}, Objects}]],
    Raw = #{table => {raw, raw}},
    ?assert(ram:get_or_store(<<"key">>, fun() -> Large end, Raw) =:= Large),
    ?assertError(badarg, ram:get_or_store(<<"key">>, fun() -> no_binary end, Raw)),
    ?assertEqual(newer, ram:get_or_store(put, fun() -> ok = ram:put(put, newer), Large end)),
    %% The waiters run side by side.
    Test = self(),
    Source = fun() -> Test ! {running, self()}, next_message() end,
    Filler = start_filler(export),
    [start_waiter(N, fun() -> ram:get_or_store(export, Source) end) || N <- [1, 2, 3]],
    Filler ! fun() -> Large end,
    [Pid ! done || Pid <- [receive {running, Each} -> Each after 30000 -> error(in_turn) end
                           || _ <- [1, 2, 3]]],
    ?assert(lists:sort([next_message() || _ <- [1, 2, 3, 4]]) =:= [done, done, done, Large]).

a_fill_is_part_of_a_transaction(_) ->
    Fills = fun() -> throw([ram:get_or_store(key, fun() -> N end) || N <- [1, 2]]) end,
    ?assertThrow([1, 1], ram:transaction(Fills)),
    ?assertEqual(error, ram:fetch(key)).

%% Tools

telemetry_gets_each_event(Config) ->
    Stub = filename:join(proplists:get_value(priv_dir, Config), "telemetry.erl"),
    ok = file:write_file(Stub, "-module(telemetry). -export([execute/3]).\n"
                               "execute(A, B, C) -> catch listener ! {A, B, C}.\n"),
    {ok, telemetry, Code} = compile:file(Stub, [binary]),
    {module, _} = code:load_binary(telemetry, Stub, Code),
    register(listener, self()),
    ok = ram:stop(),
    ok = ram:start(),
    Events = fun(Name) ->
        [{Numbers, About} || {[ram | N], Numbers, About} <- messages(), N =:= Name]
    end,
    [text = ram:get_or_store(key, fun() -> text end, #{table => t}) || _ <- [miss, hit]],
    ?assertMatch([{#{duration := _}, #{table := t}}], Events([fill, stop])),
    ?assertError(badarg, ram:transaction(fun() -> ram:incr(key, 1, #{table => t}) end)),
    ?assertError(mine, ram:transaction(fun() -> error(mine) end)),
    ?assertMatch([{_, #{call := incr, table := t, reason := badarg}}], Events([call, exception])),
    lists:foreach(
      fun({Call, Arity}) ->
          Before = Events([call, exception]),
          ?assertError(badarg, apply(ram_ets, Call, lists:duplicate(Arity, "bad"))),
          ?assertMatch([{_, #{reason := badarg}}], Events([call, exception]) -- Before, Call)
      end, [Export || {Name, _} = Export <- ram_ets:module_info(exports),
                      not lists:member(Name, [all, file2tab, module_info])]),
    ?assertError(badarg, ram_ets:insert(absent, {key})),
    ?assertMatch({_, #{call := insert, table := absent}}, lists:last(Events([call, exception]))),
    Lock = fun(_) -> ram:with_lock(lock, fun(_) -> ok end, #{timeout => 0}) end,
    ?assertError({not_applied, conflict}, ram:with_lock(lock, Lock)),
    ?assertMatch({_, #{reason := conflict, error := {not_applied, conflict}}},
                 lists:last(Events([call, exception]))),
    ?assertError(badarg, ram:get(no_binary, none, #{table => {raw, t}})),
    ?assertMatch({_, #{table := t}}, lists:last(Events([call, exception]))),
    _ = ram:get_or_store(large, fun() -> <<0:(17 bsl 20)/unit:8>> end),
    ?assertMatch({_, #{call := get_or_store, reason := badarg}},
                 lists:last(Events([call, exception]))),
    eventually(fun() -> [{#{memory := _, writes := _}, _} | _] = Events([status]) end),
    Change = fun() -> element(2, lists:last(Events([state, changed]))) end,
    eventually(fun() -> #{state := ok, voters := [_]} = Change() end),
    yes = ram:register_name(name, idle_process()),
    ok = ram:stop_cluster([node()]),
    eventually(fun() -> [{_, #{name := name}}] = Events([name, lost]) end),
    eventually(fun() -> #{state := stopped, old_state := _} = Change() end).

the_shell_has_documentation(_) ->
    {ok, Docs} = code:get_doc(ram),
    ?assertNotEqual(nomatch, string:find(shell_docs:render(ram, put, 3, Docs), "loses")).

a_prebuilt_nif_needs_its_checksum(Config) ->
    Folder = proplists:get_value(priv_dir, Config),
    ok = file:write_file(filename:join(Folder, "given.so"), "library"),
    Build = fun(Sum) ->
        os:cmd(lists:flatten(io_lib:format("cd '~ts' && RAM_NIF=$PWD/given.so RAM_NIF_SHA256=~s "
                                           "\"$RAM_SOURCE_DIR/beam/build\" --nif .",
                                           [Folder, Sum]))),
        file:read_file(filename:join(Folder, "ram_nif.so"))
    end,
    Sums = [binary:encode_hex(crypto:hash(sha256, Bytes)) || Bytes <- ["another", "library"]],
    ?assertEqual([{error, enoent}, {error, enoent}, {ok, <<"library">>}],
                 [Build(Sum) || Sum <- ["" | Sums]]).
