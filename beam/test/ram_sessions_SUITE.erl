%% Runs the module `sessions' of docs/embedding/ets-and-mnesia.md as printed, on three VMs. After
%% each fault, every living owner must have its row, and no other row may be left. The faults that
%% last for the owner timeout need RAM_LONG.
-module(ram_sessions_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1]).
-import(ram_test_cluster, [vms/0, with_fault/3]).
-import(ram_test_vm, [name/1, call/2, call/4, on_all/2]).

-define(OWNERS_PER_VM, 20).

all() ->
    [{group, three_vms} | long([a_restart_from_disk, a_full_memory, a_lone_vm_is_stopped])].

groups() ->
    [{three_vms, [],
      [the_example_runs, a_key_has_one_owner, a_restarted_owner_gets_its_key,
       a_blip_of_distribution, a_lost_name_and_a_crashed_server
       | long([a_partition, a_pause, an_outage, each_vm_is_killed, many_rows])]}].

long(Cases) ->
    [Case || os:getenv("RAM_LONG") =/= false, Case <- Cases].

init_per_suite(Config) ->
    File = filename:join(proplists:get_value(priv_dir, Config), "sessions.erl"),
    ok = file:write_file(File, block("-module(sessions)")),
    {ok, sessions, Beam} = compile:file(File, [binary, report, warnings_as_errors]),
    persistent_term:put(?MODULE, Beam),
    Config.

end_per_suite(_) ->
    ok.

init_per_group(_, Config) ->
    ram_test_cluster:start(0, #{}),
    ram_test_vm:await_members(vms()),
    start_sessions(vms()),
    Config.

end_per_group(_, _) ->
    ram_test_cluster:stop().

block(Text) ->
    ram_test:code_block("embedding/ets-and-mnesia.md", Text).

start_sessions(Vms) ->
    Beam = persistent_term:get(?MODULE),
    on_all(Vms, fun() ->
        {module, _} = code:load_binary(sessions, "sessions.erl", Beam),
        {ok, Supervisor} = supervisor:start_link(?MODULE, []),
        unlink(Supervisor)
    end).

init([]) ->
    {ok, {#{}, sessions:child_specs()}}.

%% Owners

%% Returns the owners as `{Key, Pid, Vm}'.
open(Vm, Keys) ->
    call(Vm, fun() -> [{Key, start_owner(Key, ok), Vm} || Key <- Keys] end).

open_on_all(Vms) ->
    Batch = erlang:unique_integer(),
    lists:append([open(Vm, [{Batch, name(Vm), N} || N <- lists:seq(1, ?OWNERS_PER_VM)])
                  || Vm <- Vms]).

start_owner(Key, Expected) ->
    Pid = spawn(fun serve/0),
    ?assertEqual(Expected, run(Pid, fun() -> sessions:open(Key, {meta, Key}) end)),
    Pid.

serve() ->
    receive {run, From, Fun} -> From ! {self(), Fun()}, serve() end.

run(Pid, Fun) ->
    Pid ! {run, self(), Fun},
    receive {Pid, Result} -> Result end.

as({_, Pid, Vm}, Fun) ->
    call(Vm, ?MODULE, run, [Pid, Fun]).

stop(Owners) ->
    [call(Vm, fun() -> [exit(Pid, kill) || Pid <- Pids] end) || {Vm, Pids} <- by_vm(Owners)].

by_vm(Owners) ->
    maps:to_list(maps:groups_from_list(fun({_, _, Vm}) -> Vm end, fun({_, Pid, _}) -> Pid end,
                                       Owners)).

at(Vm, Owners) ->
    [Owner || {_, _, Its} = Owner <- Owners, Its =:= Vm].

rows(Vm) ->
    lists:sort(call(Vm, ram_ets, select, [sessions, [{{'$1', '$2', '_', '$3'}, [],
                                                      [{{'$1', '$2', '$3'}}]}]])).

rows_of(Owners) ->
    lists:sort([{Key, Pid, {meta, Key}} || {Key, Pid, _} <- Owners]).

