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
    io:format("| read, us (p10 of rounds) | ram:get | ets:lookup | mnesia dirty_read "
              "| mnesia transaction |~n|---|---|---|---|---|~n"),
    with_cluster(fun([_, Follower, _]) ->
        [io:format("| ~s | ~.2f | ~.2f | ~.2f | ~.2f |~n",
                   [Title | call(Follower, fun() -> read_times(Key, Value, Milliseconds) end)])
         || {Title, Key, Value} <- Cases]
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
    [begin
         Rounds = until(ram_deadline:in(Milliseconds), fun() -> round_time(Read) end),
         percentile(10, Rounds) / ?CALLS_PER_ROUND
     end || Read <- Readers].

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
    io:format("| longest step on a normal scheduler, us | p50 of runs | max |~n|---|---|---|~n"),
    with_cluster(fun([_, Follower, _]) ->
        Rows = call(Follower, fun() -> longest_steps(Milliseconds) end),
        [io:format("| ~s | ~b | ~b |~n", [Title, percentile(50, Steps), lists:max(Steps)])
         || {Title, Steps} <- Rows]
    end).

longest_steps(Milliseconds) ->
    %% As literals, so that no garbage collection copies them.
    persistent_term:put(?MODULE, hard_cases()),
    [{Title, until(ram_deadline:in(Milliseconds), fun() -> longest_step(Fun) end)}
     || {Title, Fun} <- persistent_term:get(?MODULE)].

%% The largest inputs that stay on a normal scheduler, and the largest of all.
hard_cases() ->
    Atoms = [list_to_atom("a" ++ integer_to_list(N)) || N <- lists:seq(1, 550)],
    Bytes = fun(Size) -> binary:copy(<<"x">>, Size) end,
    Objects = [{N, N} || N <- lists:seq(1, 10000)],
    table = ram_ets:new(table, []),
    [put_and_get("small values", key, #{a => 1, b => [x, y]}, 10000),
     put_and_get("4 KiB of atoms", key, Atoms, 100),
     put_and_get("63 KiB", key, Bytes(63 bsl 10), 100),
     put_and_get("16 MiB", key, Bytes(16 bsl 20), 2),
     put_and_get("a list of 100,000", key, lists:seq(1, 100000), 2),
     put_and_get("a key of 30 references", [make_ref() || _ <- lists:seq(1, 30)], 1, 100),
     put_and_get("a key that is a map of 200", maps:from_keys(lists:seq(1, 200), []), 1, 100),
     put_and_get("a key of 60 KiB", lists:seq(1, 15000), 1, 10),
     {"insert of 10,000 objects", fun() -> ram_ets:insert(table, Objects) end},
     {"select over 10,000 objects", fun() -> ram_ets:match(table, {'$1', 1}) end}].

put_and_get(Title, Key, Value, Reads) ->
    Patient = #{timeout => infinity},
    {"put and get: " ++ Title,
     fun() ->
         ok = ram:put(Key, Value, Patient),
         repeat(Reads, fun() -> {ok, _} = ram:fetch(Key, Patient) end)
     end}.

longest_step(Fun) ->
    {Pid, Monitor} = spawn_monitor(fun() -> receive go -> Fun() end end),
    1 = erlang:trace(Pid, true, [running, exiting, scheduler_id, monotonic_timestamp]),
    Pid ! go,
    receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end,
    Delivered = erlang:trace_delivered(Pid),
    receive {trace_delivered, _, Delivered} -> ok end,
    erlang:convert_time_unit(lists:max(steps(Pid, none)), nanosecond, microsecond).

%% Dirty schedulers have the id 0.
steps(Pid, Since) ->
    receive
        {trace_ts, Pid, in, _, Scheduler, Time} when Scheduler > 0 -> steps(Pid, Time);
        {trace_ts, Pid, _, _, _, Time} when Since =/= none -> [Time - Since | steps(Pid, none)];
        {trace_ts, Pid, _, _, _, _} -> steps(Pid, none)
    after 0 -> []
    end.
