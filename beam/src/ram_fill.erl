%% @private
%% @doc `ram:get_or_store/3'. Chooses the one caller in the cluster that computes a missing value.
%%
%% That caller holds a claim. On each node, the first of the other callers watches both the key and
%% the claim, and the rest queue behind it. See also {@link ram_fill_mark}.
%%
%% A fill that raises, or whose result is too large, leaves a *notice* of that for a few seconds.
%% The callers that waited for it would probably end alike, so they do not wait again.
%%
%% A value that finds no room goes to the waiters' queues instead, as an offer of
%% {@link ram_turns}. It carries a revision up to which no deletion had cancelled the fill. Only
%% callers that began by that revision take it, so none misses a deletion that preceded its call.
-module(ram_fill).

-export([get_or_store/3]).

-include("ram.hrl").

-define(FILLS, <<"ram.fills">>).
%% For another caller's fill, without the option `timeout'.
-define(WAIT_MS, 60000).
-define(NOTICE_TTL_MS, 5000).
%% In the process dictionary while the process computes that fill.
-define(FILLING(Name), {'$ram_fill', Name}).

-record(fill, {
    keeper :: pid(),
    %% Of its claim, its notice and its queues.
    name :: binary(),
    %% The store's conditions. `cancelled': the key was deleted before the fill began.
    conditions :: [ram_nif:operation()] | cancelled
}).

-spec get_or_store(ram:key(), fun(() -> ram:value()), ram:options()) -> ram:value().
get_or_store(Key, Fun, Given) ->
    Options = ram_options:parse(Given),
    ram_error:check_fun(Fun, 0),
    Wait = case Given of #{timeout := _} -> Options#options.timeout; _ -> ?WAIT_MS end,
    case unless_unavailable(fun() -> find_or_claim(Key, Wait, Options) end, Given) of
        {ok, Value} ->
            Value;
        Bypassed when Bypassed =:= unavailable; Bypassed =:= nested ->
            compute(Fun, Given);
        {in_transaction, Name} ->
            Value = compute(Name, Fun, Given),
            case store(Key, Value, [], Options, Given) of
                {ok, Stored} -> Stored;
                too_large -> Value
            end;
        #fill{keeper = Keeper, name = Name} = Fill ->
            try compute(Name, Fun, Given) of
                Value -> try_store(Key, Value, Fill, Options, Given)
            catch
                Class:Reason:Stack ->
                    _ = unless_unavailable(fun() -> leave_notice(Fill, Options) end, Given),
                    erlang:raise(Class, Reason, Stack)
            after
                ram_claim:release(Keeper)
            end
    end.

%% A cache that fails must not fail its callers, unless the application is not even started.
unless_unavailable(Call, Given) ->
    try
        Call()
    catch
        error:Reason:Stack ->
            is_unavailable(Reason) andalso not ram_transaction:is_running() orelse
                erlang:raise(error, Reason, Stack),
            ram_telemetry:report(get_or_store, Given, Reason),
            unavailable
    end.

is_unavailable({not_applied, Why}) -> Why =/= conflict;
is_unavailable({timeout, _}) -> true;
is_unavailable(noproc) -> whereis(ram_sup) =/= undefined;
is_unavailable(_) -> false.

