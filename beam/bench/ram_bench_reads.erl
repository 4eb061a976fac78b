%% Reads beside a named table of `ets' with `read_concurrency', in alternating rounds.
%%
%% The times are the CPU time of this VM's schedulers, including garbage collection, so other
%% programs and the node's own threads do not count. They come from Linux's /proc.
-module(ram_bench_reads).

-export([titles/0, settings/1, measure/2, cpu_times/2]).

-define(KEYS, 500).
-define(ROWS, 100000).
-define(ROUND_NS_MIN, 15000000).

-record(user, {id, name, email, role, age, options}).

titles() ->
    [Title || {Title, _, _, _} <- loads()].

%% ram's settings for a load.
settings(Title) ->
    case lists:keyfind(Title, 1, loads()) of
        {_, lru, _, _} -> #{when_full => allkeys_lru, max_memory => 8 bsl 20};
        _ -> #{}
    end.

%% Returns the medians of ram's CPU time, that of `ets', their ratio, and ram's wall time. The times
%% are nanoseconds for one call of a lookup, or for one row of a traversal, without the loop around
%% the calls. `Writer' is another node.
measure(Title, Writer) ->
    {_, Condition, Table, Load} = lists:keyfind(Title, 1, loads()),
    _ = ets:whereis(Table) =/= undefined orelse create(Table),
    {Units, Passes} = passes(Load, Table),
    Stop = start(Condition, Table, Writer),
    Readers = case Condition of all_schedulers -> erlang:system_info(schedulers); _ -> 1 end,
    Timers = [timer(Readers, Units, Pass) || Pass <- Passes],
    Rounds = [case [Timer() || Timer <- Timers] of
                  [{Ram, Wall}, {Ets, _}] -> {Ram, Ets, Wall};
                  [{Ram, Wall}, {Ets, _}, {Loop, _}] -> {Ram - Loop, Ets - Loop, Wall - Loop}
              end || _ <- lists:seq(1, rounds(Load))],
    Stop(),
    [median(lists:map(Figure, Rounds))
     || Figure <- [fun({Ram, _, _}) -> Ram end, fun({_, Ets, _}) -> Ets end,
                   fun({Ram, Ets, _}) -> Ram / Ets end, fun({_, _, Wall}) -> Wall end]].

%% The median CPU time of each pass, in nanoseconds for one of its `Units'. The passes take turns.
cpu_times(Units, Passes) ->
    Timers = [timer(1, Units, Pass) || Pass <- Passes],
    Rounds = [[element(1, Timer()) || Timer <- Timers] || _ <- lists:seq(1, 9)],
    [median([lists:nth(N, Round) || Round <- Rounds]) || N <- lists:seq(1, length(Passes))].

%% Returns a fun that runs one round.
timer(Readers, Units, Pass) ->
    Passes = 1 + ?ROUND_NS_MIN div max(1, element(1, times(Readers, 1, Pass))),
    fun() ->
        {Cpu, Wall} = times(Readers, Passes, Pass),
        {Cpu / (Readers * Passes * Units), Wall / (Passes * Units)}
    end.

rounds({traversal, _, _}) -> 5;
rounds(_) -> 9.

median(Samples) ->
    lists:nth(1 + length(Samples) div 2, lists:sort(Samples)).

%% Loads

