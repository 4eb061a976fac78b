%% Workers under a supervisor with Elixir's defaults, on three VMs that lose their network.
%% With RAM_LONG, the outage lasts two minutes.
-module(ram_outage_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1]).
-import(ram_test_cluster, [vms/0]).
-import(ram_test_vm, [call/2, call/4, on_all/2, await_members/1]).

-define(CALLS_IN_INIT, [new, watch, watch_table]).
-define(TABLES_OF_CLEANERS, [a, b, c, d, e]).
-define(EXPIRED, [{{'_', '_', '$1'}, [], [{'<', '$1', 1}]}]).

all() ->
    [supervisors_outlast_an_outage].

init_per_testcase(_, Config) ->
    ram_test_cluster:start(0, #{}),
    await_members(vms()),
    Config.

end_per_testcase(_, _) ->
    ram_test_cluster:stop().

supervisors_outlast_an_outage(_) ->
    [A | _] = Vms = vms(),
    Elixir = os:cmd("elixir -e 'IO.write(:code.lib_dir(:elixir))'") ++ "/ebin",
    on_all(Vms, fun() -> load_cleaner(Elixir) end),
    Supervisors = lists:append(on_all(Vms, fun start_supervisors/0)),
    Tables = [cleaned | ?TABLES_OF_CLEANERS],
    Kept = {kept, value, 1 bsl 60},
    [true = call(A, ram_ets, insert, [Table, Kept]) || Table <- Tables],
    ram_test_cluster:with_fault(outage, all, fun() ->
        timer:sleep(case os:getenv("RAM_LONG") of false -> 15000; _ -> 120000 end),
        on_all(Vms, fun() -> ?assertError({timeout, _}, ram:get(key)) end)
    end),
    await_members(Vms),
    [true = ram_test_cluster:patiently(A, fun() -> ram_ets:insert(Table, {old, value, 0}) end)
     || Table <- Tables],
    IsAlive = fun(Pid) -> call(A, erpc, call, [node(Pid), erlang, is_process_alive, [Pid]]) end,
    ?assertEqual(Supervisors, lists:filter(IsAlive, Supervisors)),
    [eventually(fun() -> call(A, ram_ets, tab2list, [Table]) =:= [Kept] end) || Table <- Tables],
    Restarted = fun() ->
        lists:all(fun(Call) -> persistent_term:get({starts, Call}) > 1 end, ?CALLS_IN_INIT)
    end,
    eventually(fun() -> on_all(Vms, Restarted) =:= [true, true, true] end).

load_cleaner(Elixir) ->
    true = code:add_patha(Elixir),
    {ok, _} = application:ensure_all_started(elixir),
    Guide = ram_test:page("embedding/beam.md"),
    {match, [Code]} = re:run(Guide, "^defmodule MyApp.Cleaner .*?^end$",
                             [multiline, dotall, {capture, first, binary}]),
    'Elixir.Code':compile_string(Code).

%% Each worker that crashes has a supervisor of its own. The guide's cleaners share one.
start_supervisors() ->
    ok = logger:set_primary_config(level, none),
    Crashing = [[#{id => Call, start => {proc_lib, start_link, [?MODULE, work, [Call]]}}]
                || Call <- ?CALLS_IN_INIT],
    Cleaners = [#{id => Table, start => {'Elixir.MyApp.Cleaner', start_link, [Table]}}
                || Table <- ?TABLES_OF_CLEANERS],
    [begin
         {ok, Supervisor} = supervisor:start_link(ram_test_child, Children),
         unlink(Supervisor),
         Supervisor
     end || Children <- Crashing ++ [Cleaners]].

work(Call) ->
    case Call of
        new -> cleaned = ram_ets:new(cleaned, [named_table]);
        _ -> {ok, _} = ram:Call(watched)
    end,
    persistent_term:put({starts, Call}, persistent_term:get({starts, Call}, 0) + 1),
    proc_lib:init_ack({ok, self()}),
    clean().

clean() ->
    timer:sleep(500),
    ram_ets:select_delete(cleaned, ?EXPIRED),
    clean().
