%% How real VMs form, change and leave a cluster.
-module(ram_cluster_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1]).
-import(ram_test_vm, [start/2, start_all/2, name/1, call/2, call/4, on_all/2, connect/1,
                      await_members/1, kill/1, expect/1]).

all() ->
    [the_calls_of_ram_0_5_manage_a_cluster, nodes_that_connect_late_form_one_cluster,
     a_rolling_deploy_under_new_names_keeps_the_data, two_clusters_are_reported_and_never_merged,
     no_cluster_is_started_beside_a_paused_member, fewer_voters_than_expected_are_noted,
     a_survivor_recovers, nothing_read_before_a_recovery_is_used_after_it,
     only_an_unannounced_stop_is_warned_of, distribution_may_start_after_the_application,
     one_fill_serves_all_nodes_of_a_full_cache, a_paused_waiter_does_not_block_a_fill,
     names_survive_the_start_of_distribution, the_error_and_the_log_say_what_to_set,
     a_non_voting_node_is_no_founder_and_adopts_the_limit,
     data_dirs_survive_a_kill_of_all_nodes, a_vm_without_a_name_resumes_from_its_data_dir,
     a_restarted_vm_holds_nothing_of_its_last_run, a_singleton_leaves_a_durable_node_that_stops,
     a_new_node_serves_and_await_waits_for_its_slow_disk,
     a_new_node_without_leases_serves_before_its_first_snapshot,
     a_node_stays_out_after_an_io_error, a_data_dir_follows_the_node_name,
     restart_server_does_not_wait_for_nodes_that_are_not_running,
     no_bootstrap_keeps_an_empty_directory_waiting, an_only_member_adopts_the_options_that_are_set,
     redis_clients_share_the_data, a_vm_halts_under_load, join_lists_are_chosen_safely,
     every_way_out_of_a_fun_has_read_current_data].

end_per_testcase(_, _) ->
    ram_test_vm:stop_all().

status(Vm) ->
    call(Vm, fun ram:status/0).

await(Vm) ->
    ok = call(Vm, ram, await, [30000]).

