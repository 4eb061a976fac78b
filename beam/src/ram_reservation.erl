%% @private
%% @doc Reservations for updates and transactions that keep conflicting: the cluster holds back all
%% other writes during one run. The node decides when a caller gets one.
-module(ram_reservation).

-export([no_conflicts/0, count/1, after_conflict/3, with/3, commit/3, give_up/1]).
-export_type([conflicts/0, t/0]).

-record(conflicts, {
    count = 0 :: non_neg_integer(),
    run_ms = 0 :: non_neg_integer(),
    %% Why the last request for a reservation was refused.
    refusal = none :: none | binary()
}).

-opaque conflicts() :: #conflicts{}.
%% The revision is this node's when the reservation began.
-type t() :: {reference(), ram_nif:revision()} | none.

-spec no_conflicts() -> conflicts().
no_conflicts() ->
    #conflicts{}.

-spec count(conflicts()) -> non_neg_integer().
count(#conflicts{count = Count}) ->
    Count.

%% @doc A run that was `aborted' would have taken longer.
-spec after_conflict(finished | aborted, RunMs :: non_neg_integer(), conflicts()) -> conflicts().
after_conflict(finished, RunMs, #conflicts{count = Count} = Conflicts) ->
    Conflicts#conflicts{count = Count + 1, run_ms = RunMs};
after_conflict(aborted, RunMs, #conflicts{run_ms = Before} = Conflicts) ->
    after_conflict(finished, max(RunMs, Before), Conflicts).

%% @doc Calls `Run' with a reservation if the conflicts call for one and it is granted, and
%% otherwise with `none'. Gives up if the deadline passes first.
-spec with(conflicts(), ram_deadline:t(), fun((t()) -> Result)) -> {Result, conflicts()}.
with(#conflicts{count = 0} = Conflicts, _, Run) ->
    {Run(none), Conflicts};
with(#conflicts{count = Count, run_ms = RunMs} = Conflicts, Deadline, Run) ->
    Reserve = fun(Ref) -> ram_nif:reserve(Ref, ram_deadline:left(Deadline), Count, RunMs) end,
    case ram_node:ask(Reserve) of
        {ok, Reservation, Revision} ->
            try
                {Run({Reservation, Revision}), Conflicts#conflicts{refusal = none}}
            after
                ram_nif:release(Reservation)
            end;
        {error, _, Text} ->
            Refused = Conflicts#conflicts{refusal = Text},
            ram_deadline:passed(Deadline) andalso give_up(Refused),
            {Run(none), Refused};
        _ ->
            {Run(none), Conflicts}
    end.

%% @doc As {@link ram_node:commit/2}, and ends the reservation.
-spec commit(t(), [ram_nif:operation()], ram_deadline:t()) -> ram_nif:outcome().
commit(none, Operations, Deadline) ->
    ram_node:commit(Operations, Deadline);
commit({Reservation, _}, Operations, Deadline) ->
    ram_node:commit([{in_reservation, Reservation} | Operations], Deadline).

-spec give_up(conflicts()) -> no_return().
give_up(#conflicts{refusal = Refusal}) ->
    Why = [["; ", ram_wording:translate(Refusal)] || Refusal =/= none],
    ram_error:raise({not_applied, conflict},
                    ["other writes kept conflicting until the timeout" | Why]).