find_or_claim(Key, Wait, #options{reads = Mode} = Options) ->
    IsOverdue = ram_cluster:is_overdue(),
    case IsOverdue andalso Mode =:= lease orelse ram_keys:fetch_with_barrier(Key, Options) of
        {{ok, _} = Found, _} ->
            Found;
        _ when IsOverdue ->
            ram_node:no_cluster();
        {error, Current} ->
            claim(ram_catalog:locate(write, Key, ram_data:catch_up(write, Current)), Wait)
    end.

%% A call inside the fun of the same key only computes. The outer call stores.
claim({Key, #options{table = Table} = Options}, Wait) ->
    Name = crypto:hash(sha256, [byte_size(Table), Table, Key]),
    case {get(?FILLING(Name)), ram_transaction:is_running()} of
        {true, _} -> nested;
        {_, true} -> {in_transaction, Name};
        _ -> claim(Key, Name, Options, Wait)
    end.

%% `Began' must cover all earlier deletions of the key. `OldNotice' must be current, or an earlier
%% failure would pass for a new one. The caller's own read proves neither, as it may be stale.
claim(Key, Name, #options{table = Table, barrier = Barrier} = Options, Wait) ->
    Began =
        case ram_node:has_passed(Barrier) of
            true -> ram_node:revision();
            false -> ram_node:fence([{Table, Key}, {?FILLS, notice(Name)}], deadline())
        end,
    OldNotice = element(1, ram_node:read_now(?FILLS, notice(Name))),
    Mark = ram_fill_mark:of_key(Table, Key),
    Try = fun(Passed) ->
        case {read(Table, Key, Passed), offered(Name, Began)} of
            {none, none} -> try_claim(Name, Mark, Began, OldNotice, Passed);
            {none, Offered} -> {stored, Offered};
            {Stored, _} -> {stored, Stored}
        end
    end,
    Watched = [{Table, Key}, {?FILLS, ram_claim:key(Name)}],
    Deadline = ram_deadline:in(Wait),
    TryAgain = fun() -> Try(ram_node:barrier(read, none, deadline())) end,
    InTurn = fun() ->
        case Barrier =/= none andalso Try(Barrier) of
            Later when Later =:= false; Later =:= taken -> await(TryAgain, Watched, Deadline);
            Result -> Result
        end
    end,
    case ram_turns:with({?FILLS, Name}, Deadline, InTurn) of
        {ok, Keeper, _} ->
            begin_fill(Key, #fill{keeper = Keeper, name = Name, conditions = []}, Options);
        {stored, Stored} ->
            {ok, ram_options:decode_value(Stored, Options)};
        unavailable ->
            unavailable;
        taken ->
            ram_error:raise({not_applied, conflict},
                            "another caller was computing the value until the timeout")
    end.

offered(Name, Began) ->
    case ram_turns:offered({?FILLS, Name}) of
        {Revision, Stored} when Began =< Revision -> Stored;
        _ -> none
    end.

%% The claim's last holder may have made an offer just now. After a new notice, one caller gets the
%% claim and may store. The others only compute.
try_claim(Name, Mark, Began, OldNotice, Barrier) ->
    case ram_claim:acquire_for_fill(?FILLS, Name, Mark, Barrier) of
        {ok, Keeper, _} = Claimed ->
            case offered(Name, Began) of
                none -> Claimed;
                Offered -> ram_claim:release(Keeper), {stored, Offered}
            end;
        taken ->
            case read(?FILLS, notice(Name), Barrier) of
                New when is_binary(New), New =/= OldNotice -> unavailable;
                _ -> ok = ram_claim:report_waiting(?FILLS, Name), taken
            end
    end.

%% No watch reports the loss of the quorum, but the next try does.
await(Try, Watched, Deadline) ->
    Result = ram_watch:retry(Try, Watched, none, min(Deadline, deadline())),
    case Result =:= taken andalso not ram_deadline:passed(Deadline) of
        true -> await(Try, Watched, Deadline);
        false -> Result
    end.

notice(Name) ->
    <<"notice ", Name/binary>>.

%% Notices that nobody waits for must not take the room that is kept for other data.
leave_notice(#fill{keeper = Keeper, name = Name}, Options) ->
    Put = {put, ?FILLS, notice(Name), crypto:strong_rand_bytes(8), ?NOTICE_TTL_MS},
    (ram_claim:waiting_nodes(Keeper) =/= [] orelse ram_fill_room:has_room(Options)) andalso
        ram_node:commit([Put], deadline()).

%% This node's first waiter may not have reported yet.
offer(Key, Value, #fill{keeper = Keeper, name = Name, conditions = Conditions}, Options) ->
    Revision = ram_node:fence(deadline()),
    Stored = ram_options:encode_value(Key, Value, none, ram_catalog:describe(read, Options)),
    ram_node:still_hold(Conditions, none, deadline()) andalso
        ram_turns:offer(lists:usort([node() | ram_claim:waiting_nodes(Keeper)]), {?FILLS, Name},
                        {Revision, Stored}).

%% The claim's last holder may have finished since the key was read.
begin_fill(Key, #fill{keeper = Keeper} = Fill, #options{table = Table} = Options) ->
    {Marks, Mark} = ram_fill_mark:of_key(Table, Key),
    Barrier = case Options#options.barrier of none -> none; _ -> ram_node:own_commit() end,
    try {read(Table, Key, Barrier),
         ram_node:read_for_update(read, Marks, Mark, Barrier, deadline())} of
        {none, {none, _}} ->
            Fill#fill{conditions = cancelled};
        {none, {_, Conditions}} ->
            Fill#fill{conditions = Conditions};
        {Stored, _} ->
            ram_claim:release(Keeper),
            {ok, ram_options:decode_value(Stored, Options)}
    catch
        error:Reason:Stack ->
            ram_claim:release(Keeper),
            erlang:raise(error, Reason, Stack)
    end.

compute(Name, Fun, Given) ->
    put(?FILLING(Name), true),
    try compute(Fun, Given) after erase(?FILLING(Name)) end.

compute(Fun, Given) ->
    Began = erlang:monotonic_time(),
    Value = Fun(),
    Duration = erlang:monotonic_time() - Began,
    ram_telemetry:emit([fill, stop], #{duration => Duration},
                       #{table => ram_telemetry:table(Given)}),
    Value.

try_store(_, Value, #fill{conditions = cancelled}, _, _) ->
    Value;
try_store(Key, Value, #fill{conditions = Conditions} = Fill, Options, Given) ->
    Store = fun() ->
        try store(Key, Value, Conditions, Options, Given) of
            too_large -> _ = leave_notice(Fill, Options), ram_keys:fetch(Key, patient(Options));
            Result -> Result
        catch
            error:{not_applied, Why} = Reason when Why =:= out_of_memory; Why =:= overloaded ->
                ram_telemetry:report(get_or_store, Given, Reason),
                case ram_keys:fetch(Key, patient(Options)) of
                    error -> offer(Key, Value, Fill, patient(Options));
                    Newer -> Newer
                end
        end
    end,
    case unless_unavailable(Store, Given) of
        {ok, Stored} -> Stored;
        _ -> Value
    end.

%% A value that was written in the meantime may be newer, so it stays.
store(Key, Value, Conditions, Options, Given) ->
    Patient = patient(Options),
    Admit = fun(Bytes, Commit) ->
        ram_fill_room:with(Bytes, fun() -> Commit(Conditions) end, Options)
    end,
    try ram_keys:put_new(Key, Value, Admit, Patient) orelse ram_keys:fetch(Key, Patient) of
        {ok, Newer} -> {ok, Newer};
        _ -> {ok, Value}
    catch
        error:badarg:Stack ->
            is_too_large(Value) orelse erlang:raise(error, badarg, Stack),
            ram_telemetry:report(get_or_store, Given, badarg),
            too_large
    end.

%% No encoding of a value is longer than that of an object which holds it.
is_too_large(Value) ->
    try ram_value:encode_with_key({Value}) of _ -> false catch error:badarg -> true end.

patient(Options) ->
    Options#options{reads = lease, timeout = ?DEFAULT_TIMEOUT_MS}.

read(Table, Key, Barrier) ->
    element(1, ram_node:read(read, Table, Key, Barrier, deadline())).

deadline() ->
    ram_deadline:in(?DEFAULT_TIMEOUT_MS).
