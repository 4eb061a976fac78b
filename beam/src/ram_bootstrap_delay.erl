%% @private
%% @doc Makes the default timeout of a call start when the node's `bootstrap_delay' ends. Otherwise
%% the first calls of a new cluster would fail, because the delay is longer than that timeout.
%%
%% The state is a persistent term, so that a call to a node that serves pays only one lookup. It is
%% never more than a word, whose change costs no garbage collection.
-module(ram_bootstrap_delay).

-export([set/1, await/0, deadline/1]).

-include("ram.hrl").

%% `not_begun': the node has not started, as before the start of distribution.
-type state() :: not_begun | (End :: ram_deadline:t()) | over.

-spec set(state()) -> ok.
set(State) ->
    persistent_term:put(?MODULE, State).

state() ->
    persistent_term:get(?MODULE, over).

%% @doc The deadline of a call. For the default timeout, it first waits as {@link await/0} does.
-spec deadline(default | non_neg_integer()) -> ram_deadline:t().
deadline(default) ->
    ok = await(),
    ram_deadline:in(?DEFAULT_TIMEOUT_MS);
deadline(Timeout) ->
    ram_deadline:in(Timeout).

%% @doc Waits until the delay ends or the node serves.
-spec await() -> ok.
await() ->
    case state() of
        over -> ok;
        not_begun -> await(ram_deadline:in(ram_config:bootstrap_delay()));
        End -> _ = ram_deadline:passed(End) orelse await(End), ok
    end.

%% The delay begins again when the founders have met. A call waits for that only once.
await(End) ->
    HasDelay = is_alive() andalso ram_config:expect() =/= undefined,
    _ = HasDelay andalso ram_cluster:await_quietly(End) =:= timeout andalso
        [ram_cluster:await_quietly(Later) || Later <- [state()], is_integer(Later)],
    ok.
