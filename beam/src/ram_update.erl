%% @private
%% @doc Read-modify-write of one key, as a compare-and-set. Funs never enter the log.
%%
%% A caller that is alone on its key in this VM first tries by itself. The others, and one that has
%% conflicted, queue at the key's combiner: a process that runs the waiting steps in batches, and
%% commits once for each batch, after a few conflicts in a reservation. It exits when it is idle.
-module(ram_update).

-export([create_table/0, modify/7, edit/4]).
%% A busy combiner moves to new code here.
-export([combine/3]).

-include("ram.hrl").

-type ttl() :: none | infinity | pos_integer().

-record(request, {
    step :: ram_step:t(),
    ttl :: ttl(),
    guard :: [ram_nif:operation()],
    deadline :: ram_deadline:t(),
    reply_to :: reference() | undefined
}).

%% Has `{Id, Combiner}', and `{Slot, Id, Caller}' while a caller tries by itself. One that is killed
%% leaves its row, so the keys share a limited number of slots.
-define(COMBINERS, ram_combiners).
-define(SLOTS, 65536).
-define(IDLE_MS, 10).
-define(BATCH_MAX, 10000).
%% A batch runs for three times as long as the last commit took, within these limits. So on a slow
%% link the commits take a small part of the time.
-define(BATCH_MS_MIN, 40).
-define(BATCH_MS_MAX, 500).

-spec create_table() -> ok.
create_table() ->
    ?COMBINERS = ets:new(?COMBINERS, [named_table, public, {write_concurrency, true}]),
    ok.

%% @doc If the conditions of `Guard' fail, it returns to {@link ram_catalog:retry/1}.
-spec modify(binary(), binary(), ram_step:t(), ttl(), [ram_nif:operation()], ram_node:barrier(),
             ram_deadline:t()) -> term().
modify(Table, Key, Step, Ttl, Guard, Barrier, Deadline) ->
    Id = {Table, Key},
    Request = #request{step = Step, ttl = Ttl, guard = Guard, deadline = Deadline},
    case combiner(Id) =:= none andalso try_alone(Id, Request, Barrier) of
        {done, {[Ending], _}} -> ram_reservation:unwrap(Ending);
        _ -> queue(Id, Request)
    end.

%% Of concurrent tries only one could commit, and each would hold a copy of the value.
try_alone(Id, #request{deadline = Deadline} = Request, Barrier) ->
    Row = {erlang:phash2(Id, ?SLOTS), Id, self()},
    case on_table(fun() -> begin_try(Row) end) of
        true ->
            try (prepare(Id, [Request], 0, Barrier, Deadline))(none) after end_try(Row) end;
        false ->
            %% Without a cluster the call fails here. In the queue, its outcome would be unknown.
            _ = ram_node:barrier(read, Barrier, Deadline),
            false
    end.

begin_try({Slot, Id, _} = Row) ->
    case ets:insert_new(?COMBINERS, Row) orelse ets:lookup(?COMBINERS, Slot) of
        true ->
            true;
        [{_, Other, Caller}] ->
            case is_process_alive(Caller) of
                true -> Other =/= Id;
                false -> ets:insert(?COMBINERS, Row)
            end;
        [] ->
            begin_try(Row)
    end.

%% The table goes with the application, perhaps just after the commit.
end_try(Row) ->
    try ets:delete_object(?COMBINERS, Row) catch error:badarg -> true end.

%% @doc The operation that stores a step's value. Without a TTL the key keeps the one it has.
-spec edit(binary(), binary(), ram_node:stored(), ttl()) -> ram_nif:operation().
edit(Table, Key, none, _) -> {erase, Table, Key};
edit(Table, Key, Value, none) -> {put_keeping_ttl, Table, Key, Value};
edit(Table, Key, Value, infinity) -> {put, Table, Key, Value};
edit(Table, Key, Value, Ttl) -> {put, Table, Key, Value, Ttl}.

%% The read is linearizable, so endings that write nothing need no commit.
prepare(_, [], _, _, _) ->
    fun(_) -> {done, {[], 0}} end;
prepare({Table, Key} = Id, Requests, BatchMs, Before, Deadline) ->
    Barrier = ram_node:barrier(read, Before, Deadline),
    Read = ram_node:read_for_update(read, Table, Key, Barrier, Deadline),
    {Holding, Failed} =
        lists:partition(fun(Guard) -> ram_node:still_hold(Guard, Barrier, Deadline) end,
                        lists:usort([Request#request.guard || Request <- Requests])),
    Checked = [case lists:member(Guard, Failed) of
                   true -> Request#request{step = {none, fun start_again/1, fun start_again/1}};
                   false -> Request
               end || #request{guard = Guard} = Request <- Requests],
    fun(Reservation) ->
        {Stored, Conditions} = newest(Table, Key, Read, Reservation),
        %% Of several `if_epoch' the last counts, so the conditions of the oldest read come last.
        Commit = fun(Edit) ->
            Operations = lists:append(Holding) ++ Conditions ++ [Edit],
            ram_reservation:commit(Reservation, Operations, Deadline)
        end,
        run(Id, Checked, Stored, BatchMs, Commit)
    end.

-spec start_again(term()) -> no_return().
start_again(_) ->
    throw(?START_AGAIN).