the_calls_of_ram_0_5_manage_a_cluster(_) ->
    [A, B, C] = Vms = start_all([a, b, c], #{release_cursor_count => 1000}),
    ?assertError(noproc, call(A, ram, get, ["key"])),
    ?assertMatch({error, {'down@127.0.0.1', _}}, call(A, ram, start_cluster, [['down@127.0.0.1']])),
    ok = call(C, ram, start_cluster, [name([A, B])]),
    ok = call(A, ram, put, ["key", "value"]),
    ok = call(A, ram, add_node, [name(C)]),
    ?assertEqual("value", call(C, ram, get, ["key"])),
    ?assertEqual(name(Vms), call(C, fun ram:nodes/0)),
    ?assertEqual(name([A, B]), call(C, fun ram:subcluster_nodes/0)),
    Key = {key, call(A, fun erlang:self/0)},
    [ok = call(Vm, ram, update, [Key, 10, fun(N) -> N * 2 end]) || Vm <- Vms],
    ?assertEqual([{ok, 40}], lists:usort(on_all(Vms, fun() -> ram:fetch(Key) end))),

    ok = call(B, ram, remove_node, [name(A)]),
    ?assertError(noproc, call(A, ram, get, ["key"])),
    ?assertEqual(name([B, C]), call(B, fun ram:nodes/0)),
    ?assertMatch(#{state := stopped}, status(A)),
    ok = call(A, fun ram:restart_server/0),
    ok = call(A, ram, start_cluster, [name(Vms)]),  % changes nothing
    await_members(Vms),

    kill(C),
    Again = start(c, #{}),
    ok = call(B, ram, add_node, [name(Again)]),
    ?assertEqual("value", call(Again, ram, get, ["key"])),
    await_members([A, B, Again]),
    kill(Again),
    eventually(fun() -> ok = call(A, ram, remove_node, [name(C)]) end),
    await_members([A, B]),
    ok = call(A, ram, remove_node, [name(C)]),  % it is no member

    ok = call(A, ram, stop_cluster, [name([A, B])]),
    ?assertError(noproc, call(B, ram, get, ["key"])),
    ok = call(A, ram, start_cluster, [name([A, B])]),
    ?assertEqual(undefined, call(B, ram, get, ["key"])).

every_way_out_of_a_fun_has_read_current_data(_) ->
    Vms = start_all([a, b, c], expect(3)),
    connect(Vms),
    on_all(Vms, fun ram:start/0),
    await_members(Vms),
    #{leader := Writer} = status(hd(Vms)),
    [Follower | _] = [Vm || Vm <- Vms, name(Vm) =/= Writer],
    Ways = [{result, fun() -> stale end},
            {error, fun() -> error(stale) end},
            {exit, fun() -> exit(stale) end},
            {throw, fun() -> throw(stale) end},
            {limit, fun() -> binary:copy(<<0:8192>>, 17 * 1024) end}],
    Forms = [{transaction, fun(F) -> ram:transaction(fun() -> F(ram:get(k)) end) end},
             {writing, fun(F) -> ram:transaction(fun() -> ok = ram:put(k, F(ram:get(k))) end),
                                 ram:get(k) end},
             {update, fun(F) -> ok = ram:update(k, none, F), ram:get(k) end},
             {get_and_update,
              fun(F) -> ram:get_and_update(k, none, fun(V) -> New = F(V), {New, New} end) end}],
    Try = fun(Form, Way) ->
        ok = erpc:call(Writer, ram, put, [k, old]),
        old = ram:get(k),
        ok = erpc:call(Writer, ram, put, [k, new]),
        (catch Form(fun(old) -> Way(); (new) -> current end)) =:= current
    end,
    Stale = fun() ->
        [{FormName, WayName} || {FormName, Form} <- Forms, {WayName, Way} <- Ways,
                                _ <- lists:seq(1, 10), not Try(Form, Way)]
    end,
    ?assertEqual([], call(Follower, Stale)).

nodes_that_connect_late_form_one_cluster(_) ->
    [A, B | _] = Vms = start_all([a, b, c, d], expect(3)),
    on_all(Vms, fun ram:start/0),
    connect([A, B]),
    ?assertError(noproc, call(A, ram, put, [key, lost, #{timeout => 500}])),
    #{state := joining, waiting_for := <<"a connected node", _/binary>>, health := down,
      health_codes := [joining], health_reason := Reason} = status(A),
    ?assertEqual(nomatch, string:find(Reason, "join list"), Reason),
    %% tidy: timing: this call waits while the VMs connect and bootstrap
    Early = erpc:send_request(node(), ram_test_vm, call,
                              [A, ram, put, [key, 1, #{timeout => 30000}]]),
    connect(Vms),
    ok = erpc:receive_response(Early),
    await_members(Vms),
    ?assertEqual([1, 1, 1, 1], on_all(Vms, fun() -> ram:get(key) end)).

fewer_voters_than_expected_are_noted(_) ->
    [A, B, C] = Vms = start_all([a, b, c], expect(3)),
    HasNote = fun() -> lists:member(few_voters, map_get(health_codes, status(A))) end,
    ok = call(A, ram, start_cluster, [name([A, B])]),
    ?assert(HasNote()),
    ok = call(A, ram, add_node, [name(C)]),
    await_members(Vms),
    eventually(fun() -> not HasNote() end).

a_rolling_deploy_under_new_names_keeps_the_data(_) ->
    Settings = expect(2),
    {Old, New} = lists:split(3, start_all([a, b, c, d, e, f], Settings)),
    connect(Old),
    on_all(Old, fun ram:start/0),
    await_members(Old),
    Replace = fun(Newcomer, [Leaving | Staying] = Running) ->
        connect([Newcomer | Running]),
        ok = call(Newcomer, fun ram:start/0),
        ?assertNotMatch(#{state := ok, health_codes := [joining | _]},
                        call(Newcomer, fun() -> ok = ram:await(30000), ram:status() end)),
        _ = call(Newcomer, ram, incr, [deploys, 1]),
        ok = call(Leaving, fun init:stop/0),  % as SIGTERM does
        await_members(Staying ++ [Newcomer]),
        Staying ++ [Newcomer]
    end,
    New = lists:foldl(Replace, Old, New),
    ?assertEqual([3, 3, 3], on_all(New, fun() -> ram:get(deploys) end)).

data_dir(Name, Config) ->
    filename:join(proplists:get_value(priv_dir, Config), Name).

%% Each start picks another port, so the nodes find each other only through discovery.
data_dirs_survive_a_kill_of_all_nodes(Config) ->
    Start = fun() ->
        Vms = ram_test:parallel(
                [fun() -> start(Name, (expect(3))#{data_dir => data_dir(Name, Config)})
                 end || Name <- [a, b, c]]),
        connect(Vms),
        on_all(Vms, fun ram:start/0),
        on_all(Vms, fun start_singleton/0),
        await_members(Vms),
        Vms
    end,
    Before = Start(),
    ok = call(hd(Before), ram, put, [{user, 1}, #{name => ada}]),
    #{durable := true, disk := ok, disk_start := empty, cluster := Cluster} = status(hd(Before)),
    [Token | _] = eventually(fun() -> [_ | _] = singleton_starts(hd(Before)) end),
    lists:foreach(fun ram_test_vm:kill/1, Before),
    [A, B, C] = After = Start(),
    eventually(fun() -> hd(singleton_starts(A)) > Token end),
    ?assertEqual(#{name => ada}, call(C, ram, get, [{user, 1}])),
    ?assertMatch(#{disk_start := resumed, cluster := Cluster}, status(C)),

    ok = call(C, fun ram:stop/0),
    ?assertEqual(name(After), map_get(members, status(A))),
    ok = call(A, ram, add_node, [name(C)]),
    ?assertMatch(#{disk_start := resumed}, status(C)),
    ok = call(A, ram, remove_node, [name(C)]),
    await_members([A, B]),
    ?assertEqual([], filelib:wildcard("{log,snapshot}-*", data_dir(c, Config))).

a_new_node_serves_and_await_waits_for_its_slow_disk(Config) ->
    join_with_a_slow_disk([blue, green], #{}, Config).

a_new_node_without_leases_serves_before_its_first_snapshot(Config) ->
    join_with_a_slow_disk([saved, saving], #{leases => false}, Config).

%% The new node's syncs hang while `Switch' resolves. It is a link to the node's first snapshot, so
%% they hang from the creation of that file until the link is deleted.
join_with_a_slow_disk([OldName, NewName], Settings, Config) ->
    Directory = data_dir(NewName, Config),
    Switch = Directory ++ ".hangs",
    ok = file:make_symlink(filename:join(Directory, "snapshot-1"), Switch),
    Old = start(OldName, Settings#{data_dir => data_dir(OldName, Config)}),
    New = ram_test_vm:start(NewName, Settings#{data_dir => Directory},
                            [{"LD_PRELOAD", os:getenv("RAM_BROKEN_SYNC")},
                             {"HANG_SYNCS_IF", Switch}]),
    call(Old, fun() -> ok = ram:start_cluster([node()]), ok = ram:put(key, value) end),
    eventually(fun() -> map_get(durable, status(Old)) end),
    connect([Old, New]),
    collect_warnings(New),
    ok = call(New, fun ram:start/0),
    eventually(fun() -> filelib:is_file(Switch) end),
    eventually(fun() -> #{state := ok, waits_for_disk := true} = status(New) end),
    ?assertEqual(value, call(New, ram, get, [key])),
    ?assertEqual({error, timeout}, call(New, ram, await, [200])),
    code:which('Elixir.Ram') =:= non_existing orelse begin
        ?assertEqual(ignore, call(New, 'Elixir.Ram', start_link, [0])),
        ?assertMatch([_], matching("serves, but cannot vote yet", warnings(New)))
    end,
    ok = file:delete(Switch),
    await(New),
    ?assertMatch(#{disk := ok, waits_for_disk := false}, status(New)).

a_vm_without_a_name_resumes_from_its_data_dir(Config) ->
    Vm = ram_test_vm:start_undistributed(#{data_dir => list_to_binary(data_dir(alone, Config)),
                                           count_downtime => true}),
    Run = fun() ->
        ok = ram:start(),
        Result = {ram:incr(runs, 1), ram:nodes()},
        ok = ram:stop(),
        Result
    end,
    ?assertEqual({1, [nonode@nohost]}, call(Vm, Run)),
    ?assertEqual({2, [nonode@nohost]}, call(Vm, Run)).

%% Returns the fencing token of each start of the singleton so far, the latest first.
singleton_starts(Vm) ->
    call(Vm, ram, get, [starts, []]).

start_singleton() ->
    Child = fun(Token) ->
        ok = ram:update(starts, [Token], fun(Earlier) -> [Token | Earlier] end),
        ram_test_child:spec(polite)
    end,
    spawn(fun() -> {ok, _} = ram_singleton:start_link(one, Child), timer:sleep(infinity) end).

await_singleton(Vm) ->
    eventually(fun() -> call(Vm, fun() -> is_process_alive(ram_singleton:whereis(one)) end) end).

%% The claims of the last run are still stored. `init' has the same pid in each run.
a_restarted_vm_holds_nothing_of_its_last_run(Config) ->
    Hold = fun() ->
        ok = ram:start_cluster([node()]),
        ?assertEqual({undefined, undefined}, {ram:whereis_name(name), ram_singleton:whereis(one)}),
        yes = ram:register_name(name, whereis(init)),
        start_singleton(),
        Test = self(),
        Fill = fun() -> Test ! filling, timer:sleep(infinity) end,
        spawn(fun() -> ram:with_lock(lock, fun(_) -> ram:get_or_store(slow, Fill) end) end),
        filling = ram_test:next_message(),
        {ram:get_or_store(page, fun os:getpid/0, #{ttl => 3600000}), ram:ttl(page)}
    end,
    lists:foreach(
      fun({Directory, Start}) ->
          Run = fun() ->
              %% tidy: timing: the claims must not be freed by this timeout
              Vm = Start(#{data_dir => data_dir(Directory, Config), owner_timeout => 120000}),
              {Page, {ok, Ttl}} = call(Vm, Hold),
              await_singleton(Vm),
              [Token | _] = singleton_starts(Vm),
              kill(Vm),
              {Page, Ttl, Token}
          end,
          {Cached, _, First} = Run(),
          ?assertMatch({Cached, Left, Next} when is_integer(Left) andalso Next > First, Run())
      end, [{named, fun(Settings) -> start(a, Settings) end},
            {unnamed, fun ram_test_vm:start_undistributed/1}]).

%% The node stays a member.
a_singleton_leaves_a_durable_node_that_stops(Config) ->
    [A, B, _] = Vms = ram_test:parallel(
        %% tidy: timing: the singleton must not be freed by this timeout
        [fun() -> start(Name, #{data_dir => data_dir(Name, Config), owner_timeout => 120000})
         end || Name <- [d, e, f]]),
    ok = call(A, ram, start_cluster, [name(Vms)]),
    await_members(Vms),
    call(A, fun start_singleton/0),
    await_singleton(A),
    call(B, fun start_singleton/0),
    ok = call(A, fun ram:stop/0),
    await_singleton(B).

%% The next log segment cannot be created.
a_node_stays_out_after_an_io_error(Config) ->
    Directory = data_dir(deleted, Config),
    Vm = ram_test_vm:start_undistributed(#{data_dir => Directory}),
    ok = call(Vm, logger, set_primary_config, [level, none]),
    ok = call(Vm, ram, start_cluster, [[nonode@nohost]]),
    eventually(fun() -> file:del_dir_r(Directory) =:= ok end),
    eventually(fun() ->
        call(Vm, fun() -> catch ram:put(key, <<0:1000000/unit:8>>), ram_cluster:is_out() end)
    end),
    eventually(fun() -> call(Vm, fun ram_node:status/0) =:= stopped end),
    ?assertError(noproc, call(Vm, ram, get, [key])),
    eventually(fun() -> string:find(map_get(waiting_for, status(Vm)), Directory) =/= nomatch end),
    ok = call(Vm, fun ram:restart_server/0),
    ?assertMatch(#{disk_start := empty}, status(Vm)).

%% The first VM has no name, like that of a release's `eval'.
a_data_dir_follows_the_node_name(Config) ->
    Settings = #{data_dir => data_dir(renamed, Config)},
    Run = fun(Vm, Count) ->
        ok = call(Vm, fun ram:restart_server/0),
        ?assertEqual(Count + 1, call(Vm, ram, incr, [runs, 1])),
        await_members([Vm]),
        kill(Vm),
        Count + 1
    end,
    lists:foldl(Run, 0, [ram_test_vm:start_undistributed(Settings)
                         | start_all([v1, v2], Settings)]).

%% A call that waited would end with an error, because the next one comes after it.
restart_server_does_not_wait_for_nodes_that_are_not_running(Config) ->
    [A, B, C] = Vms = ram_test:parallel(
        [fun() -> start(Name, #{data_dir => data_dir(Name, Config)}) end || Name <- [g, h, i]]),
    ok = call(A, fun ram:restart_server/0),
    ok = call(A, ram, start_cluster, [name(Vms)]),
    await_members(Vms),
    ok = call(A, ram, put, [key, value]),
    on_all(Vms, fun ram:stop/0),
    ok = call(A, fun ram:restart_server/0),
    ?assertMatch(#{health := down}, status(A)),
    lists:foreach(
      fun(Vm) ->
          ok = call(Vm, fun ram:restart_server/0),
          ?assertEqual(value, call(Vm, ram, get, [key, none, #{reads => stale}]))
      end, [B, C]),
    await_members(Vms).

no_bootstrap_keeps_an_empty_directory_waiting(Config) ->
    Vm = start(a, (expect(1))#{data_dir => data_dir(missing, Config), no_bootstrap => true}),
    ok = call(Vm, fun ram:start/0),
    eventually(fun() ->
        string:find(map_get(waiting_for, status(Vm)), "no_bootstrap") =/= nomatch
    end),
    ?assertError(noproc, call(Vm, ram, put, [key, lost, #{timeout => 100}])).

an_only_member_adopts_the_options_that_are_set(Config) ->
    Vm = ram_test_vm:start_undistributed(#{}),
    Codes = fun(Settings) ->
        call(Vm, fun() ->
            ok = application:unload(ram),
            ok = application:set_env([{ram, [{data_dir, data_dir(adopts, Config)} | Settings]}]),
            ok = ram:restart_server(),
            #{health_codes := Found} = ram:status(),
            ok = ram:stop(),
            lists:member(options_ignored, Found)
        end)
    end,
    ?assertEqual([false, false, true, false, false, true],
                 lists:map(Codes, [[{max_voters, 3}], [], [{max_voters, 7}],
                                   [{max_voters, 7}, {adopt_options, true}],
                                   [{adopt_options, true}], [{max_voters, 5}]])).

two_clusters_are_reported_and_never_merged(_) ->
    [A, B, C] = start_all([a, b, c], #{}),
    {ok, _} = call(A, application, ensure_all_started, [sasl]),
    [ok = call(Vm, fun() -> ram:start_cluster([node()]), ram:put(key, node()) end) || Vm <- [A, B]],
    connect([A, B, C]),
    Alarm = {ram_other_cluster, [name(B)]},
    eventually(fun() -> lists:member(Alarm, call(A, fun alarm_handler:get_alarms/0)) end),
    #{other_clusters := Others, health := degraded, health_codes := Codes} = status(A),
    ?assertEqual({[name(B)], true}, {Others, lists:member(other_cluster, Codes)}),
    %% A new node does not wait for silent addresses, which may be dead. So it joins one cluster if
    %% the other answers late, and then the test starts it again.
    ?assert(lists:any(fun(_) -> starts_and_sees_two_clusters(C) end, [1, 2, 3])),
    ?assertEqual({error, other_cluster}, call(A, ram, add_node, [name(B)])),
    ?assertEqual({error, several_clusters}, call(A, ram, start_cluster, [name([A, B])])),
    ?assertEqual([name(A), name(B)], on_all([A, B], fun() -> ram:get(key) end)),

    ok = call(A, ram, stop_cluster, [[name(B)]]),
    ok = call(A, ram, add_node, [name(B)]),
    await_members([A, B, C]),
    ?assertEqual(name(A), call(B, ram, get, [key])),
    eventually(fun() -> call(A, fun alarm_handler:get_alarms/0) =:= [] end).

starts_and_sees_two_clusters(Vm) ->
    ok = call(Vm, fun ram:start/0),
    Outcome = eventually(fun() ->
        case status(Vm) of
            #{waiting_for := <<"the connected nodes lead to two clusters", _/binary>>} -> waits;
            #{state := ok} -> joined
        end
    end),
    [ok = call(Vm, fun ram:stop/0) || Outcome =:= joined],
    Outcome =:= waits.

no_cluster_is_started_beside_a_paused_member(_) ->
    [A, B] = start_all([a, b], #{}),
    ok = call(A, fun() -> ram:start_cluster([node()]), ram:put(key, value) end),
    connect([A, B]),
    ram_test_vm:signal("STOP", A),
    Result = try call(B, ram, start_cluster, [[name(B)]]) after ram_test_vm:signal("CONT", A) end,
    ?assertEqual({error, {no_answer, [name(A)]}}, Result),
    await(B),
    ?assertEqual(value, call(B, ram, get, [key])).

a_survivor_recovers(_) ->
    [A, B] = start_all([a, b], expect(2)),
    ok = call(A, ram, start_cluster, [name([A, B])]),
    ok = call(A, ram, put, [key, value]),
    kill(B),
    eventually(fun() -> map_get(state, status(A)) =:= no_quorum end),
    ?assertError({timeout, {ram, _}}, call(A, ram, get, [key, none, #{timeout => 100}])),
    ?assertError({not_applied, unavailable}, call(A, ram, put, [key, other])),
    ?assertError({not_applied, unavailable}, call(A, ram, put, [key, other, #{table => named}])),
    ?assertEqual(value, call(A, ram, get, [key, none, #{reads => stale}])),
    ?assertMatch(#{health := down, health_codes := [no_quorum | _]}, status(A)),
    Endless = #{timeout => infinity},  % it does not wait for a quorum
    ?assertEqual(computed, call(A, ram, get_or_store, [key, fun() -> computed end, Endless])),
    ?assertError({timeout, _}, call(A, ram, with_lock, [lock, fun(_) -> ok end])),
    eventually(fun() -> call(A, ets, tab2list, [ram_claims]) =:= [] end),  % no keeper remains
    {error, {refused, Advice}} = call(A, fun ram:recover/0),
    ?assert(string:find(Advice, "ram:recover(#{others_are_dead => true})") =/= nomatch, Advice),
    {ok, _} = call(A, ram, recover, [#{others_are_dead => true}]),
    Again = start(b, expect(2)),
    connect([A, Again]),
    ok = call(Again, fun ram:start/0),
    await(Again),
    ?assertEqual(value, call(Again, ram, get, [key])).

%% A recovers without the write that C has seen, and C joins it without a restart.
nothing_read_before_a_recovery_is_used_after_it(_) ->
    Proxy = ram_test_proxy:start(0),
    [A, B, C] = Vms = start_all([a, b, c], #{}),
    [ok = call(Vm, application, set_env,
               [[{ram, ram_test_proxy:settings(Proxy, ram_test_vm:os_pid(Vm))}]]) || Vm <- Vms],
    ok = call(A, ram, start_cluster, [name(Vms)]),
    await_members(Vms),
    SetBoth = fun(Vm, Value) ->
        Both = fun() -> ram:put(a, Value), ram:put(b, Value) end,
        eventually(fun() -> call(Vm, ram, transaction, [Both]) end)
    end,
    SetBoth(A, first),
    ram_test_proxy:isolate(Proxy, ram_test_vm:os_pid(A)),
    SetBoth(C, lost),
    Wait = #{timeout => 60000},  % tidy: timing: the transaction pauses for a whole recovery
    Pause = fun(lost) -> register(paused, self()), receive go -> unregister(paused) end, lost;
               (Value) -> Value
            end,
    Reader = erpc:send_request(node(), ram_test_vm, call,
                               [C, ram, transaction,
                                [fun() -> {Pause(ram:get(a)), ram:get(b)} end, Wait]]),
    eventually(fun() -> is_pid(call(C, erlang, whereis, [paused])) end),
    Epoch = call(C, fun ram_nif:epoch/0),
    kill(B),
    eventually(fun() -> {ok, _} = call(A, ram, recover, [#{others_are_dead => true}]) end),
    ram_test_proxy:heal(Proxy),
    eventually(fun() -> call(C, ram, get, [b, none, #{timeout => 100}]) =:= first end),
    go = call(C, erlang, send, [paused, go]),
    ?assertEqual({first, first}, erpc:receive_response(Reader)),
    Write = [{if_epoch, Epoch}, {put, <<"0">>, <<"key">>, <<>>}],
    ?assertEqual(conflict, call(C, fun() -> ram_node:commit(Write, ram_deadline:in(30000)) end)),
    ram_test_proxy:stop(Proxy).

only_an_unannounced_stop_is_warned_of(Config) ->
    check_warnings(fun(_) -> #{} end),
    check_warnings(fun(Name) -> #{data_dir => data_dir(lists:concat([warned, Name]), Config)} end).

collect_warnings(Vm) ->
    Collect = fun(#{meta := #{application := ram}, msg := {_, [Text]}}, _) ->
                      Line = unicode:characters_to_binary(Text),
                      persistent_term:put(warnings, [Line | persistent_term:get(warnings, [])]),
                      stop;
                 (_, _) -> ignore
              end,
    ok = call(Vm, logger, add_primary_filter, [test, {Collect, []}]).

check_warnings(Settings) ->
    Vms = ram_test:parallel([fun() -> start(Name, maps:merge(Settings(Name), expect(3))) end
                             || Name <- [a, b, c]]),
    lists:foreach(fun collect_warnings/1, Vms),
    connect(Vms),
    on_all(Vms, fun ram:start/0),
    await_members(Vms),
    [restart_quietly(Place, Vms, 10) || Place <- [1, 2]],
    [Killed | Others] = lists:reverse(ram_test_vm:leader_first(Vms)),
    Before = eventually(fun() ->
        Earlier = lists:map(fun warnings/1, Others),
        not lists:any(fun misses_a_member/1, Others) andalso Earlier
    end),
    kill(Killed),
    Expected = ["^", atom_to_list(name(Killed)), " at .* is unreachable"],
    [eventually(fun() -> [_] = matching(Expected, warnings(Vm) -- Earlier) end)
     || {Vm, Earlier} <- lists:zip(Others, Before)],
    lists:foreach(fun ram_test_vm:kill/1, Others).

%% Restarts the leader (`Place' 1) or a follower. A node that stalls on a busy machine is rightly
%% warned of. So the restart is repeated if a node has logged a stall, but one must be quiet.
restart_quietly(Place, Vms, Tries) ->
    Vm = lists:nth(Place, ram_test_vm:leader_first(Vms)),
    Before = lists:flatmap(fun warnings/1, Vms),
    ok = call(Vm, ram, with_lock, [lock, fun(_) -> ok end]),
    ok = call(Vm, fun ram:stop/0),
    eventually(fun() -> lists:all(fun misses_a_member/1, Vms -- [Vm]) end),
    ok = call(Vm, fun ram:start/0),
    await_members(Vms),
    After = lists:flatmap(fun warnings/1, Vms),
    case {After -- Before, matching("did not run for|the disk of|its disk is", After)} of
        {[_ | _], [_ | _]} when Tries > 1 -> restart_quietly(Place, Vms, Tries - 1);
        {New, _} -> ?assertEqual([], New)
    end.

%% `ram_log' logs them, so first let it handle what it has received.
warnings(Vm) ->
    _ = call(Vm, sys, get_state, [ram_log]),
    call(Vm, persistent_term, get, [warnings, []]).

matching(Pattern, Lines) ->
    [Line || Line <- Lines, re:run(Line, Pattern) =/= nomatch].

misses_a_member(Vm) ->
    #{members := Members, health_codes := Codes} = status(Vm),
    length(Members) =:= 2 orelse lists:member(voter_unreachable, Codes).

one_fill_serves_all_nodes_of_a_full_cache(_) ->
    [A | Others] = Vms = start_all([a, b, c], (expect(3))#{max_memory => 8 bsl 20}),
    connect(Vms),
    on_all(Vms, fun ram:start/0),
    await_members(Vms),
    true = call(A, fun ram_test:use_room_of_caches/0),
    Nodes = name(Others),
    Results = call(A, fun() ->
        Source = fun() ->
            Waiters = [erpc:send_request(Node, ram, get_or_store, [key, fun erlang:node/0])
                       || Node <- Nodes ++ Nodes],
            put(waiters, Waiters),
            [[Keeper]] = ets:match(ram_claims, {'_', {self(), '$1'}}),
            eventually(fun() -> ram_claim:waiting_nodes(Keeper) =:= Nodes end),
            [eventually(fun() ->
                 [{Queue, _}] = maps:values(sys:get_state({ram_turns, Node})),
                 gb_trees:size(Queue) =:= 2
             end) || Node <- Nodes],
            shared
        end,
        shared = ram:get_or_store(key, Source),
        {ram:fetch(key), lists:map(fun erpc:receive_response/1, get(waiters))}
    end),
    ?assertEqual({error, [shared, shared, shared, shared]}, Results).

%% The value is larger than the buffers of a connection. A send of it to a paused node blocks until
%% Erlang distribution gives that node up.
a_paused_waiter_does_not_block_a_fill(_) ->
    Vms = start_all([a, b, c], (expect(3))#{max_memory => 8 bsl 20}),
    connect(Vms),
    on_all(Vms, fun ram:start/0),
    await_members(Vms),
    [A, Paused, _] = ram_test_vm:leader_first(Vms),
    Node = name(Paused),
    Source = fun() ->
        erpc:cast(Node, ram, get_or_store, [key, fun erlang:node/0]),
        [[Keeper]] = ets:match(ram_claims, {'_', {self(), '$1'}}),
        eventually(fun() -> ram_claim:waiting_nodes(Keeper) =:= [Node] end),
        ram_test_vm:signal("STOP", Paused),
        <<0:(15 bsl 20)/unit:8>>
    end,
    Fill = fun() ->
        Size = byte_size(ram:get_or_store(key, Source)),
        {Size, lists:member(Node, nodes()), ram_test:messages()}
    end,
    try ?assertEqual({15 bsl 20, true, []}, call(A, Fill)) after kill(Paused) end.

distribution_may_start_after_the_application(_) ->
    A = start(a, expect(2)),
    Late = ram_test_vm:start_undistributed(expect(2)),
    on_all([A, Late], fun ram:start/0),
    ?assertError(noproc, call(Late, ram, put, [key, lost, #{timeout => 100}])),
    Name = list_to_atom("late_" ++ os:getpid() ++ "@127.0.0.1"),
    {ok, _} = call(Late, net_kernel, start, [[Name, longnames]]),
    eventually(fun() -> map_get(state, status(Late)) =:= joining end),
    [true = call(Vm, erlang, set_cookie, [changed]) || Vm <- [A, Late]],
    connect([Late, A]),
    await_members([A, Late#{node := Name}]).

the_error_and_the_log_say_what_to_set(_) ->
    call(start(a, #{}), fun() ->
        Test = self(),
        Tell = fun(#{meta := #{application := ram}, msg := {_, [Line]}}, _) -> Test ! Line, stop;
                  (_, _) -> stop
               end,
        ok = logger:add_primary_filter(test, {Tell, []}),
        ok = logger:set_primary_config(level, info),
        ok = ram:start(),
        {'EXIT', {noproc, Stack}} = (catch ram:fetch(key, #{timeout => 0})),
        #{general := Text} = ram_error:format_error(noproc, Stack),
        ?assertNotEqual(nomatch, string:find(Text, "set expect to")),
        Waiting = "waiting: a connected",
        eventually(fun() -> string:find(ram_test:messages(), Waiting) =/= nomatch end)
    end).

names_survive_the_start_of_distribution(_) ->
    Name = list_to_atom("named_" ++ os:getpid() ++ "@127.0.0.1"),
    call(ram_test_vm:start_undistributed(#{}), fun() ->
        ok = ram:start(),
        Holder = ram_test:idle_process(),
        yes = ram:register_name(name, Holder),
        ram:with_lock(lock, fun(_) -> {ok, _} = net_kernel:start([Name, longnames]) end),
        ?assertEqual(Holder, ram:whereis_name(name)),
        ?assertEqual(free, ram:with_lock(lock, fun(_) -> free end)),
        Holder ! stop,
        eventually(fun() -> ram:register_name(name, self()) =:= yes end)
    end).

a_non_voting_node_is_no_founder_and_adopts_the_limit(_) ->
    Limit = 1 bsl 40,
    %% Its name sorts first, so discovery would choose it as the founder.
    Guest = start(a, (expect(1))#{non_voting => true}),
    Server = start(b, (expect(1))#{max_memory => Limit}),
    Vms = [Guest, Server],
    connect(Vms),
    on_all(Vms, fun ram:start/0),
    await_members(Vms),
    ok = call(Guest, ram, put, [key, value]),
    Voters = name([Server]),
    [?assertMatch(#{voters := Voters, max_memory := Limit}, status(Vm)) || Vm <- Vms].

redis_clients_share_the_data(Config) ->
    SecretFile = filename:join(proplists:get_value(priv_dir, Config), "secret"),
    Secret = binary:encode_hex(crypto:strong_rand_bytes(32)),
    ok = file:write_file(SecretFile, Secret),
    A = start(a, #{secret => Secret}),
    ok = call(A, ram, start_cluster, [[name(A)]]),
    ok = call(A, ram, put, [<<"color">>, <<"green">>]),
    41 = call(A, ram, incr, [<<"count">>, 41]),
    [Client, Peer] = [lists:concat([ram_test_proxy:free_port()]) || _ <- [1, 2]],
    Server = open_port({spawn_executable, os:getenv("RAM_BINARY")},
                       [stderr_to_stdout,
                        {args, ["serve", "--name", "server", "--listen", "127.0.0.1:" ++ Client,
                                "--cluster-listen", "127.0.0.1:" ++ Peer,
                                "--cluster-secret-file", SecretFile, "--non-voting",
                                "--join", map_get(address, status(A))]}]),
    {os_pid, Pid} = erlang:port_info(Server, os_pid),
    Redis = fun(Command) -> os:cmd("redis-cli -h 127.0.0.1 -p " ++ Client ++ " " ++ Command) end,
    try
        eventually(fun() -> Redis("get color") =:= "green\n" end),
        ?assertEqual("42\n", Redis("incr count")),
        ?assertEqual(42, call(A, ram, get, [<<"count">>])),
        Watcher = call(A, fun() -> spawn(fun watch_user/0) end),
        eventually(fun() -> call(A, erlang, whereis, [user_watcher]) =:= Watcher end),
        ?assertEqual("1\n", Redis("hset user name bob")),
        ok = call(A, fun() ->
                         ?assertError(badarg, ram:get(<<"user">>)),
                         ?assertError(badarg, ram:incr(<<"user">>, 1)),
                         ?assertError(badarg, ram:transaction(fun() -> ram:get(<<"user">>) end)),
                         Watcher ! {tell, self()},
                         receive {heard, Event} -> ?assertEqual({edited, <<"user">>}, Event) end,
                         ram:delete(<<"user">>)
                     end),
        eventually(fun() -> call(A, fun ram:nodes/0) =:= [name(A), server] end),
        Tool = fun(Verb) ->
                   os:cmd(lists:concat(["\"$RAM_BINARY\" ", Verb, " 127.0.0.1:", Client]))
               end,
        ?assertEqual("ok\n", Tool("status --wait")),
        ?assertMatch({match, _}, re:run(Tool("status"), "2 members, 1 voter, leader a")),
        ?assertMatch({match, _}, re:run(Tool("dump"), "color.*green.*dump whole", [dotall]))
    after
        os:cmd(lists:concat(["kill -KILL ", Pid]))
    end.

watch_user() ->
    {ok, Ref} = ram:watch(<<"user">>),
    register(user_watcher, self()),
    Event = receive {ram, Ref, Heard} -> Heard end,
    receive {tell, Pid} -> Pid ! {heard, Event} end.

%% The node's thread is in the middle of TLS traffic when the VM exits.
a_vm_halts_under_load(_) ->
    A = start(a, #{}),
    ok = call(A, ram, start_cluster, [[name(A)]]),
    Program = io_lib:format(
        "pong = net_adm:ping(~w), ok = ram:restart_server(),"
        "[spawn(fun L() -> ram:incr(n, 1), ram:get(n), L() end) || _ <- lists:seq(1, 20)],"
        "(fun W() -> ram:get(n, 0) > 200 orelse W() end)(), halt(7).", [name(A)]),
    Port = open_port({spawn_executable, os:find_executable("erl")},
                     [exit_status, stderr_to_stdout,
                      {args, ["-noshell", "-name", "halting_" ++ os:getpid() ++ "@127.0.0.1",
                              "-setcookie", "test", "-pa", filename:dirname(code:which(ram)),
                              "-eval", lists:flatten(Program)]}]),
    receive {Port, {exit_status, Status}} -> ?assertEqual(7, Status, ram_test:messages()) end.

join_lists_are_chosen_safely(_) ->
    Fresh = maps:from_list([{Node, {fresh, atom_to_binary(Node), 2}} || Node <- [c, b, a]]),
    ?assertEqual({bootstrap, [<<"a">>, <<"b">>]}, ram_discovery:choose(Fresh#{d => absent}, 2)),
    ?assertEqual(wait, ram_discovery:choose(Fresh#{d => silent}, 2)),
    ?assertEqual(wait, ram_discovery:choose(Fresh, undefined)),
    ?assertEqual(wait, ram_discovery:choose(Fresh, 3)),
    %% Also a cluster without a quorum: it has the data.
    ?assertEqual({join, [<<"d">>]},
                 ram_discovery:choose(Fresh#{d => {member, <<"d">>, <<"id">>, false}}, 2)).
