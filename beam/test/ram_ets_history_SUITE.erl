%% A history of lookups of one key on all nodes, while one writer changes the key, deletes its
%% table, and creates it again with other types. The writer's steps have numbers, and each leaves a
%% known answer.
-module(ram_ets_history_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test_cluster, [vms/0]).
-import(ram_test_vm, [name/1, call/2, call/4, on_all/2]).

-define(TABLE, history).
%% A follower applies a write about half of this after its acknowledgement.
-define(ROUND_TRIP_MS, 6).
%% So many steps give the table each of its types.
-define(STEPS, 30).

all() ->
    [lookups_are_linearizable_through_kills_and_pauses].

init_per_testcase(_, Config) ->
    ram_test:seed(),
    ram_test_cluster:start(?ROUND_TRIP_MS, #{}),
    ram_test_vm:await_members(vms()),
    Config.

end_per_testcase(_, _) ->
    ram_test_cluster:stop().

lookups_are_linearizable_through_kills_and_pauses(_) ->
    First = write_on(vms()),
    Faults = [{pause, leader}, {pause, follower}, {kill, ram_test:pick([leader, follower])}],
    check(First ++ lists:flatmap(fun record/1, Faults)).

record({Fault, Role}) ->
    ram_test_vm:await_members(vms()),
    [Leader, Follower, _] = Vms = ram_test_vm:leader_first(vms()),
    Victim = case Role of leader -> Leader; follower -> Follower end,
    on_all(Vms, fun start_reader/0),
    Before = write_on(Vms),
    OfKilled = [call(Victim, fun stop_reader/0) || Fault =:= kill],
    During = ram_test_cluster:with_fault(Fault, Victim, fun() -> write_on(Vms -- [Victim]) end),
    Survivors = [Vm || Vm <- Vms, lists:member(Vm, vms())],
    After = write_on(Survivors),
    lists:append([Before, During, After | OfKilled] ++ on_all(Survivors, fun stop_reader/0)).

write_on([Writer | _] = Vms) ->
    call(Writer, ?MODULE, write, [name(Vms)]).

%% An event is `{write, Step, Start, End}' or `{read, Answer, Start, End}'.

%% The table's type after a step, and the answer of a lookup.
state(Step) ->
    Type = element(1 + Step div 6 rem 5, {set, ordered_set, set, bag, ordered_set}),
    case {Step rem 6, Step div 6 rem 2} of
        {5, 0} -> {undefined, badarg};  % else the next step replaces the table in one write
        {2, _} -> {Type, []};
        {3, _} -> {Type, [{key, Step, record}]};
        _ -> {Type, [{key, Step}]}
    end.

%% Takes the next steps. The reads of `Nodes' after each step overtake ram's own messages.
write(Nodes) ->
    {Last} = ram_test:eventually(fun() -> {ram:get(?MODULE, 0)} end),
    lists:flatmap(fun(Step) ->
                      Start = time_now(),
                      ram_test:eventually(fun() -> ram:transaction(fun() -> step(Step) end) end),
                      Write = {write, Step, Start, time_now()},
                      [Write | lists:flatmap(fun({ok, Reads}) -> Reads end,
                                             erpc:multicall(Nodes, ?MODULE, read, []))]
                  end, lists:seq(Last + 1, Last + ?STEPS)).

%% A step whose outcome was unknown can be repeated.
step(Step) ->
    {Type, Answer} = state(Step),
    ram:get(?MODULE, 0) >= Step orelse begin
        ok = ram:put(?MODULE, Step),
        %% While an expiry is near, the NIF reads in another way.
        [ok = ram:put(make_ref(), 1, #{ttl => 30}) || Step div 20 rem 2 =:= 1],
        Old = ram_ets:info(?TABLE, type),
        [true = ram_ets:delete(?TABLE) || Old =/= Type, Old =/= undefined],
        Type =:= undefined orelse begin
            ?TABLE = ram_ets:new(?TABLE, [named_table, Type]),
            ram_ets:delete(?TABLE, key) andalso ram_ets:insert(?TABLE, Answer)
        end
    end.

%% Returns no event if the node cannot answer.
read() ->
    Start = time_now(),
    try ram_ets:lookup(?TABLE, key) of
        Objects -> [{read, Objects, Start, time_now()}]
    catch
        error:badarg -> [{read, badarg, Start, time_now()}];
        error:{_, _} -> []
    end.

%% The kernel's monotonic clock, which all VMs of this machine share.
time_now() ->
    proplists:get_value(time, erlang:system_info(os_monotonic_time_source)).

start_reader() ->
    register(?MODULE, spawn(fun() -> reader([]) end)).

reader(Reads) ->
    More = lists:foldl(fun(_, In) -> remember(read(), In) end, Reads, lists:seq(1, 100)),
    receive {stop, From} -> From ! {?MODULE, More} after 1 -> reader(More) end.

%% Of a series of equal answers, the first and the last say the most.
remember([{_, Same, _, _} = Read], [{_, Same, _, _}, {_, Same, _, _} = First | Older]) ->
    [Read, First | Older];
remember(New, Reads) ->
    New ++ Reads.

stop_reader() ->
    Monitor = monitor(process, ?MODULE),
    ?MODULE ! {stop, self()},
    receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end,
    receive {?MODULE, Reads} -> Reads end.

%% Each read gets the earliest step that has its answer, and that is not older than a write or a
%% read that ended before it began. The history is linearizable if that step had begun by its end.
check(Events) ->
    Starts = maps:from_list([{Step, Start} || {write, Step, Start, _} <- Events]),
    Points = lists:sort([Point || {_, _, Start, End} = Event <- Events,
                                  Point <- [{Start, begins, Event}, {End, ends, Event}]]),
    Visit =
        fun({_, begins, Event}, {Floor, Steps}) ->
                {Floor, Steps#{Event => step_of(Event, Floor, Starts)}};
           ({_, ends, Event}, {Floor, Steps}) ->
                {max(Floor, map_get(Event, Steps)), Steps}
        end,
    _ = lists:foldl(Visit, {0, #{}}, Points),
    Answers = [Answer || {read, Answer, _, _} <- Events],
    Written = lists:usort([element(2, state(Step)) || Step <- maps:keys(Starts)]),
    ?assertEqual([], Written -- Answers).

step_of({write, Step, _, _}, _, _) ->
    Step;
step_of({read, Answer, _, End} = Read, Floor, Starts) ->
    Possible = [Step || Step <- lists:seq(Floor, map_size(Starts)), Step > 0,
                        map_get(Step, Starts) =< End, element(2, state(Step)) =:= Answer],
    Possible =/= [] orelse error({not_linearizable, Read, {at_least_step, Floor}}),
    hd(Possible).
