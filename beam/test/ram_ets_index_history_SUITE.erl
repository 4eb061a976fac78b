%% A history of indexed reads on three VMs, through kills, pauses and crashes of the index.
%%
%% One writer takes numbered steps. Each is a transaction that rewrites the steady rows, which
%% always match. Step N also makes the row N match, until step N + 2.
-module(ram_ets_index_history_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1]).
-import(ram_test_cluster, [vms/0, with_fault/3]).
-import(ram_test_vm, [name/1, call/2, call/4, on_all/2, await_members/1, leader_first/1]).

%% A follower applies a write about half of this after its acknowledgement.
-define(ROUND_TRIP_MS, 6).
-define(STEPS, 12).
-define(STEADY, [a, b, c]).
-define(IS_OUTAGE(Kind), (Kind =:= timeout orelse Kind =:= not_applied)).

all() ->
    [indexed_reads_are_current_through_kills_and_pauses, the_index_follows_a_snapshot].

init_per_suite(Config) ->
    ram_test_cluster:start(?ROUND_TRIP_MS, #{}),
    Config.

end_per_suite(_) ->
    ram_test_cluster:stop().

init_per_testcase(_, Config) ->
    ram_test:seed(),
    await_members(vms()),
    on_all(vms(), fun create/0),
    Config.

create() ->
    [ram_test_index:await(ram_ets:new(Table, [named_table, {index, [2]}]))
     || Table <- [history, unique]].

indexed_reads_are_current_through_kills_and_pauses(_) ->
    First = write_on(vms()),
    Faults = [{pause, leader}, {pause, follower}, {kill, ram_test:pick([leader, follower])}],
    Events = First ++ lists:flatmap(fun record/1, Faults),
    check(Events),
    Won = [Value || {won, Value} <- Events],
    Stored = lists:sort(lists:append(call(hd(vms()), ram_ets, match, [unique, {'_', '$1'}]))),
    ?assertEqual({lists:usort(Stored), []}, {Stored, Won -- Stored}, admitted_twice),
    ?assert(length(Won) > ?STEPS),
    [Steps] = lists:usort(on_all(vms(), fun() -> ram:get(?MODULE) end)),
    ?assert(lists:sum([Count || {uses, Count} <- Events]) > Steps).

record({Fault, Role}) ->
    await_members(vms()),
    on_all(vms(), fun create/0),
    [Leader, Follower, _] = Vms = leader_first(vms()),
    Victim = case Role of leader -> Leader; follower -> Follower end,
    on_all(Vms, fun start_reader/0),
    Before = write_on(Vms),
    OfKilled = [call(Victim, fun stop_reader/0) || Fault =:= kill],
    During = with_fault(Fault, Victim, fun() -> write_on(Vms -- [Victim]) end),
    Survivors = [Vm || Vm <- Vms, lists:member(Vm, vms())],
    call(ram_test:pick(Survivors), ram_test_index, crash, [history]),
    After = write_on(Survivors),
    lists:append([Before, During, After | OfKilled] ++ on_all(Survivors, fun stop_reader/0)).

write_on([Writer | _] = Vms) ->
    call(Writer, ?MODULE, write, [name(Vms)]).

%% The reads of `Nodes' after each step overtake ram's own messages. Then they race for one value.
write(Nodes) ->
    {Last} = eventually(fun() -> {ram:get(?MODULE, 0)} end),
    OnAll = fun(Function, Arguments) ->
        lists:flatmap(fun({ok, Events}) -> Events end,
                      erpc:multicall(Nodes, ?MODULE, Function, Arguments))
    end,
    Step = fun(N) ->
        Start = time_now(),
        eventually(fun() -> ram:transaction(fun() -> step(N) end) end),
        Write = {write, N, Start, time_now()},
        Reads = OnAll(read, [lists:nth(1 + N rem 2, [plain, transaction])]),
        [Write | Reads] ++ OnAll(claim, [N])
    end,
    lists:flatmap(Step, lists:seq(Last + 1, Last + ?STEPS)).

%% A step whose outcome was unknown can be repeated.
step(N) ->
    ram:get(?MODULE, 0) >= N orelse begin
        ok = ram:put(?MODULE, N),
        case N rem 20 of
            0 -> ram_ets:delete_all_objects(history);
            _ -> [ram_ets:delete(history, Key) || Key <- ?STEADY]
        end,
        ram_ets:insert(history, [{N - 2, other, N} | [{Key, wanted, N} || Key <- keys_after(N)]])
    end.

keys_after(N) ->
    [N - 1, N | ?STEADY].

%% These return no event if the node cannot answer.
read(How) ->
    Start = time_now(),
    Match = fun() -> lists:sort(lists:append(ram_ets:match(history, {'$1', wanted, '_'}))) end,
    Both = fun() -> Keys = Match(), {Keys, ram:get(?MODULE)} end,
    try case How of plain -> Match(); transaction -> ram:transaction(Both) end of
        Answer -> [{read, Answer, Start, time_now()}]
    catch
        error:{Kind, _} when ?IS_OUTAGE(Kind) -> []
    end.

claim(Value) ->
    Claim = fun() ->
        ram_ets:match(unique, {'_', Value}) =:= [] andalso
            ram_ets:insert(unique, {make_ref(), Value})
    end,
    try
        [{won, Value} || ram:transaction(Claim)]
    catch
        error:{Kind, _} when ?IS_OUTAGE(Kind) -> []
    end.

%% The kernel's monotonic clock, which all VMs of this machine share.
time_now() ->
    proplists:get_value(time, erlang:system_info(os_monotonic_time_source)).

start_reader() ->
    register(?MODULE, spawn(fun() ->
        Uses = ram_test_index:count_uses(fun() -> put(result, reader([])) end),
        {From, Reads} = get(result),
        From ! {?MODULE, [{uses, Uses} | Reads]}
    end)).

reader(Reads) ->
    More = read(plain) ++ read(transaction) ++ Reads,
    receive {stop, From} -> {From, More} after 2 -> reader(More) end.

stop_reader() ->
    Monitor = monitor(process, ?MODULE),
    ?MODULE ! {stop, self()},
    receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end,
    receive {?MODULE, Reads} -> Reads end.

%% A read may see the steps from the last one that was known before it began, to the last one that
%% had begun when it ended. A step is known once its write or a transaction that saw it has ended.
check(Events) ->
    Writes = [Write || {write, _, _, _} = Write <- Events],
    Known = [{End, N} || {write, N, _, End} <- Writes] ++
        maps:values(maps:from_list([{N, {End, N}} || {read, {_, N}, _, End} <- by_end(Events)])),
    [check_read(Answer, lists:max([N || {At, N} <- Known, At < Start]),
                lists:max([N || {write, N, Began, _} <- Writes, Began =< End]))
     || {read, Answer, Start, End} <- Events].

%% The earliest comes last.
by_end(Events) ->
    lists:reverse(lists:keysort(4, [Read || {read, _, _, _} = Read <- Events])).

check_read({Keys, N} = Answer, Oldest, Newest) ->
    N >= Oldest andalso N =< Newest andalso Keys =:= keys_after(N) orelse
        error({not_serializable, Answer, {steps, Oldest, Newest}});
check_read(Keys, Oldest, Newest) ->
    Throughout = [Key || Key <- keys_after(Oldest), lists:member(Key, keys_after(Newest))],
    AtSomeTime = lists:seq(Oldest - 1, Newest) ++ ?STEADY,
    {Throughout -- Keys, Keys -- AtSomeTime} =:= {[], []} orelse
        error({wrong_rows, Keys, {steps, Oldest, Newest}}).

%% An evicted node gets a snapshot when it joins again, and so learns of no single change.
the_index_follows_a_snapshot(_) ->
    [Leader, Victim, _] = leader_first(vms()),
    Fill = fun(Shift) ->
        Rows = [{Key, (Key + Shift) rem 10} || Key <- lists:seq(Shift, Shift + 1000)],
        true = ram_test_cluster:patiently(Leader, fun() -> ram_ets:insert(moved, Rows) end)
    end,
    Patterns = [{'_', Group} || Group <- lists:seq(0, 9)],
    moved = call(Victim, ram_ets, new, [moved, [named_table, {index, [2]}]]),
    Fill(0),
    call(Victim, ram_test_index, check, [moved, Patterns]),
    Evict = fun(Ref) -> ram_nif:evict(Ref, 5000, atom_to_binary(name(Victim))) end,
    with_fault(partition, Victim, fun() ->
        eventually(fun() -> call(Leader, ram_node, ask, [Evict]) =:= ok end),
        Fill(3)
    end),
    Match = fun() -> [lists:sort(ram_ets:match_object(moved, Each)) || Each <- Patterns] end,
    ?assertEqual(ram_test_cluster:patiently(Leader, Match),
                 ram_test_cluster:patiently(Victim, Match)),
    await_members(vms()),
    call(Victim, ram_test_index, check, [moved, Patterns]).
