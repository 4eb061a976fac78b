%% Benchmarks on three VMs; see beam/bench/run.
-module(ram_bench).

-export([peers/1, mnesia/1, gets/1, singletons/1, schedulers/1, ets/1, nifs/1]).

-import(ram_test_vm, [name/1, call/2, call/4, on_all/2]).

-define(CALLS_PER_ROUND, 1000).
-define(KEYS, 10000).

with_cluster(Measure) ->
    with_cluster(#{}, Measure).

with_cluster(Settings, Measure) ->
    Vms = ram_test_vm:start_all([a, b, c], Settings),
    %% mnesia warns of overload, and ram of nodes that stop.
    on_all(Vms, fun() -> logger:set_primary_config(level, error) end),
    ram_test_vm:connect(Vms),
    ok = call(hd(Vms), ram, start_cluster, [name(Vms)]),
    ram_test_vm:await_members(Vms),
    try Measure(ram_test_vm:leader_first(Vms)) after ram_test_vm:stop(Vms) end.

peers(Milliseconds) ->
    with_cluster(fun(Vms) ->
        start_mnesia(Vms),
        start_khepri(Vms),
        [begin Table(Vms, Milliseconds), io:nl() end
         || Table <- [fun reads/2, fun writes/2, fun locks/2]],
        tables(Vms, 100000)
    end).

mnesia(Rows) ->
    with_cluster(fun(Vms) -> start_mnesia(Vms), tables(Vms, Rows) end).

%% Reads are timed at a follower. The time of a write is the sum over all VMs and their threads.
tables([Leader, Follower, _] = Vms, Rows) ->
    call(Leader, ram_bench_tables, create, [name(Vms)]),
    on_all(Vms, fun ram_bench_tables:index/0),
    ok = peer:call(map_get(peer, Leader), ram_bench_tables, fill, [Rows], infinity),
    on_all(Vms, fun ram_bench_tables:settle/0),
    io:format("| ~b rows, us of CPU time | ram | mnesia | ratio |~n|---|---|---|---|~n", [Rows]),
    Print = fun(Title, [Ram, Mnesia]) ->
        io:format("| ~s | ~.1f | ~.1f | ~.2f |~n", [Title, Ram / 1, Mnesia / 1, Ram / Mnesia])
    end,
    Reads = peer:call(map_get(peer, Follower), ram_bench_tables, reads, [Rows], infinity),
    [Print(Title, Times) || {Title, Times} <- Reads],
    Print("bytes of index for a row", call(Follower, ram_bench_tables, index_bytes, [Rows])),
    [Print(Title ++ ", 30 callers " ++ Where, write_times(Vms, Callers, Writes))
     || {Title, Writes} <- ram_bench_tables:writes(Rows),
        {Where, Callers} <- [{"at the leader", [Leader]}, {"on all VMs", Vms}]].

%% Medians of five rounds. The writes take turns, as the readers do.
write_times(Vms, Callers, Writes) ->
    Turns = [[write_time(Vms, Callers, Write) || Write <- Writes] || _ <- lists:seq(1, 5)],
    [lists:nth(3, lists:sort([lists:nth(N, Turn) || Turn <- Turns]))
     || N <- lists:seq(1, length(Writes))].

write_time(Vms, Callers, Write) ->
    Calls = 200,
    Cpu = fun() ->
        on_all(Vms, fun ram_bench_tables:settle/0),
        lists:sum(on_all(Vms, fun cpu_microseconds/0))
    end,
    Before = Cpu(),
    Caller = fun() -> repeat(Calls, Write) end,
    OfOneVm = lists:duplicate(30 div length(Callers), Caller),
    on_all(Callers, fun() -> ram_test:parallel(OfOneVm) end),
    (Cpu() - Before) / (30 * Calls).

start_mnesia(Vms) ->
    on_all(Vms, fun() ->
        ok = application:set_env(mnesia, schema_location, ram),
        ok = mnesia:start()
    end),
    call(hd(Vms), fun() ->
        {ok, _} = mnesia:change_config(extra_db_nodes, nodes()),
        {atomic, ok} = mnesia:create_table(bench, [{ram_copies, [node() | nodes()]}])
    end).

start_khepri([First | Others] = Vms) ->
    on_all(Vms, fun() -> {ok, _} = khepri:start() end),
    [ok = call(Other, khepri_cluster, join, [name(First)]) || Other <- Others].

%% Reads

reads([_, Follower, _], Milliseconds) ->
    Cases = [{"atom key, integer", limit, 123456},
             {"binary key, integer", <<"hits:123456">>, 123456},
             {"binary key, 100 bytes", <<"user:123456">>, binary:copy(<<"x">>, 100)},
             {"tuple key, integer", {user, 123456}, 123456},
             {"tuple key, map of 5", {profile, 123456},
              #{id => 123456, name => <<"Ada">>, role => admin, active => true, score => 1.5}}],
    io:format("| read, us (p10 of rounds) | ram:get | ets:lookup | ratio | ram:get with table "
              "| ram_ets:lookup | mnesia dirty_read | mnesia transaction | Khepri, local "
              "| Khepri, consistent |~n|---|---|---|---|---|---|---|---|---|---|~n"),
    [io:format("| ~s | ~.3f | ~.3f | ~.2f | ~.3f | ~.3f | ~.3f | ~.1f | ~.1f | ~.1f |~n",
               [Title, Ram, Ets, Ram / Ets | Others])
     || {Title, Key, Value} <- Cases,
        [Ram, Ets | Others] <- [call(Follower, fun() -> read_times(Key, Value, Milliseconds) end)]].

read_times(Key, Value, Milliseconds) ->
    Ets = ets:new(bench, [{read_concurrency, true}, public]),
    true = ets:insert(Ets, {Key, Value}),
    ok = ram:put(Key, Value),
    true = ram_ets:insert(ram_ets:new(bench, [named_table]), {Key, Value}),
    ok = mnesia:dirty_write({bench, Key, Value}),
    Path = [term_to_binary(Key)],
    ok = khepri:put(Path, Value),
    Fast = [fun() -> Value = ram:get(Key) end,
            fun() -> [{_, Value}] = ets:lookup(Ets, Key) end,
            fun() -> Value = ram:get(Key, undefined, #{table => bench}) end,
            fun() -> [{_, Value}] = ram_ets:lookup(bench, Key) end,
            fun() -> [{_, _, Value}] = mnesia:dirty_read(bench, Key) end],
    Slow = [fun() ->
                {atomic, [{_, _, Value}]} = mnesia:transaction(fun mnesia:read/2, [bench, Key])
            end,
            fun() -> {ok, Value} = khepri:get(Path, #{favor => low_latency}) end,
            fun() -> {ok, Value} = khepri:get(Path, #{favor => consistency}) end],
    %% Beside the slow readers, the fast ones would get only a few rounds.
    call_times(Fast, Milliseconds) ++ call_times(Slow, Milliseconds).

%% The readers take turns, so a change in the machine's speed affects all alike.
call_times(Readers, Milliseconds) ->
    call_times(Readers, ?CALLS_PER_ROUND, Milliseconds).

call_times(Readers, Calls, Milliseconds) ->
    Turns = until(ram_deadline:in(Milliseconds),
                  fun() -> [round_time(Calls, Reader) || Reader <- Readers] end),
    [percentile(10, [lists:nth(N, Turn) || Turn <- Turns]) / Calls
     || N <- lists:seq(1, length(Readers))].

round_time(Calls, Fun) ->
    element(1, timer:tc(fun() -> repeat(Calls, Fun) end)).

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

%% The bound is twice `ets:lookup', plus one copy of a binary, or `binary_to_term' of another value.
%% A table with `read_concurrency' is slower for a single reader, so the bound uses one without.
gets(Milliseconds) ->
    io:format("| us (p10 of rounds) | bytes | ram:get | ets:lookup | with read_concurrency "
              "| copy or decode | ram:get / ets:lookup | ram:get / bound | longest step, CPU "
              "| with garbage collection |~n|---|---|---|---|---|---|---|---|---|---|~n"),
    with_cluster(fun([_, Follower, _]) ->
        [io:format("| ~s | ~b | ~.3f | ~.3f | ~.3f | ~.3f | ~.2f | ~.2f | ~b | ~b |~n",
                   [Title | call(Follower, fun() -> get_times(Key, Value, Milliseconds) end)])
         || {Title, Key, Value} <- get_cases()]
    end).

get_cases() ->
    Row = fun(N) -> #{id => N, name => <<"Ada">>, role => admin, active => true, score => 1.5} end,
    Bytes = fun(Size) -> binary:copy(<<"x">>, Size) end,
    Key = <<"user:123456">>,
    [{"atom key, integer", limit, 123456}, {"tuple key, integer", {user, 123456}, 123456},
     {"integer", Key, 123456}, {"map of 5", Key, Row(1)}]
        ++ [{"binary", Key, Bytes(Size)} || Size <- [100, 1000, 10000, 20000, 100000]]
        ++ [{"binary in a map", Key, #{body => Bytes(Size)}} || Size <- [10000, 100000]]
        ++ [{"list of maps", Key, lists:map(Row, lists:seq(1, N))} || N <- [13, 100, 130, 1300]]
        ++ [{"list of integers", Key, lists:seq(1, 20000)},
            {"map of integers", Key, maps:from_keys(lists:seq(1, 14000), 1)},
            {"map of binaries", Key, maps:from_keys([<<N:48>> || N <- lists:seq(1, 7000)], 1)},
            {"gb_sets", Key, gb_sets:from_list(lists:seq(1, 7500))}].

get_times(Key, Value, Milliseconds) ->
    ok = ram:put(Key, Value),
    Value = ram:get(Key),
    [Plain, Concurrent] = Tables = [ets:new(bench, [public, {read_concurrency, Is}])
                                    || Is <- [false, true]],
    [true = ets:insert(Table, {Key, Value}) || Table <- Tables],
    {Size, Copy} =
        case term_to_binary(Value) of
            _ when is_binary(Value) -> {byte_size(Value), fun() -> binary:copy(Value) end};
            Encoded -> {byte_size(Encoded), fun() -> binary_to_term(Encoded) end}
        end,
    Get = fun() -> ram:get(Key) end,
    Readers = [Get, fun() -> ets:lookup(Plain, Key) end, fun() -> ets:lookup(Concurrent, Key) end,
               Copy],
    Calls = min(?CALLS_PER_ROUND, 2000000 div Size),
    [Ram, Ets, _, Once] = Times = call_times(Readers, Calls, Milliseconds),
    %% The median, because the CPU time of a virtual machine includes some of its host's work.
    Steps = [ram_bench_steps:longest_cpu_step(fun() -> repeat(Calls, Get) end)
             || _ <- lists:seq(1, 5)],
    [Size | Times] ++ [Ram / Ets, Ram / (2 * Ets + Once)] ++
        [lists:nth(3, lists:sort(Each)) || Each <- tuple_to_list(lists:unzip(Steps))].

%% `Pattern' is a regular expression for the titles of the loads.
ets(Pattern) ->
    io:format("| CPU time for a call or a row, ns | ram | ets | ratio | ram, wall time |~n"
              "|---|---|---|---|---|~n"),
    Titles = matching(Pattern, ram_bench_reads:titles()),
    [with_cluster(Settings, fun([Leader, Follower, _]) ->
         [io:format("| ~s | ~b | ~b | ~.2f | ~b |~n",
                    [Title, round(Ram), round(Ets), Ratio, round(Wall)])
          || Title <- Titles, ram_bench_reads:settings(Title) =:= Settings,
             [Ram, Ets, Ratio, Wall] <-
                 [call(Follower, ram_bench_reads, measure, [Title, name(Leader)])]]
     end) || Settings <- lists:usort(lists:map(fun ram_bench_reads:settings/1, Titles))].

nifs(Pattern) ->
    io:format("| longest NIF call of a read, us | CPU, p50 of runs | CPU, max | wall, max |~n"
              "|---|---|---|---|~n"),
    with_cluster(fun([_, Follower, _]) ->
        [io:format("| ~s | ~b | ~b | ~b |~n",
                   [Title | call(Follower, ram_bench_nifs, measure, [Title])])
         || Title <- matching(Pattern, ram_bench_nifs:titles())]
    end).

matching(Pattern, Titles) ->
    [Title || Title <- Titles, re:run(Title, Pattern) =/= nomatch].

%% Writes

writes(Vms, Milliseconds) ->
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
    KhepriPut = fun() -> ok = khepri:put([integer_to_binary(rand:uniform(?KEYS))], Value) end,
    KhepriIncrement = fun() -> {ok, ok} = khepri:transaction(fun khepri_increment/0, rw) end,
    on_all(Vms, KhepriIncrement),  % the first call compiles the fun
    Cases = [{"put, 3 callers", 1, [Put, Write, KhepriPut]},
             {"put, 60 callers", 20, [Put, Write, KhepriPut]},
             {"update of one key, 60 callers", 20, [Update, Increment, KhepriIncrement]}],
    io:format("| calls a second (us of CPU each) | ram | mnesia transaction | Khepri |~n"
              "|---|---|---|---|~n"),
    [io:format("| ~s | ~b (~b) | ~b (~b) | ~b (~b) |~n",
               [Title | lists:append([load(Vms, Callers, Fun, Milliseconds) || Fun <- Funs])])
     || {Title, Callers, Funs} <- Cases].

khepri_increment() ->
    {ok, Old} = khepri_tx:get_or([hot], 0),
    khepri_tx:put([hot], Old + 1).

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

%% Locks. Khepri has none.

locks(Vms, Milliseconds) ->
    Ram = fun() -> ram:with_lock(lock, fun(_) -> ok end, #{timeout => infinity}) end,
    Item = {global, lock, name(Vms)},
    Mnesia = fun() -> {atomic, _} = mnesia:transaction(fun mnesia:lock/2, [Item, write]) end,
    io:format("| us for each hand-over of a lock | ram | mnesia |~n|---|---|---|~n"),
    [io:format("| ~b waiting | ~b | ~b |~n",
               [Waiters | [hand_over_time(Vms, Waiters, Fun, Milliseconds)
                           || Fun <- [Ram, Mnesia]]])
     || Waiters <- [1, 100, 1000]].

%% One more caller than `Waiters' takes the lock again and again. They are spread over the VMs.
hand_over_time(Vms, Waiters, Lock, Milliseconds) ->
    Nodes = name(Vms),
    Callers = fun() ->
        Deadline = ram_deadline:in(Milliseconds),
        Here = [N || N <- lists:seq(0, Waiters), lists:nth(1 + N rem 3, Nodes) =:= node()],
        lists:sum(ram_test:parallel([fun() -> length(until(Deadline, Lock)) end || _ <- Here]))
    end,
    {Microseconds, Counts} = timer:tc(fun() -> on_all(Vms, Callers) end),
    Microseconds div lists:sum(Counts).

%% Singletons

singletons(_) ->
    io:format("| ms until another node runs the singleton | median of 5 | worst |~n"
              "|---|---|---|~n"),
    [begin
         Times = [with_cluster(fun(Vms) -> takeover_time(Vms, End) end) || _ <- lists:seq(1, 5)],
         io:format("| ~s | ~b | ~b |~n", [Title, lists:nth(3, lists:sort(Times)), lists:max(Times)])
     end || {Title, End} <- [{"ram stops", fun(Vm) -> call(Vm, application, stop, [ram]) end},
                             {"kill -9", fun ram_test_vm:kill/1}]].

%% The singleton starts on the leader, which is the worst case.
takeover_time([Leader | [Watcher | _] = Others], End) ->
    Manage = fun() ->
        Child = #{id => child, start => {gen_event, start_link, []}},
        #{start := {Module, Function, Arguments}} = ram_singleton:child_spec(bench, Child),
        spawn(fun() -> {ok, _} = apply(Module, Function, Arguments), timer:sleep(infinity) end)
    end,
    Await = fun(Vms) ->
        ram_test:eventually(fun() ->
            lists:member(node(call(Watcher, ram_singleton, whereis, [bench])), name(Vms))
        end)
    end,
    call(Leader, Manage),
    Await([Leader]),
    on_all(Others, Manage),
    element(1, timer:tc(fun() -> End(Leader), Await(Others) end)) div 1000.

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
