%% Measures how long calls keep a normal scheduler, from the VM's trace of the calling process and
%% of all that it spawns. A step lasts from when a process is scheduled in until it is out again.
-module(ram_bench_steps).

-export([prepare/0, measure/1, longest_cpu_step/1]).

-define(PATIENT, #{timeout => infinity}).

%% Returns the number of cases. They are kept as literals, so no garbage collection copies them.
prepare() ->
    persistent_term:put(?MODULE, value_cases() ++ key_cases() ++ table_cases() ++ other_cases()),
    length(persistent_term:get(?MODULE)).

%% Returns the longest step in the thread's CPU time, without and with garbage collection, and in
%% wall time. A trace has one clock, so the case runs twice.
measure(Case) ->
    {Title, Fun} = lists:nth(Case, persistent_term:get(?MODULE)),
    {Cpu, CpuWithGarbage} = longest_cpu_step(Fun),
    {_, Wall} = longest_step(Fun),
    {Title, Cpu, CpuWithGarbage, Wall}.

longest_cpu_step(Fun) ->
    erlang:trace(all, true, [cpu_timestamp]),
    try longest_step(Fun) after erlang:trace(all, false, [cpu_timestamp]) end.

%% The cases have the largest inputs that stay on a normal scheduler, and far larger ones.

value_cases() ->
    [{"put, get, take: " ++ Title, fun() -> put_get_take(key, Value, Reads) end}
     || {Title, Value, Reads} <-
            [{"small values", #{a => 1, b => [x, y]}, 10000},
             {"1,000 atoms", atoms(1000), 100},
             {"63 KiB, misaligned", misaligned(63 bsl 10), 100},
             {"16 MiB", bytes(16 bsl 20), 1},
             {"15 MiB, misaligned", misaligned(15 bsl 20), 1},
             {"the same in a tuple", {misaligned(15 bsl 20)}, 1},
             {"a list of 100,000", lists:seq(1, 100000), 1},
             {"a tuple of 500,000", erlang:make_tuple(500000, 1), 1},
             {"a map of 100,000", maps:from_keys(lists:seq(1, 100000), []), 1},
             {"an integer of 4 MiB", 1 bsl (32 bsl 20 - 100), 1}]].

key_cases() ->
    Refused = [{misaligned(15 bsl 20)}, misaligned(15 bsl 20), -(1 bsl (32 bsl 20 - 100)),
               erlang:make_tuple(500000, 1)],
    [{"a key of " ++ Title, fun() -> put_get_take(Key, 1, 100) end}
     || {Title, Key} <- [{"25 references", [make_ref() || _ <- lists:seq(1, 25)]},
                         {"a map of 120", maps:from_keys(lists:seq(1, 120), [])},
                         {"15,000 integers", lists:seq(1, 15000)},
                         {"60 KiB, misaligned", misaligned(60 bsl 10)}]] ++
        [{"keys that are too large", fun() -> [catch ram:get(Key) || Key <- Refused] end}].

table_cases() ->
    Keys = [(1 bsl 31000) - 1, atoms(5000), maps:from_keys(lists:seq(1, 10000), [])],
    [{"insert, select, delete in " ++ Kind ++ Title,
      fun() -> insert_select_delete(Type, Objects) end}
     || {Kind, Type} <- [{"a set: ", set}, {"an ordered_set: ", ordered_set}],
        {Title, Objects} <- [{"10,000 objects", [{N, N} || N <- lists:seq(1, 10000)]},
                             {"200 objects of 8 KB", [{N, "a", lists:duplicate(8000, $x)}
                                                      || N <- lists:seq(1, 200)]},
                             {"a list of 500,000", [{key, lists:seq(1, 500000)}]},
                             {"large keys", [{Key, 1} || Key <- Keys]}]].

other_cases() ->
    Large = lists:seq(1, 500000),
    Name = lists:seq(1, 15000),
    [{"a transaction of 20,000 keys", fun() -> ram:transaction(fun count_all/0, ?PATIENT) end},
     {"a queued update with a large default", fun() -> queued_update(Large) end},
     {"a watch of a list of 500,000", fun() -> watch(Large) end},
     {"a name and a lock of 60 KiB", fun() -> claim(Name) end},
     {"status and nodes", fun() -> [{ram:status(), ram:nodes()} || _ <- lists:seq(1, 20)] end}].

atoms(Count) -> [list_to_atom("a" ++ integer_to_list(N)) || N <- lists:seq(1, Count)].

bytes(Size) -> binary:copy(<<"x">>, Size).

misaligned(Size) ->
    <<_:1, Binary:Size/binary, _/bits>> = bytes(Size + 1),
    Binary.

put_get_take(Key, Value, Reads) ->
    ok = ram:put(Key, Value, ?PATIENT),
    lists:foreach(fun(_) -> {ok, _} = ram:fetch(Key, ?PATIENT) end, lists:seq(1, Reads)),
    {ok, _} = ram:take(Key, ?PATIENT).

insert_select_delete(Type, Objects) ->
    true = ram_ets:insert(ram_ets:new(table, [Type, named_table]), Objects),
    _ = ram_ets:tab2list(table),
    _ = ram_ets:select(table, [{'$1', [], [{{{element, 2, '$1'}, '$$'}}]}]),
    _ = ram_ets:next(table, ram_ets:first(table)),
    true = ram_ets:match_delete(table, '_'),
    true = ram_ets:delete(table).

count_all() ->
    lists:foreach(fun(N) -> ram:incr({count, N}, 1) end, lists:seq(1, 20000)).

queued_update(Default) ->
    Caller = self(),
    ok = ram:put(updated, 0),
    Conflict = fun(N) -> self() =:= Caller andalso ram:incr(updated, 1), N end,
    ok = ram:update(updated, Default, Conflict, ?PATIENT).

watch(Value) ->
    {ok, Ref} = ram:watch(watched),
    ok = ram:put(watched, Value, ?PATIENT),
    receive {ram, Ref, {put, _, _}} -> ram:unwatch(Ref) end.

claim(Name) ->
    yes = ram:register_name(Name, self()),
    ok = ram:unregister_name(Name),
    ram:with_lock(Name, fun(_) -> ok end).

%% The trace

longest_step(Fun) ->
    {Pid, Monitor} = spawn_monitor(fun() -> receive go -> Fun() end end),
    Flags = [running, exiting, garbage_collection, scheduler_id, timestamp, set_on_spawn],
    1 = erlang:trace(Pid, true, Flags),
    Pid ! go,
    receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end,
    erlang:trace(existing_processes, false, Flags),
    Delivered = erlang:trace_delivered(all),
    receive {trace_delivered, _, Delivered} -> ok end,
    longest(#{}, {0, 0}).

longest(Running, Longest) ->
    receive
        {trace_ts, Pid, Event, _, Scheduler, Time} ->
            {Step, Next} = step(Event, Scheduler, Time, maps:get(Pid, Running, out)),
            longest(Running#{Pid => Next}, longer(Step, Longest))
    after 0 -> Longest
    end.

%% A running process has its step's start, its last event's time, and its time in garbage
%% collections. Dirty schedulers have the id 0.
step(in, Scheduler, Time, _) when Scheduler > 0 ->
    {{0, 0}, {Time, Time, 0}};
step(_, _, _, out) ->
    {{0, 0}, out};
step(Out, _, Time, {Start, _, Garbage}) when Out =:= out; Out =:= out_exiting; Out =:= out_exited ->
    Whole = timer:now_diff(Time, Start),
    {{Whole - Garbage, Whole}, out};
step(End, _, Time, {Start, Last, Garbage}) when End =:= gc_minor_end; End =:= gc_major_end ->
    {{0, 0}, {Start, Time, Garbage + timer:now_diff(Time, Last)}};
step(_, _, Time, {Start, _, Garbage}) ->
    {{0, 0}, {Start, Time, Garbage}}.

longer({A, B}, {C, D}) -> {max(A, C), max(B, D)}.
