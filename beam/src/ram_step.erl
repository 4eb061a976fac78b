%% @private
%% @doc The computation of an update: from a key's stored value to a result and its new value.
%%
%% Converting a large value costs far more than changing it. So the steps of a batch pass the
%% decoded term to each other, and only the last term is encoded.
-module(ram_step).

-export([run/2, run_batch/2]).
-export_type([t/0, change/0]).

%% Steps with equal forms must decode alike.
-type t() :: {Form :: term(), Decode :: fun((ram_node:stored()) -> term()),
              Change :: fun((term()) -> {Result :: term(), change()})}.
%% `none' erases the key. `Decode' must make `Term' of what `Encode' returns, and `Encode' may fail
%% only with `badarg'.
-type change() :: keep | ram_node:stored() | {Term :: term(), Encode :: encode()}.
-type encode() :: fun(() -> ram_node:stored()).
-type outcome() :: {ram_reservation:ending(), HasWritten :: boolean()}.

-record(value, {
    stored :: ram_node:stored() | encode(),
    decoded = none :: none | {Form :: term(), ram_reservation:ending()}
}).

%% A batch runs for so long, or for as long as it took to decode the value.
-define(BATCH_MS, 40).

-spec run(t(), ram_node:stored()) -> {Result :: term(), keep | ram_node:stored()}.
run({_, Decode, Change}, Stored) ->
    encode_now(Change(Decode(Stored))).

%% @doc Runs steps in turn until the batch's time is over, and at least one. Returns the outcomes of
%% those that ran, and the new value. A step that raises changes nothing.
-spec run_batch([t(), ...], ram_node:stored()) -> {[outcome(), ...], ram_node:stored()}.
run_batch([_] = Steps, Stored) ->
    run_batch(Steps, Stored, fun encode_now/1);
run_batch(Steps, Stored) ->
    try
        run_batch(Steps, Stored, fun(Changed) -> Changed end)
    catch
        %% The value has grown too large. Only the steps that cause that must fail.
        error:badarg -> run_batch(Steps, Stored, fun encode_now/1)
    end.

run_batch([First | _] = Steps, Stored, Finish) ->
    Began = erlang:monotonic_time(millisecond),
    Value = decode(First, #value{stored = Stored}),
    Deadline = ram_deadline:in(max(?BATCH_MS, erlang:monotonic_time(millisecond) - Began)),
    run_until(Deadline, Steps, Value, Finish, []).

run_until(Deadline, [Step | Rest], Before, Finish, Outcomes) ->
    {Outcome, After} = change(Step, decode(Step, Before), Finish),
    case Rest =:= [] orelse ram_deadline:passed(Deadline) of
        true -> {lists:reverse(Outcomes, [Outcome]), stored(After)};
        false -> run_until(Deadline, Rest, After, Finish, [Outcome | Outcomes])
    end.

decode({Form, _, _}, #value{decoded = {Form, _}} = Value) ->
    Value;
decode({Form, Decode, _}, Value) ->
    Stored = stored(Value),
    Ending =
        try
            {returned, Decode(Stored)}
        catch
            Class:Reason:Stack -> {raised, Class, Reason, Stack}
        end,
    #value{stored = Stored, decoded = {Form, Ending}}.

change({Form, _, Change}, #value{decoded = {Form, Decoded}} = Value, Finish) ->
    try Finish(Change(ram_reservation:unwrap(Decoded))) of
        {Result, keep} ->
            {{{returned, Result}, false}, Value};
        {Result, {Term, Encode}} ->
            Changed = #value{stored = Encode, decoded = {Form, {returned, Term}}},
            {{{returned, Result}, true}, Changed};
        {Result, Stored} ->
            {{{returned, Result}, true}, #value{stored = Stored}}
    catch
        Class:Reason:Stack -> {{{raised, Class, Reason, Stack}, false}, Value}
    end.

encode_now({Result, {_, Encode}}) -> {Result, Encode()};
encode_now(Changed) -> Changed.

stored(#value{stored = Encode}) when is_function(Encode) -> Encode();
stored(#value{stored = Stored}) -> Stored.
