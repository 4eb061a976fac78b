%% Starts, stops and crashes in small memory-only clusters, with the default settings.
-module(ram_starts_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1]).
-import(ram_test_vm, [start/2, start_all/2, name/1, call/2, call/4, on_all/2, connect/1,
                      await_members/1, leader_first/1, kill/1, terminate/1]).

all() ->
    [{group, independent}, the_lowest_name_settles_a_close_verdict,
     a_cluster_with_a_vm_that_knows_no_ages_counts_as_a_minute_old].

%% Most of their time is spent waiting. So each case has node names of its own.
groups() ->
    [{independent, [parallel],
      [default_timeouts_start_after_the_delay, start_cluster_and_unnamed_vms_do_not_wait,
       the_age_outlasts_a_recovery_and_a_rollout, hidden_connections_count,
       a_stop_beside_a_dead_voter_keeps_the_quorum, the_last_vm_waits_for_a_copying_successor,
       a_pair_survives_kills_and_keeps_its_age, the_guides_loop_recovers_a_standby]}].

init_per_group(_, Config) ->
    persistent_term:put({?MODULE, elixir}, os:cmd("elixir -e 'IO.write(:code.lib_dir(:elixir))'")),
    Config.

end_per_group(_, _) ->
    ram_test_vm:stop_all().

status(Vm) ->
    call(Vm, fun ram:status/0).

has_code(Code, Vm) ->
    lists:member(Code, map_get(health_codes, status(Vm))).

await(Vm) ->
    ok = call(Vm, ram, await, [30000]).

bootstrap(Names, Settings) ->
    Vms = start_all(Names, Settings),
    ok = call(hd(Vms), ram, start_cluster, [name(Vms)]),
    await_members(Vms),
    Vms.

%% Starts ram in a VM that discovery has connected.
start_beside(Running, Name, Settings) ->
    Vm = start(Name, Settings),
    connect([Vm | Running]),
    ok = call(Vm, fun ram:start/0),
    Vm.

milliseconds(Fun) ->
    element(1, timer:tc(Fun)) div 1000.

%% The delay

