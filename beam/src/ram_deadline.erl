%% @private
%% @doc Deadlines, in milliseconds of this VM's monotonic clock.
-module(ram_deadline).

-export([in/1, left/1, passed/1, back_off/2]).
-export_type([t/0]).

-type t() :: integer().

-define(PAUSE_DOUBLINGS_MAX, 5).

-spec in(non_neg_integer()) -> t().
in(Milliseconds) -> erlang:monotonic_time(millisecond) + Milliseconds.

-spec left(t()) -> non_neg_integer().
left(Deadline) -> max(0, Deadline - in(0)).

-spec passed(t()) -> boolean().
passed(Deadline) -> left(Deadline) =:= 0.

%% @doc Pauses before a retry, for a random time that grows with the number of failures. Leaves the
%% caller's `rand' state alone.
-spec back_off(Failures :: non_neg_integer(), t()) -> ok.
back_off(Failures, Deadline) ->
    Pause = erlang:phash2(make_ref(), 1 bsl min(Failures, ?PAUSE_DOUBLINGS_MAX)),
    timer:sleep(min(Pause, left(Deadline))).
