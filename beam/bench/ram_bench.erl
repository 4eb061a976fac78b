%% Benchmarks on three VMs that run both ram and mnesia; see beam/bench/run.
-module(ram_bench).

-export([reads/1, writes/1, schedulers/1]).

-import(ram_test_vm, [name/1, call/2, call/4, on_all/2]).

-define(CALLS_PER_ROUND, 1000).
-define(KEYS, 10000).

with_cluster(Measure) ->
    Vms = ram_test_vm:start_all([a, b, c], #{}),
    ram_test_vm:connect(Vms),
    ok = call(hd(Vms), ram, start_cluster, [name(Vms)]),
    on_all(Vms, fun() ->
        ok = application:set_env(mnesia, schema_location, ram),
        ok = mnesia:start(),
        logger:set_primary_config(level, error)  % mnesia warns of overload
    end),
    call(hd(Vms), fun() ->
        {ok, _} = mnesia:change_config(extra_db_nodes, nodes()),
        {atomic, ok} = mnesia:create_table(bench, [{ram_copies, [node() | nodes()]}])
    end),
    try Measure(ram_test_vm:leader_first(Vms)) after ram_test_vm:stop(Vms) end.

%% Reads

reads(Milliseconds) ->
    Cases = [{"binary key, 100 bytes", <<"user:123456">>, binary:copy(<<"x">>, 100)},
             {"tuple key, integer", {user, 123456}, 123456},
             {"tuple key, map of 5", {profile, 123456},
              #{id => 123456, name => <<"Ada">>, role => admin, active => true, score => 1.5}}],
    io:format("| read, us (p10 of rounds) | ram:get | ets:lookup | ratio | mnesia dirty_read "
              "| mnesia transaction |~n|---|---|---|---|---|---|~n"),
    with_cluster(fun([_, Follower, _]) ->
        [io:format("| ~s | ~.3f | ~.3f | ~.2f | ~.3f | ~.2f |~n",
                   [Title, Ram, Ets, Ram / Ets | Mnesia])
         || {Title, Key, Value} <- Cases,
            [Ram, Ets | Mnesia] <- [call(Follower,
                                         fun() -> read_times(Key, Value, Milliseconds) end)]]
    end).

read_times(Key, Value, Milliseconds) ->
    Ets = ets:new(bench, [{read_concurrency, true}, public]),
    true = ets:insert(Ets, {Key, Value}),
    ok = ram:put(Key, Value),
    ok = mnesia:dirty_write({bench, Key, Value}),
    Readers = [fun() -> Value = ram:get(Key) end,
               fun() -> [{_, Value}] = ets:lookup(Ets, Key) end,
               fun() -> [{_, _, Value}] = mnesia:dirty_read(bench, Key) end,
               fun() ->
                   {atomic, [{_, _, Value}]} = mnesia:transaction(fun mnesia:read/2, [bench, Key])
               end],
    %% The readers take turns, so a change in the machine's speed affects all alike.
    Turns = until(ram_deadline:in(Milliseconds), fun() -> lists:map(fun round_time/1, Readers) end),
    [percentile(10, [lists:nth(N, Turn) || Turn <- Turns]) / ?CALLS_PER_ROUND
     || N <- lists:seq(1, length(Readers))].

round_time(Fun) ->
    element(1, timer:tc(fun() -> repeat(?CALLS_PER_ROUND, Fun) end)).

repeat(0, _) -> ok;
repeat(Count, Fun) -> Fun(), repeat(Count - 1, Fun).

%% Calls `Fun' at least once, and returns its results.
until(Deadline, Fun) ->
    Result = Fun(),
    case ram_deadline:passed(Deadline) of
        true -> [Result];
        false -> [Result | until(Deadline, Fun)]
    end.

percentile(Percent, Samples) ->
    lists:nth(max(1, length(Samples) * Percent div 100), lists:sort(Samples)).

%% Writes

writes(Milliseconds) ->
    Value = binary:copy(<<"x">>, 100),
    Put = fun() -> ok = ram:put(rand:uniform(?KEYS), Value) end,
    Write = fun() ->
        Record = {bench, rand:uniform(?KEYS), Value},
        {atomic, ok} = mnesia:sync_transaction(fun mnesia:write/1, [Record])
    end,
    Update = fun() -> ok = ram:update(hot, 1, fun(N) -> N + 1 end, #{timeout => infinity}) end,
    Increment = fun() ->
        {atomic, ok} = mnesia:transaction(fun() ->
            Old = lists:sum([N || {_, _, N} <- mnesia:read(bench, hot, write)]),
            mnesia:write({bench, hot, Old + 1})
        end)
    end,
    Cases = [{"put, 3 callers", 1, Put, Write},
             {"put, 60 callers", 20, Put, Write},
             {"update of one key, 60 callers", 20, Update, Increment}],
    io:format("| calls a second (us of CPU each) | ram | mnesia transaction |~n|---|---|---|~n"),
    with_cluster(fun(Vms) ->
        [io:format("| ~s | ~b (~b) | ~b (~b) |~n",
                   [Title | load(Vms, Callers, Ram, Milliseconds) ++
                            load(Vms, Callers, Mnesia, Milliseconds)])
         || {Title, Callers, Ram, Mnesia} <- Cases]
    end).

%% Returns the rate, and the CPU time of all VMs, with all their threads, for one call.
load(Vms, CallersPerVm, Fun, Milliseconds) ->
    Cpu = fun() -> lists:sum(on_all(Vms, fun cpu_microseconds/0)) end,
    Caller = fun() -> length(until(ram_deadline:in(Milliseconds), Fun)) end,
    Callers = fun() -> lists:sum(ram_test:parallel(lists:duplicate(CallersPerVm, Caller))) end,
    Before = Cpu(),
    {Microseconds, Counts} = timer:tc(fun() -> on_all(Vms, Callers) end),
    [lists:sum(Counts) * 1000000 div Microseconds, (Cpu() - Before) div lists:sum(Counts)].

cpu_microseconds() ->
    {ok, Stat} = file:read_file("/proc/self/stat"),
    [User, System] = lists:sublist(string:lexemes(Stat, " "), 14, 2),
    (binary_to_integer(User) + binary_to_integer(System)) * 10000.

%% Schedulers

schedulers(Milliseconds) ->
    io:format("| longest step on a normal scheduler, us | CPU, p50 of runs | CPU, max "
              "| with garbage collection, max | wall, max |~n|---|---|---|---|---|~n"),
    with_cluster(fun([_, Follower, _]) ->
        Count = call(Follower, fun ram_bench_steps:prepare/0),
        [begin
             Run = fun() -> call(Follower, ram_bench_steps, measure, [Case]) end,
             [{Title, _, _, _} | _] = Runs = until(ram_deadline:in(Milliseconds), Run),
             Column = fun(N) -> [element(N, Each) || Each <- Runs] end,
             Maxima = [lists:max(Column(N)) || N <- [2, 3, 4]],
             io:format("| ~s | ~b | ~b | ~b | ~b |~n", [Title, percentile(50, Column(2)) | Maxima])
         end || Case <- lists:seq(1, Count)]
    end).