default_timeouts_start_after_the_delay(_) ->
    Calls = [fun() -> ok = ram:put(key, 1) end,
             fun() -> ok = ram:put(key, 1, #{table => named}) end,
             fun() -> error = ram:fetch(absent) end,
             fun() -> error = ram:ttl(absent, #{table => named}) end,
             fun() -> ok = ram:update(updated, 1, fun(N) -> N end) end,
             fun() -> 0 = ram:size(#{table => empty}) end,
             fun() -> 1 = ram:get_or_store(page, fun() -> 1 end), 1 = ram:get(page) end,
             fun() -> ok = ram:transaction(fun() -> ram:put(other, 1) end) end,
             fun() -> {ok, _} = ram:watch(key) end,
             fun() -> yes = ram:register_name(name, self()) end,
             fun() -> undefined = ram:whereis_name(absent) end,
             fun() -> ram:registered_names() end,
             fun() -> ok = ram:with_lock(lock, fun(_) -> ok end) end,
             fun() -> ram_ets:new(table, [named_table]) end,
             fun() -> ?assertError(badarg, ram_ets:lookup(absent, key)) end,
             fun() -> [_] = ram:nodes() end],
    call(start(lone, #{expect => 1}), fun() ->
        End = ram_deadline:in(6000),
        ok = ram:start(),
        Requests = [erpc:send_request(node(), fun() -> Call(), ram_deadline:left(End) end)
                    || Call <- Calls],
        ?assertEqual(error, ram:fetch(key, #{table => named, reads => stale})),
        ?assertEqual({error, timeout}, ram:await(100)),
        ?assertError(noproc, ram:put(explicit, 1, #{timeout => 100})),
        ?assertNot(ram_deadline:passed(End)),
        ?assertEqual([0], lists:usort(lists:map(fun erpc:receive_response/1, Requests)))
    end).

start_cluster_and_unnamed_vms_do_not_wait(_) ->
    Settings = #{expect => 1, bootstrap_delay => 3600000},
    ok = call(start(directed, Settings), fun() -> ram:start_cluster([node()]), ram:put(key, 1) end),
    ok = call(ram_test_vm:start_undistributed(Settings), fun() -> ram:start(), ram:put(key, 1) end).

%% Two clusters

%% The older cluster is idle. The younger has the lower name, the VM that has run longer, and the
%% later write.
the_age_outlasts_a_recovery_and_a_rollout(_) ->
    [A, B] = bootstrap([old1, old2], #{}),
    ok = call(A, ram, put, [key, old]),
    [Young] = bootstrap([new], #{}),
    kill(B),
    eventually(fun() -> {ok, _} = call(A, ram, recover, [#{others_are_dead => true}]) end),
    Replace = fun(Name, Leaving) ->
        Successor = start_beside([Leaving], Name, #{}),
        await(Successor),
        terminate(Leaving),
        Successor
    end,
    Old = lists:foldl(Replace, A, [old3, old4]),
    await_members([Old]),
    ok = call(Young, ram, put, [key, young]),
    connect([Old, Young]),
    check_verdict([Old], Young),
    ?assertEqual([old, young], on_all([Old, Young], fun() -> ram:get(key) end)),
    load_elixir(Young),
    ?assertMatch({error, {other_cluster, _}}, call(Young, 'Elixir.Ram', start_link, [0])),
    terminate(Old),
    await(Young),
    ?assertMatch(#{health := ok, other_clusters := []}, status(Young)).

check_verdict(Older, Younger) ->
    [eventually(fun() ->
         #{health := degraded, health_codes := Codes} = status(Vm),
         lists:member(other_cluster, Codes)
     end) || Vm <- [Younger | Older]],
    ?assertEqual([{error, other_cluster} | [ok || _ <- Older]],
                 on_all([Younger | Older], fun() -> ram:await(500) end)).

hidden_connections_count(_) ->
    [Old] = bootstrap([seen], #{}),
    ok = call(Old, ram, put, [key, value]),
    [Fresh, Young] = start_all([hidden1, hidden2], #{expect => 1}),
    true = call(Fresh, net_kernel, hidden_connect_node, [name(Old)]),
    ?assertEqual(value, call(Fresh, fun() -> ram:start(), ram:get(key) end)),
    ok = call(Young, ram, start_cluster, [[name(Young)]]),
    true = call(Young, net_kernel, hidden_connect_node, [name(Old)]),
    check_verdict([Old], Young).

the_lowest_name_settles_a_close_verdict(_) ->
    Report = fun(Age, Verdicts) -> #{age => Age, verdicts => Verdicts} end,
    Silent = fun(Survey) -> Survey#{a := silent} end,
    WithoutQuorum = fun(Survey) -> Survey#{a := {member, <<>>, <<"a">>, false}} end,
    Ours = Report(1001, [{<<"own">>, <<"a">>}]),
    ?assertEqual([false, true, true, true],
                 judge([{Report(1000, []), Report(1001, [])},
                        {Report(1000, [{<<"a">>, <<"own">>}]), Ours},
                        {none, Report(9000, []), Silent},
                        {Report(1000, []), Report(9000, []), WithoutQuorum}])),
    %% What a recovery has left behind is no rival.
    ?assertEqual([false], judge([{Report(9000, []), Report(1000, []), WithoutQuorum}])).

a_cluster_with_a_vm_that_knows_no_ages_counts_as_a_minute_old(_) ->
    ?assertEqual([true], judge([{unsupported, #{age => 59000, verdicts => []}}])),
    ?assertEqual([false], judge([{unsupported, #{age => 61000, verdicts => []}}])).

%% Takes the reports of the node `a' and of this one, from one survey after the other. Returns for
%% each whether this node's cluster is the younger.
judge(Surveys) ->
    Both = #{a => {member, <<>>, <<"a">>, true}, node() => {member, <<>>, <<"own">>, true}},
    Update = fun Update({Theirs, Ours}) ->
                     Update({Theirs, Ours, fun(Same) -> Same end});
                 Update({Theirs, Ours, Change}) ->
                     Reports = maps:from_list([{node(), Ours} | [{a, Theirs} || Theirs =/= none]]),
                     ok = ram_other_clusters:update(<<"own">>, Change(Both), Reports),
                     ram_other_clusters:is_younger(<<"own">>)
             end,
    ok = ram_cluster_age:create_table(),
    ok = ram_other_clusters:create_table(),
    try
        lists:map(Update, Surveys)
    after
        lists:foreach(fun ets:delete/1, [ram_cluster_age, ram_other_clusters])
    end.

%% Clean stops

a_stop_beside_a_dead_voter_keeps_the_quorum(_) ->
    [Stopped, Killed, Last] = leader_first(bootstrap([three1, three2, three3], #{expect => 2})),
    ok = call(Last, ram, put, [key, 1]),
    kill(Killed),
    eventually(fun() -> has_code(voter_unreachable, Stopped) end),
    terminate(Stopped),
    ?assertEqual(2, call(Last, ram, incr, [key, 1])),
    ?assertEqual(2, call(start_beside([Last], three4, #{expect => 2}), ram, get, [key])).

%% The successor's link is slow enough for the stop to begin during the copy.
the_last_vm_waits_for_a_copying_successor(_) ->
    [Last] = bootstrap([last], #{expect => 1}),
    Keys = lists:seq(1, 40),
    call(Last, fun() -> [ok = ram:put(Key, <<Key:(1 bsl 20)/unit:8>>) || Key <- Keys] end),
    Proxy = ram_test_proxy:start(200),
    Successor = start(successor, #{expect => 1}),
    ok = call(Successor, application, set_env,
              [[{ram, ram_test_proxy:settings(Proxy, ram_test_vm:os_pid(Successor))}]]),
    connect([Last, Successor]),
    ok = call(Successor, fun ram:start/0),
    eventually(fun() -> string:find(map_get(waiting_for, status(Successor)), "snapshot") =/= nomatch
               end),
    terminate(Last),
    await(Successor),
    Read = fun() -> [Key || Key <- Keys, ram:get(Key) =:= <<Key:(1 bsl 20)/unit:8>>] end,
    ?assertEqual(Keys, call(Successor, Read)),
    ram_test_proxy:stop(Proxy).

%% Crashes

a_pair_survives_kills_and_keeps_its_age(_) ->
    Names = [pair1, pair2],
    First = [Vm#{short_name => Name}
             || {Vm, Name} <- lists:zip(bootstrap(Names, #{expect => 2}), Names)],
    [Young] = bootstrap([beside_pair], #{}),
    lists:foreach(fun start_recovery_loop/1, First),  % it must not get ahead of the pair
    Last = lists:foldl(fun kill_and_restart/2, First, [leader, follower, follower, leader]),
    connect([Young | Last]),
    check_verdict(Last, Young).

%% The victim writes until it is killed, and the survivor's VM counts the acknowledgements.
kill_and_restart(Role, Pair) ->
    [#{short_name := Name} = Victim, Survivor] =
        case Role of
            leader -> leader_first(Pair);
            follower -> lists:reverse(leader_first(Pair))
        end,
    Before = call(Survivor, ram, incr, [count, 1]),
    Note = fun(Count) -> erpc:call(name(Survivor), persistent_term, put, [acknowledged, Count]) end,
    Acknowledged = fun() -> call(Survivor, persistent_term, get, [acknowledged, 0]) end,
    call(Victim, erlang, spawn, [fun Write() -> Note(ram:incr(count, 1)), Write() end]),
    eventually(fun() -> Acknowledged() > Before + 20 end),
    #{revision := Revision} = status(Survivor),
    kill(Victim),
    eventually(fun() -> call(Survivor, fun erlang:nodes/0) =:= [] end),
    Restarted = (start_beside([Survivor], Name, #{expect => 2}))#{short_name => Name},
    Healed = milliseconds(fun() -> await(Restarted) end),
    Voting = milliseconds(fun() ->
        eventually(fun() -> on_all([Survivor, Restarted], fun voters/0) =:= [2, 2] end)
    end),
    ct:log("killed the ~w: served ~b ms after the restart, two voters ~b ms later",
           [Role, Healed, Voting]),
    %% The last write may have been applied, and its acknowledgement not have been counted.
    ?assertMatch(More when More >= 0 andalso More =< 1,
                 call(Restarted, ram, get, [count]) - Acknowledged()),
    ?assertMatch(Rise when Rise >= 0 andalso Rise < 1000000,
                 map_get(revision, status(Restarted)) - Revision),
    [Survivor, Restarted].

voters() ->
    length(map_get(voters, ram:status())).

the_guides_loop_recovers_a_standby(_) ->
    [Voter] = bootstrap([voter], #{expect => 1}),
    Standby = start_beside([Voter], standby, #{expect => 1}),
    await_members([Voter, Standby]),
    ok = call(Standby, ram, put, [key, value]),
    #{revision := Revision} = status(Standby),
    start_recovery_loop(Standby),
    kill(Voter),
    eventually(fun() -> map_get(state, status(Standby)) =:= no_quorum end),
    ?assertNot(has_code(restarted_empty, Standby)),
    Restarted = start_beside([Standby], voter, #{expect => 1}),
    ct:log("served ~b ms after the restart", [milliseconds(fun() -> await(Restarted) end)]),
    ?assertEqual(value, call(Restarted, ram, get, [key])),
    ?assert(map_get(revision, status(Restarted)) - Revision >= 1 bsl 40).

start_recovery_loop(Vm) ->
    load_elixir(Vm),
    Guide = ram_test:page("embedding/beam.md"),
    {match, [Code]} = re:run(Guide, "^defmodule MyApp.Recovery .*?^end$",
                             [multiline, dotall, {capture, first, binary}]),
    call(Vm, fun() ->
        [{Module, _}] = 'Elixir.Code':compile_string(Code),
        {ok, Supervisor} = 'Elixir.Supervisor':start_link([Module], [{strategy, one_for_one}]),
        unlink(Supervisor)
    end).

load_elixir(Vm) ->
    Folder = persistent_term:get({?MODULE, elixir}),
    true = call(Vm, code, add_path, [filename:join(Folder, "ebin")]),
    {ok, _} = call(Vm, application, ensure_all_started, [elixir]).