loads() ->
    Selective = [{#user{id = '$1', age = 42, _ = '_'}, [], ['$1']}],
    [{"get: integer", quiet, integers, get},
     {"get: 100 bytes", quiet, binaries, get},
     {"get: map of five", quiet, maps, get},
     {"get: 100 KB of maps", quiet, large, get},
     {"get with table: map of five", quiet, maps, get_with_table},
     {"get with table: a miss", quiet, maps, miss_with_table},
     {"lookup: counter", quiet, integers, lookup},
     {"lookup: pair with a map", quiet, maps, lookup},
     {"lookup: record, integer key", quiet, records, lookup},
     {"lookup: record, binary key", quiet, records_by_name, lookup},
     {"lookup: record, ordered_set", quiet, ordered_records, lookup},
     {"lookup: three objects, bag", quiet, bag, lookup},
     {"lookup: a miss", quiet, records, miss},
     {"member", quiet, records, member},
     {"lookup_element", quiet, records, lookup_element},
     {"select/3: a page of one", quiet, ordered_records, first_page}] ++
    [{Title, quiet, Table, {traversal, Function, Arguments}}
     || {Title, Table, Function, Arguments} <-
        [{"select: 1 % of records", many_records, select, [Selective]},
         {"select: the same, ordered_set", many_ordered_records, select, [Selective]},
         {"match: one binary", many_records, match, [#user{id = '$1', name = name(7), _ = '_'}]},
         {"select_count: a guard", many_records, select_count,
          [[{#user{age = '$1', _ = '_'}, [{'>', '$1', 97}], [true]}]]},
         {"match: part of a pair's key", many_pairs, match, [{{'$1', 42}, '_'}]},
         {"select: inside a map", many_pairs, select, [[{{'$1', #{id => 42}}, [], ['$1']}]]},
         {"select: all keys", many_records, select, [[{#user{id = '$1', _ = '_'}, [], ['$1']}]]},
         {"tab2list: records", many_records, tab2list, []},
         {"tab2list: pairs", many_pairs, tab2list, []},
         {"foldl", many_records, foldl, []}]] ++
    [{Title ++ Suffix, Condition, Table, Load}
     || {Suffix, Condition} <- [{", beside writes", writes}, {", all schedulers", all_schedulers},
                                {", beside expiries", expiries}, {", with LRU", lru}],
        {Title, Table, Load} <- [{"get with table: integer", integers, get_with_table},
                                 {"lookup: counter", integers, lookup},
                                 {"lookup: record", records, lookup}]].

%% The table's options, its number of keys, and the objects of the Nth key.
table(integers) -> {[], ?KEYS, fun(N) -> [{name(N), 1000 * N}] end};
table(binaries) -> {[], ?KEYS, fun(N) -> [{name(N), binary:copy(<<"x">>, 100)}] end};
table(maps) -> {[], ?KEYS, fun(N) -> [{name(N), profile(N)}] end};
table(large) -> {[], 5, fun(N) -> [{name(N), lists:map(fun profile/1, lists:seq(1, 1300))}] end};
table(records) -> {[{keypos, #user.id}], ?KEYS, fun users/1};
table(records_by_name) -> {[{keypos, #user.name}], ?KEYS, fun users/1};
table(ordered_records) -> {[ordered_set, {keypos, #user.id}], ?KEYS, fun users/1};
table(bag) -> {[bag], ?KEYS, fun(N) -> [{N, Role} || Role <- [admin, author, reader]] end};
table(many_records) -> {[{keypos, #user.id}], ?ROWS, fun users/1};
table(many_ordered_records) -> {[ordered_set, {keypos, #user.id}], ?ROWS, fun users/1};
table(many_pairs) -> {[], ?ROWS, fun(N) -> [{{N, N rem 100}, profile(N)}] end}.

name(N) ->
    <<"user:", (integer_to_binary(N))/binary>>.

profile(N) ->
    #{id => N, name => <<"Ada">>, role => admin, active => true, score => 1.5}.

users(N) ->
    [#user{id = N, name = name(N), email = <<(name(N))/binary, "@example.com">>, role = admin,
           age = N rem 100, options = #{theme => dark, page => 20}}].

create(Table) ->
    {Options, Keys, Objects} = table(Table),
    Table = ram_ets:new(Table, [named_table | Options]),
    Table = ets:new(Table, [named_table, public, {read_concurrency, true} | Options]),
    true = ets:give_away(Table, ram_test:idle_process(), none),
    [true = Module:insert(Table, Batch)
     || First <- lists:seq(1, Keys, 2000),
        Batch <- [lists:flatmap(Objects, lists:seq(First, min(Keys, First + 1999)))],
        Module <- [ets, ram_ets]].

%% Returns the number of calls or rows of one pass, and a pass each for ram and for `ets'. Lookups
%% have a third, for their loop alone.
passes({traversal, foldl, []}, Table) ->
    {?ROWS, [fun() -> ?ROWS = Module:foldl(fun(_, Count) -> Count + 1 end, 0, Table) end
             || Module <- [ram_ets, ets]]};
passes({traversal, Function, Arguments}, Table) ->
    Passes = [fun() -> apply(Module, Function, [Table | Arguments]) end
              || Module <- [ram_ets, ets]],
    [_] = lists:usort([if is_list(Found) -> lists:sort(Found); true -> Found end
                       || Pass <- Passes, Found <- [Pass()]]),
    {?ROWS, Passes};
passes(Load, Table) ->
    {_, Count, ObjectsOf} = table(Table),
    Objects = [hd(ObjectsOf(N)) || N <- lists:seq(1, Count)],
    _ = Load =:= get andalso ram:transaction(fun() -> [ram:put(K, V) || {K, V} <- Objects] end),
    Keys = [element(ets:info(Table, keypos), Object) || Object <- Objects],
    Calls = calls(Load, Table) ++ [fun(_) -> ok end],
    {length(Keys), [fun() -> lists:foreach(Call, Keys) end || Call <- Calls]}.

calls(get, Table) ->
    [fun(Key) -> ram:get(Key) end, fun(Key) -> ets:lookup(Table, Key) end];
calls(get_with_table, Table) ->
    Options = #{table => Table},
    [fun(Key) -> ram:get(Key, none, Options) end, fun(Key) -> ets:lookup(Table, Key) end];
calls(miss_with_table, Table) ->
    Options = #{table => Table},
    [fun(Key) -> ram:get({Key}, none, Options) end, fun(Key) -> ets:lookup(Table, {Key}) end];
calls(lookup, Table) ->
    [fun(Key) -> ram_ets:lookup(Table, Key) end, fun(Key) -> ets:lookup(Table, Key) end];
calls(miss, Table) ->
    [fun(Key) -> ram_ets:lookup(Table, -Key) end, fun(Key) -> ets:lookup(Table, -Key) end];
calls(member, Table) ->
    [fun(Key) -> ram_ets:member(Table, Key) end, fun(Key) -> ets:member(Table, Key) end];
calls(lookup_element, Table) ->
    [fun(Key) -> ram_ets:lookup_element(Table, Key, #user.role) end,
     fun(Key) -> ets:lookup_element(Table, Key, #user.role) end];
calls(first_page, Table) ->
    Spec = [{#user{id = '$1', role = admin, _ = '_'}, [], ['$1']}],
    [fun(_) -> ram_ets:select(Table, Spec, 1) end, fun(_) -> ets:select(Table, Spec, 1) end].

%% Conditions. Each returns a fun that ends it.

start(writes, Table, Writer) ->
    repeat_on(Writer, fun() ->
        Key = {other, rand:uniform(?KEYS)},
        ram_ets:insert(Table, {Key, Key})
    end);
%% Each row gets a TTL. That slows reads only when some expiry is near, so one always is.
start(expiries, Table, Writer) ->
    Keys = [element(ets:info(Table, keypos), Object) || Object <- ets:tab2list(Table)],
    ram:transaction(fun() -> [ram:expire(Key, 3600000, #{table => Table}) || Key <- Keys] end),
    repeat_on(Writer, fun() -> ram:put(make_ref(), 1, #{ttl => 20}), timer:sleep(5) end);
%% The memory is full, and each write evicts. The table's rows are newer than the ballast.
start(lru, Table, Writer) ->
    Put = fun() -> ok = ram:put(make_ref(), <<0:20000/unit:8>>) end,
    Fill = fun Fill() ->
        map_get(evicted_keys, ram:status()) > 0 orelse (Put() =:= ok andalso Fill())
    end,
    true = Fill(),
    true = ram_ets:insert(Table, ets:tab2list(Table)),
    repeat_on(Writer, fun() -> Put(), timer:sleep(5) end);
start(_, _, _) ->
    fun() -> ok end.

repeat_on(Node, Write) ->
    _ = erpc:call(Node, Write),
    Loop = fun Loop() -> Write(), receive stop -> ok after 0 -> Loop() end end,
    {Pid, Monitor} = spawn_monitor(Node, Loop),
    fun() -> Pid ! stop, receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end end.

%% CPU time

%% Returns CPU time and wall time. Each reader is a new process on a scheduler of its own.
times(Readers, Passes, Pass) ->
    Files = scheduler_files(),
    Run = fun() -> lists:foreach(fun(_) -> Pass() end, lists:seq(1, Passes)) end,
    Before = nanoseconds(Files),
    Start = erlang:monotonic_time(nanosecond),
    Monitors = [element(2, spawn_opt(Run, [monitor, {scheduler, N}]))
                || N <- lists:seq(1, Readers)],
    [receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end || Monitor <- Monitors],
    Wall = erlang:monotonic_time(nanosecond) - Start,
    After = nanoseconds(Files),
    lists:foreach(fun file:close/1, Files),
    {After - Before, Wall}.

%% Large garbage collections run on the dirty CPU schedulers.
scheduler_files() ->
    [begin {ok, File} = file:open(Thread ++ "/schedstat", [raw, binary]), File end
     || Thread <- filelib:wildcard("/proc/self/task/*"),
        {ok, Name} <- [file:read_file(Thread ++ "/comm")],
        re:run(Name, "^(\\d+_scheduler|\\d+_dirty_cpu|erts_sched_|erts_dcpus_)") =/= nomatch].

%% The kernel updates a thread's time when the thread goes to sleep.
nanoseconds([_ | _] = Files) ->
    timer:sleep(1),
    lists:sum([binary_to_integer(hd(binary:split(Line, <<" ">>)))
               || File <- Files, {ok, Line} <- [file:pread(File, 0, 100)]]).
