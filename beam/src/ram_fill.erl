%% @private
%% @doc `ram:get_or_store/3'. Chooses the one caller in the cluster that computes a missing value.
%%
%% That caller holds a claim. On each node, the first of the other callers watches both the key and
%% the claim, and the rest queue behind it. See also {@link ram_fill_mark}.
-module(ram_fill).

-export([get_or_store/3]).

-include("ram.hrl").

-define(FILLS, <<"ram.fills">>).

-record(fill, {
    keeper :: pid(),
    %% The store's conditions. `cancelled': the key was deleted before the fill began.
    conditions :: [ram_nif:operation()] | cancelled
}).

-spec get_or_store(ram:key(), fun(() -> ram:value()), ram:options()) -> ram:value().
get_or_store(Key, Fun, Given) ->
    Options = ram_options:parse(Given),
    ram_error:check_fun(Fun, 0),
    case unless_unavailable(fun() -> find_or_claim(Key, Options) end, Given) of
        {ok, Value} ->
            Value;
        unavailable ->
            compute(Fun, Given);
        in_transaction ->
            store(Key, compute(Fun, Given), [], Options);
        #fill{keeper = Keeper, conditions = Conditions} ->
            try
                try_store(Key, compute(Fun, Given), Conditions, Options, Given)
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

find_or_claim(Key, Options) ->
    case ram_keys:fetch(Key, Options) of
        error ->
            case ram_transaction:is_running() of
                true -> in_transaction;
                false -> claim(ram_catalog:locate(write, Key, Options))
            end;
        Found ->
            Found
    end.

claim({Key, #options{table = Table, timeout = Timeout} = Options}) ->
    Name = crypto:hash(sha256, [byte_size(Table), Table, Key]),
    Deadline = ram_deadline:in(Timeout),
    case ram_turns:with({?FILLS, Name}, Deadline, fun() -> await(Table, Key, Name, Deadline) end) of
        {ok, Keeper, _} ->
            begin_fill(Key, Keeper, Options);
        {stored, Stored} ->
            {ok, ram_options:decode_value(Stored, Options)};
        taken ->
            ram_error:raise({not_applied, conflict},
                            "another caller was computing the value until the timeout")
    end.

await(Table, Key, Name, Deadline) ->
    Try = fun() ->
        case read(Table, Key) of
            none -> ram_claim:acquire_for_fill(?FILLS, Name, ram_fill_mark:of_key(Table, Key));
            Stored -> {stored, Stored}
        end
    end,
    ram_watch:retry(Try, [{Table, Key}, {?FILLS, ram_claim:key(Name)}], none, Deadline).

%% The claim's last holder may have finished since the key was read.
begin_fill(Key, Keeper, #options{table = Table} = Options) ->
    {Marks, Mark} = ram_fill_mark:of_key(Table, Key),
    try {read(Table, Key), ram_node:read_for_update(Marks, Mark, deadline())} of
        {none, {none, _}} ->
            #fill{keeper = Keeper, conditions = cancelled};
        {none, {_, Conditions}} ->
            #fill{keeper = Keeper, conditions = Conditions};
        {Stored, _} ->
            ram_claim:release(Keeper),
            {ok, ram_options:decode_value(Stored, Options)}
    catch
        error:Reason:Stack ->
            ram_claim:release(Keeper),
            erlang:raise(error, Reason, Stack)
    end.

compute(Fun, Given) ->
    Began = erlang:monotonic_time(),
    Value = Fun(),
    Duration = erlang:monotonic_time() - Began,
    ram_telemetry:emit([fill, stop], #{duration => Duration},
                       #{table => ram_telemetry:table(Given)}),
    Value.

try_store(_, Value, cancelled, _, _) ->
    Value;
try_store(Key, Value, Conditions, Options, Given) ->
    case unless_unavailable(fun() -> {ok, store(Key, Value, Conditions, Options)} end, Given) of
        {ok, Stored} -> Stored;
        unavailable -> Value
    end.

%% A value that was written in the meantime may be newer, so it stays.
store(Key, Value, Conditions, Options) ->
    Patient = Options#options{reads = lease, timeout = ?DEFAULT_TIMEOUT_MS},
    case ram_keys:put_new(Key, Value, Conditions, Patient) orelse ram_keys:fetch(Key, Patient) of
        {ok, Newer} -> Newer;
        _ -> Value
    end.

read(Table, Key) ->
    element(1, ram_node:read(Table, Key, deadline())).

deadline() ->
    ram_deadline:in(?DEFAULT_TIMEOUT_MS).
