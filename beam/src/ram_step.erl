%% @private
%% @doc The computation of an update: from a key's stored value to a result and its new value.
%%
%% Converting a large value costs far more than changing it. So the steps of a batch pass the
%% decoded term to each other, and only the last term is encoded.
-module(ram_step).

-export([run/2, run_batch/3]).
-export_type([t/0, change/0]).

%% Steps with equal forms must decode alike.
-type t() :: {Form :: term(), Decode :: fun((ram_node:stored()) -> term()),
              Change :: fun((term()) -> {Result :: term(), change()})}.
%% `none' erases the key. `Decode' must make `Term' of what `Encode' returns, and `Encode' may fail
%% only with `badarg'. `{Term, keep}' writes nothing, but gives the next steps an equivalent term.
-type change() :: keep | ram_node:stored() | {Term :: term(), Encode :: encode() | keep}.
-type encode() :: fun(() -> ram_node:stored()).
-type outcome() :: {ram_reservation:ending(), HasWritten :: boolean()}.

-record(value, {
    stored :: ram_node:stored() | encode(),
    decoded = none :: none | {Form :: term(), ram_reservation:ending()}
}).

-spec run(t(), ram_node:stored()) -> {Result :: term(), keep | ram_node:stored()}.
run({_, Decode, Change}, Stored) ->
    case encode_now(Change(Decode(Stored))) of
        {Result, {_, keep}} -> {Result, keep};
        Changed -> Changed
    end.

%% @doc Runs the first step, and further ones for `Ms', or for as long as it took to decode the
%% value. Returns the outcomes of those that ran, and the new value. A step that raises, or that
%% leaves the value too large, changes nothing.
-spec run_batch([t(), ...], ram_node:stored(), non_neg_integer()) ->
    {[outcome(), ...], ram_node:stored()}.
run_batch([Step], Stored, _) ->
    bisect([Step], #value{stored = Stored});
run_batch([First | _] = Steps, Stored, Ms) ->
    Began = erlang:monotonic_time(millisecond),
    Value = decode(First, #value{stored = Stored}),
    Deadline = ram_deadline:in(max(Ms, erlang:monotonic_time(millisecond) - Began)),
    case run_until(Deadline, Steps, Value, []) of
        {Outcomes, too_large} -> bisect(lists:sublist(Steps, length(Outcomes)), Value);
        {Outcomes, #value{stored = New}} -> {Outcomes, New}
    end.

%% Returns an encoded value.
run_until(Deadline, [{Form, _, _} = Step | Rest], Before, Earlier) ->
    {Outcome, After} = change(Step, decode(Step, Before), fun(Changed) -> Changed end),
    Outcomes = [Outcome | Earlier],
    Ends = Rest =:= [] orelse Deadline =/= infinity andalso ram_deadline:passed(Deadline),
    Next =
        case Ends orelse element(1, hd(Rest)) =/= Form of
            true -> encode(After);
            false -> After
        end,
    case Ends orelse Next =:= too_large of
        true -> {lists:reverse(Outcomes), Next};
        false -> run_until(Deadline, Rest, Next, Outcomes)
    end.

%% Runs steps that together may make an encoded value too large, up to the one that does.
bisect([Step], Before) ->
    {Outcome, #value{stored = New}} = change(Step, decode(Step, Before), fun encode_now/1),
    {[Outcome], New};
bisect(Steps, Before) ->
    {Front, Back} = lists:split(length(Steps) div 2, Steps),
    case run_until(infinity, Front, Before, []) of
        {_, too_large} ->
            bisect(Front, Before);
        {Outcomes, After} ->
            {More, New} = bisect(Back, After),
            {Outcomes ++ More, New}
    end.

%% Requires an encoded value, unless it has the step's form.
decode({Form, _, _}, #value{decoded = {Form, _}} = Value) ->
    Value;
decode({Form, Decode, _}, #value{stored = Stored} = Value) ->
    Ending =
        try
            {returned, Decode(Stored)}
        catch
            Class:Reason:Stack -> {raised, Class, Reason, Stack}
        end,
    Value#value{decoded = {Form, Ending}}.

change({Form, _, Change}, #value{decoded = {Form, Decoded}} = Value, Finish) ->
    try Finish(Change(ram_reservation:unwrap(Decoded))) of
        {Result, keep} ->
            {{{returned, Result}, false}, Value};
        {Result, {Term, keep}} ->
            {{{returned, Result}, false}, Value#value{decoded = {Form, {returned, Term}}}};
        {Result, {Term, Encode}} ->
            Changed = #value{stored = Encode, decoded = {Form, {returned, Term}}},
            {{{returned, Result}, true}, Changed};
        {Result, Stored} ->
            {{{returned, Result}, true}, #value{stored = Stored}}
    catch
        Class:Reason:Stack -> {{{raised, Class, Reason, Stack}, false}, Value}
    end.

encode_now({Result, {_, Encode}}) when is_function(Encode) -> {Result, Encode()};
encode_now(Changed) -> Changed.

encode(#value{stored = Encode} = Value) when is_function(Encode) ->
    try Value#value{stored = Encode()} catch error:badarg -> too_large end;
encode(Value) ->
    Value.
