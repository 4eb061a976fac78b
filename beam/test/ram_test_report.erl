%% A Common Test hook that prints each failure in full, with the command that repeats it, and
%% the reason for each skip.
-module(ram_test_report).

-export([init/2, on_tc_fail/4, on_tc_skip/4]).

init(_Id, _Options) ->
    {ok, none}.

on_tc_fail(Suite, {Case, _Group}, Reason, State) ->
    on_tc_fail(Suite, Case, Reason, State);
on_tc_fail(Suite, Case, Reason, State) ->
    io:format(user, "~tP~nagain: RAM_SEED=~s ./test --only ~w.~w~n",
              [Reason, 40, os:getenv("RAM_SEED"), Suite, Case]),
    State.

%% Common Test skips a case by itself if its setup has failed. The run then exits with 1.
on_tc_skip(Suite, Case, {tc_user_skip, Why}, State) ->
    io:format(user, "~nSKIPPED IN PART: ~w ~w: ~0tp~n", [Suite, Case, Why]),
    State;
on_tc_skip(Suite, Case, Reason, State) ->
    on_tc_fail(Suite, Case, Reason, State).
