%% @private
%% @doc Queues the processes of this VM that wait for the same thing, so that only the first of them
%% competes in the cluster. It saves work; exclusion does not depend on it.
-module(ram_turns).
-behaviour(gen_server).

-export([start_link/0, with/3]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type ticket() :: {Id :: term(), Arrival :: integer()}.
-type waiter() :: {gen_server:from(), Monitor :: reference(), Timer :: reference()}.
%% The first of each queue has the turn. No queue is empty.
-type queues() :: #{Id :: term() => gb_trees:tree(integer(), waiter())}.

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Calls `Fun' after the earlier callers with this `Id'. Returns `taken' if one of them is
%% still there at the deadline.
-spec with(term(), ram_deadline:t(), fun(() -> Result)) -> Result | taken.
with(Id, Deadline, Fun) ->
    try gen_server:call(?MODULE, {join, Id, Deadline}, infinity) of
        {turn, Ticket} -> try Fun() after gen_server:cast(?MODULE, {leave, Ticket}) end;
        taken -> late()
    catch
        exit:_ -> Fun()
    end.

%% The earlier callers may be waiting for a cluster, and not for a holder.
late() ->
    case ram_node:status() of
        stopped -> ram_node:no_cluster();
        #{state := joining} -> ram_node:no_cluster();
        _ -> taken
    end.

-spec init([]) -> {ok, queues()}.
init([]) ->
    {ok, #{}}.

-spec handle_call({join, term(), ram_deadline:t()}, gen_server:from(), queues()) ->
    {noreply, queues()}.
handle_call({join, Id, Deadline}, {Pid, _} = From, Queues) ->
    Arrival = erlang:unique_integer([monotonic]),
    Ticket = {Id, Arrival},
    Waiter = {From, monitor(process, Pid, [{tag, {gone, Ticket}}]),
              erlang:send_after(ram_deadline:left(Deadline), self(), {late, Ticket})},
    Queue = gb_trees:insert(Arrival, Waiter, maps:get(Id, Queues, gb_trees:empty())),
    case is_map_key(Id, Queues) of
        true -> {noreply, Queues#{Id := Queue}};
        false -> {noreply, give_turn(Id, Queue, Queues)}
    end.

-spec handle_cast({leave, ticket()}, queues()) -> {noreply, queues()}.
handle_cast({leave, Ticket}, Queues) ->
    {noreply, leave(Ticket, Queues)}.

-spec handle_info(term(), queues()) -> {noreply, queues()}.
handle_info({{gone, Ticket}, _, _, _, _}, Queues) ->
    {noreply, leave(Ticket, Queues)};
handle_info({late, Ticket}, Queues) ->
    case find(Ticket, Queues) of
        {false, {From, _, _}} ->
            gen_server:reply(From, taken),
            {noreply, leave(Ticket, Queues)};
        _ ->
            {noreply, Queues}
    end;
handle_info(_, Queues) ->
    {noreply, Queues}.

-spec find(ticket(), queues()) -> {HasTurn :: boolean(), waiter()} | none.
find({Id, Arrival}, Queues) ->
    Queue = maps:get(Id, Queues, gb_trees:empty()),
    case gb_trees:lookup(Arrival, Queue) of
        {value, Waiter} -> {gb_trees:smallest(Queue) =:= {Arrival, Waiter}, Waiter};
        none -> none
    end.

leave({Id, Arrival} = Ticket, Queues) ->
    case find(Ticket, Queues) of
        {HasTurn, {_, Monitor, Timer}} ->
            demonitor(Monitor),
            _ = erlang:cancel_timer(Timer),
            Rest = gb_trees:delete(Arrival, map_get(Id, Queues)),
            case HasTurn of
                true -> give_turn(Id, Rest, Queues);
                false -> Queues#{Id := Rest}
            end;
        none ->
            Queues
    end.

give_turn(Id, Queue, Queues) ->
    case gb_trees:is_empty(Queue) of
        true ->
            maps:remove(Id, Queues);
        false ->
            {Arrival, {From, _, _}} = gb_trees:smallest(Queue),
            gen_server:reply(From, {turn, {Id, Arrival}}),
            Queues#{Id => Queue}
    end.