%% A batch that is done has the endings of the requests that it has run, and the time of its commit.
run({Table, Key}, Requests, Stored, BatchMs, Commit) ->
    Began = erlang:monotonic_time(millisecond),
    Steps = [Step || #request{step = Step} <- Requests],
    {Outcomes, Value} = ram_step:run_batch(Steps, Stored, BatchMs),
    Endings = [Ending || {Ending, _} <- Outcomes],
    Ran = erlang:monotonic_time(millisecond),
    Ttl = new_ttl(Outcomes, Requests, unchanged),
    try Ttl =:= unchanged orelse Commit(edit(Table, Key, Value, Ttl)) of
        conflict -> {conflict, finished, Ran - Began, none};
        _ -> {done, {Endings, erlang:monotonic_time(millisecond) - Ran}}
    catch
        error:Reason:Stack -> {done, {[{raised, error, Reason, Stack} || _ <- Endings], 0}}
    end.

%% Another linearizable read could wait for the removal of an expired key, which the reservation
%% holds back. A plain read after the first one is as good, within one epoch.
newest(_, _, Read, none) ->
    Read;
newest(Table, Key, {_, [{if_epoch, Epoch} | _]} = Read, _) ->
    {Stored, Change} = ram_node:read_now(Table, Key),
    case ram_nif:epoch() of
        Epoch -> {Stored, [{if_epoch, Epoch}, {if_unchanged, Table, Key, Change}]};
        _ -> Read
    end.

%% The last TTL that a step has written; `none' if they all kept the key's.
new_ttl([], _, SoFar) ->
    SoFar;
new_ttl([{_, true} | Outcomes], [#request{ttl = Ttl} | Requests], SoFar)
  when Ttl =/= none; SoFar =:= unchanged ->
    new_ttl(Outcomes, Requests, Ttl);
new_ttl([_ | Outcomes], [_ | Requests], SoFar) ->
    new_ttl(Outcomes, Requests, SoFar).

%% The caller's side of the queue

combiner(Id) ->
    case on_table(fun() -> ets:lookup(?COMBINERS, Id) end) of
        [{_, Pid}] -> Pid;
        [] -> none
    end.

on_table(Call) ->
    try Call() catch error:badarg -> ram_node:no_cluster() end.

queue(Id, #request{deadline = Deadline} = Request) ->
    ram_deadline:passed(Deadline) andalso ram_reservation:give_up(),
    Pid =
        case combiner(Id) of
            none -> ram_app:spawn_worker(fun() -> start_combiner(Id) end);
            Running -> Running
        end,
    Ref = monitor(process, Pid, [{alias, reply_demonitor}]),
    ok = ram_cost:send(Pid, Request#request{reply_to = Ref}),
    receive
        {Ref, Ending} ->
            ram_reservation:unwrap(Ending);
        {'DOWN', Ref, _, _, Reason} ->
            true = ets:delete_object(?COMBINERS, {Id, Pid}),
            Reason =:= normal orelse Reason =:= noproc orelse in_doubt(),
            queue(Id, Request)
    after ram_deadline:left(Deadline) ->
        demonitor(Ref, [flush]),
        receive
            {Ref, Ending} -> ram_reservation:unwrap(Ending)
        after 0 -> in_doubt()
        end
    end.

-spec in_doubt() -> no_return().
in_doubt() ->
    ram_error:timeout("the update was queued, and its outcome is unknown; it may be applied").

%% The combiner. It answers every request that it takes, so after a normal exit a request is
%% certain not to have been applied.

start_combiner(Id) ->
    ets:insert_new(?COMBINERS, {Id, self()}) andalso combine(Id, [], 0).

-spec combine({binary(), binary()}, Waiting :: [#request{}], LastCommitMs :: integer()) -> true.
combine(Id, [], CommitMs) ->
    receive
        #request{} = Request -> combine(Id, [Request], CommitMs);
        _LeftByAStep -> combine(Id, [], CommitMs)
    after ?IDLE_MS -> ets:delete(?COMBINERS, Id)
    end;
combine(Id, Waiting, LastCommitMs) ->
    BatchMs = max(?BATCH_MS_MIN, min(3 * LastCommitMs, ?BATCH_MS_MAX)),
    Plan = fun(Left) -> plan(Id, Left, BatchMs) end,
    {Ending, Requests} = ram_reservation:retry(at_once, Plan, Waiting),
    {Endings, CommitMs} =
        case Ending of
            {returned, Done} -> Done;
            _ -> {[Ending || _ <- Requests], 0}
        end,
    ?MODULE:combine(Id, reply(Requests, Endings), CommitMs).

%% Returns the requests for which the batch had no time.
reply([#request{reply_to = Ref} | Requests], [Ending | Endings]) ->
    Ref ! {Ref, Ending},
    reply(Requests, Endings);
reply(Requests, []) ->
    Requests.

%% Each attempt takes in the requests that have arrived, and drops those that have timed out.
plan(Id, Waiting, BatchMs) ->
    All = Waiting ++ take_requests(?BATCH_MAX - length(Waiting)),
    Deadline = lists:max([Request#request.deadline || Request <- All]),
    Requests = [Request || Request <- All, not ram_deadline:passed(Request#request.deadline)],
    {Requests, Deadline, fun() -> prepare(Id, Requests, BatchMs, none, Deadline) end}.

take_requests(0) ->
    [];
take_requests(Room) ->
    receive
        #request{} = Request -> [Request | take_requests(Room - 1)]
    after 0 -> []
    end.
