%% Records the calls of clients on all three VMs, while the leader and a follower are paused and
%% killed, and checks the history. sim/mutants/beam has the injected bugs that it must catch.
%%
%% The data is counters that only grow. Each call that returns says which values it has seen, and
%% which values every later call must see.
-module(ram_history_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1, pick/1]).
-import(ram_test_cluster, [vms/0, with_fault/3]).
-import(ram_test_vm, [name/1, call/2, await_members/1, leader_first/1]).

%% A follower applies a write about half of this after its acknowledgement.
-define(ROUND_TRIP_MS, 30).
-define(COUNTERS, [a, b, c]).
-define(BY_KEY, [get, lookup]).
-define(BY_TRAVERSAL, [scan, range]).

-record(call, {began, ended, node, kind, seen = #{}, promised = #{}}).

all() ->
    [transactions_are_strictly_serializable, fills_miss_no_deletion].

init_per_testcase(_, Config) ->
    ram_test:seed(),
    ram_test_cluster:start(?ROUND_TRIP_MS, #{max_memory => 8 bsl 20}),
    await_members(vms()),
    Config.

end_per_testcase(_, _) ->
    ram_test_cluster:stop().

%% Transactions. Each counter is alone in its table, so that it can be read by key or by traversal.

transactions_are_strictly_serializable(_) ->
    call(hd(vms()), fun() ->
        [ram_ets:insert(ram_ets:new(Table, [ordered_set, named_table]), {n, 0})
         || Table <- ?COUNTERS]
    end),
    Reader = fun(Run) -> Run(read, transaction([])) end,
    %% The read begins while most nodes have yet to apply the write. A pause, or one read that waits
    %% for the write, would hide a stale read of the other kind.
    Writer = fun(Run) ->
        Run(write, transaction(?COUNTERS -- [pick(?COUNTERS)])),
        Run(read, transaction([], pick([?BY_KEY, ?BY_TRAVERSAL, ?BY_KEY ++ ?BY_TRAVERSAL]), [0]))
    end,
    History = record([Writer, Writer, Reader, Reader, Reader], write),
    check_real_time(History),
    check_serial_order(History).

transaction(Written) ->
    transaction(Written, ?BY_KEY ++ ?BY_TRAVERSAL, [0, 0, 20]).

%% Reads the counters in a random order and in random ways, and then increments those of `Written'.
transaction(Written, Ways, Pauses) ->
    Reads = lists:sort([{rand:uniform(), Table, pick(Ways), pick(Pauses)} || Table <- ?COUNTERS]),
    fun() ->
        ram:transaction(fun() ->
            Seen = maps:from_list([begin timer:sleep(Pause), {Table, read(How, Table)} end
                                   || {_, Table, How, Pause} <- Reads]),
            New = maps:map(fun(_, N) -> N + 1 end, maps:with(Written, Seen)),
            maps:foreach(fun(Table, N) -> ram:put(n, N, #{table => Table}) end, New),
            {Seen, maps:merge(Seen, New)}
        end)
    end.

read(get, Table) -> ram:get(n, none, #{table => Table});
read(lookup, Table) -> ram_ets:lookup_element(Table, n, 2);
read(scan, Table) -> {[{n, N}], _} = ram:scan(start, #{table => Table}), N;
read(range, Table) -> [{n, N}] = ram_ets:tab2list(Table), N.

%% All states that were seen or written form one sequence. Each write leads from one of them to the
%% next, and no other write does.
check_serial_order(History) ->
    States = lists:usort([values(State) || #call{seen = Seen, promised = New} <- History,
                                           State <- [Seen, New]]),
    Steps = lists:zip(lists:droplast(States), tl(States)),
    Backwards = [Step || {Earlier, Later} = Step <- Steps,
                         lists:member(true, lists:zipwith(fun erlang:'>'/2, Earlier, Later))],
    Writes = [{values(Seen), values(New)}
              || #call{kind = write, seen = Seen, promised = New} <- History],
    [error({no_serial_order, Step}) || Step <- Backwards ++ (Writes -- Steps)].

values(State) ->
    [map_get(Table, State) || Table <- ?COUNTERS].

%% Fills. The source is the size of a file. With room, a hit may be stale only if its caller allows
%% that. Without room nothing is stored, so even that caller must get a value that is current.

fills_miss_no_deletion(Config) ->
    Source = filename:join(proplists:get_value(priv_dir, Config), "source"),
    Get = fun(Run, Options) ->
        Run(fill, fun() ->
            Size = ram:get_or_store(page, fun() -> filelib:file_size(Source) end, Options),
            {#{page => Size}, #{}}
        end)
    end,
    Record = fun(Options, Faults) ->
        Reader = fun(Run) -> Get(Run, Options) end,
        %% It deletes just after a fill has ended.
        Deleter = fun(Run) ->
            Reader(Run),
            ok = file:write_file(Source, "x", [append]),
            Size = filelib:file_size(Source),
            Run(delete, fun() -> ok = ram:delete(page), {#{}, #{page => Size}} end),
            Reader(Run)
        end,
        check_real_time(record([Deleter, Deleter, Reader, Reader, Reader], delete, Faults))
    end,
    Record(#{}, [{pause, 1}, {kill, 2}]),
    call(hd(vms()), fun() -> ram_test:use_room_of_caches(), ok = ram:delete(page) end),
    [error = call(Vm, fun() -> ram:fetch(page) end) || Vm <- vms()],
    Record(#{reads => stale}, [{pause, 2}, {kill, 1}]).

%% Recording

record(Clients, Kind) ->
    record(Clients, Kind, [{pause, 1}, {kill, 1}, {pause, 2}, {kill, 2}]).

%% Repeats each client during the faults, of which the leader's have the position 1. Each phase
%% lasts until some calls of `Kind' have returned.
record(Clients, Kind, Faults) ->
    Table = ets:new(history, [duplicate_bag, public, {keypos, #call.kind}]),
    Run = fun(Which, Call) -> run(Which, Call, pick(vms()), Table) end,
    Pids = [spawn_link(fun() -> rand:seed(exsss, Seed), repeat(Client, Run) end)
            || Client <- Clients, Seed <- [rand:uniform(1 bsl 32)]],
    Progress = fun(Count) ->
        Goal = length(ets:lookup(Table, Kind)) + Count,
        eventually(fun() -> length(ets:lookup(Table, Kind)) >= Goal end)
    end,
    [begin
         Progress(15),
         Vm = lists:nth(Position, leader_first(vms())),
         with_fault(Fault, Vm, fun() -> await_loss(Vm) end),
         await_members(vms())
     end || {Fault, Position} <- Faults],
    Progress(15),
    [begin unlink(Pid), exit(Pid, kill) end || Pid <- Pids],
    ets:tab2list(Table).

%% A write returns only when the lease of `Vm' has ended.
await_loss(Vm) ->
    ram_test_cluster:patiently(hd(vms() -- [Vm]), fun() -> ram:put(beside, 1) end).

repeat(Client, Run) ->
    Client(Run),
    timer:sleep(rand:uniform(?ROUND_TRIP_MS)),
    repeat(Client, Run).

%% A call that fails, or whose VM is killed, promises nothing.
run(Kind, Call, Vm, Table) ->
    Began = erlang:monotonic_time(),
    try call(Vm, Call) of
        {Seen, Promised} ->
            ets:insert(Table, #call{began = Began, ended = erlang:monotonic_time(), node = name(Vm),
                                    kind = Kind, seen = Seen, promised = Promised})
    catch
        error:noproc -> failed;
        error:{Failure, _} when Failure =:= timeout; Failure =:= not_applied -> failed;
        exit:_ -> failed
    end.

check_real_time(History) ->
    io:format("~b calls", [length(History)]),
    Events = lists:sort([{Time, Edge, Call}
                         || #call{began = Began, ended = Ended} = Call <- History,
                            {Time, Edge} <- [{Began, began}, {Ended, ended}]]),
    Check = fun({_, ended, #call{promised = Promised}}, Least) ->
                    maps:merge_with(fun(_, A, B) -> max(A, B) end, Least, Promised);
               ({_, began, #call{seen = Seen} = Call}, Least) ->
                    [error({stale_read, Call, Least})
                     || {Key, N} <- maps:to_list(Seen), N < maps:get(Key, Least, 0)],
                    Least
            end,
    lists:foldl(Check, #{}, Events).
