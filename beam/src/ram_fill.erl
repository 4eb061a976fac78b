%% @private
%% @doc Chooses the one caller in the cluster that computes a missing value.
%%
%% That caller holds a claim. On each node, the first of the other callers watches both the key and
%% the claim, and the rest queue behind it.
-module(ram_fill).

-export([once/3]).

-include("ram.hrl").

-define(FILLS, <<"ram.fills">>).

%% @doc Calls `Fill', which must store the key, or returns what another process has stored.
-spec once(binary(), ram_options:t(), fun(() -> ram:value())) -> ram:value().
once(Key, #options{table = Table, timeout = Timeout} = Options, Fill) ->
    Name = crypto:hash(sha256, [byte_size(Table), Table, Key]),
    Deadline = ram_deadline:in(Timeout),
    case ram_turns:with({?FILLS, Name}, Deadline, fun() -> await(Table, Key, Name, Deadline) end) of
        {ok, Keeper, _} ->
            %% The claim's last holder may have finished since the key was read.
            try read(Table, Key) of
                none -> Fill();
                Stored -> ram_options:decode_value(Stored, Options)
            after
                ram_claim:release(Keeper)
            end;
        {stored, Stored} ->
            ram_options:decode_value(Stored, Options);
        taken ->
            ram_error:raise({not_applied, conflict},
                            "another caller was computing the value until the timeout")
    end.

await(Table, Key, Name, Deadline) ->
    Try = fun() ->
        case read(Table, Key) of
            none -> ram_claim:acquire(?FILLS, Name, self(), ignore, no_wait);
            Stored -> {stored, Stored}
        end
    end,
    ram_watch:retry(Try, [{Table, Key}, {?FILLS, ram_claim:key(Name)}], none, Deadline).

read(Table, Key) ->
    element(1, ram_node:read(Table, Key, ram_deadline:in(?DEFAULT_TIMEOUT_MS))).
