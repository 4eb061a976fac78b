%% A supervisor of given children, and workers that tell the test when they start.
-module(ram_test_child).

-export([spec/1, init/1, work/2]).

%% Only a `polite' worker ends when it is asked to.
spec(Manner) ->
    #{id => worker, shutdown => infinity,
      start => {proc_lib, start_link, [?MODULE, work, [Manner, self()]]}}.

init(Children) ->
    {ok, {#{intensity => 3, period => 5}, Children}}.

work(Manner, Test) ->
    process_flag(trap_exit, Manner =/= polite),
    Test ! {started, self()},
    Manner =:= never_starts orelse proc_lib:init_ack({ok, self()}),
    timer:sleep(infinity).
