%% The life of a memory-only Elixir release that has only the guide's configuration and probe. Each
%% VM has a new name, and writes from when it is ready until it stops. No call may fail, and at the
%% end every acknowledged write must be there.
-module(ram_life_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test_release, [ask/3, await/2, unique/1]).

-define(POLL_MS, 20).

all() ->
    [one_two_five_and_one_vms, a_pair_that_meets_late].

init_per_suite(Config) ->
    Folder = filename:join(proplists:get_value(priv_dir, Config), "release"),
    ok = filelib:ensure_path(filename:join(Folder, "config")),
    ok = file:write_file(filename:join(Folder, "config/runtime.exs"), ""),
    [{program, ram_test_release:build(Folder, "RamTestLife", "ram_test_life.ex")} | Config].

end_per_suite(_) ->
    ok.

end_per_testcase(_, _) ->
    ram_test_release:print_output().

one_two_five_and_one_vms(Config) ->
    Site = site("expect: 1", Config),
    Steps = [fun(Vms) -> scale(1, Vms, Site) end,
             fun roll/1,
             fun roll_with_late_discovery/1,
             fun(Vms) -> scale(2, Vms, Site) end,
             fun([First, Second]) -> [First, crash_and_restart(Second)] end,
             fun roll/1,
             fun blue_green/1,
             fun(Vms) -> scale(5, Vms, Site) end,
             fun roll/1,
             fun blue_green/1,
             fun(Vms) -> scale(1, Vms, Site) end,
             fun stop_a_rollout_that_made_a_second_cluster/1,
             fun blue_green/1],
    check(live(Steps, [])).

%% Both VMs write as soon as they boot, and meet only at their second lookup.
a_pair_that_meets_late(Config) ->
    Site = site("expect: 2", Config),
    Pair = [boot(new_vm(Site)) || _ <- [1, 2]],
    [ask(Vm, "write", "writing") || Vm <- Pair],
    lists:foreach(fun publish/1, Pair),
    [await(Vm, "wrote") || Vm <- Pair],
    Steps = [fun roll/1, fun crash_each_voter/1, fun blue_green/1, fun crash_each_voter/1],
    check(live(Steps, Pair)).

live(Steps, First) ->
    lists:foldl(fun(Step, Vms) -> ct:log("~p with ~b VMs", [Step, length(Vms)]), Step(Vms) end,
                First, Steps).

check(Vms) ->
    [ask(Vm, "pause", "paused") || Vm <- Vms],
    [Count] = lists:usort([list_to_integer(ask(Vm, "check", "checked ")) || Vm <- Vms]),
    ?assert(Count > 0),
    stop(Vms),
    {comment, lists:concat([Count, " acknowledged writes"])}.

%% Steps. Each takes the VMs that run, and returns those that run afterwards.

%% Scaling down stops the oldest VMs, all at once.
scale(Count, Vms, Site) when Count > length(Vms) ->
    Vms ++ start([new_vm(Site) || _ <- lists:seq(length(Vms) + 1, Count)]);
scale(Count, Vms, _) ->
    {Leaving, Staying} = lists:split(length(Vms) - Count, Vms),
    stop(Leaving),
    Staying.

roll(Vms) ->
    lists:append([blue_green([Vm]) || Vm <- Vms]).

blue_green(Blue) ->
    Green = start(lists:map(fun new_vm/1, Blue)),
    stop(Blue),
    Green.

%% The first lookup of the new VM fails, and the old one never finds it.
roll_with_late_discovery([Old]) ->
    New = boot_without_dns(Old),
    repair_dns(New),
    serve(New),
    stop([Old]),
    publish(New),
    [New].

%% The lookups fail for longer than `bootstrap_delay'.
stop_a_rollout_that_made_a_second_cluster([Old]) ->
    Stray = boot_without_dns(Old),
    await_probe(":ok", Stray),
    repair_dns(Stray),
    await_probe("{:error, :other_cluster}", Stray),
    ?assertEqual(":ok", ask(Old, "probe", "probe ")),
    stop([Stray]),
    [Old].

crash_and_restart(Vm) ->
    ram_test_release:kill(Vm),
    hd(start([Vm])).

%% Calls fail while one of two voters is down, so only the victim writes.
crash_each_voter(Pair) ->
    Crash = fun(_, [Victim, Survivor] = Both) ->
        [await_answer("voters", "2", Vm) || Vm <- Both],
        ask(Survivor, "pause", "paused"),
        [Survivor, crash_and_restart(Victim)]
    end,
    lists:foldl(Crash, Pair, Pair).

%% The platform

site(Setting, Config) ->
    Folder = filename:join(proplists:get_value(priv_dir, Config), unique("site")),
    [ok = filelib:ensure_path(filename:join(Folder, Name)) || Name <- ["ledger", "dns"]],
    Program = proplists:get_value(program, Config),
    ok = file:write_file(filename:join(filename:dirname(Program), "../releases/1.0.0/runtime.exs"),
                         from_guide(["```elixir\n(import Config[^`]*", Setting, "[^`]*)```"])),
    #{program => Program, folder => Folder, probe => from_guide("with 200 only if `(.*?)`")}.

from_guide(Pattern) ->
    {match, [Text]} = re:run(ram_test:page("embedding/beam.md"), Pattern, [{capture, [1], list}]),
    Text.

new_vm(Like) ->
    Like#{name => unique("app"), dns => "dns"}.

start(Vms) ->
    lists:foreach(fun publish/1, Vms),
    Opened = lists:map(fun open/1, Vms),
    [await(Vm, "booted") || Vm <- Opened],
    lists:foreach(fun serve/1, Opened),
    Opened.

boot(Vm) ->
    Opened = open(Vm),
    await(Opened, "booted"),
    Opened.

open(#{program := Program, folder := Folder, name := Name, dns := Dns, probe := Probe} = Vm) ->
    Environment = [{"RELEASE_DISTRIBUTION", "name"}, {"RELEASE_NODE", Name ++ "@127.0.0.1"},
                   {"DNS", Dns}, {"PROBE", Probe}],
    Vm#{port => ram_test_release:open(Program, ["start"], Environment, Folder)}.

serve(Vm) ->
    await_probe(":ok", Vm),
    ask(Vm, "write", "writing"),
    await(Vm, "wrote").

await_probe(Result, Vm) ->
    await_answer("probe", Result, Vm).

await_answer(Question, Answer, Vm) ->
    await_answer(Question, Answer, Vm, ram_deadline:in(60000)).

%% `eventually' would catch the failures that other VMs report.
await_answer(Question, Answer, Vm, Deadline) ->
    case {ask(Vm, Question, Question ++ " "), ram_deadline:passed(Deadline)} of
        {Answer, _} -> ok;
        {_, false} -> timer:sleep(?POLL_MS), await_answer(Question, Answer, Vm, Deadline);
        {Other, true} -> ct:fail("~s: ~s, not ~s", [Question, Other, Answer])
    end.

stop(Vms) ->
    ram_test_release:stop(Vms),
    [file:delete(record(Vm)) || Vm <- Vms].

publish(Vm) ->
    ok = file:write_file(record(Vm), "").

record(#{folder := Folder, name := Name}) ->
    filename:join([Folder, "dns", Name]).

boot_without_dns(Like) ->
    boot((new_vm(Like))#{dns := unique("dns")}).

repair_dns(#{folder := Folder, dns := Dns}) ->
    ok = file:make_symlink("dns", filename:join(Folder, Dns)).
