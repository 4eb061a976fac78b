%% How many reads wait for writes that cannot change them; see beam/bench/run.
-module(ram_bench_waits).

-export([waits/1]).

-import(ram_test_vm, [call/2]).

-define(ROWS, 20000).

waits(Milliseconds) ->
    Vms = ram_test_vm:start_all([a, b, c], ram_test_vm:expect(3)),
    ram_test_vm:connect(Vms),
    ram_test_vm:on_all(Vms, fun ram:start/0),
    ram_test_vm:await_members(Vms),
    [Leader, Follower, _] = ram_test_vm:leader_first(Vms),
    [call(Vm, fun() -> ram_ets:new(rows, [named_table, ordered_set]) end) || Vm <- Vms],
    call(Leader, fun() -> ram_ets:insert(rows, [row(N) || N <- lists:seq(1, ?ROWS)]) end),
    [begin
         Writers = call(Leader, fun() -> [spawn(fun write/0) || _ <- lists:seq(1, Writes)] end),
         Percent = call(Follower, fun() -> percent_waiting(Read, Milliseconds) end),
         call(Leader, fun() -> [exit(Writer, kill) || Writer <- Writers] end),
         io:format("~w writes, ~s: ~.2f % waited~n", [Writes, Title, Percent])
     end || {Writes, Title, Read} <- [{512, "lookups of other keys", fun lookup/0},
                                      {16, "ranges", fun range/0}]],
    ram_test_vm:stop(Vms).

%% The keys of 20 rows share a prefix.
row(N) ->
    {{N div 20, N}, v}.

write() ->
    ram_ets:insert(rows, row(rand:uniform(?ROWS))),
    write().

lookup() ->
    ram_ets:lookup(rows, -rand:uniform(?ROWS)).

range() ->
    ram_ets:select(rows, [{{{rand:uniform(?ROWS) div 20, '_'}, '_'}, [], ['$_']}]).

percent_waiting(Read, Milliseconds) ->
    Before = waits(),
    Reads = repeat(Read, erlang:monotonic_time(millisecond) + Milliseconds, 0),
    100 * (waits() - Before) / Reads.

waits() ->
    #{reads_waited := Waited, reads_asked := Asked} = ram:status(),
    Waited + Asked.

repeat(Read, End, Reads) ->
    Read(),
    timer:sleep(1),
    case erlang:monotonic_time(millisecond) < End of
        true -> repeat(Read, End, Reads + 1);
        false -> Reads + 1
    end.