%% The owners live, the table has exactly their rows, and the sweeper has no reason to delete one.
expect(Owners, Vms) ->
    Expected = rows_of(Owners),
    eventually(fun() ->
        [?assertEqual(Expected, rows(Vm)) || Vm <- Vms],
        call(hd(Vms), fun() ->
            Marks = lists:usort(ram_ets:match(sessions, {'_', '_', '$1', '_'})),
            lists:all(fun([Mark]) -> is_pid(ram:whereis_name({sessions, Mark})) end, Marks)
        end)
    end),
    [?assert(call(Vm, lists, all, [fun erlang:is_process_alive/1, Pids]))
     || {Vm, Pids} <- by_vm(Owners)].

expect_and_stop(Owners, Vms) ->
    expect(Owners, Vms),
    stop(Owners),
    expect([], Vms).

%% Cases

the_example_runs(_) ->
    {ok, Tokens, _} = erl_scan:string(block("ok = sessions:open")),
    {ok, Expressions} = erl_parse:parse_exprs(Tokens),
    ?assertMatch({value, ok, _}, call(hd(vms()), erl_eval, exprs, [Expressions, #{}])),
    ?assertEqual([], rows(hd(vms()))).

a_key_has_one_owner(_) ->
    [A, B, _] = Vms = vms(),
    [{_, Pid, _} = Owner] = open(A, ['_']),
    Rivals = open_on_all(Vms),
    Intrude = fun() -> {sessions:open('_', other), sessions:close('_')} end,
    [?assertEqual({taken, ok}, as(hd(at(Vm, Rivals)), Intrude)) || Vm <- [A, B]],
    ?assertEqual({error, badarg},
                 as(Owner, fun() -> sessions:open(binary:copy(<<0>>, 1 bsl 20), meta) end)),
    expect([Owner | Rivals], Vms),
    stop(Rivals),
    ok = as(Owner, fun() -> ok = sessions:open('_', changed), sessions:open(second, meta) end),
    eventually(fun() -> rows(B) =:= [{'_', Pid, changed}, {second, Pid, meta}] end),
    stop([Owner]),
    expect([], Vms),
    Race = fun() ->
        Racer = spawn(fun serve/0),
        {run(Racer, fun() -> sessions:open(raced, {meta, raced}) end), Racer}
    end,
    Results = lists:zip(on_all(Vms, Race), Vms),
    ?assertEqual([ok, taken, taken], lists:sort([Result || {{Result, _}, _} <- Results])),
    expect_and_stop([{raced, Racer, Vm} || {{ok, Racer}, Vm} <- Results], Vms).

%% The successor's call reaches the server before the exit of the first owner.
a_restarted_owner_gets_its_key(_) ->
    [A | _] = vms(),
    [{_, First, _}] = open(A, [key]),
    Second = call(A, fun() ->
        ok = sys:suspend(sessions),
        Pid = spawn(fun serve/0),
        Pid ! {run, self(), fun() -> sessions:open(key, {meta, key}) end},
        eventually(fun() ->
            process_info(whereis(sessions), message_queue_len) =:= {message_queue_len, 1}
        end),
        exit(First, kill),
        false = is_process_alive(First),
        ok = sys:resume(sessions),
        receive {Pid, Result} -> ?assertEqual(ok, Result) end,
        Pid
    end),
    expect_and_stop([{key, Second, A}], vms()).

a_blip_of_distribution(_) ->
    [A, B, C] = Vms = vms(),
    [Exits | Owners] = open_on_all(Vms),
    on_all(Vms, fun() -> logger:set_module_level(global, none) end),
    [call(A, erlang, disconnect_node, [name(Vm)]) || Vm <- [B, C]],
    stop([Exits]),
    Later = open_on_all(Vms),
    expect(Later ++ Owners, Vms),
    eventually(fun() -> ram_test_vm:connect(Vms) end),
    expect_and_stop(Later ++ Owners, Vms).

a_lost_name_and_a_crashed_server(_) ->
    [A, B, _] = Vms = vms(),
    [{Key, _, A} = Closed | Owners] = open_on_all(Vms),
    ok = as(Closed, fun() -> sessions:close(Key) end),
    ok = call(A, ram_owner, give_up, []),
    call(B, fun() -> logger:set_primary_config(level, none), exit(whereis(sessions), kill) end),
    expect_and_stop(Owners -- at(B, Owners), Vms),
    call(B, logger, set_primary_config, [level, warning]),
    [?assertNot(call(B, erlang, is_process_alive, [Pid])) || {_, Pid, _} <- at(B, Owners)],
    stop([Closed]).

%% Of the owners that are cut off, one exits, one closes its row, and two lose their keys.
a_partition(_) ->
    [Cut | Others] = Vms = ram_test_vm:leader_first(vms()),
    Owners = open_on_all(Vms),
    [Exits, {Closed, _, _} = Closes, {Key, Loser, _}, {Trapped, _, _} = Traps | Stay] =
        at(Cut, Owners),
    as(Traps, fun() -> process_flag(trap_exit, true) end),
    Heirs = with_fault(partition, Cut, fun() ->
        stop([Exits]),
        ?assertEqual({error, timeout}, as(Closes, fun() -> sessions:close(Closed) end)),
        expect(Owners -- at(Cut, Owners), Others),
        open(hd(Others), [Key, Trapped])
    end),
    Living = Stay ++ (Owners -- at(Cut, Owners)),
    expect(Heirs ++ Living, Vms),
    eventually(fun() -> not call(Cut, erlang, is_process_alive, [Loser]) end),
    ?assertEqual({shutdown, {taken, Trapped}},
                 as(Traps, fun() -> receive {'EXIT', _, Reason} -> Reason end end)),
    stop(Heirs),
    expect(Living, Vms),
    ok = call(Cut, ram_owner, give_up, []),   % a key that was taken is not put back later
    expect_and_stop(Living, Vms),
    stop([Closes, Traps]).

a_pause(_) ->
    [Paused | Others] = Vms = vms(),
    Owners = open_on_all(Vms),
    with_fault(pause, Paused, fun() -> expect(Owners -- at(Paused, Owners), Others) end),
    expect_and_stop(Owners, Vms).

%% It lasts until all VMs have lost their names. No row of a living owner is ever deleted.
an_outage(_) ->
    [A, B, _] = Vms = vms(),
    [{Key, _, _} = Exits | Owners] = open_on_all(Vms),
    Watcher = call(B, erlang, spawn, [fun serve/0]),
    {ok, Ref} = as({none, Watcher, B}, fun() -> ram:watch_table(sessions) end),
    Late = with_fault(outage, all, fun() ->
        stop([Exits]),
        on_all(Vms, fun() ->
            Name = monitor(process, element(2, sys:get_state(ram_owner))),
            receive {'DOWN', Name, _, _, _} -> ok end
        end),
        call(A, ?MODULE, start_owner, [late, {error, timeout}])
    end),
    expect([{late, Late, A} | Owners], Vms),
    await_sweep(A),
    {messages, Events} = call(B, erlang, process_info, [Watcher, messages]),
    ?assertEqual([{delete, Key, erased}],
                 [Event || {ram, Of, Event} <- Events, Of =:= Ref, element(1, Event) =/= put]
                 -- [{delete, orphan, erased}]),
    stop([{none, Watcher, B}]),
    expect_and_stop([{late, Late, A} | Owners], Vms).

%% Waits until the sweeper has deleted the row of a VM that never had a name.
await_sweep(Vm) ->
    true = call(Vm, ram_ets, insert, [sessions, {orphan, none, <<"lost">>, none}]),
    eventually(fun() -> not call(Vm, ram_ets, member, [sessions, orphan]) end).

%% First the VM of the sweeper.
each_vm_is_killed(_) ->
    Sweeper = eventually(fun() -> node(call(hd(vms()), ram_singleton, whereis, [sessions])) end),
    {First, Rest} = lists:partition(fun(Vm) -> name(Vm) =:= Sweeper end, vms()),
    Replace = fun(Vm, Owners) ->
        Living = Owners -- at(Vm, Owners),
        with_fault(kill, Vm, fun() -> ok end),
        [New | _] = vms(),
        ram_test_vm:await_members(vms()),
        start_sessions([New]),
        All = open_on_all([New]) ++ Living,
        expect(All, vms()),
        All
    end,
    Owners = lists:foldl(Replace, open_on_all(vms()), First ++ Rest),
    expect_and_stop(Owners, vms()).

%% They need several batches, and a batch ends between the rows of one owner.
many_rows(_) ->
    [A | _] = Vms = vms(),
    Firsts = open(A, lists:seq(1, 1001)),
    Seconds = [begin
                   ok = as(Owner, fun() -> sessions:open(-Key, {meta, -Key}) end),
                   {-Key, Pid, A}
               end || {Key, Pid, _} = Owner <- tl(Firsts)],
    ok = call(A, ram_owner, give_up, []),
    expect_and_stop(Firsts ++ Seconds, Vms).

a_restart_from_disk(Config) ->
    Start = fun() ->
        Vms = ram_test:parallel([fun() ->
            Folder = filename:join(proplists:get_value(priv_dir, Config), Name),
            ram_test_vm:start(Name, (ram_test_vm:expect(3))#{data_dir => Folder})
        end || Name <- [d, e, f]]),
        ram_test_vm:connect(Vms),
        on_all(Vms, fun ram:start/0),
        start_sessions(Vms),
        Vms
    end,
    Old = Start(),
    ram_test_vm:await_members(Old),
    [{Key, _, _} | _] = Dead = open_on_all(Old),
    ram_test:parallel([fun() -> ram_test_vm:kill(Vm) end || Vm <- Old]),
    New = Start(),
    try
        ?assertEqual(rows_of(Dead), rows(hd(New))),
        Owners = open_on_all(New),
        expect(Owners, New),
        expect_and_stop(open(hd(New), [Key]) ++ Owners, New)
    after
        ram_test_vm:stop(New)
    end.

with_lone_vm(Settings, Fun) ->
    Vm = ram_test_vm:start_undistributed(Settings#{expect => 1}),
    try
        ok = call(Vm, fun ram:start/0),
        start_sessions([Vm]),
        Fun(Vm, open(Vm, lists:seq(1, ?OWNERS_PER_VM)))
    after
        ram_test_vm:stop([Vm])
    end.

%% The server outlives the refusals, also while it has no room to put the rows back.
a_full_memory(_) ->
    with_lone_vm(#{max_memory => 16 bsl 20}, fun(Vm, [Exits, Owner | _] = All) ->
        Large = binary:copy(<<0>>, 65536),
        Fill = fun Fill(N) ->
            try ram:put(N, Large) of ok -> Fill(N + 1)
            catch error:{not_applied, out_of_memory} -> N
            end
        end,
        Count = call(Vm, fun() -> Fill(1) end),
        ?assertEqual({error, {not_applied, out_of_memory}},
                     as(Owner, fun() -> sessions:open(refused, [Large, Large]) end)),
        stop([Exits]),
        expect(tl(All), [Vm]),
        ok = call(Vm, fun() -> ram:delete(1), ram:delete(2), ok end),
        ok = as(Owner, fun() -> sessions:open(large, Large) end),
        true = call(Vm, ram_ets, delete, [sessions, large]),
        More = call(Vm, fun() -> Fill(Count) end),
        ok = call(Vm, ram_owner, give_up, []),
        ?assertEqual({error, timeout}, call(Vm, sessions, close, [none])),
        call(Vm, fun() -> [ram:delete(N) || N <- lists:seq(1, More)] end),
        eventually(fun() -> call(Vm, ram_ets, member, [sessions, large]) end),
        ok = as(Owner, fun() -> sessions:close(large) end),
        expect_and_stop(tl(All), [Vm])
    end).

%% As by Ctrl-Z, for longer than the owner timeout.
a_lone_vm_is_stopped(_) ->
    with_lone_vm(#{}, fun(Vm, Owners) ->
        Names = call(Vm, ram, registered_names, []),
        ram_test_vm:signal("STOP", Vm),
        try timer:sleep(6000) after ram_test_vm:signal("CONT", Vm) end,
        await_sweep(Vm),
        ?assertEqual(Names, call(Vm, ram, registered_names, [])),
        expect_and_stop(Owners, [Vm])
    end).
